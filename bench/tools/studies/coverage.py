"""Measure how often one run's 95% intervals cover the true medians.

    python -m bench.tools.studies.coverage RUN RUN [RUN ...]

The median of the other runs' medians stands in for the true one. The table is Markdown. The exit code is 1 if fewer
than 90% of all medians are covered, and 2 for bad input.
"""

import sys
from pathlib import Path
from typing import NamedTuple

import pandas as pd

from bench.errors import BadInputError
from bench.report.data.figure_subsets import select_failure_patterns
from bench.report.data.load import load_results
from bench.report.data.results import Results
from bench.report.data.summary_frames import make_summary
from bench.trial.format_names_and_units import MIN_DISPLAYED_TIME_S

GOAL = 0.9
HEADERS = ("Run", "Election latency", "Failover time", "All", "All, ignoring rounds", "Median half-width")


class Coverage(NamedTuple):
    """How many medians lie within their intervals, of how many."""

    covered: int
    cells: int

    def __str__(self) -> str:
        if not self.cells:
            return "—"
        return f"{self.covered}/{self.cells} ({self.covered / self.cells:.0%})"


def list_intervals(run: Results, over_rounds: bool = True) -> pd.DataFrame:
    """Return the median and interval (s) of each measured cell, indexed by measure, algorithm, fault and n.

    The measure is the election latency, or the failover time under a fault that disturbs an election. Simulated cells
    are left out, because the same seed repeats them exactly. So are failover times of 0, which any interval covers.
    """
    measured = run.textbook.main
    is_plain = measured.find_trials(lambda it: it.has_theorems or (it.spec.is_only_delay and not it.beats))
    subsets = {"latency": measured.select(is_plain), "failover_time": select_failure_patterns(measured)}
    parts = {}
    for measure, part in subsets.items():
        trials = part.trials[part.trials["wall_s"].notna()]
        if not over_rounds:
            trials = trials.assign(round=float("nan"))
        cells = make_summary(trials)[[measure, f"{measure}_low", f"{measure}_high"]]
        cells = cells.set_axis(["median", "low", "high"], axis="columns").dropna()
        parts[measure] = cells[cells["median"] >= (MIN_DISPLAYED_TIME_S if measure == "failover_time" else 0)]
    return pd.concat(parts, names=["measure"])


def check_runs(runs: list[pd.DataFrame]) -> list["pd.Series[bool]"]:
    """Return, for each cell of each run, whether its interval covers the median of the other runs."""
    covered = []
    for place, run in enumerate(runs):
        others = pd.concat([other["median"] for other in runs[:place] + runs[place + 1 :]], axis="columns")
        both = run.join(others.median(axis="columns").rename("true"), how="inner")
        covered.append(both["true"].between(both["low"], both["high"]))
    return covered


def count(covered: "pd.Series[bool]", measure: str | None = None) -> Coverage:
    if measure is not None:
        covered = covered[covered.index.get_level_values("measure") == measure]
    return Coverage(int(covered.sum()), len(covered))


def format_row(name: str, covered: "pd.Series[bool]", naive: "pd.Series[bool]", intervals: pd.DataFrame) -> str:
    half_widths = (intervals["high"] - intervals["low"]) / (2 * intervals["median"])
    counts = (count(covered, "latency"), count(covered, "failover_time"), count(covered), count(naive))
    return "| " + " | ".join([name, *map(str, counts), f"±{half_widths.median():.0%}"]) + " |"


def main(folders: list[Path]) -> int:
    """Print the table, and return the exit code."""
    if len(folders) < 2:
        raise BadInputError("name the directories of at least two runs of the same command")
    runs = [load_results(folder) for folder in folders]
    intervals = [list_intervals(run) for run in runs]
    covered = check_runs(intervals)
    naive = check_runs([list_intervals(run, over_rounds=False) for run in runs])
    if any(run.empty for run in covered):
        raise BadInputError("a run shares no measured cell with the others; repeat the same command")

    print("| " + " | ".join(HEADERS) + " |")
    print("| --- |" + " ---: |" * (len(HEADERS) - 1))
    for index, folder in enumerate(folders):
        print(format_row(folder.name, covered[index], naive[index], intervals[index]))
    print(format_row("all runs", pd.concat(covered), pd.concat(naive), pd.concat(intervals)))
    return int(pd.concat(covered).mean() < GOAL)


if __name__ == "__main__":
    try:
        sys.exit(main([Path(argument) for argument in sys.argv[1:]]))
    except BadInputError as error:
        print(error, file=sys.stderr)
        sys.exit(2)
