"""Restore the seeds that a spreadsheet has rounded, as in 1.92202E+14.

Trials are paired and replayed by their seeds, so a rounded one would silently be another trial.
"""

import warnings
from collections.abc import Iterable, Sequence
from typing import TypeVar

from msgspec.structs import replace

from bench.errors import ElectionBenchWarning
from bench.runs.storage.manifest import Manifest
from bench.trial.ids_initiators_seed import trial_seed
from bench.trial.row import Row

AnyRow = TypeVar("AnyRow", bound=Row)
MIN_ROUNDED = 10**11  # spreadsheets write smaller numbers in full
SURELY_ROUNDED = 10**6  # not all seeds of a run are multiples of this by chance


def may_be_rounded(seed: int) -> bool:
    return seed >= MIN_ROUNDED and seed % 10 == 0


def look_rounded(seeds: Iterable[int]) -> bool:
    """Return whether most of the long seeds end in a zero, as a tenth do by chance."""
    long = {seed for seed in seeds if seed >= MIN_ROUNDED}
    return 2 * sum(map(may_be_rounded, long)) > len(long)


def restore_seeds(rows: Sequence[AnyRow], manifest: Manifest) -> list[AnyRow]:
    """Return the rows with their true seeds, and warn if a rounded one cannot be found."""
    grids = manifest.settings.grids if manifest.settings else ()
    run_seeds = {grid.seed for grid in grids}
    is_rounded = all(row.seed % SURELY_ROUNDED == 0 for row in rows if row.seed >= MIN_ROUNDED)
    restored = list(rows)
    lost = []
    for index, row in enumerate(rows):
        if not may_be_rounded(row.seed):
            continue
        # Before schema 9, the trials of a searched worst case could all repeat the first
        derived = {trial_seed(seed, row.n, rep) for seed in run_seeds for rep in (row.rep, 0)}
        fitting = [seed for seed in derived if rounds_to(seed, row.seed)]
        if len(fitting) == 1:
            restored[index] = replace(row, seed=fitting[0])
        elif is_rounded:
            lost.append(row)
    if lost:
        what = f"the seed of trial {lost[0].trial} is rounded to {lost[0].seed:G}"
        hint = "use the original file, or import that column as text"
        why = "so it cannot be replayed or paired"
        warnings.warn(f"{what}, {why}; {hint}", ElectionBenchWarning, 2)
    return restored


def rounds_to(seed: int, rounded: int) -> bool:
    """Return whether `rounded` is `seed` with fewer significant digits."""
    zeros = len(str(rounded)) - len(str(rounded).rstrip("0"))
    return bool(2 * abs(seed - rounded) <= 10**zeros)
