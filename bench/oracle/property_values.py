"""Choose values of the properties that a class declares, for `regress` and `verify`.

The values have the type of the default and do not exceed it, so that they are likely to be in the
range that the algorithm expects. Only a small whole number is exceeded, since it leaves no room.
"""

from collections.abc import Iterable, Sequence
from enum import StrEnum, auto
from random import Random
from typing import assert_never

from msgspec import UNSET, UnsetType

from algorithms.model import Id, Node
from algorithms.parameter import declared_properties
from bench.trial.properties import Values

MIN_TOP = 8  # the highest value, if a default is a smaller whole number


class Pattern(StrEnum):
    """How the values of a property relate to one another, and to the ids."""

    DISTINCT = auto()  # in a random order; as distinct as the range allows
    TIED = auto()  # two values, in a random order
    EQUAL = auto()  # the default
    ASCENDING = auto()  # with the ids
    DESCENDING = auto()


def scale_levels(levels: Iterable[int], n: int, default: float) -> Values:
    """Turn levels from 1 to n into values; n stands for the highest."""
    if isinstance(default, float):
        return tuple((default or 1.0) * (level / n) for level in levels)
    top = max(default, MIN_TOP)
    return tuple(-(-top * level // n) for level in levels)  # rounded up


def rank_ids(ids: Sequence[Id]) -> list[int]:
    """Return the rank of the id at each position, from 0 for the lowest."""
    ranks = {id_: rank for rank, id_ in enumerate(sorted(ids))}
    return [ranks[id_] for id_ in ids]


def draw_properties(
    node_class: type[Node], ids: Sequence[Id], seed: int, pattern: Pattern = Pattern.DISTINCT
) -> dict[str, Values] | UnsetType:
    """Return `Scenario.properties` for a class; UNSET if it declares none."""
    drawn = {}
    for name, declared in declared_properties(node_class).items():
        drawn[name] = _draw_values(declared.default, ids, Random(f"{seed}/{name}"), pattern)
    return drawn or UNSET


def _draw_values(default: float, ids: Sequence[Id], rng: Random, pattern: Pattern) -> Values:
    n = len(ids)
    match pattern:
        case Pattern.EQUAL:
            return (default,) * n
        case Pattern.DISTINCT:
            levels = rng.sample(range(1, n + 1), n)
        case Pattern.TIED:
            levels = rng.sample([1, n], n, counts=[n // 2, n - n // 2])
        case Pattern.ASCENDING:
            levels = [rank + 1 for rank in rank_ids(ids)]
        case Pattern.DESCENDING:
            levels = [n - rank for rank in rank_ids(ids)]
        case _:
            assert_never(pattern)
    return scale_levels(levels, n, default)
