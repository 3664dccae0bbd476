"""Detect numbers from which a spreadsheet has dropped the decimal point.

Where the point separates thousands, as in German, it reads 0.035 as 35, and leaves 0.04 alone.
"""

from collections.abc import Iterable, Mapping
from contextlib import suppress

from bench.errors import BadInputError
from bench.runs.storage.manifest import Manifest
from bench.trial.network.latency import seconds

# Rounding changes a number by less than this factor, and a lost point by at least 10
MAX_FACTOR = 5


class LostPointError(BadInputError):
    """A number is far too large. The other rows cannot be trusted either."""

    def __init__(self, column: str, value: float, evidence: str) -> None:
        cause = "a spreadsheet may have dropped its decimal point"
        hint = "use the original file, and import it with English (USA) as its language"
        super().__init__(f"{column} is {value:g}, but {evidence}; {cause}; {hint}")


def list_maxima(manifest: Manifest) -> dict[str, float]:
    """Return the largest value of each column for which the manifest knows one."""
    if manifest.finished and manifest.maxima:
        return manifest.maxima
    grids = manifest.settings.grids if manifest.settings else ()
    with suppress(ValueError):  # as for `auto`
        return {"delta_s": max(seconds(grid.delta) for grid in grids)}
    return {}


def check_maxima(row: object, maxima: Mapping[str, float]) -> None:
    """Raise LostPointError if a number of a row is far larger than the run has stored any."""
    for column, largest in maxima.items():
        value = getattr(row, column, None)
        if type(value) is float and value > MAX_FACTOR * largest > 0:
            raise LostPointError(column, value, f"manifest.json says at most {largest:g}")


def check_notation(texts: Mapping[str, str], columns: Iterable[str]) -> None:
    """Raise LostPointError for a time such as 35 in a line that also has one such as 0.0.

    This suite writes 35.0, and a spreadsheet that understands the point writes 0.
    """
    # Earlier versions wrote a lease of whole seconds without a point
    times = {it: texts.get(it, "") for it in columns if it.endswith("_s") and it != "min_fault_s"}
    if not any(text.endswith(".0") for text in times.values()):
        return
    for column, text in times.items():
        if text.isdecimal() and not text.endswith("0"):
            raise LostPointError(column, float(text), "the other times in its line have a point")
