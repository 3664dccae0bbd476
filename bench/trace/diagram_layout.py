"""Turn the events of a trial into the content of a space-time diagram.

The time axis is not linear. A trial is mostly idle and its messages come in bursts, so a diagram to
scale would show a few black bars: see `compress_time_axis`.
"""

import math
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from itertools import pairwise
from statistics import median

import msgspec
import numpy as np

from algorithms.model import Id, Position
from bench.trace.narration import describe_without_heartbeats, find_hidden_heartbeats
from bench.trace.spans import Span, list_spans
from bench.trial.critical_path.find_path import find_critical_path
from bench.trial.critical_path.parts import CriticalPath, PartKind
from bench.trial.events import Event, Log
from bench.trial.execution_record import FOREVER, EventKind
from bench.trial.format_names_and_units import (
    fault_label,
    format_ms,
)
from bench.trial.row import DEADLOCK

# The label of each kind of mark on a lane; earlier kinds have priority when space is short
MARK_TEXTS = {
    "wrong": "",
    EventKind.CRASH: "crash",
    EventKind.RECOVER: "recovers",
    "leads": "elects {leader}",
    EventKind.ELECT: "follows {leader}",
    EventKind.SUSPECT: "suspects {peer}",
    EventKind.TRUST: "trusts {peer}",
    EventKind.TIMER: "{text} timeout",
    EventKind.START: "starts",
    EventKind.RECEIVE: "",
}
# Limits on the drawn distance between two events, in units of the median gap
MAX_GAP_WIDTH = 4.0
MIN_GAP_WIDTH = 0.3


TimePositions = Mapping[int, float]  # the x coordinate of each time (ns)
Line = Sequence[tuple[float, Position]]  # the x coordinate and the lane of each corner


class Mark(msgspec.Struct):
    """An event at a node."""

    position: Position
    time: float
    kind: str  # a key of `MARK_TEXTS`
    text: str = ""  # written where there is room


class Arrow(msgspec.Struct):
    """A message."""

    source: Position
    sent: float
    target: Position
    arrived: float | None  # None if it was not delivered
    kind: str


class Band(msgspec.Struct):
    """An interval that applies to all nodes."""

    begin: float
    end: float
    kind: str  # set-up, cut or silence
    text: str = ""  # written at its foot


class DiagramData(msgspec.Struct, kw_only=True):
    """The content of a space-time diagram; times are x coordinates in any unit."""

    lanes: Sequence[str]  # names of the nodes, by position
    marks: Sequence[Mark]
    arrows: Sequence[Arrow]
    title: str
    subtitle: str
    path: Sequence[Line] = ()  # the critical path of each outage
    spans: Sequence[Span] = ()
    bands: Sequence[Band] = ()
    ticks: Sequence[tuple[float, str]] = ()  # time and label
    # Time and text of the notes above the lanes: elections and partitions
    notes: Sequence[tuple[float, str]] = ()
    failure: tuple[float, str] | None = None  # time and text of the first violation, or a deadlock
    unit: str = "step"  # what the time axis counts
    kinds: Sequence[str] = ()  # of messages; their order gives them their colours


def clamp(value: float, least: float, most: float) -> float:
    """Return `value` limited to the range from `least` to `most`."""
    return min(most, max(least, value))


def make_diagram_data(log: Log) -> DiagramData:
    """Return the content of a trial's space-time diagram, without heartbeats."""
    scenario = log.scenario
    path = find_critical_path(log)
    events = log.list_events_without(log.heartbeats)
    if not log.timeless:  # over seconds, the timers of heartbeats would crowd out all else
        events = [event for event, _ in describe_without_heartbeats(log, path)]
    last = log.events[-1].time if log.events else 0
    moments = {0, *(event.time for event in events), log.counted_from, log.began, last}
    spans = list_spans(log, FOREVER)
    # A real process leads only once its handler has won, or it has caught up with a pause
    moments.update(int(time) for span in spans for time in (span.begin, span.end))
    moments.discard(FOREVER)
    places, silences = compress_time_axis(sorted(moments))
    end = max(places.values()) + 1

    node = "node " if scenario.n <= 8 else ""
    about = (
        log.variant_label,
        f"n = {scenario.n}",
        fault_label(scenario.fault),
        log.engine_label,
    )
    subtitle = log.outcome
    if hidden := len(find_hidden_heartbeats(log, path)):
        subtitle += f", {hidden:,} heartbeats not shown"
    if log.timeless:
        unit = log.clock
        ticks = [(place, f"{time / 1e6:.0f}") for time, place in places.items()]
    else:
        unit = f"{log.clock} (not to scale: short gaps stretched, idle periods shortened)"
        ticks = _time_ticks(places, log.began)
    wrong = [Mark(event.node, places[event.time], "wrong") for event, _ in log.wrong_events]
    return DiagramData(
        lanes=[f"{node}{own}" for own in scenario.ids],
        marks=[*_list_marks(events, scenario.ids, places), *wrong],
        arrows=_list_arrows(events, places),
        path=_place_path(log, path, places),
        title=", ".join(about),
        subtitle=subtitle,
        spans=_place_spans(spans, places, end),
        bands=[*silences, *_list_bands(log, places, end)],
        ticks=ticks,
        notes=_list_notes(log, events, places),
        failure=_find_failure(log, places),
        kinds=list(log.classes),
        unit=unit,
    )


def _find_failure(log: Log, places: TimePositions) -> tuple[float, str] | None:
    """Return the x coordinate and the words of the first violation, or else of a deadlock."""
    if log.wrong_steps:
        event, words = log.wrong_events[0]
        return places[event.time], words
    if log.is_deadlock and not log.left_out:
        return max(places.values()), DEADLOCK
    return None


def compress_time_axis(moments: Sequence[int]) -> tuple[dict[int, float], list[Band]]:
    """Map times (ns) to x coordinates.

    Distances are proportional to time, except that nearly simultaneous events are spread out and
    idle periods are shortened. Also returns the idle periods that take over a tenth of the trial.
    """
    gaps = [after - before for before, after in pairwise(moments)]
    usual = median(gaps) if gaps else 1.0
    tenth = (moments[-1] - moments[0]) / 10
    places = {moments[0]: 0.6}
    silences = []
    for before, after in pairwise(moments):
        gap = after - before
        width = clamp(gap / usual, MIN_GAP_WIDTH, MAX_GAP_WIDTH)
        places[after] = places[before] + width
        if gap > MAX_GAP_WIDTH * usual and gap > tenth:
            text = f"⋯ {format_ms(gap / 1e9)} ms ⋯"
            silences.append(Band(places[before], places[after], "silence", text))
    return places, silences


def _time_ticks(places: TimePositions, zero: int) -> list[tuple[float, str]]:
    """Return about one tick per inch, in ms since `zero`, with enough decimals to differ."""
    end = max(places.values())
    # A diagram is 6 to 16 inches wide. Between these, 3.5 gaps between events take an inch
    inch = clamp(3.5, end / 16, end / 6)
    chosen: dict[float, float] = {}  # ms by place
    latest = -math.inf
    for time, place in places.items():
        if place - latest >= inch:
            chosen[place] = (time - zero) / 1e6
            latest = place
    # One digit more than the smallest gap needs, so that no two labels are the same
    gaps = [after - before for before, after in pairwise(chosen.values())]
    digits = 1 - math.floor(math.log10(min(gaps, default=1.0)))
    decimals = int(clamp(digits, 0, 3))
    return [(place, f"{ms:,.{decimals}f}".replace("-", "−")) for place, ms in chosen.items()]


def _list_marks(
    events: Iterable[Event],
    ids: Sequence[Id],
    places: TimePositions,
) -> list[Mark]:
    """Return the marks on the lanes; electing the same leader again adds no mark."""
    marks = []
    elected: dict[Position, tuple[Id, int]] = {}  # the leader and the term of each node
    for event in events:
        kind: str = event.what
        if kind == EventKind.ELECT:
            stand = (event.leader, event.term)
            if not event.leader or elected.get(event.node) == stand:
                continue
            elected[event.node] = stand
            if event.leader == ids[event.node]:
                kind = "leads"
        if kind in MARK_TEXTS:
            peer = ids[event.peer]
            text = MARK_TEXTS[kind].format(leader=event.leader, peer=peer, text=event.text)
            marks.append(Mark(event.node, places[event.time], kind, text))
    return marks


def _list_arrows(events: Sequence[Event], places: TimePositions) -> list[Arrow]:
    """Return the arrows, delivered messages first; a duplicated message has two."""
    sends = {event.message: event for event in events if event.what == EventKind.SEND}
    arrows = []
    arrived = set()
    for event in events:
        if event.what == EventKind.RECEIVE and event.message in sends:
            sent = sends[event.message]
            begin = places[sent.time]
            end = places[event.time]
            arrows.append(Arrow(sent.node, begin, event.node, end, sent.kind))
            arrived.add(event.message)
    for message, sent in sends.items():
        if message not in arrived:
            begin = places[sent.time]
            arrows.append(Arrow(sent.node, begin, sent.peer, None, sent.kind))
    return arrows


def _place_path(log: Log, path: CriticalPath, places: TimePositions) -> list[Line]:
    """Return the critical path of each outage."""
    sends = {event.message: event for event in log.events if event.what == EventKind.SEND}
    lines = []
    for outage in path.outages:
        corners = list[tuple[int, Position]]()
        for part in outage:
            if part.event is None or part.kind is PartKind.FAULT:
                continue
            event = log.events[part.event]
            if part.kind is PartKind.LINK:  # along its arrow, which joins the starts of two steps
                corners += [(sends[event.message].time, event.peer), (event.time, event.node)]
            elif part.kind in (PartKind.DETECTION, PartKind.TIMER, PartKind.POLL):
                if not corners:
                    corners.append((part.begin, event.node))
                corners.append((part.end, event.node))
        xs = np.interp([time for time, _ in corners], list(places), list(places.values()))
        lines.append([(float(x), node) for x, (_, node) in zip(xs, corners, strict=True)])
    return list(filter(None, lines))


def _place_spans(
    spans: Iterable[Span],
    places: TimePositions,
    end: float,
) -> list[Span]:
    """Map the spans to x coordinates; the open ones run to `end`."""
    placed = []
    for span in spans:
        begin = places[int(span.begin)]
        until = end
        if span.end < FOREVER:
            until = places[int(span.end)]
        placed.append(Span(span.position, begin, until, span.kind))
    return placed


def _list_bands(log: Log, places: TimePositions, end: float) -> list[Band]:
    """Return the bands of the set-up and of the partitions; the diagram ends at `end`."""
    bands = []
    if log.settled:
        bands.append(Band(0, places[log.counted_from], "set-up"))
    for cut, heal in list_cuts(log):
        healed = end if heal is None else places[heal]
        bands.append(Band(places[cut], healed, "cut"))
    return bands


def list_cuts(log: Log) -> list[tuple[int, int | None]]:
    """Return the start and the end of each partition (ns); the end is None if it never healed."""
    starts = list[int]()
    ends = dict[int, int]()  # by index of the start
    unhealed = defaultdict[str, list[int]](list)  # the same indices, by fault
    for event in log.events:
        if event.what == EventKind.CUT:
            unhealed[event.text].append(len(starts))
            starts.append(event.time)
        elif event.what == EventKind.HEAL and unhealed[event.text]:
            ends[unhealed[event.text].pop(0)] = event.time
    return [(start, ends.get(index)) for index, start in enumerate(starts)]


def _list_notes(
    log: Log,
    events: Iterable[Event],
    places: TimePositions,
) -> list[tuple[float, str]]:
    """Return the notes above the lanes, each with its x coordinate."""
    notes = []
    if log.settled:
        notes.append((0.0, "set-up"))
    entered = set[int]()  # elections that some node has entered
    for event in events:
        match event.what:
            case EventKind.EPOCH:
                if event.term not in entered and event.time >= log.counted_from:
                    notes.append((places[event.time], f"election {event.term}"))
                entered.add(event.term)
            case EventKind.CUT | EventKind.DEGRADE:
                notes.append((places[event.time], event.text.partition(",for")[0]))
            case EventKind.HEAL:
                notes.append((places[event.time], "healed"))
            case EventKind.RESTORE:
                notes.append((places[event.time], f"end of {event.text.partition(',')[0]}"))
    return notes
