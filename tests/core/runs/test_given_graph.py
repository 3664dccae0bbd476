"""Runs on a graph that the user gives: overlays, delays, who won, and what is stored."""

from random import Random

import election_bench as eb
import pytest

from bench._support.host.platforms import HAS_FORK
from bench.engines.base.node_state_history import replay_states
from bench.runs.options.settings import choose_settings
from bench.runs.plan.trial_numbering import Schedule
from bench.runs.single_trial import rerun_trial, run_one
from bench.tools.docs.pages import DOCS
from bench.trial.network.latency import forget_measurements
from tests.helpers.graph_runs import ONE_TRIAL
from tests.helpers.graph_runs import line as line
from tests.helpers.in_process import refusal


def plan(profile="pipes", **options):
    """Return the scenarios of a run, the first of each algorithm."""
    settings = choose_settings({"faults": "none", "trials": "1"} | options, profile)
    return {it.scenario.algorithm: it.scenario for it in reversed(Schedule(settings, {}))}


def test_a_file_gives_the_size_the_delays_and_the_winners_distance(line):
    options = {"topology": "line.csv", "ids": "ascending"} | ONE_TRIAL
    trials = eb.run(profile="pipes", algorithms="flood_max,bully,chang_roberts", out="run", **options).trials
    assert trials["n"].tolist() == [4] * 3
    assert trials["overlay"].tolist() == ["", "complete", "unidirectional ring"]
    # Tunis wins, and the others are 5, 35 and 45 ms away
    assert trials["leader_position"].tolist() == [3] * 3
    assert trials["leader_distance_s"].tolist() == pytest.approx([0.085 / 3] * 3)
    # Bully's announcement crosses the line. On the ring, the token goes there and back, and the
    # announcement returns to Oslo and goes on to Rome
    assert trials["latency_s"].tolist()[1:] == pytest.approx([0.045, 0.090 + 0.085])
    assert trials["delta_s"].tolist() == [0.031, 0.046, 0.046]
    assert trials["within_model"].all()

    line.unlink()
    forget_measurements()
    row, _ = rerun_trial(line.with_name("run"), 1, "")
    assert (row.leader_position, row.elect_s + row.agree_s) == (3, pytest.approx(0.045))


@pytest.mark.parametrize(
    ("options", "distance_ms"),
    [
        ({"topology": "0-1/1-2/2-3"}, (5 + 35 + 45) / 3),
        ({"topology": "0-1/1-2/2-3", "latency": "0"}, (5 + 35 + 45) / 3),
        ({"topology": "0-1/1-2/2-3", "latency": "1ms"}, (6 + 37 + 48) / 3),
        ({"topology": "0-1/1-2/2-3", "latency": "trips.csv"}, (5 + 35 + 45) / 3),
        ({"topology": "line.csv"}, (10 + 70 + 90) / 3),
        ({"topology": "line.csv", "faults": "delay:2ms"}, (7 + 39 + 51) / 3),
        ({"topology": "line.csv", "faults": "delay:2ms,for=5ms"}, (5 + 35 + 45) / 3),
        ({"nodes": 4}, (35 + 25 + 5) / 3),
    ],
)
def test_the_winners_distance_includes_the_delay_of_a_fault(line, options, distance_ms):
    rows = ["site,Oslo,Paris,Rome,Tunis", "Oslo,0,20,80,70", "Paris,20,0,60,50", "Rome,80,60,0,10", "Tunis,70,50,10,0"]
    line.with_name("trips.csv").write_text("\n".join(rows))
    options = ONE_TRIAL | {"faults": "delay:trips.csv", "ids": "ascending"} | options
    trials = eb.run(profile="pipes", algorithms="flood_max,bully", **options).trials
    assert trials["leader_distance_s"].tolist() == pytest.approx([distance_ms / 1e3] * 2)


def test_the_algorithms_of_a_trial_share_its_random_graph():
    options = {"algorithms": "flood_max,raft", "nodes": "12", "topology": "erdos-renyi:0.3"}
    settings = choose_settings(options | ONE_TRIAL | {"trials": 2}, "pipes")
    graphs = [it.scenario.whole_graph.neighbours for it in Schedule(settings, {})]
    assert graphs[0] == graphs[1] != graphs[2] == graphs[3]


def test_heartbeats_cross_the_graph_with_one_timing_for_all():
    options = {"algorithms": "flood_max,bully", "nodes": "5", "topology": "line", "latency": "2ms"}
    quiet = plan(engine="simulate", **options)
    assert [quiet[name].delta for name in ("flood_max", "bully")] == [0.002, 0.008]
    beating = plan(engine="simulate", detector="heartbeat", **options)
    assert beating["flood_max"].detector == beating["bully"].detector
    assert beating["flood_max"].make_link_sampler(Random(0))(0, 4) == 8e6


def test_a_tree_algorithm_keeps_to_a_line_and_is_an_overlay_on_a_ring(tmp_path):
    source = (DOCS / "programs" / "closeness.py").read_text().replace('"any"', '"tree"')
    (tmp_path / "on_tree.py").write_text(source)
    options = {"algorithms": str(tmp_path / "on_tree.py"), "nodes": "5", "engine": "simulate"}
    found = [[*plan(topology=name, **options).values()] for name in ("line", "ring")]
    assert [scenario.is_overlay for (scenario,) in found] == [False, True]


def test_a_profiles_delta_grows_with_the_paths(capsys):
    scenarios = plan("default", algorithms="bully", nodes="6", topology="line", engine="simulate")
    assert scenarios["bully"].delta == pytest.approx(5 * 0.020 + 0.050)
    assert "paths of line are too slow" in capsys.readouterr().err


def test_options_that_a_graph_overrules_or_outgrows_are_named(line, capsys):
    plan(algorithms="bully", topology="line.csv", latency="1ms", delta="40ms", engine="simulate")
    said = capsys.readouterr().err
    assert "--latency has no effect" in said
    assert "a path of line.csv takes up to 46 ms" in said


@pytest.mark.skipif(not HAS_FORK, reason="needs real processes")
def test_an_overlay_on_real_processes_gets_a_link_delay(tmp_path):
    options = {"nodes": "4", "topology": "line"}
    assert plan(algorithms="flood_max", **options)["flood_max"].latency == ""
    both = plan(algorithms="flood_max,bully", **options)
    assert {scenario.latency for scenario in both.values()} == {"5ms"}
    assert plan(algorithms="bully", latency="0", **options)["bully"].latency == "0"
    (tmp_path / "mine.toml").write_text('algorithms = "bully"\nnodes = 4\ntopology = "line"\nlatency = ""\n')
    assert plan(str(tmp_path / "mine.toml"))["bully"].latency == "5ms"


def test_each_graph_has_its_own_size(line):
    options = {"algorithms": "bully", "topology": "line.csv,0-1/1-2,star", "nodes": "7"}
    settings = choose_settings(options | ONE_TRIAL, "pipes")
    assert [grid.nodes for grid in settings.grids] == [(4,), (3,), (7,)]


def test_a_trace_has_the_states_of_its_nodes_without_the_file(line):
    log, is_broken = run_one({"algorithms": "flood_max", "topology": "line.csv", **ONE_TRIAL}, "pipes")
    line.unlink()
    forget_measurements()
    assert not is_broken
    assert replay_states(log) == log.states != []


@pytest.mark.parametrize(
    ("words", "reason"),
    [
        ("--topology line.csv -n 5", "--nodes: line.csv has 4 nodes, not 5; leave this option out"),
        ("--topology lost.gml", "lost.gml"),
        ("--topology rign", "no topology 'rign'; choose from grid"),
        ("--topology torus -n 7", "--topology: a torus cannot have 7 nodes"),
        ("--topology 0-1/2-3", "do not connect all 4 nodes"),
        ("--topology geometric:0.5 -n 8 --ids worst", "no single worst case if each trial draws a graph"),
        ("--property load=uniform:0:1 -n 8 --ids best", "no single best case if each trial draws its properties"),
        ("--topology line -n 3000", "too many for bully as an overlay; the limit is 2,000"),
    ],
)
def test_refusals(line, words, reason, monkeypatch):
    monkeypatch.setattr("bench.trial.network.topology.print_note", lambda _: None)
    said = refusal("run", "-e", "simulate", "-a", "bully", *words.split(), cwd=line.parent)
    assert reason in said
    assert not line.with_name("results").exists()
