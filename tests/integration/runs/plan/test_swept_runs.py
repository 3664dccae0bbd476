"""A run that sweeps a parameter obeys its values, and is drawn, compared and projected by them."""

import pytest

from bench import api
from bench.report.compare.compare import compare_results
from bench.report.table.questions import select_sweep
from bench.runs.projection.deployments import Deployment
from tests import ROOT


@pytest.mark.usefixtures("no_events")
def test_the_swept_parameter_is_the_x_axis(tmp_path):
    options = {
        "profile": "pipes",
        "algorithms": "raft",
        "nodes": 5,
        "engine": "simulate",
        "faults": "leader-crash",
        "trials": 9,
    }
    results = api.run(out=tmp_path / "run", param="raft.timeout=50ms,0.2s,raft.spread=timeout", **options)
    axis = api.draw(results, "by_parameter").axes[0]
    assert axis.get_xlabel() == "timeout (ms)"
    timeouts, outages = axis.lines[0].get_data()
    assert list(timeouts) == [50, 200]
    assert list(outages) == pytest.approx([50, 200], rel=0.3)
    assert "by_parameter" not in api.figures(api.run(out=tmp_path / "plain", **options))


@pytest.mark.nightly
def test_sweeps_are_compared_by_value_and_their_values_are_numbers(tmp_path):
    options = {
        "profile": "pipes",
        "algorithms": "raft",
        "nodes": 3,
        "engine": "simulate",
        "faults": "none",
        "trials": 1,
    }
    before = api.run(out=tmp_path / "a", param="raft.timeout=50ms,200ms,raft.spread=2,5", **options)
    after = api.run(out=tmp_path / "b", param="raft.timeout=0.05s,0.2s,raft.spread=2.0,5,raft.behind=0", **options)
    comparison = compare_results(before, after)
    assert len({change.cell for change in comparison.changes}) == 4
    assert not comparison.fails
    assert list(after.trials["param_timeout_s"]) == [0.05, 0.05, 0.2, 0.2]
    assert list(after.trials["param_spread"]) == [2, 5, 2, 5]


@pytest.mark.nightly
def test_each_value_of_a_sweep_is_projected(tmp_path):
    options = {"algorithms": "ring,bully", "nodes": 3, "faults": "none", "trials": 1, "delta": "50ms", "project": True}
    results = api.run(out=tmp_path / "run", param="bully.victory=immediate,wait", **options)
    cells = {cell.algorithm: cell for cell in results.projections.cells}
    assert list(cells) == results.textbook.algorithms
    _, short, long = cells.values()
    assert short.simulated[Deployment.DATA_CENTRE].median < 0.1 <= long.simulated[Deployment.DATA_CENTRE].median, (
        "only one waits for 2δ"
    )


@pytest.mark.nightly
@pytest.mark.usefixtures("no_events")
def test_raft_sends_heartbeats_at_its_interval_and_keeps_its_quorum(tmp_path):
    param = {"raft.timeout": "1s", "raft.heartbeat": ["500ms", "10ms"], "raft.check_quorum": "on"}
    options = {"profile": "pipes", "nodes": 3, "faults": "none:for=30s", "latency": "20ms", "trials": 1}
    param["raft.spread"] = "timeout"
    trials = api.run(out=tmp_path / "run", algorithms="raft", engine="simulate", param=param, **options).trials
    # Two heartbeats and two answers in each interval
    assert list(trials["detector_messages"] / 30) == pytest.approx([8, 400], rel=0.1)
    assert list(trials["term"]) == [1, 1]


@pytest.mark.nightly
@pytest.mark.parametrize("name", ["studies/ttl", "systems"])
def test_comparisons_of_real_systems_keep_their_own_figures(name):
    assert select_sweep(api.read(ROOT / "results" / name)).trials.empty
