"""Choose the profile of a run, and the part of it that each kind of algorithm takes.

Without a typed profile, algorithms take `default` and real systems take `systems`, each whatever
else the run has.
"""

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from bench.engines.base.validate_grid import needs_perfect_detector
from bench.runs.options.grids import ADAPT_DETECTOR, COMMON_OPTIONS, ONLY
from bench.runs.options.profiles import (
    FEWER_TRIALS,
    GIVES_WAY,
    Table,
    asks_one_question,
    list_profiles,
    read_profile,
    select_grid,
)
from bench.runs.parse_options import parse_assignments, parse_names, parse_options, split_words
from bench.runs.plan.parameter_sweep import DETECTOR
from bench.trial.resolve import load_node_classes

DEFAULT_PROFILE = "default"
PIPES_PROFILE = "pipes"
SYSTEMS_PROFILE = "systems"


class Part(NamedTuple):
    """A profile, as some algorithms of a run take it."""

    name: str
    stored: Table


def choose_profile(flags: Mapping[str, Any], typed: str) -> str:
    """Return the profile of the algorithms of a run."""
    if typed:
        return typed
    # A projection starts from bare pipes
    projects = "project" in flags and parse_options({"project": flags["project"]})["project"]
    return PIPES_PROFILE if projects else DEFAULT_PROFILE


def read_stored(flags: Mapping[str, Any], typed: str, grid: int = 0) -> Table:
    """Read the profile of the algorithms of a run, or one of its further grids."""
    name = choose_profile(flags, typed)
    stored: Table = {"even_phases": True} | select_grid(read_profile(name), grid)
    if name in list_profiles() and "detector" not in flags:
        stored[ADAPT_DETECTOR] = True  # the user has not chosen that profile's detector
    if not typed and asks_one_question(flags):
        stored.pop(FEWER_TRIALS, None)  # `compare` would find too few
    return stored


def list_parts(flags: Mapping[str, Any], typed: str, stored: Table) -> list[Part]:
    """Divide a run whose algorithms cannot all have the conditions that are `stored`."""
    name = choose_profile(flags, typed)
    if "algorithms" not in flags:
        return [Part(name, stored)]
    names = parse_names(flags["algorithms"])
    systems = _list_systems(names)
    if not names or (systems and _list_systems(parse_names(stored.get("algorithms", ())))):
        return [Part(name, stored)]

    simultaneous = _list_simultaneous(flags, stored)
    others = [it for it in names if it not in (*systems, *simultaneous)]
    parts = []
    if others:
        parts.append(Part(name, stored | {ONLY: others}))
    if simultaneous:
        parts.append(Part(name, _without_detector(stored) | {ONLY: simultaneous}))
    if systems and typed:
        # They take only the sizes, faults and trials of a profile for algorithms
        common = {key: value for key, value in stored.items() if key in COMMON_OPTIONS}
        parts.append(Part(typed, common | {ONLY: systems}))
    elif systems:
        parts.append(Part(SYSTEMS_PROFILE, read_stored(flags, SYSTEMS_PROFILE) | {ONLY: systems}))
    return parts


def _list_systems(names: Sequence[str]) -> list[str]:
    """List the names that are no algorithm. One that is no real system either is refused later."""
    algorithms = load_node_classes(names)
    return [name for name in names if name not in algorithms]


def _list_simultaneous(flags: Mapping[str, Any], stored: Table) -> list[str]:
    """List the algorithms that the user has named, but the profile's detector would exclude."""
    owners = (it.owner for it in parse_assignments(flags.get("param", ())))
    if not stored.get(GIVES_WAY) or "detector" in flags or DETECTOR in owners:
        return []
    named = parse_names([word for word in split_words(flags["algorithms"]) if word != "all"])
    node_classes = load_node_classes(named).items()
    return [name for name, node_class in node_classes if needs_perfect_detector(node_class.model)]


def _without_detector(stored: Table) -> Table:
    def remove(table: Table) -> Table:
        return {key: value for key, value in table.items() if key != "detector"}

    return remove(stored) | {"also": list(map(remove, stored.get("also", ())))}
