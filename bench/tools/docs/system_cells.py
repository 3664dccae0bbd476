"""Select cells from the stored rows of real systems, and put them into words for the manual."""

import math
from functools import cache
from typing import NamedTuple

import pandas as pd

from bench.report.data.aggregates import mark_ended_leaderless
from bench.report.data.classification import Outcome, mark_outcome
from bench.report.data.grouping import map_faults
from bench.report.data.load import load_results
from bench.report.table.system_cells import uses_stand_in
from bench.trial.format_names_and_units import NOT_TESTED
from tests import ROOT

STORED = ROOT / "results"
CRASH = "leader-crash"
PAUSE = "pause:leader"
PARTITION = "partition:leader-alone"
LEADER_FAULTS = {"crash": CRASH, "pause": PAUSE, "partition": PARTITION}
NOT_TRIED = "—"


class Case(NamedTuple):
    """A column of a table."""

    fault: str  # with or without its duration
    column: str = "failover"
    parameters: str = ""
    n: int = 3


@cache
def load_trials() -> pd.DataFrame:
    """Return the stored trials of systems and recipes, with the derived columns that the tables use."""
    runs = [load_results(STORED / name).trials for name in ("systems", "studies/libraries")]
    trials = pd.concat(runs, ignore_index=True)
    return trials.assign(
        verdict=trials["verdict"].mask(mark_ended_leaderless(trials), "no_leader"),
        failover=trials["failover_time_s"],
        kind=map_faults(trials, lambda fault: fault.kind),
        stand_in=uses_stand_in(trials),
        is_split=mark_outcome(trials, Outcome.SPLIT_BRAIN, Outcome.STALE_LEADER),
    )


def select_cell(system: str, case: Case) -> pd.DataFrame:
    """Return the trials of a system, such as `etcd` or `etcd:heartbeat=600`, in one case."""
    # The name of a class also has a colon, but no `=`
    name, _, parameters = system.partition(":") if "=" in system else (system, "", "")
    trials = load_trials()
    trials = trials[trials["algorithm"] == name]
    trials = trials[(trials["parameters"] == (parameters or case.parameters)) & (trials["n"] == case.n)]
    exact = trials[trials["fault"] == case.fault]
    return exact if len(exact) else trials[trials["kind"] == case.fault]


def format_number(number: float) -> str:
    """Format a number with two significant digits and at most two decimals, or whole if it is large."""
    if number >= 9.95:
        return f"{number:,.0f}"
    rounded = float(f"{number:.1e}")
    return f"{rounded:.2f}".rstrip("0").rstrip(".")


def format_cell(trials: pd.DataFrame, column: str) -> str:
    """Format the median and range of a column; trials that ended first give a lower bound."""
    if trials.empty:
        return NOT_TRIED
    valid = trials[~trials["invalid"]]
    if valid.empty:
        return "no result"
    valid = valid[~valid["untested"]]
    if valid.empty:
        return NOT_TESTED
    elected = valid[valid["finished"]]
    parts = [format_range(elected[column].dropna(), column)] if len(elected) else []
    for verdict, rows in valid[~valid["elected"]].groupby("verdict"):
        count = f"{len(rows)} of {len(valid)}: " if len(rows) < len(valid) else ""
        parts.append(count + format_ending(str(verdict), rows))
    return "; ".join(parts)


def format_range(values: "pd.Series[float]", column: str) -> str:
    """Format the median of some values, with their minimum and maximum if these differ."""
    if values.empty:
        return "not recorded" if column == "failover" else NOT_TRIED
    low, median, high = map(format_number, (values.min(), values.median(), values.max()))
    return median if low == high else f"{median} ({low}–{high})"


def format_ending(verdict: str, trials: pd.DataFrame) -> str:
    """Say what was going on when some trials ended, and for at least how long."""
    if verdict == "no_leader":
        return f"leaderless > {format_number(trials['leaderless_s'].min())}"
    if verdict == "split":
        return f"split brain > {format_number(trials['overlap_s'].min())}"
    return "unstable"


def format_overlaps(trials: pd.DataFrame) -> str:
    """Say in how many of the trials whose fault took effect two led at once, and for how long at most."""
    valid = trials[~trials["invalid"]]
    if valid.empty:
        return NOT_TRIED
    valid = valid[~valid["untested"]]
    if valid.empty:
        return NOT_TESTED
    overlaps = valid.loc[valid["is_split"], "overlap_s"]
    count = f"{len(overlaps)} of {len(valid)}"
    if overlaps.empty:
        return count
    lasting = valid.loc[valid["verdict"] == "split", "overlap_s"]
    if len(lasting):
        return f"{count}, > {format_number(lasting.min())} s"
    return f"{count}, up to {format_number(math.ceil(100 * overlaps.max()) / 100)} s"
