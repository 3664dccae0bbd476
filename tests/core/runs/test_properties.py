"""Nodes have properties, which belong to the trial, and each winner is scored by them."""

import pytest

from algorithms.model import Node, Replica, View, number, per_node
from bench.engines.base.node_factory import node_maker
from bench.errors import BadInputError
from bench.runs.options.settings import choose_settings
from bench.runs.options.stored_settings import check_resumed
from bench.runs.plan.trial_numbering import Schedule
from bench.runs.single_trial import rerun_trial, run_one
from bench.runs.storage.reader import read_rows
from bench.trial.network.latency import use_measurements
from bench.trial.network.measurements import GivenGraph, Matrix
from bench.trial.properties import TAKEN_COLUMNS, choose_values
from bench.trial.scenario import Scenario
from tests.helpers import fittest
from tests.helpers.property_runs import BASE, CHANGING, EMPTIER, FITTEST, INFORMED, ON_RING, SURVIVOR, run


def list_scenarios(**options):
    return [it.scenario for it in Schedule(choose_settings(BASE | options, "pipes"), {})]


def make_scenario(algorithm, **given):
    values = {"battery": (20, 90, 50)}
    return Scenario(algorithm=algorithm, ids=(7, 8, 9), seed=1, delta=0.01, horizon=1, properties=values, **given)


# -- what a node reads -------------------------------------------------------------------------------------------------


def test_a_recovered_node_has_its_value_and_those_of_its_neighbours():
    node = node_maker(make_scenario(SURVIVOR))(2, 1)
    assert (node.battery, node.view.of_neighbours("battery")) == (50, {7: 20, 8: 90})


def test_a_node_without_values_has_the_default():
    assert fittest.Fittest(View(1, (), 1, "")).heard == {1: 100}


def test_a_node_reads_the_delays_of_its_links_in_delta():
    use_measurements({"three": Matrix(round_trip_ms=((0, 10, 40), (10, 0, 20), (40, 20, 0)))})
    scenario = make_scenario(INFORMED, latency="three")
    assert node_maker(scenario, steady=True)(0, 0).view.delays == {8: 0.5, 9: 2}
    assert node_maker(make_scenario(INFORMED))(0, 0).inner.view.delays == {8: 1, 9: 1}

    ring = node_maker(make_scenario(ON_RING, latency="three"))(0, 0)
    assert ring.inner.view.delays == {0: 0.5}
    ring.enter((2, (1,)))  # the ring closes round its neighbour
    assert ring.inner.view.delays == {0: 2}


def test_a_node_reads_only_what_its_model_declares():
    with pytest.raises(ValueError, match='add "delays" to `knows`'):
        _ = node_maker(make_scenario(SURVIVOR))(0, 0).view.delays
    with pytest.raises(ValueError, match='add "neighbours" to `knows`'):
        node_maker(make_scenario(ON_RING), steady=True)(0, 0).view.of_neighbours("battery")


def test_a_class_that_declares_nothing_gets_nothing():
    node = node_maker(make_scenario("bully"))(0, 0)
    assert (hasattr(node, "battery"), node.view.surroundings) == (False, None)


class Timed(Node):
    timeout = number(5, 1, "")


@pytest.mark.parametrize(("base", "name"), [(Node, "id"), (Node, "term"), (Replica, "wait"), (Timed, "timeout")])
def test_a_property_may_hide_nothing(base, name):
    with pytest.raises(TypeError, match=f"Mine.{name} cannot be a property"):
        type("Mine", (base,), {name: per_node(1, "")})


# -- where the values come from ----------------------------------------------------------------------------------------


def test_the_seed_draws_the_same_values_for_every_algorithm():
    options = {"algorithms": f"{FITTEST},bully,randomized", "properties": "battery=uniform:10:100"}
    values = [it.properties["battery"] for it in list_scenarios(**options, trials="2")]
    assert values == [values[0]] * 3 + [values[3]] * 3
    assert len({*values[0], *values[3]}) == 6
    assert all(10 <= value <= 100 for value in values[0])


def test_a_default_holds_for_all_algorithms_of_a_run_in_any_grid():
    scenarios = list_scenarios(properties="", param="bully.coordinator=lower,all")
    assert [it.properties for it in scenarios] == [{"battery": (100, 100, 100)}] * len(scenarios)


def test_an_attribute_of_the_graph_counts_if_it_is_declared_or_named():
    attributes = {"battery": (1.0, 2.5), "lon": (8.0, 9.0), "lat": (4.0, 5.0)}
    use_measurements({"pair": GivenGraph(("a", "b"), ((0, 1),), attributes=attributes)})

    def choose(text):
        return choose_values(text, {"battery": 100}, "pair", 2, 1)

    assert choose("") == {"battery": (1, 2.5)}
    assert choose("lon") == {"battery": (1, 2.5), "lon": (8, 9)}
    assert choose("battery=7") == {"battery": (7, 7)}
    with pytest.raises(ValueError, match="no number 'long' at every node; choose from battery, lon, lat"):
        choose("long")


@pytest.mark.parametrize(
    ("attribute", "values", "says"),
    [
        ("BATTERY", (1, 2), ["battery is the node attribute 'BATTERY' of pair.gml", "not used: cpu\n"]),
        ("charge", (100, 100), ["every node has the default battery of 100", "not used: charge, cpu\n"]),
    ],
)
def test_the_run_says_where_the_values_of_a_property_come_from(tmp_path, capsys, attribute, values, says):
    nodes = "".join(f"node [ id {it} {attribute} {it} cpu 4 lon {it} lat 0 ]" for it in (1, 2))
    (tmp_path / "pair.gml").write_text(f"graph [ {nodes} edge [ source 1 target 2 ] ]")
    scenario, _ = list_scenarios(topology=str(tmp_path / "pair.gml"), nodes="2", properties="")
    assert scenario.properties == {"battery": values}
    said = capsys.readouterr().err
    assert [line for line in says if line not in said] == []


def test_a_property_matches_an_attribute_without_its_underscore():
    use_measurements({"pair": GivenGraph(("a", "b"), ((0, 1),), attributes={"batterylevel": (1.0, 2.0)})})
    assert choose_values("", {"battery_level": 100}, "pair", 2, 1) == {"battery_level": (1, 2)}


@pytest.mark.parametrize(
    ("options", "says"),
    [
        ({"properties": "battery=1/2"}, "battery has 2 values for 3 nodes"),
        ({"properties": "battery=1/x/3"}, "'x' is not a finite number"),
        ({"properties": "battery=1/nan/3"}, "'nan' is not a finite number"),
        ({"properties": "battery=uniform:9:1"}, "is not a range"),
        ({"properties": "battery=1,battery=2"}, "battery is given twice"),
        ({"properties": "battery"}, "battery has no values"),
        ({"properties": "20/90/50"}, "is not the name of a property"),
        ({"properties": "batery=1/2/3"}, "did you mean 'battery'"),
        ({"properties": "Battery=1,battery=2"}, "would share leader_battery"),
        ({"properties": "changes=1"}, "already have a column leader_changes"),
        ({"properties": "id=1"}, "every node has something else called id"),
        ({"properties": "coordinator=1"}, "is a parameter of bully"),
        ({"properties": "", "algorithms": f"{FITTEST},{EMPTIER}"}, "declare battery as 100 and as 50"),
        ({"algorithms": CHANGING}, "already have a column leader_changes"),
    ],
)
def test_bad_input_is_refused(options, says):
    with pytest.raises(BadInputError, match=says):
        choose_settings(BASE | options, "pipes")


def test_no_property_can_take_a_column_that_a_run_has(tmp_path):
    trials = run(tmp_path / "run", algorithms="bully", properties="").trials
    assert {name for name in trials if name.startswith("leader_")} <= {*TAKEN_COLUMNS}


# -- stored runs -------------------------------------------------------------------------------------------------------


def test_a_run_without_a_leader_has_an_empty_column(tmp_path):
    trials = run(tmp_path / "run", algorithms="raft", dead="0,1", horizon="50ms").trials
    assert trials.leader_battery.isna().tolist() == [True]


def test_a_trial_replays_with_its_values(tmp_path):
    run(tmp_path / "run", algorithms="bully", properties="battery=uniform:0:1")
    (stored,) = read_rows(tmp_path / "run")
    assert rerun_trial(tmp_path / "run", 0, "")[0] == stored
    assert 0 < stored.leader_values["leader_battery"] < 1


def test_a_run_resumes_only_with_its_values():
    settings = choose_settings(BASE, "pipes")
    check_resumed(settings, {"properties": "battery=20.0,90,50"}, None)
    with pytest.raises(BadInputError, match="--property: it differs"):
        check_resumed(settings, {"properties": "battery=20/90/51"}, None)


def test_a_profile_gives_values(tmp_path):
    (tmp_path / "mine.toml").write_text('properties = ["speed=2", "battery=1/2/3"]')
    options = {name: value for name, value in BASE.items() if name != "properties"}
    assert choose_settings(options, str(tmp_path / "mine.toml")).properties == "battery=1/2/3,speed=2"


def test_a_trace_shows_the_values():
    log, _ = run_one(BASE | {"algorithms": FITTEST}, "pipes")
    assert log.scenario.properties == {"battery": (20, 90, 50)}
    assert "battery" in str(log.states)
