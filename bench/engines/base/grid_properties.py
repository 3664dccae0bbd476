"""Find the node properties of a run, and check them against its algorithms."""

from collections.abc import Iterator, Mapping, Sequence
from difflib import get_close_matches

from msgspec.structs import replace

from algorithms.node import NODE_NAMES
from algorithms.parameter import declared_properties
from bench.engines.base.interface import Settings
from bench.trial.network.latency import get_given_graph
from bench.trial.network.names import find_spelling, fold_attribute, list_names
from bench.trial.network.topology import shorten
from bench.trial.properties import leader_column, match_attributes, parse_properties
from bench.trial.resolve import find_algorithm, is_users_code

MISSPELLING_CUTOFF = 0.75  # difflib ratio


def add_declared(grid: Settings, algorithms: Sequence[str]) -> Settings:
    """Return a grid with the properties that any of the run's `algorithms` declares.

    Raises:
        ValueError: if the grid's properties do not suit the algorithms.
    """
    check_names(grid.properties, algorithms)
    given = parse_properties(grid.properties)
    defaults = dict[str, float]()
    for algorithm in algorithms:
        for name, declared in declared_properties(find_algorithm(algorithm)).items():
            default = defaults.setdefault(name, declared.default)
            has_values = name in given or match_attributes([name], grid.topology)
            if default != declared.default and not has_values:
                both = f"the algorithms declare {name} as {default:g} and as {declared.default:g}"
                raise ValueError(f"{both}, but all get the same values; give them: {name}=...")
    return replace(grid, declared=defaults)


def describe_sources(grid: Settings) -> Iterator[str]:
    """Say which properties have their default, and which values of the graph are not used."""
    given = parse_properties(grid.properties)
    open_names = [name for name in (grid.declared | given) if given.get(name) is None]
    spellings = match_attributes(open_names, grid.topology)
    for name in open_names:
        if name not in spellings:
            default = f"every node has the default {name} of {grid.declared[name]:g}"
            yield f"{default}; --property {name}=... gives other values"
        elif spellings[name] != name:
            yield f"{name} is the node attribute {spellings[name]!r} of {shorten(grid.topology)}"
    graph = get_given_graph(grid.topology)
    if graph is None:
        return
    used = {*spellings.values(), *(graph.coordinates or ())}
    if unused := [name for name in graph.attributes if name not in used]:
        yield f"node attributes of {shorten(grid.topology)} not used: {list_names(unused)}"


def describe_plain_values(grid: Settings) -> Iterator[str]:
    """Name the plain values in users' classes that look like settings, but are none."""
    given = parse_properties(grid.properties)
    for algorithm in filter(is_users_code, grid.algorithms):
        try:
            node_class = find_algorithm(algorithm)
        except ValueError:  # a real system
            continue
        settings = {*node_class.parameters, *declared_properties(node_class)}
        for name in sorted(set(dir(node_class)) - settings):
            value = getattr(node_class, name, None)
            if name.startswith("_") or not isinstance(value, int | float | str):
                continue
            attribute = f"{node_class.__name__}.{name}"
            if name in given:
                yield f"{attribute} stays {value!r}; declare it with per_node to read --property"
            elif not name.isupper() and (meant := find_spelling(name, settings, fold_attribute)):
                yield f"{attribute} does not set {meant}, which is spelt differently"


def check_names(text: str, algorithms: Sequence[str]) -> None:
    """Raise ValueError for a name in `--property` that means something else, or is misspelt."""
    node_classes = {algorithm: find_algorithm(algorithm) for algorithm in algorithms}
    declared = {name for it in node_classes.values() for name in declared_properties(it)}
    given = parse_properties(text)
    for name in sorted(given.keys() - declared):
        if name in NODE_NAMES:
            raise ValueError(f"every node has something else called {name}; call it my_{name}")
        for algorithm, node_class in node_classes.items():
            if name in node_class.parameters:
                instead = f"set it with --param, or call the property my_{name}"
                raise ValueError(f"{name} is a parameter of {algorithm}; {instead}")
        _check_spelling(name, {it.lower(): it for it in sorted(declared - given.keys())})
    columns = dict[str, str]()
    for name in sorted({*given, *declared}):
        other = columns.setdefault(leader_column(name), name)
        if other != name:
            raise ValueError(f"{other} and {name} would share {leader_column(name)}; rename one")


def _check_spelling(name: str, unset: Mapping[str, str]) -> None:
    """Refuse a name that resembles a declared one without values; those are by lower case."""
    if near := get_close_matches(name.lower(), unset, 1, MISSPELLING_CUTOFF):
        meant = f"did you mean {unset[near[0]]!r}? If not, give that one values, too"
        raise ValueError(f"no algorithm declares {name!r}; {meant}")
