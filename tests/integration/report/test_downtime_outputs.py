"""Downtime in comparisons, in older runs, and without a majority."""

import math
from statistics import median_low

import election_bench as eb
import numpy as np
import pytest

from bench.report.compare.compare import compare_results
from bench.report.compare.output import describe_changes, make_json
from bench.report.data.measures import DOWNTIME, FAILOVER
from bench.report.plots.filters import median_trials
from bench.report.table.sections import list_sections
from tests.helpers.crash_trials import CRASH, LEADERLESS, crashes
from tests.helpers.nightly import parametrize
from tests.helpers.written_runs import SIMULATED, run_of, trials

PROFILE = {"profile": "default", "engine": "simulate", "nodes": 5}


@parametrize(
    ("log", "lacks_majority"),
    [("c: crash 0; c: crash 1", True)],
    nightly=[
        ("c: crash 0", False),
        ("c: crash 0; c: recover 0; c: crash 1", False),
        ("c: crash 0; c: crash 1; c: recover 0", True),
    ],
)
def test_nothing_is_bold_where_no_majority_is_alive(tmp_path, log, lacks_majority):
    fast = crashes("ring", [0.1] * 5, n=4, fault_log=log, messages=3)
    (section,) = list_sections(run_of(tmp_path / "run", fast, crashes("raft", [0.5] * 5, n=4, fault_log=log)).textbook)
    assert section.title.endswith("no majority alive") == lacks_majority
    assert any(cell.is_best for column in section.columns.values() for cell in column.values()) != lacks_majority


@pytest.mark.parametrize("newer", [0, 1], ids=["stored", "resumed"])
def test_a_run_with_older_rows_shows_the_failover_time(tmp_path, newer):
    run = run_of(tmp_path / "run", trials(**CRASH, observed_s=0.3, availability=0.1), crashes()[:newer])
    (section,) = list_sections(run.textbook)
    assert (section.time, DOWNTIME in section.scored) == (FAILOVER, False)


FAST, SLOW = np.linspace(0.2, 0.21, 9).tolist(), np.linspace(0.7, 0.71, 9).tolist()


@parametrize("has_downtime", [True], nightly=[False])
def test_compare_shows_the_time_that_both_runs_have(tmp_path, has_downtime):
    old = crashes(downtimes=FAST) if has_downtime else trials(count=9, **CRASH)
    comparison = compare_results(run_of(tmp_path / "a", old), run_of(tmp_path / "b", crashes(downtimes=SLOW)))
    lines = "\n".join(describe_changes(comparison))
    assert ("downtime, ms: 1 compared, 1 slower" in lines, "failover" in lines) == (has_downtime, not has_downtime)
    assert "failover" in {value["measure"] for value in make_json(comparison)["values"]}
    assert comparison.untimed == 0


@pytest.mark.nightly
def test_compare_finds_a_run_without_leaders_slower(tmp_path):
    before, after = (
        run_of(tmp_path / "a", crashes(downtimes=FAST)),
        run_of(tmp_path / "b", trials(count=9, **LEADERLESS)),
    )
    (change,) = (it for it in compare_results(before, after).changes if it.what == DOWNTIME.column)
    assert (change.verdict, change.after) == ("slower", math.inf)


@pytest.mark.nightly
def test_compare_misses_no_time_if_only_one_run_has_a_failover(tmp_path):
    stays = crashes(downtimes=[0.0] * 9, fault="partition:majority", failover_s=None)
    deposed = crashes(downtimes=SLOW, fault="partition:majority")
    assert compare_results(run_of(tmp_path / "a", stays), run_of(tmp_path / "b", deposed)).untimed == 0


@pytest.mark.nightly
def test_downtime_includes_the_election_that_an_old_leader_forces(tmp_path):
    options = {"algorithms": "raft", "faults": "partition:leader-alone,for=1s", "param": "raft.pre_vote=off,on"}
    run = eb.run(**PROFILE | options, trials=9, out=tmp_path / "run")
    without, with_pre_vote = eb.table(run, "downtime")["value"]
    assert without > 1.5 * with_pre_vote
    assert "timeout 250 to 500 ms, quorum window 125 ms" in eb.table(run, "downtime").attrs["caption"]


@parametrize(("options", "delta_s"), [({}, 0.15)], nightly=[({"delta": "40ms"}, 0.04), ({"latency": "30ms"}, 0.05)])
def test_the_delta_of_a_profile_follows_slow_links(tmp_path, options, delta_s):
    usual = PROFILE | {"algorithms": "bully", "faults": "none", "trials": 1, "latency": "100ms"}
    (row,) = eb.run(**usual | options, out=tmp_path / "run").trials.itertuples()
    assert (row.delta_s, row.overlap_s > 0) == (delta_s, "delta" in options)


def test_equal_curves_are_all_visible_and_a_leaderless_trial_keeps_one_below_the_top(tmp_path):
    equal = [crashes(name, [0.1, 0.2, 0.3, 0.4]) for name in ("bully", "ring", "lamport")]
    run = run_of(tmp_path / "run", *equal, crashes("raft", [0.5, 0.6, 0.7], leaderless=1))
    (axes,) = eb.draw(run, "downtime_by_share").axes
    *others, raft = (line for line in axes.lines if line.get_markevery())
    heights = sorted(line.get_ydata()[line.get_markevery()].item() for line in others)
    assert len(heights) == 3
    assert min(np.diff(heights)) > 0.1, "no marker covers another"
    assert raft.get_xydata()[-1].tolist() == [pytest.approx(axes.get_xlim()[1], rel=0.02), 0.75]


def test_simulated_trials_stand_beside_those_measured_under_the_same_conditions(tmp_path):
    simulated = crashes(downtimes=[0.1, 0.2, 0.3, 0.4], **SIMULATED)
    other_delta = crashes(downtimes=[9.0] * 9, detector="heartbeat:period=1s,timeout=5s", **SIMULATED)
    run = run_of(tmp_path / "run", crashes(downtimes=[0.25, 0.35]), simulated, other_delta)
    panels = eb.draw(run, "downtime_by_share").axes
    assert [set(axes.lines[0].get_xdata()) for axes in panels] == [{250, 350}, {100, 200, 300, 400}]
    assert ["simulat" in axes.get_title(loc="left") for axes in panels] == [False, True]


@pytest.mark.nightly
@pytest.mark.parametrize("engine", ["simulate", "processes"])
def test_the_timeline_shows_the_trials_with_the_median_downtime_at_one_size(tmp_path, engine):
    options = {"algorithms": "raft", "faults": "leader-crash,partition:leader-alone,for=700ms", "trials": 7}
    run = eb.run(**PROFILE | options | {"engine": engine, "nodes": [3, 4]}, out=tmp_path / "run")
    shown = median_trials(run).trials
    partitioned = run.trials.query("n == 4 and fault_spec != 'leader-crash'")
    medians = partitioned.groupby("fault")["downtime_s"].agg(median_low)
    assert shown.set_index("fault")["downtime_s"].to_dict() == medians.to_dict()
    assert len(list((run.folder / "events").iterdir())) <= 4


@pytest.mark.nightly
@pytest.mark.parametrize("fault", ["leader-crash", "pause:leader,for=700ms", "partition:leader-alone,for=1s"])
def test_watching_for_longer_changes_no_downtime(tmp_path, fault):
    options = PROFILE | {"algorithms": "bully,ring,raft", "param": "raft.pre_vote=off", "trials": 2}
    short, long = (
        eb.run(**options, faults=text, out=tmp_path / name).trials
        for name, text in (("short", fault), ("long", f"{fault}+observe:for=4s"))
    )
    assert (long["observed_s"] > short["observed_s"]).all()
    assert long["downtime_s"].tolist() == short["downtime_s"].tolist()
