"""Where the nodes stand in a matrix of latencies, and the δ that follows from it."""

from random import Random

import networkx as nx
import pandas as pd
import pytest

from bench.api import format_options
from bench.errors import BadInputError
from bench.runs.options.settings import choose_settings
from bench.runs.plan.trial_numbering import Schedule

FOUR = "site,a,b,c,far\na,0,20,30,400\nb,20,0,24,400\nc,30,24,0,400\nfar,400,400,400,0\n"
CITIES = ["Oslo", "Lima", "Paris", "New York"]
TRIPS = [[0, 900, 20, 200], [900, 0, 900, 900], [20, 900, 0, 100], [200, 900, 100, 0]]
TABLE = pd.DataFrame(TRIPS, CITIES, CITIES)
LINE = nx.path_graph(["New York", "Paris", "Oslo"])


@pytest.fixture(autouse=True)
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "four.csv").write_text(FOUR)
    (tmp_path / "line.csv").write_text("source,target\nnew_york,PARIS\nPARIS,Oslo\n")
    (tmp_path / "cities.toml").write_text(f"places = {CITIES}\nround_trip_ms = {TRIPS}")
    TABLE.to_csv("square.csv")
    TABLE.to_csv("headings.csv", index=False)
    TABLE.to_csv("labels.csv", header=False)
    TABLE.stack().rename_axis(["source", "target"]).rename("rtt_ms").to_csv("pairs.csv")


def plan(profile="pipes", **options):
    usual = {"algorithms": "raft", "engine": "simulate", "faults": "none", "trials": 1}
    return Schedule(choose_settings(format_options(usual | options), profile), {})[0].scenario


def list_link_delays(scenario):
    return [1e3 * scenario.mean_delay(position, position + 1) for position in range(scenario.n - 1)]


@pytest.mark.parametrize(
    ("options", "delta_ms"),
    [
        ({"latency": "four.csv"}, 16),
        ({"latency": "four.csv", "nodes": 4}, 201),
        ({"latency": "five-regions"}, 57),
        ({"faults": "delay:four.csv"}, 17),
        ({"latency": "four.csv", "topology": "line"}, 23),
        ({"latency": "four.csv", "topology": "line", "algorithms": "flood_max"}, 13),
        ({"faults": "delay:four.csv", "topology": "line", "algorithms": "flood_max"}, 14),
        ({"faults": "delay:four.csv", "topology": "line"}, 18),
    ],
)
def test_only_occupied_places_set_delta(options, delta_ms):
    assert 1e3 * plan(**{"nodes": 3} | options).delta == pytest.approx(delta_ms)


def test_a_profile_keeps_its_delta_if_only_an_unused_place_is_far(tmp_path, capsys):
    (tmp_path / "mine.toml").write_text('delta = "50ms"')
    assert plan("mine.toml", nodes=3, latency="four.csv").delta == 0.05
    assert "with 3 nodes, only 3 of the 4 places of four.csv count: a, b, c" in capsys.readouterr().err


@pytest.mark.parametrize("graph", ["line.csv", LINE], ids=["file", "networkx"])
@pytest.mark.parametrize("table", ["square.csv", "headings.csv", "labels.csv", "pairs.csv", "cities.toml", TABLE])
def test_a_graph_and_a_table_are_joined_by_name(graph, table, capsys):
    scenario = plan(topology=graph, latency=table)
    assert list_link_delays(scenario) == pytest.approx([50, 10])
    assert scenario.delta == 0.061
    said = capsys.readouterr().err
    assert "are joined by name" in said
    assert "count: Oslo, Paris, 'New York'" in said


def test_the_delay_of_a_fault_is_joined_by_name_too():
    scenario = plan(topology=LINE, faults="delay:square.csv")
    assert scenario.sample_delay("square.csv", 1.0, Random(0))(0, 1) == 50e6


def test_nodes_with_one_label_share_its_place():
    graph = nx.path_graph(3)
    nx.set_node_attributes(graph, {0: "Paris", 1: "Paris", 2: "Oslo"}, "label")
    assert list_link_delays(plan(topology=graph, latency=TABLE)) == pytest.approx([0, 10], abs=1e-5)


@pytest.mark.parametrize(("option", "value"), [("latency", "square.csv"), ("faults", "delay:square.csv")])
def test_a_missing_place_is_named_and_refused(option, value):
    with pytest.raises(BadInputError, match=f"--{option}: square.csv has no place for Rome of graph-"):
        plan(topology=nx.path_graph(["Oslo", "Rome", "Paris"]), **{option: value})


@pytest.mark.parametrize(
    ("nodes", "table", "delays", "says"),
    [
        ("xyz", "four.csv", [10, 12], "have no name in common, so positions decide: 'x' is at the place 'a'"),
        (range(5), pd.DataFrame(TRIPS), [450, 450, 50, 100], "has no place for 4, so positions decide"),
        (["London", "Oslo"], "five-regions", [15.5], "five-regions has no place for Oslo, so positions decide"),
    ],
)
def test_positions_decide_with_a_note(nodes, table, delays, says, capsys):
    graph = nx.path_graph(nodes)
    assert list_link_delays(plan(topology=graph, latency=table, algorithms="flood_max")) == pytest.approx(delays)
    assert says in capsys.readouterr().err


@pytest.mark.parametrize("options", [{"topology": "0-1/1-2/2-3"}, {"nodes": 4}, {"nodes": 6}])
@pytest.mark.parametrize(
    ("places", "delays", "says"),
    [
        ([3, 1, 2, 0], [450, 450, 10], "are joined by name"),
        ([3, 1, 2, 7], [450, 450, 50], "no place for 0, so positions"),
    ],
)
def test_numbered_places_are_joined_to_nodes_without_names(options, places, delays, says, capsys):
    pd.DataFrame(TRIPS, places, places).rename_axis("site").to_csv("numbers.csv")
    algorithm = "flood_max" if "topology" in options else "raft"
    scenario = plan(latency="numbers.csv", algorithms=algorithm, **options)
    assert list_link_delays(scenario)[:3] == pytest.approx(delays)
    assert says in capsys.readouterr().err


@pytest.mark.parametrize("first", ["hub,n0", "n0,hub"])
def test_a_large_graph_has_one_delta(tmp_path, first):
    links = [f"{first},10", *(f"hub,n{it},10" for it in range(1, 300))]
    (tmp_path / "star.csv").write_text("\n".join(links))
    assert plan(topology="star.csv").delta == 0.021


# -- properties by name ------------------------------------------------------------------------------------------------

CHARGES = {"Oslo": 10, "Lima": 0, "paris": 20, "New York": 90}


@pytest.mark.parametrize("values", [CHARGES, pd.Series(CHARGES), pd.Series([90, 20, 10])])
def test_values_with_names_are_joined_to_the_graph(values):
    scenario = plan(topology="line.csv", properties={"battery": values, "speed": 2})
    assert scenario.properties == {"battery": (90, 20, 10), "speed": (2, 2, 2)}


NUMBERED = [{"nodes": 4}, {"topology": "0-1/1-2/2-3"}, {"topology": "line", "nodes": 4}, {"topology": nx.path_graph(4)}]
SHUFFLED = pd.Series([90, 1, 2, 3], [3, 0, 1, 2])


@pytest.mark.parametrize("options", NUMBERED)
@pytest.mark.parametrize("values", [SHUFFLED, SHUFFLED.to_dict()])
def test_numbers_name_the_nodes_with_or_without_a_graph(options, values):
    assert plan(properties={"battery": values}, **options).properties == {"battery": (1, 2, 3, 90)}


def test_a_sorted_index_still_names_the_nodes():
    scenario = plan(topology=nx.path_graph([3, 0, 1, 2]), properties={"battery": SHUFFLED.sort_index()})
    assert scenario.properties == {"battery": (90, 1, 2, 3)}


@pytest.mark.parametrize("options", NUMBERED)
@pytest.mark.parametrize("index", [CITIES, [0, 2, 5, 7], [1, 1, 0, 0]])
def test_a_series_with_another_index_is_a_list_with_a_note(options, index, capsys):
    scenario = plan(properties={"battery": SHUFFLED.set_axis(index)}, **options)
    assert scenario.properties == {"battery": (90, 1, 2, 3)}
    assert "so positions decide" in capsys.readouterr().err


def test_the_value_of_one_node_is_not_given_to_all():
    with pytest.raises(BadInputError, match=r"battery has no value for 1 \(the node numbers"):
        plan(nodes=4, properties={"battery": {0: 90}})


@pytest.mark.parametrize(
    ("options", "says"),
    [
        ({"topology": nx.path_graph(["Oslo", "Rome"])}, "battery has no value for Rome"),
        ({"nodes": 4}, r"no value for 0, 1, 2, 3 \(the node numbers"),
        ({"topology": [LINE, nx.path_graph(["Oslo", "Paris", "Lima"])]}, "in different orders"),
    ],
)
def test_values_that_cannot_be_joined_are_refused(options, says):
    with pytest.raises(BadInputError, match=f"--property: .*{says}"):
        plan(properties={"battery": CHARGES}, **options)


def test_a_series_that_misspells_one_node_is_refused():
    with pytest.raises(BadInputError, match="battery has no value for Paris"):
        plan(topology=LINE, properties={"battery": pd.Series({"Oslo": 10, "Pariss": 20, "New York": 90})})


@pytest.mark.parametrize(("order", "has_note"), [([0, 1, 2], False), ([2, 0, 1], True)])
def test_a_default_index_gets_a_note_if_it_could_name_other_nodes(order, has_note, capsys):
    scenario = plan(topology=nx.path_graph(order), properties={"battery": pd.Series([5, 6, 7])})
    assert scenario.properties == {"battery": (5, 6, 7)}
    assert ("battery has the default index" in capsys.readouterr().err) == has_note


@pytest.mark.parametrize("latency", [TABLE, "square.csv"], ids=["frame", "file"])
def test_without_a_graph_the_columns_of_a_frame_are_joined_to_the_places(latency):
    frame = pd.DataFrame({"battery": CHARGES}).sort_index()
    assert plan(nodes=4, latency=latency, properties=frame).properties == {"battery": (10, 0, 20, 90)}
