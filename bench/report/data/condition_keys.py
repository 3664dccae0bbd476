"""Give each trial a record of its conditions, so that only equal ones are pooled or paired.

A key holds values and no words: `conditions.py` names it afterwards.
"""

from collections.abc import Iterable
from typing import Any, NamedTuple

import pandas as pd

from bench.report.data.condition_columns import USUAL_CONDITIONS, read_conditions
from bench.report.data.grouping import has_heartbeats, mark_delayed, mark_measured, number_distinct
from bench.run_options import CONDITION_OPTIONS
from bench.trial.failure_detector import normalize_detector
from bench.trial.faults.spec import name_cell_fault

ONE_CELL = ("algorithm", "parameters", "n", "fault_spec")
# Among which trials a condition must be equal, if not among those of `ONE_CELL`
EQUAL_AMONG = {name: it.equal_among for name, it in CONDITION_OPTIONS.items() if it.equal_among}
EQUAL_AMONG["initiator"] = (*ONE_CELL, "initiated_by", "option_ids")
EQUAL_AMONG["routing"] = (*ONE_CELL, "topology")
EQUAL_AMONG["rules"] = ("algorithm", "parameters", "fault_spec")  # the sizes of one curve
# Two runs may differ in these. They set cells apart only where one run has several values
LOOSE_CONDITIONS = tuple(sorted(name for name, it in CONDITION_OPTIONS.items() if it.is_loose))
NO_DELAY = "none"  # the latency of real processes, in a run whose others have a link delay

Options = tuple[tuple[str, str], ...]  # as in `(("ids", "worst"),)`


class ConditionKey(NamedTuple):
    """What the trials of a cell share, besides their algorithm, its parameters and their size."""

    fault: str  # as the command line accepts it
    beats: bool  # whether heartbeats detect it
    is_shape: bool  # whether it stands for all cuts of its shape, under `cut:every`
    options: Options  # a usual value is left out


def key_within_run(trials: pd.DataFrame, link_delay: str) -> "pd.Series[Any]":
    """Return the key of each trial, with only the options that tell the cells of its run apart.

    The `link_delay` of the run, if it has one, is the usual latency of its real processes.
    """
    options = find_distinguishing(trials, read_conditions(trials))
    if link_delay:
        latency = options.get("latency", pd.Series("", trials.index))
        latency = latency.mask(mark_measured(trials), NO_DELAY)
        options["latency"] = latency.mask(mark_delayed(trials), "")
    return make_keys(trials, options)


def key_across_runs(trials: pd.DataFrame, loose: Iterable[str] = ()) -> "pd.Series[Any]":
    """Return a key for each trial that does not depend on the other trials of its run.

    It has all options except `dead`, and of `LOOSE_CONDITIONS` only the `loose` ones.
    """
    detectors = {text: normalize_detector(text) for text in trials["option_detector"].unique()}
    found = read_conditions(trials.assign(option_detector=trials["option_detector"].map(detectors)))
    strict = found.columns.drop(["dead", "topology", *LOOSE_CONDITIONS])
    options = _clear_usual(found[[*strict, *loose]])
    return make_keys(trials, options.assign(topology=found["topology"]))


def find_distinguishing(trials: pd.DataFrame, conditions: pd.DataFrame) -> pd.DataFrame:
    """Return the conditions that distinguish trials which would otherwise share a cell.

    A usual value is left empty, whichever trials ran first.
    """
    beats = has_heartbeats(trials)
    names = []
    for name, values in conditions.loc[:, conditions.nunique() > 1].items():
        alike = EQUAL_AMONG.get(str(name), ONE_CELL)
        keys = [trials[key] for key in alike]
        if name != "engine":
            keys.append(beats)
        if values.groupby(keys, sort=False).nunique().max() > 1:
            names.append(name)
    options = _clear_usual(conditions[names])
    if "topology" in options and (trials["overlay"] != "").any():
        # An overlay on the grid is not the default, in which that algorithm has its own links
        options["topology"] = conditions["topology"]
    return options


def _clear_usual(conditions: pd.DataFrame) -> pd.DataFrame:
    cleared = conditions.copy()
    for name in conditions.columns:
        cleared.loc[conditions[name].isin(USUAL_CONDITIONS[name]), name] = ""
    return cleared


def make_keys(trials: pd.DataFrame, options: pd.DataFrame) -> "pd.Series[Any]":
    """Return the `ConditionKey` of each trial, with those of its `options` that are not empty."""
    parts = trials[["fault_spec", "cut_shape"]].assign(beats=has_heartbeats(trials)).join(options)
    # A run can have millions of trials, so equal ones share their key
    numbers, distinct = number_distinct(parts, parts.columns)
    keys = []
    for text, shape, beats, *values in distinct:
        fault = name_cell_fault(text, shape)
        named = zip(options.columns, values, strict=True)
        given = tuple((name, value) for name, value in named if value)
        keys.append(ConditionKey(fault, beats, bool(shape), given))
    return pd.Series(keys, dtype=object).iloc[numbers].set_axis(trials.index)
