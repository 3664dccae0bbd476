"""Turn the log of a trial into the steps that the HTML player and the GIF show."""

from bisect import bisect_left, bisect_right
from collections import defaultdict, deque
from collections.abc import Mapping, Sequence
from itertools import pairwise
from operator import attrgetter

import msgspec

from algorithms import ALGORITHMS
from algorithms.model import Id, Position
from bench.engines.base.node_state_history import replay_states
from bench.trace.causes import describe_downtime, describe_two_leaders
from bench.trace.narration import (
    DescribedEvent,
    describe_events,
    find_hidden_segments,
    format_step,
    group_steps,
    group_violations,
)
from bench.trace.playback_leaders import LEADERSHIP_EVENTS, list_leaderships
from bench.trace.playback_schema import (
    CriticalHop,
    Flight,
    Leadership,
    LinkCut,
    Playback,
    PlaybackStep,
    list_timers,
    message_label,
    to_ms,
)
from bench.trial.critical_path.find_path import find_critical_path
from bench.trial.critical_path.parts import PartKind
from bench.trial.events import LINK_EVENTS, REACTION_EVENTS, Event, Log, State
from bench.trial.execution_record import EventKind
from bench.trial.format_names_and_units import (
    fault_label,
    format_ms,
)
from bench.trial.network.link_sets import list_links

DescribedStep = Sequence[DescribedEvent]  # an event at a node, and the node's reaction

STEPS_TO_FADE = 4  # after which an undelivered message disappears
JUMP_NAMES = {  # of events that a reader may look for
    EventKind.CRASH: "crash",
    EventKind.RECOVER: "recovery",
    EventKind.PAUSE: "pause",
    EventKind.RESUME: "resume",
    EventKind.CUT: "partition",
    EventKind.HEAL: "heal",
    EventKind.DEGRADE: "link fault",
    EventKind.RESTORE: "end of link fault",
}
STATES_AFTER = {  # of a node after a fault
    EventKind.CRASH: "down",
    EventKind.RECOVER: "",
    EventKind.PAUSE: "paused",
    EventKind.RESUME: "",
}
WAIT_REASONS = {  # by the event that ends a long wait
    EventKind.TIMER: "{names} {wait} for the {text} timer",
    EventKind.SUSPECT: "{names} {wait} for a heartbeat from {peer}",
    EventKind.TRUST: "{names} {wait} for a heartbeat from {peer}",
    EventKind.RECOVER: "{names} is down",
    EventKind.RESUME: "{names} is paused",
    EventKind.HEAL: "the partition lasts",
    EventKind.RESTORE: "the link fault lasts",
}


def make_playback(log: Log) -> Playback:
    """Return the playback of a trial."""
    return PlaybackBuilder(log).build()


class PlaybackBuilder:
    """Builds the playback of a trial from its log.

    Periodic traffic of the failure detector is left out.
    """

    def __init__(self, log: Log) -> None:
        self.log = log
        self.ids = log.scenario.ids
        self.violations = group_violations(log)
        self.path = find_critical_path(log)
        self.critical = {id(log.events[number]) for number in self.path.events}

        # What is shown
        self.steps = list[PlaybackStep]()
        self.flights = list[Flight]()
        self.cuts = list[LinkCut]()
        self.jumps = defaultdict[str, list[int]](list)
        named = [kind for kind, it in log.classes.items() if it != "segment"]
        self.kinds = {kind: place for place, kind in enumerate(named)}
        self.setup = 0  # steps before the measured election
        self.first_fault = 0  # its step, once the measured interval has begun
        self.shown = dict[int, int]()  # the step that shows an event, by the number of the event
        self.changes = list[tuple[Event, int]]()  # the events that may change who leads, with steps

        # The state after the latest step
        self.latest = dict[Position, PlaybackStep]()  # the last step of each node
        self.in_flight = dict[tuple[Position, int], Flight]()  # by `Event.message`
        self.cuts_of = defaultdict[str, list[LinkCut]](list)  # in force, by the text of the fault
        self.ever_down = set(log.scenario.dead)  # positions that were ever down
        self.election = 1  # the latest

        # The variables of the nodes
        states = node_states(log)
        self.states = states or {}
        self.unknown = set[Position]()  # nodes whose variables are not known
        if states is None:
            self.unknown.update(range(len(self.ids)))
        # The numbers of events that changed a node, but that no step shows yet
        self.unseen = defaultdict[Position, deque[int]](deque)
        for number in sorted(self.states):
            self.unseen[log.events[number].node].append(number)

        # Heartbeats: when a node sent them or segments, and the description of each that arrived
        self.heartbeat_sends = set[tuple[Position, int]]()
        self.causes = dict[tuple[Position, int], str]()
        self.find_heartbeats()

    def find_heartbeats(self) -> None:
        """Index the heartbeats, which are shown only if they cause a reaction."""
        hidden = self.log.heartbeats
        background = hidden | self.log.segments
        texts = dict[tuple[Position, int], str]()
        for event in self.log.events:
            if event.what == EventKind.SEND and event.message in hidden:
                texts[event.message] = event.text
            if event.what == EventKind.SEND and event.message in background:
                self.heartbeat_sends.add((event.node, event.time))
        for event in self.log.events:
            if event.what == EventKind.RECEIVE and event.message in texts:
                cause = f"gets {texts[event.message]} from {self.ids[event.peer]}; "
                self.causes[event.node, event.time] = cause

    def build(self) -> Playback:
        """Build the playback."""
        log = self.log
        numbers = {id(event): number for number, event in enumerate(log.events)}
        hidden = log.heartbeats | find_hidden_segments(log, self.path)
        moments = group_steps(describe_events(log.list_events_without(hidden), self.ids))
        before = 0
        for place, moment in enumerate(moments):
            first, _ = moment[0]
            number = numbers[id(first)]
            if self.is_idle(moment, number):
                continue
            passed = first.time - before
            if self.is_long(passed) and first.what in WAIT_REASONS:
                upcoming = moments[place : place + len(self.ids)]
                self.add_wait_step([one[0][0] for one in upcoming], passed)
            before = first.time
            self.add_step(moment, number)
            if log.settled and first.time < log.counted_from:
                self.setup = len(self.steps)
        self.end()
        leaderships = list_leaderships(log, self.steps, self.changes)
        self.note_overlaps(leaderships)
        if critical := [number for number, it in enumerate(self.steps, 1) if it.is_critical]:
            self.jumps["critical path"] = critical

        scenario = log.scenario
        by_hand = any(fault.name == "strike" for fault in scenario.faults)
        what = "interactive faults" if by_hand else fault_label(scenario.fault)
        return Playback(
            title=f"{log.variant_label}, {scenario.n} nodes, {what}",
            subtitle=log.engine_label,
            ids=self.ids,
            dead=scenario.dead,
            clock=log.clock,
            setup=self.setup,
            opening=self.first_fault if log.settled else 0,
            kinds=list(self.kinds),
            steps=self.steps,
            leaderships=leaderships,
            flights=self.flights,
            timers=list_timers(log, self.states, self.shown, self.steps),
            cuts=self.cuts,
            jumps=dict(self.jumps),
            path=self.list_critical_hops(),
        )

    def note_overlaps(self, leaderships: Sequence[Leadership]) -> None:
        """Add a jump to each step with which split brain or a stale leader begins, or spreads."""
        for before, after in pairwise(leaderships):
            has_grown = not set(after.leaders) <= set(before.leaders)
            if after.name and (has_grown or not before.name):
                self.jumps[after.name.value].append(after.step)

    def list_critical_hops(self) -> list[CriticalHop]:
        """List the hops of the critical path. A heartbeat among them has no flight."""
        times = [step.time for step in self.steps]
        hops = []
        outages = [parts for parts in self.path.outages if parts]
        later = [bisect_left(times, to_ms(self.log, it[0].begin)) + 1 for it in outages[1:]]
        spans = pairwise([0, *later, len(times) + 1])
        for parts, (begin, until) in zip(outages, spans, strict=False):
            for part in parts:
                if part.kind is not PartKind.LINK or part.event is None:
                    continue
                receipt = self.log.events[part.event]
                flight = self.in_flight.get(receipt.message)
                sent = flight.sent if flight else bisect_right(times, to_ms(self.log, part.begin))
                hops.append(CriticalHop(receipt.peer, receipt.node, max(sent, begin), until))
        return hops

    def is_idle(self, moment: DescribedStep, number: int) -> bool:
        """Return whether a step is a timer that fires without a visible effect."""
        first, _ = moment[0]
        if first.what != EventKind.TIMER or len(moment) > 1:
            return False
        return number not in self.states or (first.node, first.time) in self.heartbeat_sends

    def is_long(self, passed: int) -> bool:
        """Return whether an idle period (ns) is long enough to be a step of its own."""
        delta = self.log.scenario.delta * 1e9
        return not self.log.timeless and 2 * passed > delta

    def end(self) -> None:
        """Add the outcome as the last step; messages still in flight arrive after it."""
        time = self.steps[-1].time if self.steps else 0
        lines = [self.log.outcome]
        if not self.log.timeless:
            lines += describe_downtime(self.log, self.path)
            lines += describe_two_leaders(self.log)
        if self.log.run:
            lines.append(f"This was trial {self.log.trial} of its run.")
        self.steps.append(PlaybackStep(-1, time, "\n".join(lines)))
        for flight in self.in_flight.values():
            if not flight.arrives and flight.target not in self.ever_down:
                flight.ended = len(self.steps) + STEPS_TO_FADE
                flight.arrives = True

    # -- steps -----------------------------------------------------------------------------------

    def add_wait_step(self, events: Sequence[Event], passed: int) -> None:
        """Add a step in which only time passes (`passed` ns), until the first of `events`."""
        first = events[0]
        essence = attrgetter("time", "what", "peer", "text")
        alike = [event for event in events if essence(event) == essence(first)]
        names = [str(self.ids[event.node]) for event in alike if event.node >= 0]
        peer = ""
        if first.peer >= 0:
            peer = str(self.ids[first.peer])
        wait = "waits" if len(alike) == 1 else "wait"
        reason = WAIT_REASONS[first.what].format(
            names=", ".join(names),
            wait=wait,
            peer=peer,
            text=first.text,
        )
        text = f"{format_ms(passed / 1e9)} ms pass: {reason}"
        time = to_ms(self.log, first.time)
        self.steps.append(PlaybackStep(-1, time, text, mark="wait"))

    def add_step(self, moment: DescribedStep, number: int) -> None:
        """Add the step that begins with the event of this number."""
        first, _ = moment[0]
        node = first.node
        if first.what in LINK_EVENTS:
            node = -1
        text = format_step(moment)
        if first.what in REACTION_EVENTS:  # to a heartbeat, which has no step
            text = self.causes.get((node, first.time), "") + text
        before = self.latest.get(node, PlaybackStep(node))
        time = to_ms(self.log, first.time)
        step = PlaybackStep(node, time, text, before.leader, before.term, before.state)
        step.is_critical = any(id(event) in self.critical for event, _ in moment)

        self.steps.append(step)
        self.shown[number] = len(self.steps)
        for event, _ in moment:
            self.apply_event(event, step, before)
            if event.what in LEADERSHIP_EVENTS:
                self.changes.append((event, len(self.steps)))
            for words in self.violations.get(id(event), ()):
                step.text += f"\n{words}"
                step.mark = "wrong"
                self.note_jump("violation")

        if self.has_no_effect(moment, number):
            step.mark = "swallowed"
        changes = self.take_changes(node, number)
        if step.state != "down":
            step.changes = changes
        if node >= 0:
            self.latest[node] = step

    def has_no_effect(self, moment: DescribedStep, number: int) -> bool:
        """Return whether a step is a delivery that is known to change nothing."""
        first, _ = moment[0]
        if first.what != EventKind.RECEIVE or len(moment) > 1:
            return False
        return number not in self.states and first.node not in self.unknown

    # A list of cases, one for each kind of event
    def apply_event(self, event: Event, step: PlaybackStep, before: PlaybackStep) -> None:  # noqa: C901
        """Apply an event to the latest step; `before` is the same node's previous step."""
        match event.what:
            case EventKind.SEND:
                self.send(event)
            case EventKind.RECEIVE | EventKind.DROP:
                self.end_flight(event)
            case EventKind.EPOCH:
                step.leader = None
                step.term = event.term
                if event.term > self.election:
                    self.election = event.term
                    self.note_jump("next election")
            case EventKind.ELECT:
                step.leader = followed_leader(event.leader, before.leader)
                step.term = event.term or step.term
            case EventKind.CRASH:
                step.leader = None
                step.term = 0
                self.ever_down.add(step.node)
            case EventKind.CUT:
                self.cut(event)
            case EventKind.HEAL:
                if cuts := self.cuts_of[event.text]:
                    cuts.pop(0).end = len(self.steps)
        step.state = STATES_AFTER.get(event.what, step.state)
        if event.what in JUMP_NAMES:
            if not self.first_fault and event.time >= self.log.began:
                self.first_fault = len(self.steps)
            self.note_jump(JUMP_NAMES[event.what])

    def note_jump(self, what: str) -> None:
        """Add the latest step to the player's jump list under the name `what`."""
        self.jumps[what].append(len(self.steps))

    def take_changes(self, node: Position, number: int) -> dict[str, str] | None:
        """Return the variables of a node that changed since its previous step.

        The values are those after the event of this number. Returns None if they are unknown.
        """
        changes = dict[str, str]()
        unseen = self.unseen[node]
        while unseen and unseen[0] <= number:
            variables = self.states[unseen.popleft()].variables
            if variables is None:
                self.unknown.add(node)
            else:
                changes |= variables
        return None if node in self.unknown else changes

    # -- messages and links ----------------------------------------------------------------------

    def send(self, event: Event) -> None:
        """Add a message in flight, which counts as undelivered until its delivery is seen."""
        number = len(self.steps)
        is_background = self.log.is_background(event.kind)
        flight = Flight(
            source=event.node,
            target=event.peer,
            sent=number,
            ended=number + STEPS_TO_FADE,
            kind=self.kinds.setdefault(event.kind, len(self.kinds)),
            text=message_label(event.text),
            counts=event.time >= self.log.counted_from and not is_background,
        )
        self.flights.append(flight)
        self.in_flight[event.message] = flight

    def end_flight(self, event: Event) -> None:
        """End the flight of a message that is delivered or dropped."""
        number = len(self.steps)
        flight = self.in_flight.get(event.message)
        if flight is None:
            return
        if event.what == EventKind.DROP:
            del self.in_flight[event.message]
            flight.ended = max(number, flight.ended)
            return
        if flight.arrives:  # it was duplicated
            flight = msgspec.structs.replace(flight, counts=False)
            self.flights.append(flight)
        flight.ended = number
        flight.arrives = True

    def cut(self, event: Event) -> None:
        """Begin a partition, which lasts to the end unless it is healed."""
        cut = LinkCut(len(self.steps), len(self.log.events), sorted(list_links(event.links)))
        self.cuts.append(cut)
        self.cuts_of[event.text].append(cut)


def followed_leader(elected: Id, before: Id | None) -> Id | None:
    """Return `PlaybackStep.leader` after a node elected `elected`, which is 0 for nobody."""
    if elected:
        return elected
    if before:  # it no longer follows that one
        return None
    return 0


def node_states(log: Log) -> Mapping[int, State] | None:
    """Return the nodes' state changes by event number, or None if they are unknown.

    Only algorithms of the catalogue are replayed. A log may name any other class, and an untrusted
    log must not decide which code is loaded.
    """
    if log.states is None and log.scenario.algorithm in ALGORITHMS:
        return replay_states(log)
    return log.states
