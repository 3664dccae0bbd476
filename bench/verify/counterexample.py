"""Render a counterexample as text or as the event log of a trial."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from itertools import islice

import msgspec

from algorithms.model import Id, Position
from bench.engines.base.node_state_history import replay_states
from bench.trace.narration import DescribedEvent, describe_events, format_step, name_by_ids
from bench.trial.availability import elects_by_majority
from bench.trial.events import Event, Log
from bench.trial.execution_record import EventKind, classify, name_kinds
from bench.trial.leader_periods import LeaderHistory
from bench.verify.explorer.enumerate_moves import StateSpace
from bench.verify.replay_walk_shrink import Walk, WalkStep

STEP_TIME = 1_000_000  # ns


def format_counterexample(walk: Walk, ids: Sequence[Id]) -> str:
    """Format an execution with one line for each step."""
    width = max((len(step.label) for step in walk.steps), default=0)
    described = describe_events((event for step in walk.steps for event in step.events), ids)
    lines = list[str]()
    for number, step in enumerate(walk.steps, 1):
        node = step.events[0].node
        words = format_walk_step(list(islice(described, len(step.events))), ids)
        if step.again:
            words += "; the message will arrive once more"
        label = f"{step.label:{width}}"
        lines.append(f"{number:4}  {label}  node {ids[node]} {words}")
    if walk.violation:
        lines.append(f"      {'':{width}}  WRONG: {name_by_ids(walk.violation, ids)}")
    return "\n".join(lines)


def format_walk_step(described: Sequence[DescribedEvent], ids: Sequence[Id]) -> str:
    """Format a step as one line, with what an isolation drops in it at the end."""
    (first, _), *reactions = described
    drops = [event for event, _ in reactions if event.what == EventKind.DROP]
    if first.what == EventKind.CUT:
        lost = [f"{it.text} from {ids[it.node]} to {ids[it.peer]}" for it in drops]
        return "is isolated from now on" + (f"; lost: {', '.join(lost)}" if lost else "")
    kept = [it for it in reactions if it[0].what != EventKind.DROP]
    words = format_step([described[0], *kept])
    if not drops:
        return words
    targets = dict.fromkeys(str(ids[event.peer]) for event in drops)
    return f"{words}; lost on the way to {', '.join(targets)}"


def make_counterexample_log(walk: Walk, system: StateSpace) -> Log:
    """Convert an execution to the log of a trial, in which a step takes 1 ms."""
    scenario = system.scenario
    events = number_messages(walk.steps)
    classes = {name: classify(kind) for kind, name in name_kinds(scenario.node_class).items()}
    sends = [event for event in events if event.what == EventKind.SEND]
    model = scenario.node_class.model
    history = LeaderHistory(scenario, model, elects_by_majority(scenario))
    for event in events:
        history.follow(event)

    log = Log(
        engine="explore",
        run="",
        trial=0,
        scenario=scenario,
        initiators=scenario.starters,
        began=0,
        counted_from=0,
        verdict=name_by_ids(walk.violation or "", scenario.ids),
        stop="",
        leader=None,
        violations=history.monitor.violations,
        messages=sum(classes[event.kind] != "detector" for event in sends),
        classes=classes,
        left_out=0,
        is_implicit=model.election == "implicit",
        topology=model.topology,
        by_majority=history.by_majority,
        events=events,
    )
    log.states = replay_states(log)
    return log


def number_messages(steps: Iterable[WalkStep]) -> list[Event]:
    """Return the events of some steps with timestamps and per-source sequence numbers.

    On input, the `sequence` of a received or lost message is how many others it overtakes.
    """
    events = list[Event]()
    sent = Counter[Position]()
    # Sequence numbers of the in-flight messages, by source and target
    links = defaultdict[tuple[Position, Position], list[int]](list)

    def find_number(event: Event, again: bool) -> int:
        """Return the sequence number of a message that is received or lost."""
        link = links[event.peer, event.node]
        if event.what == EventKind.DROP:
            link = links[event.node, event.peer]
        if not link:
            return 0
        return link[event.sequence] if again else link.pop(event.sequence)

    for number, step in enumerate(steps, 1):
        for described in step.events:
            event = msgspec.structs.replace(described, time=number * STEP_TIME)
            node = event.node
            match event.what:
                case EventKind.SEND:
                    sent[node] += 1
                    event.sequence = sent[node]
                    links[node, event.peer].append(event.sequence)
                case EventKind.RECEIVE | EventKind.DROP:
                    event.sequence = find_number(event, step.again)
                case EventKind.RECOVER:
                    # Messages that were sent to it meanwhile are lost
                    for link in [link for link in links if link[1] == node]:
                        links[link].clear()
            events.append(event)
    return events
