"""Lay out counts and estimates as the wide frames of `Results.summary` and `system_summary`.

These are for analyses in Python. They hold medians alone, so no outcome can be read from them.
"""

import pandas as pd

from bench.report.data.aggregates import PHASES, tally_systems, tally_trials
from bench.report.data.cell_table import GroupedTrials, tabulate_cells
from bench.report.data.measures import (
    DOWNTIME,
    FAILOVER,
    HOPS,
    LATENCY,
    LEADERLESS,
    MESSAGES,
    OUTAGE,
    REQUESTS,
    measure_column,
)

SUMMARY_COLUMNS = ["algorithm", "fault", "n"]
SYSTEM_COLUMNS = ["algorithm", "parameters", "n", "fault"]
MEDIAN = {"value": ""}
INTERVAL = MEDIAN | {"low": "_low", "high": "_high"}
RANGE = INTERVAL | {"least": "_min", "most": "_max"}
# For each measure, the fields of its cells in a summary, and their suffixes
LAYOUT = {
    **{measure_column(column): MEDIAN for column in ("leaderless_s", "overlap_s", "timeouts")},
    **{measure_column(f"{phase}_s"): MEDIAN for phase in PHASES},
    MESSAGES: RANGE,
    HOPS: INTERVAL,
    LATENCY: RANGE,
    FAILOVER: INTERVAL,
    DOWNTIME: INTERVAL,
}


def make_summary(trials: pd.DataFrame, keys: list[str] = SUMMARY_COLUMNS) -> pd.DataFrame:
    """Return one row for each cell of a run, indexed by `keys`.

    Columns:
        those of `count_trials`, in trials; also horizon, error, no_leader, split, outside_model,
            no_quorum and livelock.
        sound: elected trials in which no election had two leaders.
        endless: trials in which the algorithm itself sent periodic messages, which do not count
            towards an election.
        uncounted: whether those did the work, since the others cannot even have reached all nodes.
        violations: in nodes.
        leaderless, overlap, timeouts, and `PHASES`: medians.
        messages, latency, failover_time: medians, with their 95% interval in `_low` and `_high`.
            The first two also have `_min` and `_max`, and latency has `_p95` and `_p99`.
        message_delays, downtime: medians, with their intervals.
        cpu_bound, waits: whether that holds for most finished trials.
        fails: whether most trials elected no leader. Such a cell has no averages, and is shown
            as failing.
    """
    summary = tally_trials(trials, keys)
    grouped = GroupedTrials(trials, keys)
    for measure, suffixes in LAYOUT.items():
        cells = tabulate_cells(grouped, measure)
        for field, suffix in suffixes.items():
            summary[measure.column.removesuffix("_s") + suffix] = cells[field]
    latencies = LATENCY.evaluate(trials).groupby([trials[key] for key in keys], sort=False)
    summary["latency_p95"] = latencies.quantile(0.95)
    summary["latency_p99"] = latencies.quantile(0.99)

    others = summary.index.get_level_values("n") - 1
    summary["uncounted"] = (summary["endless"] > 0) & ~(summary["messages"] >= others)
    for name in ("cpu_bound", "waits"):
        summary[name] = 2 * summary[name] > summary["finished"]
    summary["fails"] = (summary["finished"] == 0) & (summary["valid"] > 0)
    return summary


def make_system_summary(trials: pd.DataFrame) -> pd.DataFrame:
    """Return a row per cell of the real systems, by algorithm, parameters, n and fault.

    Besides the columns of `make_summary` it has:
        least, most: the range of the leaderless time.
        outage, requests: medians.
        split, no_leader: valid trials that ended with several leaders, or with none.
        late, accepted: operations of stale leaders, summed over valid trials.
        lost: lost writes, summed over valid trials.
        waited: the shortest time (s) after which a trial ended without a leader.
        void: why the first invalid trial is invalid; missing if all are valid.
        untested: trials whose fault had no effect. They have no failover time and no overlap.
    """
    trials = trials.assign(overlap_s=trials["overlap_s"].mask(trials["untested"]))
    grouped = GroupedTrials(trials, SYSTEM_COLUMNS)
    leaderless = tabulate_cells(grouped, LEADERLESS)
    tally = tally_systems(trials).droplevel("dead")
    return make_summary(trials, SYSTEM_COLUMNS).assign(
        least=leaderless["least"],
        most=leaderless["most"],
        outage=tabulate_cells(grouped, OUTAGE)["value"],
        requests=tabulate_cells(grouped, REQUESTS)["value"],
        split=tally["ended_with_two"],
        untested=tally["untested"],
        no_leader=tally["ended_leaderless"],
        late=tally["stale_acts"],
        accepted=tally["stale_accepted"],
        lost=tally["acked_lost"],
        waited=tally["leaderless_for_s"],
        void=tally["invalid_reason"],
    )
