"""Downtime in the plots, and in simulations that are observed for longer."""

import math
from statistics import median_low

import election_bench as eb
import numpy as np
import pytest
from matplotlib.figure import Figure

from bench.report.plots.drawing.distribution import Distribution, draw_distributions
from bench.report.plots.drawing.style import distinct_styles
from bench.report.plots.failover import select_timelines
from tests.core.report.test_downtime import crashes
from tests.helpers.written_runs import SIMULATED, run_of
from tests.integration.report.test_downtime import PROFILE

# -- plots -----------------------------------------------------------------------------------------------------------


def test_equal_curves_are_all_visible_and_a_leaderless_trial_keeps_one_below_the_top():
    samples = {"bully": [1, 2, 3, 4], "ring": [1, 2, 3, 4], "lamport": [1, 2, 3, 4], "raft": [5, 6, 7, math.inf]}
    axes = Figure().subplots()
    curves = [Distribution(name, name, np.array(values, dtype=float)) for name, values in samples.items()]
    draw_distributions(axes, curves, distinct_styles(samples), (0, 10))
    bully, ring, lamport, raft = axes.lines
    assert bully.get_linewidth() > ring.get_linewidth() > lamport.get_linewidth() == raft.get_linewidth()
    assert raft.get_xydata()[-1].tolist() == [10, 0.75]


def test_the_curve_is_simulated_and_the_dots_are_measured_under_the_same_conditions(tmp_path):
    simulated = crashes(downtimes=[0.1, 0.2, 0.3, 0.4], **SIMULATED)
    other_delta = crashes(downtimes=[9.0] * 9, detector="heartbeat:period=1s,timeout=5s", **SIMULATED)
    run = run_of(tmp_path / "run", crashes(downtimes=[0.25, 0.35]), simulated, other_delta)
    curve, dots = eb.draw(run, "downtime_by_share").axes[0].lines
    assert (curve.get_xdata()[1:].tolist(), dots.get_xdata().tolist()) == ([100, 200, 300, 400], [250, 350])


@pytest.mark.parametrize("engine", ["simulate", "processes"])
def test_the_timeline_shows_the_trials_with_the_median_downtime_at_one_size(tmp_path, engine):
    options = {"algorithms": "raft", "faults": "leader-crash,partition:leader-alone,for=700ms", "trials": 7}
    run = eb.run(**PROFILE | options | {"engine": engine, "nodes": [3, 4]}, out=tmp_path / "run")
    shown = select_timelines(run.textbook).trials
    medians = run.trials[run.trials["n"] == 3].groupby("fault")["downtime_s"].agg(median_low)
    assert shown.set_index("fault")["downtime_s"].to_dict() == medians.to_dict()
    assert len(list((run.folder / "events").iterdir())) <= 4


# -- in simulation ---------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("fault", ["leader-crash", "pause:leader,for=700ms", "partition:leader-alone,for=1s"])
def test_watching_for_longer_changes_no_downtime(tmp_path, fault):
    options = PROFILE | {"algorithms": "bully,ring,raft", "param": "raft.pre_vote=off", "trials": 2}
    short, long = (
        eb.run(**options, faults=text, out=tmp_path / name).trials
        for name, text in (("short", fault), ("long", f"{fault}+observe:for=4s"))
    )
    assert (long["observed_s"] > short["observed_s"]).all()
    assert long["downtime_s"].tolist() == short["downtime_s"].tolist()
