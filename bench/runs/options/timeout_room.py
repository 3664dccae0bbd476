"""Work out how much room a timeout leaves for δ, for links and for heartbeats."""

from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from decimal import ROUND_DOWN, Context, Decimal
from math import inf, isclose
from typing import NamedTuple

from algorithms.model import Node
from bench.runs.options.grids import Draft
from bench.trial.failure_detector import parse_detector
from bench.trial.network.latency import seconds
from bench.trial.parameter_units import durations, max_delta, resolve_units
from bench.trial.resolve import load_node_classes, parse_parameters

# A timeout needs room for a round trip, and for two heartbeats. In δ, or in heartbeat intervals
MIN_TIMEOUT = 2
# Where it lacks that room, it gets as much as the heartbeat detector's
USUAL_TIMEOUT = 5
SPREAD = "spread"


class Room(NamedTuple):
    """What a typed timeout allows, in seconds; infinity where it leaves enough room."""

    hop: float = inf  # the longest hop that suits it
    delta: float = inf  # the δ that suits it; no δ helps a timeout that is a multiple of δ
    max_delta: float = inf  # beyond which a parameter refuses its duration


def narrowest(rooms: Iterable[Room]) -> Room:
    return Room(*map(min, zip(Room(), Room(), *rooms, strict=True)))


def find_room(draft: Draft, delta: float) -> Room:
    """Return the room that the timeouts which were given to a grid leave at this `delta` (s)."""
    rooms = list[Room]()
    # A wrong value is refused later, with its own message
    with suppress(ValueError):
        for owner, node_class in load_node_classes(draft.grid.algorithms).items():
            texts = draft.grid.parameters.get(owner, {})
            given = {name: it for name, it in texts.items() if (owner, name) not in draft.measured}
            if given:
                rooms += _fit_parameters(node_class, given, delta)
            if node_class.model.pulse is None:
                rooms.append(_fit_detector(draft.grid.detector, delta))
    return narrowest(rooms)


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


def read_duration(text: str) -> float | None:
    """Return the seconds of a plain duration, or None for a text such as `auto` or `exp:5ms`."""
    with suppress(ValueError):
        return seconds(text)
    return None


def read_measured(node_class: type[Node]) -> dict[str, str]:
    """Return the measured values that a class declares or inherits, by parameter."""
    return {name: it.measured for name, it in node_class.parameters.items() if it.measured}


def read_timeout(node_class: type[Node], texts: Mapping[str, str], delta: float | None) -> float:
    """Return for how many δ an algorithm with its own heartbeats bears silence, or infinity.

    Raises:
        ValueError: if it does not accept these parameters at this `delta` (s).
    """
    pulse = node_class.model.pulse
    if pulse is None:
        return inf
    values = parse_parameters(node_class, resolve_units(node_class.parameters, texts, delta))
    of_follower = (pulse.shortest or pulse.timeout)(values)
    # A leader counts the answers of two windows
    window = pulse.quorum_window(values)
    timeout = min(of_follower, 2 * window) if window else of_follower
    return timeout * (pulse.unit_s(delta) / delta) if delta else timeout


def format_down(value: float) -> str:
    """Round a value down to three digits, so that what fitted still does."""
    rounded = Context(prec=3, rounding=ROUND_DOWN).create_decimal(f"{value:.12g}")
    return f"{Decimal.normalize(rounded):f}"
