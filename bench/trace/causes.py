"""Say why a trial took so long and sent so much: its critical path, and its messages by type."""

from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import NamedTuple

from bench._support.plural import pluralize
from bench.trial.critical_path import CriticalPath, Part, PartKind, find_critical_path
from bench.trial.events import Log
from bench.trial.execution_record import EventKind
from bench.trial.failure_detector import Suspicion
from bench.trial.format_names_and_units import format_ms

# These occur in small pieces all along a path, so each is given as one sum
SUMMED_KINDS = (PartKind.DISK, PartKind.CPU, PartKind.NODE)
TOO_MANY_EVENTS = "The critical path is unknown: the trial has too many events to keep."
MAX_CYCLE = 8  # groups in a sequence that is written once, with how often it repeats


class Group(NamedTuple):
    """Parts of a path that are named together."""

    name: str  # such as `Election ×4`, or `(election timer, RequestVote) ×10`
    parts: list[Part]

    @property
    def seconds(self) -> float:
        return sum(part.seconds for part in self.parts)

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
    for (_, name), alike in groupby(in_order, lambda part: (part.kind, part.name)):
        same = list(alike)
        groups.append(Group(f"{name} ×{len(same)}" if len(same) > 1 else name, same))
    return list(_join_cycles(groups))


def _join_cycles(groups: Sequence[Group]) -> Iterator[Group]:
    """Yield the groups, but a sequence that repeats as one, such as the rounds of a livelock."""
    names = [group.name for group in groups]
    place = 0
    while place < len(groups):
        length, times = _find_cycle(names[place:])
        end = place + length * times
        name = names[place]
        if times > 1:
            name = f"({', '.join(names[place : place + length])}) ×{times}"
        yield Group(name, [part for group in groups[place:end] for part in group.parts])
        place = end


def _find_cycle(names: Sequence[str]) -> tuple[int, int]:
    """Return the length of the sequence with which the names begin, and how often it occurs."""
    for length in range(2, min(MAX_CYCLE, len(names)) + 1):
        times = 1
        while names[times * length : (times + 1) * length] == names[:length]:
            times += 1
        if times > 1:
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


def list_causes(log: Log) -> list[str]:
    """Return the lines with which the text of a trial ends.

    There are none for a real system, whose messages cannot be seen, or for the model checker.
    """
    if log.timeless or not log.classes:
        return []
    return [*describe_path(find_critical_path(log), log.began), *describe_messages(log)]


def describe_path(path: CriticalPath, zero: int) -> Iterator[str]:
    """Yield a heading for each outage and a line for each part; times count from `zero` (ns)."""
    if path.why_unknown:
        yield f"The critical path is unknown: {path.why_unknown}."
    elif not path.outages:
        yield "No downtime, and so no critical path: a quorum always followed a leader."
    for number, parts in enumerate(path.outages, 1):
        length = f"{format_ms(sum(part.seconds for part in parts))} ms"
        if path.lead_in:
            latency = format_ms(path.seconds - path.lead_in / 1e9)
            yield f"Critical path of the first election: {length}, with a latency of {latency} ms"
        elif path.is_first:
            yield f"Critical path of the first election: {length}"
        elif len(path.outages) == 1:
            yield f"Critical path of the downtime: {length}"
        else:
            start = f"at {format_ms((parts[0].begin - zero) / 1e9)} ms"
            yield f"Critical path of outage {number} of {len(path.outages)}, {start}: {length}"
        groups = [*group_parts(parts), *sum_parts(parts)]
        width = max((len(group.kinds) for group in groups), default=0)
        for group in groups:
            yield f"{format_ms(group.seconds):>11} ms  {group.kinds:{width}}  {group.name}"


def describe_messages(log: Log) -> Iterator[str]:
    """Yield the messages that the row counts by type, and the detector's suspicions."""
    if log.left_out:
        return
    sends = (event for event in log.events if event.what == EventKind.SEND)
    counts = Counter(event.kind for event in sends if event.time >= log.counted_from)
    own = {kind: it for kind, it in counts.most_common() if log.classes.get(kind) != "detector"}
    if own:
        listed = ", ".join(f"{count:,} {kind}" for kind, count in own.items())
        yield f"Messages by type: {listed}"
    if suspicions := counts[log.name_kind(Suspicion)]:
        yield f"The failure detector also sent {pluralize(suspicions, 'suspicion')}."
