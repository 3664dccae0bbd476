"""List the intervals in which each node of a trial led, was paused or was down."""

from collections.abc import Iterable, Iterator
from operator import attrgetter

import msgspec

from algorithms.model import Position
from bench.trace.leadership import list_shown_periods
from bench.trial.events import FAULT_EVENTS, Log
from bench.trial.execution_record import EventKind

# From a time (ns) on, the nodes that are in some state
Members = tuple[float, set[Position]]


class Span(msgspec.Struct):
    """An interval in which a node leads, is paused or is down, as `kind` says."""

    position: Position
    begin: float
    end: float
    kind: str


def list_spans(log: Log, last: int) -> list[Span]:
    """Return the spans in order of their start; the open ones end at the time `last` (ns)."""
    down = _follow_faults(log, log.scenario.dead, EventKind.CRASH, [EventKind.RECOVER])
    paused = _follow_faults(log, (), EventKind.PAUSE, [EventKind.RESUME, EventKind.CRASH])
    ids = log.scenario.ids
    leading = ((it.begin, set(map(ids.index, it.leaders))) for it in list_shown_periods(log))
    spans = [
        *_make_spans("down", down, last),
        *_make_spans("paused", paused, last),
        *_make_spans("leads", leading, last),
    ]
    return sorted(spans, key=attrgetter("begin"))


def _follow_faults(
    log: Log, first: Iterable[Position], start: EventKind, ends: list[EventKind]
) -> Iterator[Members]:
    """Yield the nodes that are between an event that starts a state and one that ends it."""
    members = set(first)
    yield 0, members
    for event in log.events:
        if event.what == start:
            members = members | {event.node}
        elif event.what in ends:
            members = members - {event.node}
        if event.what in FAULT_EVENTS:
            yield event.time, members


def _make_spans(kind: str, history: Iterable[Members], last: int) -> list[Span]:
    spans = []
    lasting = dict[Position, Span]()
    for time, members in history:
        for position in lasting.keys() - members:
            lasting.pop(position).end = time
        for position in sorted(members - lasting.keys()):
            lasting[position] = Span(position, time, last, kind)
            spans.append(lasting[position])
    return spans
