"""Medians, intervals and first places, computed without the report's code, to check what a page says."""

from collections.abc import Callable
from math import comb
from statistics import median
from typing import NamedTuple

LEAST = 5  # trials that an interval needs


class Sample(NamedTuple):
    """The median of some values, and its 95% interval if there are enough of them."""

    middle: float
    low: float | None
    high: float | None


def sample(values: list[float]) -> Sample:
    """The interval reaches from the k-th value to the k-th last; a fair coin falls rarely so often on one side."""
    values, size = sorted(values), len(values)
    if size < LEAST:
        return Sample(median(values), None, None)
    k = 0
    while sum(comb(size, heads) for heads in range(k + 1)) < 0.025 * 2**size:
        k += 1
    return Sample(median(values), values[max(k, 1) - 1], values[-max(k, 1)])


def span(texts: list[str]) -> str:
    first, last = texts[0], texts[-1]
    return first if first == last else f"{first.removesuffix(' ms')} to {last}"


def join(names: list[str]) -> str:
    if len(names) > 3:
        return f"{names[0]} and {len(names) - 1} others"
    return " and ".join(filter(None, (", ".join(names[:-1]), names[-1])))


def conjugate(verb: str, subjects: int, estimate: bool = False) -> str:
    """A verb behind so many subjects."""
    if estimate:
        return f"would {verb}"
    return verb if subjects > 1 else f"{verb}s"


class Best(NamedTuple):
    """The algorithms that share the first place, and what they need."""

    names: list[str]
    told: str

    @property
    def differs(self) -> bool:
        return " to " in self.told

    @property
    def alike(self) -> str:
        return ", without a clear difference" if self.differs else ""


def find_best(cell: dict[str, Sample], write: Callable[[float], str]) -> Best:
    """Those that no other is clearly below."""
    order = sorted(cell, key=lambda name: (cell[name].middle, cell[name].high))
    names = [name for name in order if len(cell) == 1 or all(cell[name].low <= it.high for it in cell.values())]
    return Best(names, span([write(cell[name].middle) for name in names]))
