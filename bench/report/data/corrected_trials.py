"""Mark the loaded trials on either side of each correction of the suite."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np
import pandas as pd

from bench.report.data.grouping import CELL_COLUMNS
from bench.runs.past.corrected_cells import (
    CELL_TRIAL_COLUMNS,
    CellTrial,
    find_outdated,
    name_fault,
    read_cell_trial,
)
from bench.runs.past.stored_trials import TrialReader, list_old_settings
from bench.runs.storage.manifest import Manifest
from bench.trial.corrections import CORRECTIONS, Correction, OldSetting


class Sides(NamedTuple):
    """How one correction divides the trials of a run."""

    is_outdated: "pd.Series[bool]"  # it ran before the correction, which concerns its cell
    is_newer: "pd.Series[bool]"  # it ran with the correction


def are_equally_old(*runs: tuple[pd.DataFrame, Manifest]) -> bool:
    """Return whether no correction can lie between any two trials, without reading each."""
    schemas = set[int]()
    settings = set[frozenset[OldSetting]]()
    for trials, manifest in runs:
        schemas.update(trials["schema"].unique())
        if manifest.settings:
            settings.update(map(list_old_settings, manifest.settings.grids))
    return len(schemas) <= 1 and len(settings) <= 1


def divide_trials(
    trials: pd.DataFrame, reader: TrialReader, of_columns: bool = False
) -> dict[Correction, Sides]:
    """Return the sides of each correction of whole trials, or of each `of_columns`."""
    distinct = dict[CellTrial, int]()
    places = [distinct.setdefault(it, len(distinct)) for it in _read_trials(trials, reader)]

    def spread(marks: Sequence[bool]) -> "pd.Series[bool]":
        return pd.Series(np.array(marks)[places], trials.index, dtype=bool)

    sides = {}
    for correction in CORRECTIONS:
        if bool(correction.columns) != of_columns:
            continue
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


def clear_outdated_columns(trials: pd.DataFrame, manifest: Manifest) -> None:
    """Empty the values that were measured in another way than in newer trials of their cell."""
    if are_equally_old((trials, manifest)):
        return
    cells = trials.groupby(CELL_COLUMNS).ngroup()
    for correction, sides in divide_trials(trials, TrialReader(manifest), of_columns=True).items():
        is_pooled = sides.is_outdated & cells.isin(cells[sides.is_newer])
        for column in trials.columns.intersection(list(correction.columns)):
            trials[column] = trials[column].mask(is_pooled)


def name_rules(trials: pd.DataFrame, manifest: Manifest) -> "pd.Series[str]":
    """Compute column `rules`, which sets outdated trials apart from newer ones of their fault."""
    unnamed = pd.Series("", trials.index, dtype="str")
    if are_equally_old((trials, manifest)):
        return unnamed
    # A trial is named after its earliest correction, which implies the later ones. An old setting
    # does not imply them, since a resumed run keeps it. So each has a name of its own
    names: dict[OldSetting | None, pd.Series[str]] = defaultdict(unnamed.copy)
    faults = pd.Series(map(name_fault, trials["fault_spec"], trials["cut_shape"]), trials.index)
    for correction, sides in reversed(divide_trials(trials, TrialReader(manifest)).items()):
        is_apart = sides.is_outdated & faults.isin(faults[sides.is_newer].unique())
        names[correction.undone_by].loc[is_apart] = correction.label
    joined = [" and ".join(sorted(set(it) - {""})) for it in zip(*names.values(), strict=True)]
    return pd.Series(joined, trials.index, dtype="str")
