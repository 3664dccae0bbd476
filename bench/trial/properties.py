"""Parse `--property`, and give the nodes of a trial their values."""

import re
from collections.abc import Iterable, Mapping
from math import isfinite, nan
from random import Random
from typing import NamedTuple

from bench._support.plural import pluralize
from bench.trial.network.latency import get_given_graph
from bench.trial.network.names import find_spelling, fold_attribute

Number = int | float  # a whole number stays an int, so that it fits a message's field of that type
Values = tuple[Number, ...]  # of one property, by position
MAX_EXACT_INT = 2**53
FORMS = "write for example battery=20/90/50 or battery=uniform:10:100"
# The columns that begin as those of properties do, whether a row has them or loading adds them
TAKEN_COLUMNS = ("leader_changes", "leader_distance_s", "leader_faults", "leader_position")


class Uniform(NamedTuple):
    """The range from which each node draws its value."""

    low: Number
    high: Number


# None stands for the attribute of that name in the user's graph
Source = Uniform | list[Number] | None


def leader_column(name: str) -> str:
    """Return the column that holds the leader's value of a property."""
    return f"leader_{name.lower()}"


def check_column(name: str) -> None:
    """Raise ValueError if the column of a property has another meaning."""
    if leader_column(name) in TAKEN_COLUMNS:
        why = f"the trials already have a column {leader_column(name)}"
        raise ValueError(f"{name} cannot be a property, because {why}; call it my_{name}")


# -- text ----------------------------------------------------------------------------------------


def parse_properties(text: str) -> dict[str, Source]:
    """Parse `battery=20/90/50,speed=uniform:1:4,load`, sorted by name, or raise ValueError."""
    sources = dict[str, Source]()
    # A comma before a number separates values
    for word in filter(None, re.split(r",(?!\s*[-+.\d])", text)):
        name, equals, values = map(str.strip, word.partition("="))
        if not name.isidentifier():
            raise ValueError(f"{name!r} is not the name of a property; {FORMS}")
        check_column(name)
        source = _parse_source(name, values) if equals else None
        if sources.setdefault(name, source) != source:
            raise ValueError(f"{name} is given twice, with different values; give it once")
    return dict(sorted(sources.items()))


def _parse_source(name: str, text: str) -> Source:
    kind, *bounds = text.split(":")
    if kind != "uniform" or len(bounds) != len(Uniform._fields):
        return [_parse_number(name, word) for word in re.split("[/,]", text)]
    low, high = (_parse_number(name, word) for word in bounds)
    if low > high or not isfinite(high - low):
        raise ValueError(f"{name}: {text!r} is not a range from a low to a high value; {FORMS}")
    return Uniform(low, high)


def _parse_number(name: str, text: str) -> Number:
    try:
        value = float(text)
    except ValueError:
        value = nan
    if not isfinite(value):
        raise ValueError(f"{name}: {text!r} is not a finite number; {FORMS}")
    return _simplify(value)


def _simplify(value: float) -> Number:
    is_whole = value == int(value) and abs(value) <= MAX_EXACT_INT
    return int(value) if is_whole else value


def format_properties(sources: Mapping[str, Source | Values]) -> str:
    """Return the text that `parse_properties` reads."""
    words = []
    for name, source in sources.items():
        match source:
            case None:
                words.append(name)
            case Uniform(low, high):
                words.append(f"{name}=uniform:{low}:{high}")
            case _:
                words.append(f"{name}={'/'.join(map(str, source))}")
    return ",".join(words)


def list_columns(text: str, declared: Iterable[str]) -> list[str]:
    """List the columns of the properties that `--property` names, or that are declared."""
    return sorted(map(leader_column, {*parse_properties(text), *declared}))


# -- values --------------------------------------------------------------------------------------


def match_attributes(names: Iterable[str], topology: str) -> dict[str, str]:
    """Return the node attribute of the user's graph for each of these properties that has one."""
    graph = get_given_graph(topology)
    attributes = graph.attributes if graph else {}
    found = {name: find_spelling(name, attributes, fold_attribute) for name in names}
    return {name: attribute for name, attribute in found.items() if attribute}


def choose_values(
    text: str, defaults: Mapping[str, float], topology: str, n: int, seed: int
) -> dict[str, Values]:
    """Return the values of each property in one trial, by name.

    They come from the `text` of `--property`, or else from the graph, or else from `defaults`.

    Raises:
        ValueError: if a property lacks a value for each of n nodes.
    """
    graph = get_given_graph(topology)
    attributes = graph.attributes if graph else {}
    sources = dict[str, Source].fromkeys(defaults) | parse_properties(text)
    spellings = match_attributes(sources, topology)
    chosen = dict[str, Values]()
    for name, source in sources.items():
        match source:
            case Uniform(low, high):
                rng = Random(f"{seed}/property/{name}")
                values = [rng.uniform(low, high) for _ in range(n)]
            case list():
                values = source
            case None if name in spellings:
                values = list(map(_simplify, attributes[spellings[name]]))
            case None if name not in parse_properties(text):
                values = [defaults[name]]
            case _:
                raise ValueError(_explain_missing(name, attributes))
        if len(values) not in (1, n):
            mismatch = f"{name} has {pluralize(len(values), 'value')} for {pluralize(n, 'node')}"
            raise ValueError(f"{mismatch}; give one for each position, or a range: uniform:10:100")
        chosen[name] = tuple(values) * (n // len(values))
    return chosen


def _explain_missing(name: str, attributes: Mapping[str, object]) -> str:
    if not attributes:
        return f"{name} has no values, and no graph of --topology has node attributes; {FORMS}"
    return f"the graph has no number {name!r} at every node; choose from {', '.join(attributes)}"
