"""Give each parameter the value that it declares as `measured`, as if that had been typed.

A run stores these values like any other. So replay and reports never ask a class for them, and the
defaults, on which stored runs, baselines and theorems rely, stay the textbook's.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from math import inf
from typing import Any

from msgspec.structs import replace

from algorithms.model import Node
from bench.engines.base.interface import Settings
from bench.engines.base.options import Assignment, name_owners
from bench.runs.options.grids import Draft, Request
from bench.runs.options.profiles import MEASURED_VALUES
from bench.runs.options.timeout_room import (
    MIN_TIMEOUT,
    USUAL_TIMEOUT,
    format_down,
    read_duration,
    read_measured,
    read_timeout,
)
from bench.runs.parse_options import parse_assignments, parse_names
from bench.trial.resolve import load_node_classes, parse_parameters


def add_measured_values(request: Request, flags: Mapping[str, Any]) -> Request:
    """Return a request that lists the measured values, if it asks for them.

    A value that the profile or the user has set stays.
    """
    table = request.options
    if not table.get(MEASURED_VALUES):
        return request
    names = parse_names(table.get("algorithms", ()))
    given = list(name_owners(parse_assignments(table.get("param", ())), names))
    typed = name_owners(parse_assignments(flags.get("param", ())), names)
    added = list[Assignment]()
    for owner, node_class in load_node_classes(names).items():
        for name, text in read_measured(node_class).items():
            values = [it for it in given if (it.owner, it.name) == (owner, name)]
            default = Assignment(owner, name, node_class.parameters[name].default)
            if not values:
                added.append(Assignment(owner, name, text))
            elif values == [default] and default not in typed:
                # The profile only restores the default, and a run omits those
                given.remove(default)
    measured = {(it.owner, it.name) for it in added}
    return request._replace(options=table | {"param": [*added, *given]}, measured=measured)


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


def shorten_heartbeats(drafts: list[Draft]) -> tuple[list[Draft], list[str]]:
    """Shorten each measured heartbeat interval that a timeout leaves no room, and name those."""
    drafts = list(drafts)
    shortened = []
    owners = dict.fromkeys(name for draft in drafts for name in draft.grid.algorithms)
    for owner, node_class in load_node_classes(list(owners)).items():
        name = find_heartbeat(node_class)
        if name is None:
            continue
        places = []
        for place, draft in enumerate(drafts):
            if owner in draft.grid.algorithms and (owner, name) in draft.measured:
                places.append(place)
        text = _fit_heartbeat(owner, node_class, name, [drafts[it].grid for it in places])
        if text == node_class.parameters[name].measured:
            continue
        shortened.append(str(Assignment(owner, name, text)))
        for place in places:
            grid = drafts[place].grid
            parameters = grid.parameters | {owner: grid.parameters[owner] | {name: text}}
            drafts[place] = drafts[place]._replace(grid=replace(grid, parameters=parameters))
    return drafts, shortened


def _fit_heartbeat(owner: str, node_class: type[Node], name: str, grids: Sequence[Settings]) -> str:
    """Return the measured interval `name`, or a shorter one if a grid's timeout needs it."""
    measured = read_measured(node_class)[name]
    timeout = inf
    # A wrong value is refused later, with its own message
    with suppress(ValueError):
        for grid in grids:
            texts = grid.parameters.get(owner, {}) | {name: measured}
            timeout = min(timeout, read_timeout(node_class, texts, read_duration(grid.delta)))
    return _fit_interval(measured, timeout)


def _fit_interval(interval: str, timeout: float) -> str:
    """Return a heartbeat interval, or a shorter one if the timeout needs it. Both are in δ."""
    if timeout >= MIN_TIMEOUT * float(interval):
        return interval
    return format_down(timeout / USUAL_TIMEOUT)


def choose_measured(node_class: type[Node], delta: float) -> dict[str, str]:
    """Return the values that a run with this `delta` (s) gives if no parameter is typed."""
    measured = read_measured(node_class)
    if name := find_heartbeat(node_class):
        measured[name] = _fit_interval(measured[name], read_timeout(node_class, measured, delta))
    defaults = node_class.parameters
    return {name: text for name, text in measured.items() if text != defaults[name].default}


def collect_measured(settings: Settings) -> dict[str, dict[str, str]]:
    """Return the values that a run takes from the code of its algorithms, in place of defaults."""
    collected = dict[str, dict[str, str]]()
    for owner, node_class in load_node_classes(settings.names).items():
        grids = [grid for grid in settings.grids if owner in grid.algorithms]
        measured = read_measured(node_class)
        if heartbeat := find_heartbeat(node_class):
            measured[heartbeat] = _fit_heartbeat(owner, node_class, heartbeat, grids)
        for name, text in sorted(measured.items()):
            is_used = all(grid.parameters.get(owner, {}).get(name) == text for grid in grids)
            if is_used and text != node_class.parameters[name].default:
                collected.setdefault(owner, {})[name] = text
    return collected
