"""Give each parameter the value that it declares as `measured`, as if that had been typed.

A run stores these values like any other. So replay and reports never ask a class for them, and the
defaults, on which stored runs, baselines and theorems rely, stay the textbook's.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from math import inf

from algorithms.model import Node
from bench.engines.base.interface import Settings
from bench.engines.base.options import Assignment, name_owners
from bench.errors import BadInputError
from bench.runs.options.profiles import MEASURED_VALUES, Table, without_also
from bench.runs.options.timeout_room import (
    MIN_TIMEOUT,
    USUAL_TIMEOUT,
    format_down,
    list_deltas,
    read_timeout,
)
from bench.runs.parse_options import parse_assignments, parse_names
from bench.runs.plan.parameter_sweep import list_combinations
from bench.trial.resolve import load_node_classes, parse_parameters


def add_measured_values(flagged: Table, typed: Sequence[Assignment]) -> Table:
    """Return a profile whose grids list the measured values, if they ask for them.

    A value that the profile or the user has set stays.
    """
    further = [_complete_table(table, typed) for table in flagged.get("also", ())]
    return _complete_table(without_also(flagged), typed) | {"also": further}


def _complete_table(table: Table, typed: Sequence[Assignment]) -> Table:
    if not table.get(MEASURED_VALUES):
        return table
    names = parse_names(table.get("algorithms", ()))
    given = list(name_owners(parse_assignments(table.get("param", ())), names))
    typed = name_owners(typed, names)
    added = list[Assignment]()
    for owner, node_class in load_node_classes(names).items():
        own = [it for it in given if it.owner == owner]
        measured = {}
        for name, text in read_measured(node_class).items():
            values = [it for it in own if it.name == name]
            default = Assignment(owner, name, node_class.parameters[name].default)
            if not values:
                measured[name] = text
            elif values == [default] and default not in typed:
                # The profile only restores the default, and a run omits those
                given.remove(default)
        measured |= _shorten_heartbeat(node_class, measured, own, list_deltas(table))
        added += [Assignment(owner, name, text) for name, text in measured.items()]
    return table | {"param": [*added, *given]}


def read_measured(node_class: type[Node]) -> dict[str, str]:
    """Return the measured values that a class declares or inherits, by parameter."""
    return {name: it.measured for name, it in node_class.parameters.items() if it.measured}


def find_heartbeat(node_class: type[Node]) -> str | None:
    """Return the parameter whose measured value is the heartbeat interval, if there is one."""
    pulse = node_class.model.pulse
    measured = read_measured(node_class)
    if pulse is None or not measured:
        return None
    values = parse_parameters(node_class, measured)
    for name in measured:
        if type(values[name]) is float:
            half = values[name] / 2
            if pulse.period(values | {name: half}) == half:
                return name
    return None


def _shorten_heartbeat(
    node_class: type[Node],
    measured: Mapping[str, str],
    own: Sequence[Assignment],
    deltas: Collection[float | None],
) -> dict[str, str]:
    """Return a shorter heartbeat interval, if a timeout leaves the measured one no room."""
    name = find_heartbeat(node_class)
    if name is None or name not in measured:
        return {}
    timeout = inf
    # A wrong value is refused later, with its own message
    with suppress(BadInputError, ValueError):
        for texts in list_combinations(own, node_class.parameters):
            for delta in deltas or [None]:
                timeout = min(timeout, read_timeout(node_class, {**measured, **texts}, delta))
    if timeout >= MIN_TIMEOUT * float(measured[name]):
        return {}
    return {name: format_down(timeout / USUAL_TIMEOUT)}


def list_shortened(settings: Settings, typed: Sequence[Assignment]) -> Iterator[Assignment]:
    """Yield each measured heartbeat interval that gave way to a timeout."""
    given = {(it.owner, it.name) for it in name_owners(typed, settings.names)}
    for owner, node_class in load_node_classes(settings.names).items():
        name = find_heartbeat(node_class)
        if name is None or (owner, name) in given:
            continue
        texts = (grid.parameters.get(owner, {}).get(name) for grid in settings.grids)
        for text in dict.fromkeys(filter(None, texts)):
            if text != node_class.parameters[name].measured:
                yield Assignment(owner, name, text)


def collect_measured(settings: Settings) -> dict[str, dict[str, str]]:
    """Return the values that a run takes from the code of its algorithms, in place of defaults."""
    collected = dict[str, dict[str, str]]()
    for owner, node_class in load_node_classes(settings.names).items():
        grids = [grid for grid in settings.grids if owner in grid.algorithms]
        stored = [grid.parameters.get(owner, {}) for grid in grids]
        measured = read_measured(node_class)
        heartbeat = find_heartbeat(node_class)
        others = [Assignment(owner, *it) for it in stored[0].items() if it[0] != heartbeat]
        deltas = list_deltas({"delta": grids[0].delta})
        measured |= _shorten_heartbeat(node_class, measured, others, deltas)
        for name, text in sorted(measured.items()):
            is_used = all(values.get(name) == text for values in stored)
            if is_used and text != node_class.parameters[name].default:
                collected.setdefault(owner, {})[name] = text
    return collected
