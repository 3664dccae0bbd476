"""Data frames and networkx graphs as options of the Python API."""

import re

import election_bench as eb
import networkx as nx
import pandas as pd
import pytest

from bench.api import format_options
from bench.runs.options.python_objects import register_objects
from bench.runs.single_trial import single_trial_settings
from bench.trial.network.graph_families import is_family
from bench.trial.network.latency import forget_measurements, get_given_graph, get_measurement, is_model
from bench.trial.network.topology import LINKS
from tests.helpers.commands import bench

TRIPS = ((0, 40, 240), (40, 0, 220), (240, 220, 0))
SITES = ["Site #1", "NA", "Lima, Peru"]
SQUARE = pd.DataFrame(TRIPS, SITES, SITES)
LONG = SQUARE.rename_axis(index="source", columns="destination").stack().rename("rtt_ms").reset_index()
FRAMES = {
    "square": SQUARE,
    "default labels": pd.DataFrame(TRIPS),
    "labels from 1 and no diagonal": pd.DataFrame(TRIPS, [1, 2, 3], [1, 2, 3]).replace(0, float("nan")),
    "columns in another order": SQUARE[SITES[::-1]],
    "labels in a column": SQUARE.reset_index(),
    "long": LONG,
    "long and filtered": LONG[LONG.rtt_ms > 0],
    "long with numbers": pd.DataFrame({"source": [0, 0, 1], "destination": [1, 2, 2], "rtt_ms": [40, 240, 220]}),
    "grouped": LONG.groupby(["source", "destination"], sort=False).median(),
    "pivoted": LONG.pivot(index="source", columns="destination").loc[SITES],
    "unit as the name of an axis": (1000 * SQUARE).rename_axis(columns="rtt_us"),
    "unit as the name of the index": (SQUARE / 1000).rename_axis(index="RTT (s)"),
    "pivoted with a unit": pd.concat({"rtt_us": 1000 * SQUARE}, axis="columns"),
    "zeros in one half": pd.DataFrame([[0, 40, 240], [0, 0, 220], [0, 0, 0]]),
    "durations": LONG.assign(rtt_ms=pd.to_timedelta(LONG.rtt_ms, unit="ms")),
}


def name_options(**given):
    return register_objects(format_options(given))


@pytest.mark.parametrize("form", FRAMES)
def test_each_frame_gives_the_same_matrix_and_name(form):
    name = name_options(latency=FRAMES[form])["latency"]
    assert get_measurement(name).round_trip_ms == TRIPS
    assert name == name_options(latency=SQUARE)["latency"] != name_options(latency=2 * SQUARE)["latency"]


def test_frames_that_differ_only_in_their_labels_get_two_names():
    renamed = pd.DataFrame(TRIPS, SITES[::-1], SITES[::-1])
    names = name_options(latency=[SQUARE, renamed])["latency"].split(",")
    assert [list(get_measurement(name).places) for name in names] == [SITES, SITES[::-1]]


def test_an_object_has_the_name_that_older_runs_stored():
    assert name_options(latency=SQUARE, topology=nx.path_graph(3)) == {
        "latency": "frame-2bd56ad6",
        "topology": "graph-a73a7e04",
    }


def test_graphs_in_a_list_get_names_by_their_content(tmp_path, capsys):
    graphs = (nx.path_graph(n) for n in (3, 4))
    options = name_options(topology=iter(["grid", *graphs, tmp_path / "a.gml"]), nodes=[3])
    family, three, four, path = options["topology"].split(",")
    assert (family, path, options["nodes"]) == ("grid", str(tmp_path / "a.gml"), "3")
    assert [len(get_given_graph(name).labels) for name in (three, four)] == [3, 4]
    assert f"read {three!r}: 3 nodes, 2 links, no delays" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("title", "stem"), [("", "graph"), ("Kim's net, v2", "Kims-net-v2"), ("exp:5ms", "exp-5ms"), ("0", "graph")]
)
def test_a_name_is_no_model_and_no_family(title, stem):
    name = name_options(topology=nx.Graph([(0, 1)], name=title))["topology"]
    forget_measurements()
    assert re.fullmatch(stem + "-[0-9a-f]{8}", name)
    assert not is_model(name)
    assert not is_family(name)
    assert not LINKS.fullmatch(name)


@pytest.mark.parametrize(
    ("options", "says"),
    [
        ({"latency": nx.path_graph(3)}, "--latency: this is a networkx Graph; give it as topology"),
        ({"topology": [SQUARE]}, "--topology: this is a pandas DataFrame; give it as latency"),
        ({"topology": nx.empty_graph(2)}, "--topology: .* disconnected"),
        ({"latency": SQUARE.replace(220, -1)}, "--latency: .* data frame: row 1 has '-1'"),
        ({"latency": pd.DataFrame()}, "no values"),
    ],
)
def test_a_refusal_writes_nothing(tmp_path, options, says):
    with pytest.raises(eb.BadInputError, match=says):
        eb.run(algorithms="bully", out=tmp_path / "run", **options)
    assert not list(tmp_path.iterdir())


def test_a_single_trial_takes_a_frame():
    settings = single_trial_settings(format_options({"algorithms": "bully", "engine": "simulate", "latency": LONG}))
    assert get_measurement(settings.latency).round_trip_ms == TRIPS


def test_a_run_replays_without_its_frame(tmp_path):
    options = {"profile": "pipes", "algorithms": "bully", "nodes": 3, "ids": "ascending", "faults": "none", "trials": 1}
    results = eb.run(**options, engine="simulate", latency=[SQUARE, "5ms"], out=tmp_path / "run")
    trials = results.trials
    assert list(trials.elect_s + trials.agree_s) == pytest.approx([0.12, 0.005])
    assert len(eb.table(results, "messages", latency=SQUARE)) == 1
    assert "elected" in bench("replay", "run", "0", cwd=tmp_path).stdout
