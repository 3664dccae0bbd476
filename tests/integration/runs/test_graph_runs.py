"""Runs on a user's graph: overlays, real processes, an earlier run, and the manual's example."""

import json

import election_bench as eb
import networkx as nx
import pytest

from bench.runs.options.stored_settings import check_resumed, settings_of
from bench.runs.single_trial import rerun_trial
from bench.runs.storage.reader import read_manifest
from bench.tools.docs.pages import DOCS
from tests.helpers.graph_runs import ONE_TRIAL
from tests.helpers.graph_runs import line as line


def test_an_overlay_counts_a_message_once(tmp_path):
    options = {"profile": "pipes", "algorithms": "bully,ring", "nodes": 6, "latency": "2ms", "ids": "ascending"}
    own = eb.run(out=tmp_path / "own", **options, **ONE_TRIAL).trials
    routed = eb.run(topology="line", out=tmp_path / "line", **options, **ONE_TRIAL).trials
    assert own["topology"].tolist() == ["complete", "unidirectional ring"]
    assert own["leader_distance_s"].isna().all()
    assert routed["topology"].tolist() == ["line", "line"]
    assert routed["messages"].tolist() == own["messages"].tolist()
    assert (own["message_delays"][0], routed["message_delays"][0]) == (1, 5)


def test_real_processes_take_the_shortest_path(line):
    options = {"profile": "pipes", "algorithms": "bully", "ids": "ascending", "faults": "none", "trials": 1}
    (row,) = eb.run(topology="line.csv", delta="1s", out="run", **options).trials.itertuples()
    assert (row.leader_position, row.leader_distance_s) == (3, pytest.approx(0.085 / 3))
    assert row.max_hop_s >= 0.045  # no link takes more than 30 ms


def test_a_run_of_an_earlier_version_keeps_each_algorithms_own_links(tmp_path):
    options = {"algorithms": "flood_max,bully", "nodes": "9", "topology": "torus"} | ONE_TRIAL
    eb.run(profile="pipes", out=tmp_path / "run", **options)
    path = tmp_path / "run" / "manifest.json"
    manifest = json.loads(path.read_text())
    del manifest["settings"]["routed"]
    path.write_text(json.dumps(manifest))
    row, _ = rerun_trial(tmp_path / "run", 1, "")
    assert (row.topology, row.overlay) == ("complete", "")
    settings = settings_of(read_manifest(tmp_path / "run"), "")
    check_resumed(settings, {}, None)
    check_resumed(settings, options, None)


@pytest.mark.nightly
def test_the_example_elects_the_centre_also_after_a_crash(tmp_path):
    path = DOCS / "programs" / "backbone.graphml"
    graph = nx.read_graphml(path)
    example = str(DOCS / "programs" / "closeness.py")
    run = eb.run(profile="pipes", algorithms=example, topology=path, engine="simulate", trials=2, out=tmp_path / "a")
    for fault, alive in {"none": graph, "leader-crash": graph.subgraph(set(graph) - {"Paris"})}.items():
        least_ms = 1 / max(nx.closeness_centrality(alive, distance="delay_ms").values())
        distances = run.trials.loc[run.trials["fault"] == fault, "leader_distance_s"]
        assert distances.tolist() == pytest.approx([least_ms / 1e3] * 2)
