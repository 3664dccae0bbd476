"""Select cells from the stored rows of real systems, and put them into words for the manual."""

import math
from functools import cache
from typing import NamedTuple

import pandas as pd

from bench.report.data.aggregates import NEARLY_ALL
from bench.report.data.load import load_results
from bench.report.systems.failover import failover_times, uses_stand_in
from bench.trial.format_names_and_units import MIN_DISPLAYED_TIME_S, NOT_TESTED, split_duration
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
    runs = [load_results(STORED / name).trials for name in ("systems", "libraries")]
    trials = pd.concat(runs, ignore_index=True)
    # Older rows did not count the leaders at the end, and have the verdict "unknown"
    was_leaderless = trials["leaderless_s"] >= NEARLY_ALL * trials["wall_s"]
    had_no_leader = (trials["verdict"] == "unknown") & trials["leaders"].isna() & was_leaderless
    return trials.assign(
        verdict=trials["verdict"].mask(had_no_leader, "no_leader"),
        failover=failover_times(trials),
        kind=trials["fault"].map(lambda fault: split_duration(fault)[0]),
        stand_in=uses_stand_in(trials),
        is_split=trials["overlap_s"] >= MIN_DISPLAYED_TIME_S,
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
    elected = valid[valid["elected"]]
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
