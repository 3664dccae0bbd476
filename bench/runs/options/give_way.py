"""Let the links, the δ and the sizes of a profile give way, so that they never contradict a flag.

Links and δ shrink only if a typed δ or timeout leaves them no room. They do so once for the whole
run, by its smallest typed value, so that the points of a sweep differ in nothing else.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from math import inf, isclose
from typing import Any, NamedTuple

from algorithms.model import Node
from bench._support.notices import print_note
from bench.engines.base.interface import Settings
from bench.engines.base.options import Options, group_parameters, name_owners
from bench.engines.base.overlay import bound_messages, has_delays
from bench.errors import BadInputError
from bench.runs.engine_registry import DEFAULT_ENGINE, get_engine
from bench.runs.options.link_timing import bound_steady_delays
from bench.runs.options.measured_values import list_shortened, read_measured
from bench.runs.options.profiles import GIVES_WAY, Table, without_also
from bench.runs.options.timeout_room import (
    MIN_TIMEOUT,
    USUAL_TIMEOUT,
    format_down,
    list_deltas,
    read_timeout,
)
from bench.runs.parse_options import parse_assignments, parse_engine, parse_options
from bench.runs.plan.parameter_sweep import DETECTOR, expand_sweeps
from bench.runs.plan.value_sweep import expand_options
from bench.trial.failure_detector import parse_detector
from bench.trial.format_names_and_units import join_names
from bench.trial.network.latency import seconds
from bench.trial.parameter_units import durations, max_delta, resolve_units
from bench.trial.resolve import load_node_classes

SPREAD = "spread"


class Room(NamedTuple):
    """What a typed timeout allows, in seconds; infinity where it leaves enough room."""

    hop: float = inf  # the longest hop that suits it
    delta: float = inf  # the δ that suits it; no δ helps a timeout that is a multiple of δ
    max_delta: float = inf  # beyond which a parameter refuses its duration


def shrink_defaults(
    top: Table, flags: Mapping[str, Any], added: Sequence[str], make: Callable[[Table], Settings]
) -> Table:
    """Return the values that replace the `latency` and the `delta` at the top of a profile.

    `make` returns the settings of the run with such values.
    """
    if not top.get(GIVES_WAY):
        return {}
    shrunk = Table()
    if get_engine(parse_engine((top | dict(flags)).get("engine", DEFAULT_ENGINE))).spans_hosts:
        shrunk["latency"] = ""  # a real network has its own delay
    # A wrong flag is refused later, with its own message
    with suppress(BadInputError, ValueError):
        usual_delta = seconds(top.get("delta", ""))
        deltas = list_deltas(flags)
        room = _find_room(top, flags, added, min(deltas, default=usual_delta))
        if "delta" not in flags and room.delta < usual_delta:
            shrunk["delta"] = _format_time(room.delta)
            # A timeout that is a multiple of δ has become shorter, too
            room = _narrowest([room, _find_room(top, flags, added, room.delta)])
        room = _narrowest([room, *map(Room, deltas)])
        if room.hop < inf:
            shrunk |= _fit_links(top, flags, room, make(shrunk))
    return shrunk


def _fit_links(top: Table, flags: Mapping[str, Any], room: Room, settings: Settings) -> Table:
    """Return shorter links, or else a δ that covers them, if a message is too slow for `room`."""
    delayed = [grid for grid in settings.grids if has_delays(grid)]
    slowest = max(map(bound_messages, delayed), default=0.0)
    # A fault that delays all messages takes its part of a hop first, if that leaves one
    of_faults = max(map(bound_steady_delays, delayed), default=0.0)
    hop = room.hop - of_faults if of_faults < room.hop else room.hop
    if slowest < hop:
        return {}
    usual_delta = seconds(top["delta"])
    if "latency" not in flags and all(it.link_latency == top.get("latency") for it in delayed):
        link = seconds(top["latency"])
        # The slowest message then takes the same part of a hop as one link does of the usual δ
        wanted = hop * link / usual_delta
        return {"latency": _format_time(link * wanted / slowest)}
    if "delta" in flags or room.delta >= usual_delta:
        return {}
    return {"delta": _format_time(min(slowest + room.hop, room.max_delta, usual_delta))}


def _find_room(top: Table, flags: Mapping[str, Any], added: Sequence[str], delta: float) -> Room:
    """Return the room that all typed timeouts leave at this `delta` (s)."""
    if flags.keys().isdisjoint({"param", "detector"}):
        return Room()
    chosen = top | dict(flags)
    options = parse_options({it: chosen[it] for it in ("algorithms", "detector") if it in chosen})
    names = [*options.get("algorithms", ()), *added]
    node_classes = load_node_classes(names)
    if not node_classes:
        return Room()
    typed = name_owners(parse_assignments(flags.get("param", ())), names)
    own = tuple(it for it in typed if it.owner in (*node_classes, DETECTOR))
    options = Options({**options, "algorithms": tuple(node_classes), "param": own})

    rooms = list[Room]()
    for swept in expand_sweeps(options, are_algorithms=True):
        for name, texts in group_parameters(swept["param"], node_classes).items():
            rooms += _fit_parameters(node_classes[name], texts, delta)
        if any(it.model.pulse is None for it in node_classes.values()):
            rooms += (_fit_detector(it, delta) for it in swept.get("detector", ()))
    return _narrowest(rooms)


def _fit_parameters(node_class: type[Node], typed: dict[str, str], delta: float) -> Iterator[Room]:
    """Yield the room that one combination of an algorithm's typed values leaves."""
    declared = node_class.parameters
    limit = max_delta(declared, typed)
    yield Room(max_delta=limit)
    for name, duration in durations(declared, typed).items():
        parameter = declared[name]
        if 0 < duration < parameter.least * delta:
            # It then is as many δ as the parameter usually is
            unit = duration / parameter.parse(parameter.measured or parameter.default)
            yield Room(unit, unit)

    def timeout_at(hop: float, texts: dict[str, str]) -> float:
        return hop * read_timeout(node_class, read_measured(node_class) | texts, hop)

    possible = min(delta, limit)
    # Random timers break a tie only if they spread over more than a hop
    spread = _read_spread(node_class, typed, possible)
    if 0 < spread < delta:
        yield Room(spread / USUAL_TIMEOUT)
    timeout = timeout_at(possible, typed)
    if timeout < timeout_at(delta, {}):
        is_duration = isclose(timeout, timeout_at(possible / 2, typed), rel_tol=1e-6)
        yield _fit_timeout(timeout, delta, is_duration)


def _read_spread(node_class: type[Node], typed: dict[str, str], delta: float) -> float:
    """Return the typed range (s) of random election timeouts, as Raft calls it, or infinity."""
    if SPREAD not in typed or node_class.model.pulse is None:
        return inf
    return delta * float(resolve_units(node_class.parameters, typed, delta)[SPREAD])


def _fit_detector(detector: str, delta: float) -> Room:
    timing = parse_detector(detector, delta)
    # A timeout that was not typed follows from δ, and so has room
    other = parse_detector(detector, 2 * delta)
    if timing is None or other is None or timing.timeout != other.timeout:
        return Room()
    return _fit_timeout(timing.timeout, delta, is_duration=True)


def _fit_timeout(timeout: float, delta: float, is_duration: bool) -> Room:
    if round(timeout / delta, 6) >= MIN_TIMEOUT:
        return Room()
    hop = timeout / USUAL_TIMEOUT
    return Room(hop, hop if is_duration else inf)


def _narrowest(rooms: Sequence[Room]) -> Room:
    return Room(*map(min, zip(Room(), Room(), *rooms, strict=True)))


def _format_time(time: float) -> str:
    return f"{format_down(1e3 * time)}ms"


def describe_shrinking(
    top: Table, flags: Mapping[str, Any], shrunk: Table, settings: Settings
) -> str | None:
    """Return the line that names each value that gave way, or None if none did."""
    if not top.get(GIVES_WAY):
        return None
    values = []
    if shrunk.get("latency"):
        values.append(f"links of {shrunk['latency']} (usually {top['latency']})")
    if settings.delta == shrunk.get("delta") != top.get("delta"):
        values.append(f"a δ of {settings.delta} (usually {top['delta']})")
    given = [*parse_assignments(top.get("param", ())), *parse_assignments(flags.get("param", ()))]
    values += map(str, list_shortened(settings, given))
    if not values:
        return None
    return f"to leave room for the shortest δ or timeout, the whole run has {join_names(values)}"


def drop_impossible_sizes(flagged: Table, make: Callable[[Table], object]) -> Table:
    """Leave out the sizes of a profile that a flag rules out, as `--dead 3` does 3 nodes.

    A grid that has no possible size stays as it is, and is refused or left out later.
    """
    reasons = dict[int, str]()

    def fit(table: Table) -> Table:
        refused = {}
        sizes = parse_options(expand_options({"nodes": table.get("nodes", ())})[0])["nodes"]
        for n in sizes:
            try:
                make(table | {"nodes": [n]})
            except BadInputError as error:
                refused[n] = str(error).partition("; ")[0]
        if len(refused) == len(sizes):
            return table
        reasons.update(refused)
        return table | {"nodes": [n for n in sizes if n not in refused]}

    fitted = fit(without_also(flagged))
    make(fitted)  # or else the sizes are not at fault
    further = list(map(fit, flagged["also"]))
    if reasons:
        sizes = join_names([str(n) for n in sorted(reasons)])
        problem = reasons[min(reasons)]
        print_note(f"the run leaves out n = {sizes}: {problem}")
    return fitted | {"also": further}
