"""Rate lock and lease recipes by their failover time after a crash or a pause."""

from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import pandas as pd

import bench.services as services
from bench.report.data.classification import Outcome, mark_outcome
from bench.report.data.figure_subsets import paused_ids
from bench.report.data.grouping import map_faults
from bench.report.data.load import load_results
from bench.report.data.ranking import tied_for_best
from bench.report.data.results import Results
from bench.report.data.statistic import median_interval
from bench.trial.execution_record import TrialVerdict

ROOT = Path(__file__).parents[3]
INSTALLED_RESULTS = ROOT / "bench" / "docs" / "results"  # see `bench/package/build.py`
STORED_SYSTEMS = (INSTALLED_RESULTS if INSTALLED_RESULTS.exists() else ROOT / "results") / "systems"
DEFAULT_TTL = 3.0  # seconds, if the run chose no other
# Seconds of split brain that rule a recipe out; a busy machine delays a process by almost as much
MAX_TOLERATED_S = 0.15
# Objections that more trials can remove
TOO_FEW_CRASHES = "fewer than three leader crashes were measured"
TOO_FEW_PAUSES = "fewer than three pauses of the leader were measured"


class ComparisonConditions(NamedTuple):
    """The conditions under which all recipes of a run are compared."""

    n: int  # the size at which most recipes were crashed or paused
    ttl: float  # seconds: the default TTL, or the one nearest to it
    faults: set[str]  # that were tried, without their times


def load_stored() -> Results | None:
    """Load the newest bundled comparison of real systems, or return None."""
    alone = STORED_SYSTEMS.glob("manifest.json")
    several = STORED_SYSTEMS.glob("*/manifest.json")
    runs = (load_results(path.parent) for path in (*alone, *several))
    comparisons = (run for run in runs if not rate_recipes(run).empty)
    return max(comparisons, key=lambda run: run.metadata.created, default=None)


def format_stored(stored: Results) -> str:
    """Format the directory and date of a stored comparison."""
    place = stored.folder.relative_to(STORED_SYSTEMS.parents[1]).as_posix()
    day = stored.metadata.created[:10] or "undated"
    return f"{place}, {day}"


def select_own_settings(trials: pd.DataFrame) -> pd.DataFrame:
    """Select valid trials of real systems at one setting each, so no median mixes them.

    That is the default setting if it ran. A system that ran with several others is left out.
    """
    valid = trials[~trials["invalid"]]
    settings = valid.groupby("algorithm")["parameters"].transform("nunique")
    is_usual = valid["parameters"] == ""
    is_only_one = settings == 1
    return valid[is_usual | is_only_one]


def rate_recipes(results: Results) -> pd.DataFrame:
    """Rate the recipes of a run, in a table indexed by name.

    `hang` refers to the longest pause of the leader that was tried. If the leader resumed before it
    was replaced, the time is that of the pause and not of the lock, so the recipe is not
    recommended. Crashes and pauses are compared at the size at which most recipes met them.

    Columns:
        against: the reason not to recommend it, or an empty string.
        crash, hang: failover times (s) after a crash and after a pause.
        crashes, hangs: how many trials these are medians of.
        time, low, high: the longer of these times, with its interval.
        faults: how many others were tried.
        late: operations of a stale leader after its successor's; None if they were not counted.
        requests: per second while idle.
        n: as in `ComparisonConditions`.
        pause: seconds for which the leader was paused.
        split_brains, trials: how many trials had split brain, of how many, under all faults.
        overlap: the longest split brain (s); NaN without one.
    """
    trials = _select_recipe_trials(results)
    if trials.empty:
        return pd.DataFrame([], [], ["against", "time"])
    conditions = _choose_conditions(trials)
    rows = {}
    for (name, settings), mine in trials.groupby(["algorithm", "parameters"], sort=False):
        label = f"{name} ({settings})" if settings else str(name)
        rows[label] = _rate_recipe(mine, conditions)
    return pd.DataFrame(list(rows.values()), list(rows))


def choose_recipe(eligible: pd.DataFrame) -> str:
    """Choose from rows of `rate_recipes`: of those that tie for fastest, the least chatty."""
    tied = eligible.loc[tied_for_best(eligible)]
    return str(tied["requests"].fillna(np.inf).idxmin())


def _select_recipe_trials(results: Results) -> pd.DataFrame:
    """Select the trials of recipes, and mark whether the leader `crashed` or `hung`.

    The columns `pause` and `ttl` are in seconds; `kept` is whether the paused leader leads again
    after resuming, and `kind` is the fault without its times.
    """
    trials = select_own_settings(results.systems.trials)
    # Only replicas that contend for a lock or lease send requests to a backend
    contends = trials["idle_requests_s"].notna()
    recipes = trials.loc[contends, "algorithm"]
    trials = trials[trials["algorithm"].isin(recipes)]
    kinds = map_faults(trials, lambda fault: fault.kind)
    durations = map_faults(trials, lambda fault: fault.duration_s).astype(float)
    pause = durations.where(kinds == "pause:leader")
    longest = pause.groupby(trials["algorithm"]).transform("max")
    ttl = trials["parameters"].str.extract(r"\bttl=([\d.]+)", expand=False)
    return trials.assign(
        kind=kinds,
        crashed=kinds == "leader-crash",
        hung=pause == longest,
        pause=pause,
        kept=trials["leader"] == paused_ids(trials),
        ttl=ttl.astype(float).fillna(DEFAULT_TTL),
    )


def _choose_conditions(trials: pd.DataFrame) -> ComparisonConditions:
    was_hit = trials["crashed"] | trials["hung"]
    affected = trials[trials["finished"] & was_hit]
    sizes = affected.groupby("n")["algorithm"].agg(["nunique", "size"])
    return ComparisonConditions(
        n=max(sizes.index, key=lambda n: (*sizes.loc[n], n), default=0),
        ttl=min(trials["ttl"], key=lambda ttl: abs(ttl - DEFAULT_TTL)),
        faults=set(trials["kind"]),
    )


def _rate_recipe(mine: pd.DataFrame, conditions: ComparisonConditions) -> dict[str, Any]:
    """Compute the row of one recipe from its trials."""
    has_size = mine["n"] == conditions.n
    cell = mine[mine["finished"] & has_size]
    # Without those on another host than most, whose times do not count
    crash = cell.loc[cell["crashed"], "failover_time_s"].dropna()
    # A paused leader that was not replaced has no failover time, but its users waited
    gaps = cell["failover_time_s"].fillna(cell["leaderless_s"])
    hang = gaps[cell["hung"]].dropna()
    longer = max(crash, hang, key=lambda times: times.median())
    low, high = median_interval(longer)
    name = str(mine["algorithm"].iloc[0])
    # It should have met all faults that apply to it
    due = {kind for kind in conditions.faults if services.supports_faults(name, kind)}
    late = None
    if mine["stale_acts"].notna().all():
        late = int(mine["stale_acts"].sum())
    overlaps = mine.loc[mark_outcome(mine, Outcome.SPLIT_BRAIN), "overlap_anywhere"]
    return {
        "against": _objection(mine, crash, hang, conditions.ttl, due),
        "crash": crash.median(),
        "hang": hang.median(),
        "crashes": len(crash),
        "hangs": len(hang),
        "time": float(np.maximum(crash.median(), hang.median())),  # unknown if one of them is
        "low": low,
        "high": high,
        "faults": len(due - {"none", "leader-crash"}),
        "late": late,
        "requests": cell.loc[cell["crashed"], "idle_requests_s"].median(),
        "n": conditions.n,
        "pause": mine["pause"].max(),
        "split_brains": len(overlaps),
        "trials": len(mine),
        "overlap": overlaps.max(),
    }


def _objection(
    mine: pd.DataFrame,
    crash: "pd.Series[float]",
    hang: "pd.Series[float]",
    ttl: float,
    due: set[str],
) -> str:
    """Return the reason not to recommend a recipe, or an empty string.

    It must have the common TTL, and have met all faults that are `due`.
    """
    affected = mine["crashed"] | mine["pause"].notna()  # for however short a time
    has_failed = mine["verdict"] != TrialVerdict.ELECTED
    if (affected & has_failed).any():
        return "a crash or a pause did not always end with one leader"
    if mine["stale_accepted"].sum() > 0:
        return "a resource would have accepted operations of a stale leader"
    # Tokens are known only if the replicas reported their operations
    is_unfenced = mine["stale_accepted"].isna()
    if (is_unfenced & (mine["overlap_s"] >= MAX_TOLERATED_S)).any():
        return f"split brain lasted {MAX_TOLERATED_S:g} s or more"
    if len(crash) < 3:
        return TOO_FEW_CRASHES
    if len(hang) < 3:
        return TOO_FEW_PAUSES
    if mine.loc[hang.index, "kept"].mean() > 0.5:
        return "its paused leader was not replaced"
    if (mine["ttl"] != ttl).any():
        return "measured at another TTL"
    if not due <= set(mine.loc[~mine["untested"], "kind"]):
        return "not tried under every fault"
    return ""
