"""Describe the events of a trial in words.

Descriptions name a node by its id. Positions appear only in code and in options such as `--dead`.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import chain, groupby

from algorithms.model import Id, Position
from bench.trial.critical_path.parts import CriticalPath, PartKind
from bench.trial.events import EVENT_TEMPLATES, MESSAGE_EVENTS, REACTION_EVENTS, Event, Log
from bench.trial.execution_record import EventKind
from bench.trial.network.link_sets import format_links

DescribedEvent = tuple[Event, str]  # an event and its description
MAX_TARGETS_NAMED = 5  # beyond this, only the number of targets is shown


def describe_events(
    events: Iterable[Event],
    ids: Sequence[Id],
) -> Iterator[DescribedEvent]:
    """Yield each event with its description.

    Only the winner "elects" itself; the other nodes "follow" it.
    """
    sent = dict[tuple[Position, int], str]()
    followed = dict[Position, Id]()
    for event in events:
        words = EVENT_TEMPLATES[event.what]
        text = event.text
        if event.what == EventKind.SEND:
            sent[event.message] = text
        elif event.what in MESSAGE_EVENTS:
            text = text or sent.get(event.message, "a message")
        elif event.what == EventKind.ELECT:
            words = election_template(event, followed.get(event.node, 0), ids)
            followed[event.node] = event.leader
        elif event.what == EventKind.CRASH:
            followed.pop(event.node, None)
        peer = ids[event.peer]
        links = f": links {format_links(event.links, ids.__getitem__)}" if event.links else ""
        said = words.format(text=text, peer=peer, links=links, leader=event.leader, term=event.term)
        yield event, said.removesuffix(" ()").removesuffix(" in election 0")


def name_by_ids(text: str, ids: Sequence[Id]) -> str:
    """Replace the node positions in a text by node ids."""

    def name(found: re.Match[str]) -> str:
        place = int(found[1])
        return f"node {ids[place]}" if place < len(ids) else found[0]

    return re.sub(r"\bnode (\d+)\b", name, text)


def election_template(event: Event, before: Id, ids: Sequence[Id]) -> str:
    """Return the template for an `elect` event at a node that followed `before`.

    An id is never 0, so 0 means no leader.
    """
    if not event.leader:
        return f"no longer follows {before}" if before else "is not the leader"
    if ids and ids[event.node] != event.leader:
        return "follows {leader} in election {term}"
    return EVENT_TEMPLATES[EventKind.ELECT]


def group_steps(described: Iterable[DescribedEvent]) -> list[list[DescribedEvent]]:
    """Group described events into steps: an event at a node, and the node's reaction."""
    moments: list[list[DescribedEvent]] = []
    for event, words in described:
        if moments and event.what in REACTION_EVENTS:
            first, _ = moments[-1][0]
            if (event.node, event.time) == (first.node, first.time):
                moments[-1].append((event, words))
                continue
        moments.append([(event, words)])
    return moments


def describe_without_heartbeats(log: Log, path: CriticalPath) -> list[DescribedEvent]:
    """Describe a trial's events. If it has heartbeats, omit them and timers that do no more.

    The same goes for segments. Those that its critical path names stay.
    """
    # Of a row of ticks, the last one is enough
    ticks = groupby(
        _list_critical(log, path, PartKind.TIMER), lambda event: (event.node, event.text)
    )
    timers = {id([*alike][-1]) for _, alike in ticks}
    hidden = find_hidden_heartbeats(log, path) | find_hidden_segments(log, path)
    events = log.list_events_without(hidden)
    steps = group_steps(describe_events(events, log.scenario.ids))

    def is_idle(last: Event) -> bool:
        return last.what == EventKind.TIMER and id(last) not in timers

    if log.heartbeats or log.segments:
        steps = [step for step in steps if not is_idle(step[-1][0])]
    return list(chain.from_iterable(steps))


def find_hidden_heartbeats(log: Log, path: CriticalPath) -> frozenset[tuple[Position, int]]:
    """Return the ids of the heartbeats that are not on the critical path."""
    return log.heartbeats - _find_critical_messages(log, path)


def find_hidden_segments(log: Log, path: CriticalPath) -> frozenset[tuple[Position, int]]:
    """Return the ids of the segments that are not on the critical path, which no view shows."""
    return log.segments - _find_critical_messages(log, path)


def _find_critical_messages(log: Log, path: CriticalPath) -> set[tuple[Position, int]]:
    """Return the ids of the messages that the critical path names as hops or as lost."""
    lost = [send for part in path.parts for send in part.lost]
    return {it.message for it in (*_list_critical(log, path, PartKind.LINK), *lost)}


def _list_critical(log: Log, path: CriticalPath, kind: PartKind) -> list[Event]:
    """List the events at which the critical path's parts of one kind end."""
    return [log.events[it.event] for it in path.parts if it.kind is kind and it.event is not None]


def group_violations(log: Log) -> dict[int, list[str]]:
    """Return the words that mark violations, by the `id` of their event."""
    found = dict[int, list[str]]()
    for event, words in log.wrong_events:
        found.setdefault(id(event), []).append(words)
    return found


def format_step(moment: Iterable[DescribedEvent]) -> str:
    """Format a step as one line; a message to several nodes appears once."""
    parts: dict[str, list[str]] = {}
    for event, words in moment:
        if event.what == EventKind.SEND:
            said, _, target = words.rpartition(" ")
            parts.setdefault(said, []).append(target)
        else:
            parts.setdefault(words, [])
    lines = []
    for said, targets in parts.items():
        whom = ", ".join(targets)
        if len(targets) > MAX_TARGETS_NAMED:
            whom = f"{len(targets)} nodes"
        lines.append(f"{said} {whom}".rstrip())
    return "; ".join(lines)
