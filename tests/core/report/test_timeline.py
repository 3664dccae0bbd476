"""The timeline shows the downtime that the row of its trial has."""

import pandas as pd
import pytest
from matplotlib.colors import same_color
from msgspec.structs import replace

from algorithms import ALGORITHMS
from bench.engines.simulate.recording import record
from bench.report.data.grouping import needs_quorum
from bench.report.plots.drawing.style import OUTCOME_COLOURS
from bench.report.plots.timeline import Strip, plot_timelines
from bench.report.table.outcomes import Outcome
from bench.runs.storage.reader import read_events, stored_events
from bench.trial.events import make_log
from bench.trial.measure_row import make_row
from tests import ROOT
from tests.helpers.process_trials import LEASE
from tests.helpers.traces import BEATS, plan_trial

ISOLATED = "partition:leader-alone,for=400ms"
FAULTS = (
    *("leader-crash", "cascade:3", "crash-recover:after=300ms", "leader-crash+loss:0.1", "pause:leader,for=300ms"),
    *(ISOLATED, "partition:majority,for=400ms", "partition:one-way,for=400ms", "partition:bridge,for=400ms"),
)
STORED = [ROOT / "results/reference", *sorted(it.parent for it in (ROOT / "tests/stored_runs").rglob("events"))]


def simulate(algorithm, fault, detector=BEATS, n=5):
    scenario = replace(plan_trial(algorithm, n, fault, detector, delta=0.01), horizon=2.0)
    execution, events = record(scenario)
    row, _ = make_row(execution, scenario, "", 0, 0, "simulate")
    return Strip(algorithm, make_log(events, execution, row, scenario), needs_quorum(algorithm)), row


@pytest.mark.parametrize(("algorithm", "outcome"), [(LEASE, Outcome.SPLIT_BRAIN), ("raft", Outcome.STALE_LEADER)])
def test_a_second_holder_of_a_lease_is_not_drawn_as_stale(algorithm, outcome):
    strip = simulate(algorithm, f"{ISOLATED}+drift:0.45")[0]._replace(has_quorum=True)
    assert {strip.classify(it) for it in strip.list_periods() if len(it.leaders) > 1} == {outcome}


def sum_downtime(strip, observed_s):
    begin = strip.log.counted_from
    end = begin + 1e9 * observed_s
    *periods, last = strip.list_periods()
    down = [it for it in (*periods, last._replace(end=end)) if not it.is_served]
    assert Outcome.ONE_LEADER not in map(strip.classify, down)
    return sum(max(0, min(it.end, end) - max(it.begin, begin)) for it in down) / 1e9


@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("algorithm", ["bully", "ring", "raft"])
def test_under_faults(algorithm, fault):
    strip, row = simulate(algorithm, fault)
    assert sum_downtime(strip, row.observed_s) == pytest.approx(row.downtime_s, abs=1e-9)


@pytest.mark.parametrize("algorithm", ALGORITHMS)
def test_without_loading_the_algorithm(algorithm):
    strip, row = simulate(algorithm, "none", "perfect")
    strip.log.scenario = replace(strip.log.scenario, algorithm="missing.py:Missing")
    assert sum_downtime(strip, row.observed_s) == pytest.approx(row.downtime_s, abs=1e-9)
    assert strip.list_periods()[-1].is_served == row.serves_at_end


def test_a_leader_without_a_path_to_its_followers():
    scenario = replace(plan_trial("flood_max", 5, "crash:0", "perfect"), topology="star", ids=(1, 2, 3, 4, 5))
    execution, events = record(scenario)
    row, _ = make_row(execution, scenario, "", 0, 0, "simulate")
    log = make_log(events, execution, row, scenario)
    log.scenario = replace(scenario, algorithm="missing.py:Missing")
    assert Strip("", log, False).list_periods()[-1].is_served is row.serves_at_end is False


@pytest.mark.parametrize("folder", STORED, ids=lambda it: it.name)
def test_in_stored_runs(folder):
    file = folder / "trials.csv"
    rows = pd.read_csv(file, index_col="trial") if file.exists() else pd.DataFrame()
    for trial in stored_events(folder):
        log = read_events(folder, trial)
        strip = Strip("", log, needs_quorum(log.scenario.algorithm))
        assert strip.list_periods()[-1].is_served or log.verdict != "elected"
        if "downtime_s" in rows:
            observed, downtime = rows.loc[trial, ["observed_s", "downtime_s"]]
            # A log has the time at which a signal took effect, and a row that at which it was sent
            assert sum_downtime(strip, observed) == pytest.approx(downtime, abs=1e-3)


def test_an_isolated_leader_is_not_green():
    strip, row = simulate("bully", ISOLATED)
    (axes,) = plot_timelines({"isolated": [strip]}, "").axes
    down = [bar for bar in axes.patches if same_color(bar.get_facecolor(), OUTCOME_COLOURS[Outcome.NO_LEADER])]
    half_grey = sum(it.get_paths()[0].get_extents().width for it in axes.collections)
    assert sum(bar.get_width() for bar in down) + half_grey == pytest.approx(1e3 * row.downtime_s)
    assert down[0].get_url().startswith("downtime: node 5 without a majority")
    assert {"node 5", "nodes 5 and 4"} <= {text.get_text() for text in axes.texts}
