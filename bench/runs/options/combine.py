"""Combine the flags, a profile and the default conditions into the options of each grid.

Without a typed profile, algorithms take `default` and real systems take `systems`, each whatever
else the run has.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from bench.engines.base.validate_grid import needs_perfect_detector
from bench.runs.options.default_conditions import (
    PIPES_PROFILE,
    adapt_defaults,
    asks_for_projection,
    sets_detector,
    split_defaults,
)
from bench.runs.options.grids import COMMON_OPTIONS, ONLY, Request
from bench.runs.options.measured_values import add_measured_values
from bench.runs.options.profile_additions import add_algorithms, takes_added
from bench.runs.options.profiles import (
    CELL_OPTIONS,
    FEWER_TRIALS,
    Table,
    apply_flags,
    asks_one_question,
    is_users_profile,
    read_profile,
    select_grid,
)
from bench.runs.parse_options import AUTO, parse_names, split_words
from bench.trial.resolve import load_node_classes

DEFAULT_PROFILE = "default"
SYSTEMS_PROFILE = "systems"


class Part(NamedTuple):
    """A profile, as some algorithms of a run take it."""

    name: str
    stored: Table


def choose_profile(flags: Mapping[str, Any], typed: str) -> str:
    """Return the profile of the algorithms of a run."""
    if typed:
        return typed
    return PIPES_PROFILE if asks_for_projection(flags) else DEFAULT_PROFILE


def read_stored(flags: Mapping[str, Any], typed: str, grid: int = 0) -> Table:
    """Read the profile of the algorithms of a run, or one of its further grids."""
    stored = {"even_phases": True} | select_grid(read_profile(choose_profile(flags, typed)), grid)
    if not typed and asks_one_question(flags):
        stored.pop(FEWER_TRIALS, None)  # `compare` would find too few
    return stored


def combine(
    flags: Mapping[str, Any], profile: str, grid: int, added: Sequence[str], usual: Table
) -> list[Request]:
    """Return the complete options of each grid of a profile, or of its further `grid` alone.

    The `added` algorithms join the profile's own, and the `usual` conditions are the defaults.
    """
    stored = read_stored(flags, profile, grid)
    if added and takes_added(flags, choose_profile(flags, profile)):
        stored = add_algorithms(stored, added)
    defaults, stored = split_defaults(stored, flags, usual)

    requests = []
    for part in _list_parts(flags, profile, stored):
        tables = apply_flags(part.stored, flags, defaults)
        for table in tables:
            typed = _list_typed(table, tables, flags, part.name)
            for only, own in _divide_table(table, adapt_defaults(defaults, table, tables), added):
                request = Request(part.name, own | table | {ONLY: only}, typed, {*own} - {*table})
                requests.append(add_measured_values(request, flags))
    return requests


def _list_parts(flags: Mapping[str, Any], typed: str, stored: Table) -> list[Part]:
    """Give the real systems of `-a` a profile of their own, if the run's is for algorithms."""
    name = choose_profile(flags, typed)
    names = parse_names(flags.get("algorithms", ()))
    systems = _list_systems(names)
    if not systems or _list_systems(parse_names(stored.get("algorithms", ()))):
        return [Part(name, stored)]

    parts = []
    if algorithms := [it for it in names if it not in systems]:
        parts.append(Part(name, stored | {ONLY: algorithms}))
    if typed:
        # They take only the sizes, faults and trials of a profile for algorithms
        common = {key: value for key, value in stored.items() if key in COMMON_OPTIONS}
        parts.append(Part(typed, common | {ONLY: systems}))
    else:
        parts.append(Part(SYSTEMS_PROFILE, read_stored(flags, SYSTEMS_PROFILE) | {ONLY: systems}))
    return parts


def _list_typed(
    table: Table, tables: Sequence[Table], flags: Mapping[str, Any], profile: str
) -> set[str]:
    """Return the options of a grid whose values the user insists on.

    Those are the flags. If none of them changes a cell, it is all of the user's own profile.
    """
    if is_users_profile(profile) and flags.keys().isdisjoint(CELL_OPTIONS):
        return set(table)
    # A flag that only repeats the top of the profile leaves other grids their own value
    shared = (name for name, value in flags.items() if all(it.get(name) == value for it in tables))
    return set(shared) - {"param"}  # each grid has the parameters of its own algorithms


def _divide_table(
    table: Table, defaults: Table, added: Collection[str]
) -> Iterator[tuple[Sequence[str], Table]]:
    """Yield the algorithms and systems of a grid in groups, each with its default conditions."""
    names = table.get(ONLY) or parse_names(table.get("algorithms", ()))
    systems = _list_systems(names)
    simultaneous = [] if sets_detector(table) else _list_simultaneous(table, added)
    others = [it for it in names if it not in (*systems, *simultaneous)]
    # A grid without algorithms is refused later
    if others or not names:
        yield others, defaults
    if simultaneous := [it for it in names if it in simultaneous]:
        yield simultaneous, defaults | {"detector": AUTO}
    if systems:
        yield systems, {}


def _list_systems(names: Sequence[str]) -> list[str]:
    """List the names that are no algorithm. One that is no real system either is refused later."""
    algorithms = load_node_classes(names)
    return [name for name in names if name not in algorithms]


def _list_simultaneous(table: Table, added: Collection[str]) -> list[str]:
    """List the algorithms that the user has named, but the default detector would exclude."""
    words = [it for it in split_words(table.get("algorithms", ())) if it not in ("all", *added)]
    node_classes = load_node_classes(parse_names(words)).items()
    return [name for name, node_class in node_classes if needs_perfect_detector(node_class.model)]
