"""Give the trials of a run a column of numbers for each parameter that it sweeps."""

from contextlib import suppress
from functools import cache

import pandas as pd

from bench.report.data.grouping import number_distinct
from bench.trial.failure_detector import read_detector_parameters
from bench.trial.network.latency import seconds
from bench.trial.parameter_units import split_parameters


def add_swept_values(trials: pd.DataFrame) -> None:
    """Add a column of numbers for each parameter that has several values, as `Results` says."""
    settings = _tabulate_settings(trials)
    for name, texts in settings.items():
        if texts.nunique() > 1 and _is_numeric(texts):
            values, is_duration = _parse_numbers(texts.dropna(), trials["delta_s"])
            column = f"param_{name}".replace(" ", "_")
            trials[f"{column}_s" if is_duration else column] = values


def _parse_numbers(
    texts: "pd.Series[str]", delta_s: "pd.Series[float]"
) -> "tuple[pd.Series[float], bool]":
    """Return the values of a parameter, and whether they are durations (s)."""
    plain = pd.to_numeric(texts, errors="coerce")
    durations = texts[plain.isna()].map(cache(seconds))
    if durations.empty:
        return plain, False
    # Plain numbers beside durations are multiples of delta
    return durations.combine_first(plain * delta_s), True


def _tabulate_settings(trials: pd.DataFrame) -> pd.DataFrame:
    """Return the parameters of each trial and those of its heartbeat detector, by name."""
    numbers, texts = number_distinct(trials, ["parameters", "detector"])
    distinct = []
    for parameters, detector in texts:
        timing = read_detector_parameters(detector.partition(":")[2])
        of_detector = {f"detector {name}": text for name, text in timing.items()}
        distinct.append(split_parameters(parameters) | of_detector)
    table = pd.DataFrame(distinct)
    # Most runs have nothing to tell apart, and may have millions of rows
    varying = table.loc[:, table.nunique(dropna=False) > 1]
    return varying.iloc[numbers].set_axis(trials.index)


def _is_numeric(texts: "pd.Series[str]") -> bool:
    """Return whether every value is a number or a duration."""
    values = pd.Series(texts.dropna().unique())
    with suppress(ValueError):
        values[pd.to_numeric(values, errors="coerce").isna()].map(seconds)
        return True
    return False
