"""Mark the loaded trials on either side of each correction of the suite."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple, TypeAlias

import numpy as np
import pandas as pd

from bench.report.data.grouping import CELL_COLUMNS
from bench.runs.past.corrected_cells import (
    CELL_TRIAL_COLUMNS,
    CellTrial,
    find_outdated,
    read_cell_trial,
)
from bench.runs.past.stored_trials import TrialReader
from bench.runs.storage.manifest import Manifest
from bench.trial.corrections import CORRECTIONS, Correction, OldSetting
from bench.trial.faults.spec import name_cell_fault

# The reasons of the corrections that each trial predates. Unlike corrections, they can be pickled
Predated: TypeAlias = "pd.Series[Any]"


class Sides(NamedTuple):
    """How one correction divides the trials of a run."""

    is_outdated: "pd.Series[bool]"  # it ran before the correction, which concerns its cell
    is_newer: "pd.Series[bool]"  # it ran with the correction


def list_dividing(*runs: Predated, of_columns: bool = False) -> list[Correction]:
    """List the corrections that only some trials predate: of whole trials, or `of_columns`.

    Most runs have none, and their trials need not be read one by one.
    """
    ages = {age for predated in runs for age in predated.unique()}
    found = [it for it in CORRECTIONS if bool(it.columns) == of_columns]
    return [it for it in found if len({it.reason in age for age in ages}) > 1]


def divide_trials(
    trials: pd.DataFrame, corrections: Sequence[Correction], manifest: Manifest, *others: Manifest
) -> dict[Correction, Sides]:
    """Return the sides of each correction. `others` are as in `TrialReader`."""
    distinct = dict[CellTrial, int]()
    reader = TrialReader(manifest, *others)
    places = [distinct.setdefault(it, len(distinct)) for it in _read_trials(trials, reader)]

    def spread(marks: Sequence[bool]) -> "pd.Series[bool]":
        return pd.Series(np.array(marks)[places], trials.index, dtype=bool)

    sides = {}
    for correction in corrections:
        outdated = find_outdated(correction, distinct)
        sides[correction] = Sides(
            is_outdated=spread([it in outdated for it in distinct]),
            is_newer=spread([not correction.is_newer_than(it.stored) for it in distinct]),
        )
    return sides


def _read_trials(trials: pd.DataFrame, reader: TrialReader) -> Iterator[CellTrial]:
    rows = trials[["fault_spec", "real", *CELL_TRIAL_COLUMNS]].itertuples(index=False)
    for fault, is_real, *values in rows:
        cells = (None if pd.isna(it) else it for it in values)
        by_column = dict(zip(CELL_TRIAL_COLUMNS, cells, strict=True))
        yield read_cell_trial(reader, by_column, fault, is_real)


def clear_outdated_columns(trials: pd.DataFrame, predated: Predated, manifest: Manifest) -> None:
    """Empty the values that were measured in another way than in newer trials of their cell."""
    corrections = list_dividing(predated, of_columns=True)
    if not corrections:
        return
    cells = trials.groupby(CELL_COLUMNS).ngroup()
    for correction, sides in divide_trials(trials, corrections, manifest).items():
        is_pooled = sides.is_outdated & cells.isin(cells[sides.is_newer])
        for column in trials.columns.intersection(list(correction.columns)):
            trials[column] = trials[column].mask(is_pooled)


def name_rules(trials: pd.DataFrame, predated: Predated, manifest: Manifest) -> "pd.Series[str]":
    """Compute column `rules`, which sets outdated trials apart from newer ones of their fault."""
    unnamed = pd.Series("", trials.index, dtype="str")
    corrections = list_dividing(predated)
    if not corrections:
        return unnamed
    # A trial is named after its earliest correction, which implies the later ones. An old setting
    # does not imply them, since a resumed run keeps it. So each has a name of its own
    names: dict[OldSetting | None, pd.Series[str]] = defaultdict(unnamed.copy)
    texts = map(name_cell_fault, trials["fault_spec"], trials["cut_shape"])
    faults = pd.Series(texts, trials.index)
    for correction, sides in reversed(divide_trials(trials, corrections, manifest).items()):
        is_apart = sides.is_outdated & faults.isin(faults[sides.is_newer].unique())
        names[correction.undone_by].loc[is_apart] = correction.label
    joined = [" and ".join(sorted(set(it) - {""})) for it in zip(*names.values(), strict=True)]
    return pd.Series(joined, trials.index, dtype="str")
