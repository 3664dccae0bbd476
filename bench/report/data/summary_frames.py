"""Lay out counts and estimates as the wide frame of `Results.summary`.

It is for analyses in Python. It holds medians alone, so no outcome can be read from it.
"""

import pandas as pd

from bench.report.data.aggregates import PHASES, tally_trials
from bench.report.data.cell_table import GroupedTrials, tabulate_cells
from bench.report.data.measures import (
    DOWNTIME,
    FAILOVER,
    HOPS,
    LATENCY,
    MESSAGES,
    measure_column,
)

KEYS = ["algorithm", "fault", "n"]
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


def make_summary(trials: pd.DataFrame) -> pd.DataFrame:
    """Return one row for each cell of a run, indexed by `KEYS`.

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
    summary = tally_trials(trials, KEYS)
    grouped = GroupedTrials(trials, KEYS)
    for measure, suffixes in LAYOUT.items():
        cells = tabulate_cells(grouped, measure)
        for field, suffix in suffixes.items():
            summary[measure.column.removesuffix("_s") + suffix] = cells[field]
    latencies = LATENCY.evaluate(trials).groupby([trials[key] for key in KEYS], sort=False)
    summary["latency_p95"] = latencies.quantile(0.95)
    summary["latency_p99"] = latencies.quantile(0.99)

    others = summary.index.get_level_values("n") - 1
    summary["uncounted"] = (summary["endless"] > 0) & ~(summary["messages"] >= others)
    for name in ("cpu_bound", "waits"):
        summary[name] = 2 * summary[name] > summary["finished"]
    summary["fails"] = (summary["finished"] == 0) & (summary["valid"] > 0)
    return summary
