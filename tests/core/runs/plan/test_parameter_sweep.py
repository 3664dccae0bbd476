"""Parameters are swept like sizes, in real units."""

import pytest

from bench.errors import BadInputError
from bench.runs.options.settings import choose_settings, make_settings
from bench.runs.options.stored_settings import check_resumed, options_of
from bench.runs.plan.trial_numbering import Schedule


def settings_for(*param, **options):
    usual = {"algorithms": "raft", "nodes": 5, "engine": "simulate", "faults": "leader-crash", "trials": 1}
    return make_settings(usual | {"param": param} | options, "")


def scenarios(*param, **options):
    return [planned.scenario for planned in Schedule(settings_for(*param, **options), {})]


def test_each_combination_runs_once_and_other_algorithms_are_not_repeated():
    found = scenarios("raft.timeout=5,8", "raft.pre_vote=off,on", "raft.timeout=9", algorithms="bully,raft")
    assert [one.algorithm for one in found].count("bully") == 1
    raft = [(one.values["timeout"], one.values["pre_vote"]) for one in found if one.algorithm == "raft"]
    assert raft == [(timeout, pre_vote) for timeout in (5, 8, 9) for pre_vote in (False, True)]


@pytest.mark.parametrize("options", [{}, {"delta": "7ms"}, {"latency": "lognormal:5ms:0.8"}, {"engine": "processes"}])
def test_a_duration_means_the_same_whatever_delta_is(options):
    found = scenarios("raft.timeout=50ms,1s", "raft.spread=timeout", "raft.heartbeat=timeout/10", **options)
    times = [time for one in found for time in (one.own_heartbeat.period, one.own_heartbeat.timeout)]
    assert times == pytest.approx([0.005, 0.1, 0.1, 2])


def test_a_sweep_is_stored_as_grids_that_read_back():
    settings = settings_for("raft.timeout=50ms,100ms")
    assert make_settings(options_of(settings), "") == settings


def test_the_heartbeat_detector_is_swept_too():
    found = scenarios("heartbeat.timeout=50ms,80ms", algorithms="bully", detector="heartbeat:period=10ms")
    assert [(one.detector_timing.period, one.detector_timing.timeout) for one in found] == [(0.01, 0.05), (0.01, 0.08)]


def test_real_systems_take_durations_in_their_own_unit():
    settings = settings_for(
        "etcd.election=500ms,1s", "redis-lock.ttl=1500ms", algorithms="etcd,redis-lock", engine="processes"
    )
    values = [texts for grid in settings.grids for texts in grid.parameters.values()]
    assert sorted(map(str, values)) == ["{'election': '1000'}", "{'election': '500'}", "{'ttl': '1.5'}"]


@pytest.mark.parametrize(
    ("param", "options", "says"),
    [
        ("raft.timeout=50ms,soon", {}, "'soon'"),
        ("raft.timeout=5ms", {"delta": "10ms"}, "0.5 delta"),
        ("raft.behind=2ms", {}, "behind cannot be"),
        ("raft.heartbeat=1s", {}, "shorter than the timeout"),
        ("raft.heartbeat=0", {}, "heartbeat cannot be"),
        ("heartbeat.timeout=1s", {"algorithms": "bully", "detector": "perfect"}, "leave out --detector"),
        ("heartbeat.timeout=1s", {}, "own heartbeats"),
    ],
)
def test_a_wrong_value_is_refused(param, options, says):
    with pytest.raises(BadInputError, match=says):
        settings_for(param, **options)


def test_two_spellings_of_a_value_run_once():
    assert len(scenarios("raft.timeout=200ms,0.2s", "raft.spread=5,5.0")) == 1


@pytest.mark.parametrize(
    ("algorithms", "stored", "same", "other"),
    [
        ("bully,raft", "raft.timeout=50ms,200ms", "raft.timeout=0.05s,0.2s", "raft.timeout=50ms"),
        ("bully", "heartbeat.timeout=50ms,80ms", "heartbeat.timeout=50ms,0.08s", "heartbeat.timeout=50ms,90ms"),
        ("etcd", "etcd.election=500,1000", "etcd.election=500ms,1s", "etcd.heartbeat=50"),
    ],
)
def test_a_sweep_resumes_with_the_same_values(algorithms, stored, same, other):
    settings = settings_for(stored, algorithms=algorithms, engine="processes")
    check_resumed(settings, {"param": [stored]}, None)
    check_resumed(settings, {"param": [same]}, None)
    with pytest.raises(BadInputError, match="--param: it differs"):
        check_resumed(settings, {"param": [other]}, None)


MINE = "from election_bench import Raft\nclass Mine(Raft):\n    label = {!r}\n"


@pytest.fixture
def own(tmp_path):
    """Write two files that both define `Mine`, and return their names."""
    for name, label in (("a", "Quick Raft"), ("b", "Slow")):
        (tmp_path / f"{name}.py").write_text(MINE.format(label))
    return [f"{tmp_path / name}.py:Mine" for name in "ab"]


@pytest.mark.parametrize("shown", ["Mine", "Quick Raft", "quick_raft", "a.py:Mine"])
def test_a_parameter_takes_any_name_that_a_report_shows(own, shown):
    settings = settings_for(f"{shown}.timeout=20", algorithms=f"{own[0]},raft")
    assert settings.parameters == {own[0]: {"timeout": "20"}}
    check_resumed(settings, {"param": [f"{shown}.timeout=20"]}, None)


@pytest.mark.parametrize(
    ("shown", "name"),
    [("Raft.timeout=9", "raft"), ("Lamport (clock).mode=clock", "lamport"), ("Itai–Rodeh.range=4", "itai_rodeh")],
)
def test_so_does_that_of_a_built_in_algorithm(shown, name):
    assert list(settings_for(shown, algorithms="raft,lamport,itai_rodeh").parameters) == [name]


def test_a_name_of_two_algorithms_is_refused(own):
    with pytest.raises(BadInputError, match=r"'Mine' names several algorithms; write .*a.py:Mine.timeout or .*b.py"):
        settings_for("Mine.timeout=20", algorithms=",".join(own))
    assert list(settings_for("Slow.timeout=20", algorithms=",".join(own)).parameters) == [own[1]]


def test_a_shown_name_replaces_the_value_of_a_profile():
    options = {"algorithms": "raft", "nodes": "3", "engine": "simulate", "param": ["Raft.heartbeat=2"]}
    assert {grid.parameters["raft"]["heartbeat"] for grid in choose_settings(options, "default").grids} == {"2"}
