"""Mark the trials of a parameter sweep, which `report/data/axes.py` now finds."""

from dataclasses import replace

import pandas as pd

from bench.report.data.figure_subsets import select_leases
from bench.report.data.results import Results
from bench.report.data.swept_parameter import _is_numeric, _parse_numbers, _tabulate_settings

CELL = ["algorithm", "engine", "n", "plan"]  # trials that differ in their parameters alone


def mark_swept(trials: pd.DataFrame, plans: "pd.Series[str]") -> pd.DataFrame:
    """Return the trials that belong to a sweep. `plans` are their faults without conditions.

    The new columns are `plan`; `is_observation`; `swept`, the name of the parameter with the most
    values; `value`, in ms if `is_duration`; and `others`, the remaining parameters that tell two
    curves apart.
    """
    # Observations of different lengths measure the same rate
    is_observation = plans.str.contains("observe:")
    plans = plans.mask(is_observation, plans.str.replace(r"[:,]for=[^+,]*", "", regex=True))
    trials = trials.assign(plan=plans, is_observation=is_observation)
    parts = [_mark_algorithm(rows) for _, rows in trials.groupby("algorithm", sort=False)]
    swept = [part for part in parts if part is not None]
    return pd.concat(swept) if swept else trials.iloc[:0]


def _mark_algorithm(rows: pd.DataFrame) -> pd.DataFrame | None:
    """Mark the trials of one algorithm, or return None if no numeric parameter varies."""
    settings = _tabulate_settings(rows)
    if settings.empty:
        return None
    values = settings.groupby([rows[column] for column in CELL]).transform("nunique")
    numeric = [name for name in settings if values[name].max() > 1 and _is_numeric(settings[name])]
    if not numeric:
        return None
    name = str(max(numeric, key=lambda it: (values[it].max(), "timeout" in str(it))))

    varies = settings[name].notna() & (values[name] > 1).groupby(rows["plan"]).transform("any")
    rows = rows[varies]
    settings = settings[varies].fillna("default")
    texts = settings.pop(name)
    # A parameter that moves with the swept one does not start another curve
    others = pd.Series("", index=rows.index)
    for other in settings:
        if settings[other].groupby(texts).nunique().max() > 1:
            others += f", {other}=" + settings[other]
    value, is_duration = _parse_numbers(texts, rows["delta_s"])
    if is_duration:
        value *= 1e3
    return rows.assign(swept=name, value=value, is_duration=is_duration, others=others)


def select_swept(results: Results) -> Results:
    """Return the trials of a parameter sweep, with the columns of `mark_swept`."""
    swept = mark_swept(results.trials, results.trials["fault_spec"])
    # TTLs have their own figure, and a few variants among many real systems are no sweep
    is_minor = 2 * swept["real"].sum() < results.trials["real"].sum()
    if is_minor or not select_leases(results).trials.empty:
        swept = swept[~swept["real"]]
    return replace(results, trials=swept)
