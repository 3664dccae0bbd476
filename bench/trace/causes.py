"""Say why a trial took so long and sent so much: its critical path, and its messages by type."""

from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import NamedTuple

from bench._support.plural import pluralize
from bench.trace.leadership import list_shown_periods, name_overlap
from bench.trial.critical_path.parts import CriticalPath, Part, PartKind
from bench.trial.events import Log
from bench.trial.execution_record import EventKind
from bench.trial.failure_detector import Suspicion
from bench.trial.format_names_and_units import format_ms, join_names

# These occur in small pieces all along a path, so each is given as one sum
SUMMED_KINDS = (PartKind.DISK, PartKind.CPU, PartKind.NODE)
TOO_MANY_EVENTS = "The critical path is unknown: the trial has too many events to keep."
MIN_OVERLAP_S = 1e-9  # the last period of a log lasts so long at least
MIN_REPEATS = 3  # two rounds, as after a split vote, are easier to read one by one
MAX_CYCLE = 8  # groups in a sequence that is written once, with how often it repeats


class Group(NamedTuple):
    """Parts of a path that are named together."""

    name: str  # such as `Election ×4`, or `(election timer, RequestVote) ×10`
    parts: list[Part]

    @property
    def seconds(self) -> float:
        return sum(part.seconds for part in self.parts)

    @property
    def label(self) -> str:
        """Return the name with the lost messages, as in `retry timer ×2 after lost Token`."""
        lost = dict.fromkeys(send.kind for part in self.parts for send in part.lost)
        return f"{self.name} after lost {join_names(lost)}" if lost else self.name

    @property
    def kinds(self) -> str:
        """Return what its time was spent on, as in `4 hops` or `10 timers, 10 hops`."""
        words = []
        for kind, count in Counter(part.kind for part in self.parts).items():
            is_counted = kind is PartKind.LINK or (kind is PartKind.TIMER and count > 1)
            words.append(pluralize(count, kind.value) if is_counted else kind.value)
        return ", ".join(words)


def group_parts(parts: Sequence[Part]) -> list[Group]:
    """Join neighbours of one name, and sequences that repeat. `SUMMED_KINDS` are left out."""
    in_order = (part for part in parts if part.kind not in SUMMED_KINDS)
    groups = []
    for (_, name, _), alike in groupby(in_order, lambda it: (it.kind, it.name, bool(it.lost))):
        same = list(alike)
        groups.append(Group(f"{name} ×{len(same)}" if len(same) > 1 else name, same))
    return list(_join_cycles(groups))


def _join_cycles(groups: Sequence[Group]) -> Iterator[Group]:
    """Yield the groups, but a sequence that repeats as one, such as the rounds of a livelock."""
    names = [(group.parts[0].kind, group.name) for group in groups]
    place = 0
    while place < len(groups):
        length, times = _find_cycle(names, place)
        end = place + length * times
        name = ", ".join(group.name for group in groups[place : place + length])
        if times > 1:
            name = f"({name}) ×{times}"
        yield Group(name, [part for group in groups[place:end] for part in group.parts])
        place = end


def _find_cycle(names: Sequence[tuple[PartKind, str]], start: int) -> tuple[int, int]:
    """Return the length of the sequence that begins at `start`, and how often it occurs."""
    for length in range(2, min(MAX_CYCLE, len(names) - start) + 1):
        cycle = names[start : start + length]
        times = 1
        while names[start + times * length : start + (times + 1) * length] == cycle:
            times += 1
        if times >= MIN_REPEATS:
            return length, times
    return 1, 1


def sum_parts(parts: Sequence[Part]) -> list[Group]:
    """Return a group for each of the `SUMMED_KINDS` and names, wherever its parts stand."""
    summed = dict[str, list[Part]]()
    for kind in SUMMED_KINDS:
        for part in parts:
            if part.kind is kind:
                summed.setdefault(part.name, []).append(part)
    return [Group(name, own) for name, own in summed.items()]


def list_causes(log: Log, path: CriticalPath) -> list[str]:
    """Return the lines with which the text of a trial ends.

    There are none for a real system, whose messages cannot be seen, or for the model checker.
    """
    if log.timeless or not log.classes:
        return []
    return [*describe_path(log, path), *describe_two_leaders(log), *describe_messages(log)]


def describe_path(log: Log, path: CriticalPath) -> Iterator[str]:
    """Yield a heading for each outage, and a line for each of its parts."""
    if path.why_unknown:
        yield f"The critical path is unknown: {path.why_unknown}."
    elif not path.outages:
        yield "No downtime, and so no critical path: a quorum always followed a leader."
    for number, parts in enumerate(path.outages, 1):
        if parts and parts[0].kind is PartKind.NO_LEADER:
            yield from _describe_endless(log, parts[0])
            continue
        yield _format_heading(log, path, number)
        groups = [*group_parts(parts), *sum_parts(parts)]
        width = max((len(group.kinds) for group in groups), default=0)
        for group in groups:
            yield f"{format_ms(group.seconds):>11} ms  {group.kinds:{width}}  {group.label}"
    if path.lacks_agreement:
        yield "The trial ended before all nodes agreed on one leader."
    elif log.endless_message and not path.why_unknown:
        yield f"The nodes agree, but messages never stop (mostly {log.endless_message})."


def _format_heading(log: Log, path: CriticalPath, number: int) -> str:
    parts = path.outages[number - 1]
    length = f"{format_ms(sum(part.seconds for part in parts))} ms"
    if path.lead_in:
        latency = format_ms(path.seconds - path.lead_in / 1e9)
        return f"Critical path of the first election: {length}, with a latency of {latency} ms"
    if path.is_first:
        return f"Critical path of the first election: {length}"
    if len(path.outages) == 1:
        return f"Critical path of the downtime: {length}"
    start = _format_moment(log, parts[0].begin)
    return f"Critical path of outage {number} of {len(path.outages)}, at {start}: {length}"


def _format_moment(log: Log, time: int) -> str:
    """Format a time (ns) as the lines of the events do: since the measured interval began."""
    return f"{format_ms((time - log.began) / 1e9)} ms"


def _describe_endless(log: Log, outage: Part) -> Iterator[str]:
    """Say that an outage never ended, and which lost message it may have waited for."""
    start = _format_moment(log, outage.begin)
    yield f"No leader from {start} until the trial ended, and so no critical path."
    kinds = {event.message: event.kind for event in log.events if event.what == EventKind.SEND}
    drops = (it for it in log.events if it.what == EventKind.DROP and it.time >= outage.begin)
    lost = [it for it in drops if not log.is_background(kinds.get(it.message, ""))]
    if lost:
        last = lost[-1]
        link = f"from {log.scenario.ids[last.node]} to {log.scenario.ids[last.peer]}"
        which = f"{kinds.get(last.message, 'one')} {link}, at {_format_moment(log, last.time)}"
        yield f"The network lost {pluralize(len(lost), 'message')} meanwhile; the last: {which}."


def describe_downtime(log: Log, path: CriticalPath) -> Iterator[str]:
    """Yield the downtime of a failover, if its path is known."""
    if path.is_first or path.why_unknown or not log.classes:
        return
    if any(part.kind is PartKind.NO_LEADER for part in path.parts):
        yield "The downtime lasted until the trial ended."
    else:
        yield f"Downtime: {format_ms(path.seconds)} ms." if path.outages else "No downtime."


def describe_two_leaders(log: Log) -> Iterator[str]:
    """Yield for how long several nodes led, and what the row calls that. It is on no path."""
    periods = list(list_shown_periods(log))
    overlaps = [it for it in periods if name_overlap(log, it)]
    if not overlaps:
        return
    what = "A stale leader" if overlaps[0].stale else "Split brain"
    seconds = log.overlap_s
    if seconds is None and not log.left_out:  # an older log
        seconds = sum(it.seconds for it in overlaps)
    # The row counts only until the last event, however long the nodes then stayed as they were
    if overlaps[-1] is periods[-1] and not log.left_out:
        yield f"{what} until the trial ended."
    elif seconds and seconds > MIN_OVERLAP_S:
        yield f"{what} for {format_ms(seconds)} ms."


def describe_messages(log: Log) -> Iterator[str]:
    """Yield the messages that the row counts by type, and the detector's suspicions."""
    if log.left_out:
        return
    sends = (event for event in log.events if event.what == EventKind.SEND)
    counts = Counter(event.kind for event in sends if event.time >= log.counted_from)
    own = {kind: it for kind, it in counts.most_common() if not log.is_background(kind)}
    if own:
        listed = ", ".join(f"{count:,} {kind}" for kind, count in own.items())
        yield f"Messages by type: {listed}"
    if suspicions := counts[log.name_kind(Suspicion)]:
        yield f"The failure detector also sent {pluralize(suspicions, 'suspicion')}."
