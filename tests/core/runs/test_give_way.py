"""A default never contradicts what was typed."""

import pytest

from bench import api
from bench.errors import BadInputError
from bench.report.table.axis_summary import summarise_sweep
from bench.runs.options.settings import choose_settings
from bench.runs.storage.reader import read_rows

CRASH = {"nodes": "5", "faults": "leader-crash", "engine": "simulate"}


def choose(profile="", **options):
    if "param" in options:
        options["param"] = options["param"].split()
    return choose_settings(CRASH | {"algorithms": "raft,bully"} | options, profile)


@pytest.mark.parametrize(
    ("options", "latency", "deltas", "heartbeat"),
    [
        # These leave room
        ({}, "20ms", "50ms", "1"),
        ({"delta": "21ms"}, "20ms", "21ms", "1"),
        ({"delta": "1s"}, "20ms", "1s", "1"),
        ({"param": "raft.timeout=100ms,1s"}, "20ms", "50ms", "1"),
        ({"param": "raft.spread=0,50ms"}, "20ms", "50ms", "1"),
        ({"delta": "50ms", "faults": "delay:20ms"}, "20ms", "50ms", "1"),
        ({"param": "heartbeat.period=5ms"}, "20ms", "50ms", "1"),
        # These do not
        ({"param": "raft.timeout=150ms raft.spread=5ms"}, "0.4ms", "50ms", "1"),
        ({"delta": "10ms", "faults": "delay:8ms"}, "0.8ms", "10ms", "1"),
        ({"delta": "50ms", "faults": "delay:40ms"}, "4ms", "50ms", "1"),
        ({"delta": "5ms"}, "2ms", "5ms", "1"),
        ({"delta": "50ms,10ms"}, "4ms", "10ms 50ms", "1"),
        ({"param": "raft.timeout=20ms"}, "1.6ms", "4ms", "1"),
        ({"param": "raft.timeout=200ms,50ms,100ms"}, "4ms", "10ms", "1"),
        ({"param": "raft.timeout=1,5"}, "4ms", "50ms", "0.2"),
        ({"param": "raft.quorum_window=20ms"}, "3.2ms", "8ms", "1"),
        ({"param": "bully.answer_timeout=80ms"}, "20ms", "40ms", "1"),
        ({"param": "bully.coordinator_timeout=20ms"}, "2.66ms", "6.66ms", "1"),
        ({"param": "heartbeat.timeout=60ms,250ms"}, "4.8ms", "12ms", "1"),
        ({"detector": "heartbeat:timeout=30ms"}, "2.4ms", "6ms", "1"),
        ({"delta": "30ms", "topology": "torus", "nodes": "9"}, "6ms", "30ms", "1"),
        # What was typed stays
        ({"delta": "5ms", "latency": "20ms"}, "20ms", "5ms", "1"),
        ({"delta": "50ms", "param": "raft.timeout=50ms"}, "4ms", "50ms", "0.2"),
        ({"latency": "20ms", "param": "raft.timeout=50ms"}, "20ms", "30ms", "0.333"),
        ({"param": "raft.timeout=1 raft.heartbeat=0.9"}, "4ms", "50ms", "0.9"),
    ],
    ids=str,
)
def test_the_whole_run_shrinks_once_and_one_line_says_so(options, latency, deltas, heartbeat, capsys):
    grids = choose(**options).grids
    assert {grid.latency for grid in grids} == {latency}
    assert {grid.delta for grid in grids} == set(deltas.split())
    assert {grid.parameters["raft"]["heartbeat"] for grid in grids if "raft" in grid.algorithms} == {heartbeat}

    changed = []
    if latency != options.get("latency", "20ms"):
        changed.append(f"links of {latency}")
    if "delta" not in options and deltas != "50ms":
        changed.append(f"δ of {deltas}")
    if heartbeat not in ("1", "0.9"):
        changed.append(f"raft.heartbeat={heartbeat}")
    lines = capsys.readouterr().err.splitlines()
    assert len(lines) == bool(changed)
    assert all(words in lines[0] for words in changed)


def test_downtime_grows_with_a_swept_timeout(tmp_path):
    param = ["raft.timeout=50ms,100ms,200ms", "raft.spread=timeout"]
    trials = api.run(algorithms="raft", param=param, trials=10, **CRASH, out=tmp_path / "run").trials
    assert set(trials["verdict"]) == {"elected"}
    downtimes = trials.groupby("parameters", sort=False)["downtime_s"].median()
    for timeout, downtime in zip((0.05, 0.1, 0.2), downtimes, strict=True):
        assert timeout < downtime < 2 * timeout


def test_delta_covers_a_fault_that_delays_all_messages(tmp_path):
    options = CRASH | {"faults": "leader-crash+delay:10ms,leader-crash+delay:200ms"}
    trials = api.run(algorithms="raft,bully", trials=2, **options, out=tmp_path / "run").trials
    assert set(trials["delta_s"]) == {0.27}
    assert set(trials["verdict"]) == {"elected"}
    # A delay that ends, or that δ has room for, is what the trial is about
    assert choose(faults="leader-crash+delay:10ms,delay:200ms,for=1s").delta == "50ms"


@pytest.mark.parametrize(
    ("flag", "sizes"),
    [({"dead": "3"}, {5, 8, 16}), ({"initiators": "0,3"}, {5, 8, 16}), ({"topology": "hypercube"}, {8, 16})],
)
def test_a_size_that_was_not_typed_gives_way(flag, sizes, capsys):
    options = {"algorithms": "flood_max", "faults": "none", "engine": "simulate"} | flag
    assert {n for grid in choose_settings(options, "").grids for n in grid.nodes} == sizes
    assert capsys.readouterr().err.count("leaves out n = 3") == 1
    with pytest.raises(BadInputError):
        choose_settings(options | {"nodes": "3,8"}, "")


def test_an_algorithm_beside_a_sweep_names_its_own_timeout(tmp_path):
    results = api.run(algorithms="bully,raft", param="raft.timeout=30ms,1s", trials=1, **CRASH, out=tmp_path / "run")
    (grid,) = summarise_sweep(results, True).grids
    assert grid.ideas["Bully"].endswith("with a timeout of 30 ms")


def test_messages_balance_although_followers_time_out_between_heartbeats(tmp_path):
    api.run(algorithms="raft", param="raft.heartbeat=300ms", trials=10, **CRASH, out=tmp_path / "run")
    assert {row.unaccounted for row in read_rows(tmp_path / "run")} == {0}


def test_a_users_profile_keeps_its_links(tmp_path):
    profile = tmp_path / "mine.toml"
    profile.write_text('latency = "20ms"\ndelta = "50ms"\n')
    assert choose(str(profile), delta="5ms").latency == "20ms"
    assert choose(str(profile), faults="delay:200ms").delta == "50ms"
    with pytest.raises(BadInputError, match="timeout cannot be '20ms'"):
        choose(str(profile), param="raft.timeout=20ms")


def test_a_grid_on_bare_pipes_stays_bare():
    settings = choose_settings({"algorithms": "bully", "delta": "5ms"}, "full")
    assert {grid.latency for grid in settings.grids} == {"2ms", ""}


def test_a_wrong_value_is_refused_in_its_own_words():
    with pytest.raises(BadInputError, match="--param: raft: timeout cannot be 'soon'"):
        choose(param="raft.timeout=soon")
    with pytest.raises(BadInputError, match="--delta: "):
        choose(delta="soon")


def test_a_named_algorithm_gets_the_detector_that_it_needs():
    grids = choose(algorithms="sublinear,bully").grids
    assert {grid.algorithms: grid.detector for grid in grids} == {
        ("bully",): "heartbeat:probe=all",
        ("sublinear",): "perfect",
    }
    assert {grid.detector for grid in choose(algorithms="all").grids} == {"heartbeat:probe=all"}
    with pytest.raises(BadInputError, match=r"^--detector: "):
        choose(algorithms="sublinear", detector="heartbeat")
    with pytest.raises(BadInputError, match=r"^--faults: "):
        choose(algorithms="sublinear", faults="partition:halves")


def test_a_typed_timing_of_the_detector_is_used_in_a_first_election():
    assert choose(algorithms="bully", faults="none", param="heartbeat.timeout=1s").detector.endswith("timeout=1s")


def test_only_a_real_network_loses_the_links():
    options = {"algorithms": "bully", "nodes": "5", "faults": "leader-crash"}
    hosts = choose_settings(options | {"engine": "hosts"}, "", spread=True)
    assert (hosts.latency, hosts.delta, hosts.detector) == ("", "50ms", "heartbeat:probe=all")
    assert choose_settings(options | {"engine": "hosts", "latency": "5ms"}, "", spread=True).latency == "5ms"
    assert choose_settings(options, "", spread=True) == choose_settings(options, "")
