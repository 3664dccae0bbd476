"""Parameters are swept like sizes, in real units."""

import pytest

import bench
from bench.errors import BadInputError
from bench.report.diff.compare import compare_results
from bench.runs.plan.trial_numbering import Schedule
from bench.runs.settings import check_resumed, make_settings, options_of
from tests import ROOT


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


def test_raft_sends_heartbeats_at_its_interval_and_keeps_its_quorum(tmp_path):
    param = {"raft.timeout": "1s", "raft.heartbeat": ["500ms", "10ms"], "raft.check_quorum": "on"}
    options = {"nodes": 3, "faults": "none:for=30s", "latency": "20ms", "trials": 1}
    param["raft.spread"] = "timeout"
    trials = bench.run(out=tmp_path / "run", algorithms="raft", engine="simulate", param=param, **options).trials
    # Two heartbeats and two answers in each interval
    assert list(trials["detector_messages"] / 30) == pytest.approx([8, 400], rel=0.1)
    assert list(trials["term"]) == [1, 1]


@pytest.mark.costly
def test_the_swept_parameter_is_the_x_axis(tmp_path):
    options = {"algorithms": "raft", "nodes": 5, "engine": "simulate", "faults": "leader-crash", "trials": 9}
    results = bench.run(out=tmp_path / "run", param="raft.timeout=50ms,0.2s,raft.spread=timeout", **options)
    axis = bench.draw(results, "by_parameter").axes[0]
    assert axis.get_xlabel() == "timeout (ms)"
    timeouts, outages = axis.lines[0].get_data()
    assert list(timeouts) == [50, 200]
    assert list(outages) == pytest.approx([50, 200], rel=0.3)
    assert "by_parameter" not in bench.figures(bench.run(out=tmp_path / "plain", **options))


@pytest.mark.costly
@pytest.mark.parametrize("name", ["studies/ttl", "systems"])
def test_comparisons_of_real_systems_keep_their_own_figures(name):
    assert bench.read(ROOT / "results" / name).swept.trials.empty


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


def test_sweeps_are_compared_by_value_and_their_values_are_numbers(tmp_path):
    options = {"algorithms": "raft", "nodes": 3, "engine": "simulate", "faults": "none", "trials": 1}
    before = bench.run(out=tmp_path / "a", param="raft.timeout=50ms,200ms,raft.spread=2,5", **options)
    after = bench.run(out=tmp_path / "b", param="raft.timeout=0.05s,0.2s,raft.spread=2.0,5,raft.behind=0", **options)
    comparison = compare_results(before, after)
    assert len({change.cell for change in comparison.changes}) == 4
    assert not comparison.fails
    assert list(after.trials["param_timeout_s"]) == [0.05, 0.05, 0.2, 0.2]
    assert list(after.trials["param_spread"]) == [2, 5, 2, 5]


@pytest.mark.costly
def test_each_value_of_a_sweep_is_projected(tmp_path):
    options = {"algorithms": "ring,bully", "nodes": 3, "faults": "none", "trials": 1, "delta": "50ms", "project": True}
    results = bench.run(out=tmp_path / "run", param="bully.victory=immediate,wait", **options)
    cells = {cell.algorithm: cell for cell in results.projections.cells}
    assert list(cells) == results.textbook.algorithms
    _, short, long = cells.values()
    assert short.data_centre_s < 0.1 <= long.data_centre_s, "only one waits for 2δ"
