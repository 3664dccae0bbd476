"""Show real systems side by side after the same fault.

Each takes as long to fail over as in one of its stored trials.
"""

from typing import NamedTuple

import pandas as pd

import bench.services as services
from bench.report.data.classification import Outcome, mark_outcome
from bench.report.data.grouping import map_faults, mark_faults
from bench.trial.execution_record import TrialVerdict
from bench.trial.format_names_and_units import MIN_DISPLAYED_TIME_S
from bench.trial.parameter_units import split_parameters
from bench.trial.two_leaders import TwoLeaders

BUTTONS = {  # what a reader can do to every leader, by the kind of fault
    "leader-crash": "Crash every leader",
    "pause:leader": "Pause them",
    "partition:leader-alone": "Isolate them",
}


class StoredTimes(NamedTuple):
    """How long one stored trial took (s)."""

    trial: int
    nobody: float  # the failover time; -1 if the system fails, and no trial stands for it
    two: float  # the time with two leaders after that; -1 if it lasted until the trial ended
    name: TwoLeaders  # what those are called


class Racer(NamedTuple):
    """A system in the race."""

    name: str
    decides: str  # the setting that decides how long it takes
    runs: dict[str, StoredTimes]  # by the keys of `BUTTONS`


def list_racers(trials: pd.DataFrame) -> list[Racer]:
    """List the systems of one view, fastest after a crash first.

    The list is empty if there is only one system.
    """
    rows = []
    valid = trials[~trials["invalid"]]
    for (name, parameters), own in valid.groupby(["algorithm", "parameters"], sort=False):
        if runs := _choose_trials(own):
            decides = find_deciding_setting(str(name), str(parameters))
            rows.append(Racer(str(name), decides, runs))
    if len(rows) < 2:
        return []
    met = {hit for row in rows for hit in row.runs}
    first = next(hit for hit in BUTTONS if hit in met)

    def rank(row: Racer) -> tuple[bool, float]:
        """Systems that do not elect again are last."""
        if first not in row.runs:
            return True, 0
        nobody = row.runs[first].nobody
        return nobody < 0, nobody

    return sorted(rows, key=rank)


def _choose_trials(trials: pd.DataFrame) -> dict[str, StoredTimes]:
    """Choose a system's trial for each of the `BUTTONS` whose fault it ran."""
    runs = {}
    kinds = map_faults(trials, lambda fault: fault.kind)
    for hit in BUTTONS:
        cell = trials[kinds == hit]
        finished = cell[cell["finished"]]
        timed = finished[_list_gaps(finished).notna()]
        if not timed.empty:
            runs[hit] = choose_trial(timed)
        elif finished.empty and not cell.empty:
            runs[hit] = _choose_failure(cell)
    return runs


def _list_gaps(trials: pd.DataFrame) -> "pd.Series[float]":
    """Return the failover times (s), or how long a paused leader kept all others waiting."""
    is_paused = mark_faults(trials, lambda fault: fault.pauses)
    has_waited = is_paused & (trials["leaderless_s"] >= MIN_DISPLAYED_TIME_S)
    return trials["failover_time_s"].fillna(trials["leaderless_s"].where(has_waited))


def _choose_failure(trials: pd.DataFrame) -> StoredTimes:
    """Choose a trial that ended with no leader or with split brain."""
    failed = trials[~trials["elected"]]
    if failed.empty:  # it never came to rest
        failed = trials
    split = failed["verdict"] == TrialVerdict.SPLIT
    several = bool(2 * split.sum() > len(failed))
    return _time_first(failed[split == several], nobody=-1, two=-1 if several else 0)


def choose_trial(trials: pd.DataFrame) -> StoredTimes:
    """Choose the trial that is nearest to the medians of its cell."""
    times = pd.concat([_list_gaps(trials), trials["overlap_s"]], axis="columns").fillna(0.0)
    distances = (times - times.median()).abs()
    nearest = distances.sum(axis=1).argmin()
    found = times.to_numpy()[nearest]
    nobody, two = found.round(4).tolist()
    return _time_first(trials.iloc[nearest:], nobody, two)


def _time_first(trials: pd.DataFrame, nobody: float, two: float) -> StoredTimes:
    """Give the first of some trials its times (s), and call two leaders as its outcome does."""
    is_split = mark_outcome(trials, Outcome.SPLIT_BRAIN).iloc[0]
    name = TwoLeaders.SPLIT_BRAIN if is_split else TwoLeaders.STALE_LEADER
    return StoredTimes(int(trials["trial"].iloc[0]), nobody, two, name)


def find_deciding_setting(name: str, parameters: str) -> str:
    """Format the setting that determines a system's failover time after a crash.

    Return an empty string for a user's system, whose code is not loaded.
    """
    adapter = services.get_adapter(name)
    if adapter is None:
        return ""
    values = {key: parameter.default for key, parameter in adapter.parameters.items()}
    given = split_parameters(parameters)
    if given.get("defaults") == "yes":
        values |= adapter.own
    values |= given
    return adapter.decides.format(**values)
