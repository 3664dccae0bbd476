"""Change one thing in a simulated trial, and hold the effect against what its critical path predicts."""

import re
from collections import Counter, defaultdict
from collections.abc import Iterator
from functools import partial
from itertools import pairwise
from typing import NamedTuple

from msgspec.structs import replace

from bench.engines.simulate.recording import Recording, RecordingFaultModel
from bench.engines.simulate.run_trial import run_simulation
from bench.runs.engine_registry import get_engine
from bench.trial.critical_path.causal_order import CausalOrder
from bench.trial.critical_path.find_path import find_critical_path
from bench.trial.critical_path.parts import DETECTOR, NEXT_HEARTBEAT, CriticalPath, PartKind, name_timer
from bench.trial.critical_path.timer_roles import TimerRoles
from bench.trial.events import FAULT_EVENTS, Event, Log
from bench.trial.execution_record import EventKind
from bench.trial.scenario import Scenario

LINK_CHANGES_MS = (1, 5)
TIMER_CHANGE = 0.02  # of a timer's shortest duration, but at most 1 ms
TOLERANCE = 0.1
ROUNDING_MS = 1e-3


class SteadyFaultModel(RecordingFaultModel):
    """A fault model whose draws belong to a message, so that one more heartbeat does not shift all later ones.

    Each link keeps one delay, and loses the same ones among its messages of a kind.
    """

    def __init__(self, recording, delivered):
        super().__init__(recording, crashes_only=False)
        self.delivered = {send.message for send in delivered}
        self.counts_by_kind = Counter()

    def send_over_link(self, message):
        _, source, target, *_, msg, _ = message
        link = f"{self.scenario.seed}/{source}/{target}"
        key = f"{link}/{type(msg).__name__}"
        self.counts_by_kind[key] += self.began
        self.recording.network.seed(link)
        self.links[source].rng.seed(f"{key}/{self.counts_by_kind[key]}")
        super().send_over_link(message)
        last = self.recording.events[-1]
        if last.what == EventKind.DROP and last.message in self.delivered:
            self.recording.events.pop()
            self.recording.dropped -= 1
            self.schedule_arrival(message, self.link_faults)


class Intervention(Recording):
    """A simulation in which some lost messages are `delivered`, or the timers of one name take longer.

    `longer` has that name, the ms to add, and the time (ns) of the first fault. Timers that are due before keep
    their length, so that the fault finds the cluster in the same state.
    """

    def __init__(self, scenario, events, delivered=(), longer=("", 0, 0)):
        super().__init__(scenario, events)
        self.fault_model = SteadyFaultModel(self, delivered)
        self.longer = longer

    def arm_timer(self, now, position, effect):
        name, ms, fault_time = self.longer
        if effect.name == name and now + effect.delay * self.delta > fault_time:
            effect = replace(effect, delay=effect.delay + 1e6 * ms / self.delta)
        return super().arm_timer(now, position, effect)


class Played(NamedTuple):
    scenario: Scenario
    log: Log
    downtime_ms: float
    path: CriticalPath

    @property
    def fault_times(self) -> set[int]:
        return {event.time for event in self.log.events if event.what in FAULT_EVENTS}

    @property
    def has_polls(self) -> bool:
        """Return whether a periodic timer on the path found a message, or found a heartbeat missing."""
        if any(part.kind is PartKind.DETECTION and "×" in part.name for part in self.path.parts):
            return True
        order = CausalOrder(self.log)
        polls = TimerRoles(self.log, order).polls
        return any(self.log.events[it].text in polls for it in self.path.events & order.effective)

    @property
    def has_periodic_wait(self) -> bool:
        """Return whether the path waits for the end of a fault, or for a node to send its next heartbeat."""
        for part, following in pairwise(self.path.parts):
            sends_heartbeat = part.kind is PartKind.TIMER and self.log.classes.get(following.name) == "detector"
            if sends_heartbeat or part.kind is PartKind.FAULT or part.name == NEXT_HEARTBEAT:
                return True
        return False

    def list_chain(self):
        """Return the parts of the path, each with the node at which it ends."""
        return [(part.name, self.log.events[part.event].node) for part in self.path.parts]

    def list_order(self):
        """Return what each node did until the last outage ended, without heartbeats and timers."""
        end = self.path.parts[-1].end
        order = defaultdict(list)
        for event in self.log.list_events_without(self.log.heartbeats):
            if self.log.counted_from <= event.time <= end and event.what != EventKind.TIMER:
                order[event.node].append((event.what, event.peer, event.leader, event.kind))
        return order


class Change(NamedTuple):
    what: str
    before: Played
    trial: Played | None  # after the change
    predicted_ms: float

    @property
    def measured_ms(self) -> float:
        assert self.trial is not None
        return self.trial.downtime_ms - self.before.downtime_ms

    @property
    def is_same_order(self) -> bool:
        return self.trial is not None and self.trial.list_order() == self.before.list_order()

    @property
    def is_hit(self) -> bool:
        return abs(self.predicted_ms - self.measured_ms) <= TOLERANCE * abs(self.measured_ms) + ROUNDING_MS

    @property
    def is_trivial(self) -> bool:
        """Return whether the path rightly says that nothing changes, as it does for most timers."""
        return self.trial is not None and not self.predicted_ms and self.is_hit


def play(scenario: Scenario, **change) -> Played | None:
    """Simulate a trial. The result is None unless it has downtime, and a path that explains all of it."""
    events = list[Event]()
    execution = run_simulation(scenario, partial(Intervention, events=events, **change))
    row, log = get_engine("simulate").describe(scenario, execution, events)
    path = find_critical_path(log)
    if not row.downtime_s or not row.serves_at_end or path.why_unknown:
        return None
    return Played(scenario, log, 1e3 * row.downtime_s, path)


def list_unnamed_losses(trial: Played) -> list[Event]:
    """List the algorithm's messages that were lost during an outage, and that the path does not name."""
    named = {send.message for part in trial.path.parts for send in part.lost}
    drops = (event for event in trial.log.list_events_without(trial.log.heartbeats) if event.what == EventKind.DROP)
    outages = [range(outage[0].begin, outage[-1].end) for outage in trial.path.outages]
    return [it for it in drops if it.message not in named and any(it.time in outage for outage in outages)]


def count_hops(trial: Played) -> int:
    """Count the link delays of a path by the manual's rule."""
    hops = 0
    for outage in trial.path.outages:
        hops += sum(part.kind is PartKind.LINK for part in outage)
        first = outage[0]
        if first.begin in trial.fault_times:  # a timeout runs from the last heartbeat's arrival
            hops += first.kind is PartKind.DETECTION and first.name != NEXT_HEARTBEAT
        else:  # the outage itself begins later
            hops -= first.name.startswith("rest of")
    return hops


def count_timers(trial: Played, name: str) -> int:
    """Count how often a timer is on a path, as the names of its parts say."""
    named = (re.fullmatch(rf"{re.escape(name)}(?: ×(\d+))?", part.name) for part in trial.path.parts)
    return sum(int(it[1] or 1) for it in named if it)


def slow_down(latency: str, ms: int) -> str:
    """Add to each time of a latency such as `uniform:10ms:30ms`."""
    return re.sub(r"\d+", lambda it: str(int(it[0]) + ms), latency)


def change_in_each_way(trial: Played) -> Iterator[Change]:
    """Lengthen in turn all links, each timer that fired, and the failure detector's timeout."""
    scenario, log, _, _ = trial
    for ms in LINK_CHANGES_MS:
        slower = replace(scenario, latency=slow_down(scenario.latency, ms))
        yield Change(f"links +{ms} ms", trial, play(slower), ms * count_hops(trial))
    timers = sorted((it for it in log.events if it.duration), key=lambda it: -it.duration)
    for name, shortest in {timer.text: timer for timer in timers}.items():
        ms = min(1, TIMER_CHANGE * shortest.duration / 1e6)
        changed = play(scenario, longer=(name, ms, log.began))
        yield Change(name_timer(shortest), trial, changed, ms * count_timers(trial, name_timer(shortest)))
    if timing := scenario.detector_timing:
        longer = replace(scenario, detector=str(replace(timing, timeout=timing.timeout + 1e-3)))
        yield Change(DETECTOR, trial, play(longer), count_timers(trial, DETECTOR))
