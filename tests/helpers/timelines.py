"""Draw timelines of faults, run them, and hold every message against the links that were down."""

import random
from collections import Counter
from typing import NamedTuple

from bench.engines.processes.collect.build_execution import make_execution
from bench.engines.processes.collect.merge_logs import merge_events
from bench.engines.processes.testbed import Testbed
from bench.engines.simulate.engine import SimulateEngine
from bench.engines.simulate.recording import record
from bench.runs.options.settings import make_settings
from bench.trial.events import Event
from bench.trial.execution_record import FOREVER, EventKind, Execution, FiredFault
from bench.trial.measure_row import make_row
from bench.trial.network.link_sets import Link, list_links
from bench.trial.row import Trial
from bench.trial.scenario import Scenario
from bench.verify.timelines.generator import TimelineGenerator
from bench.verify.timelines.timeline import TICKS_PER_DELTA, to_fault

# Parts of the grammar that the generator of `verify` leaves out
OTHER_FORMS = (
    *("cut:f1/f2-4", "cut:leader-f1,flap=200ms", "cut:chained", "partition:majority"),
    *("loss:1,on=leader/f1", "loss:0.3,on=f2-to-all", "duplicate:0.5,on=0", "reorder:0.5,on=f1"),
    *("crash:all", "crash:leader/f1", "pause:all"),
)
# While 0 is paused and 1 is down, one cut of theirs begins and another heals. A third lasts throughout
MISSED_CHANGES = (
    "cut:0-2/1-2,at=0s,for=400ms+cut:3-4,at=0s,for=1500ms+pause:0,at=200ms,for=500ms"
    "+crash:1,at=200ms,for=500ms+cut:0-to-3/0-to-4/1-3/1-4,at=500ms,for=1s"
)


class Played(NamedTuple):
    row: Trial
    execution: Execution
    events: list[Event]

    def fired(self, what: str) -> list[FiredFault]:
        return [it for it in self.execution.fired if it.what == what]

    def victims(self, what: str) -> list[int]:
        return [it.position for it in self.fired(what)]

    def times_ms(self, what: str) -> list[int]:
        """Return when the injections of one kind fired, counted from the first of any kind."""
        first = self.execution.fired[0].time
        return [round((it.time - first) / 1e6) for it in self.fired(what)]


def plan_timeline(fault: str, algorithm: str = "raft", n: int = 5, rep: int = 0, **options: str) -> Scenario:
    """Return the scenario that `run` gives the simulator."""
    given = {"algorithms": algorithm, "nodes": str(n), "faults": fault, "engine": "simulate", "latency": "10ms"}
    grid = make_settings(given | options, "")
    return SimulateEngine().make_scenario(grid, grid.algorithms[0], n, grid.faults[0], rep, {})


def simulate_timeline(fault: str, algorithm: str = "raft", n: int = 5, rep: int = 0, **options: str) -> Played:
    scenario = plan_timeline(fault, algorithm, n, rep, **options)
    execution, events = record(scenario)
    row, _ = make_row(execution, scenario, "", 0, 0, "simulate")
    return Played(row, execution, events)


def observe_timeline(testbed: Testbed, fault: str, algorithm: str = "raft") -> Played:
    """Run a timeline on five real processes."""
    scenario = plan_timeline(fault, algorithm, latency="0", delta="30ms")
    observation = testbed.observe(scenario)
    execution = make_execution(observation, scenario)
    row, _ = make_row(execution, scenario, "", 0, 0, "processes")
    return Played(row, execution, list(merge_events(observation, scenario)))


def draw_timeline(seed: int) -> str:
    """Draw a timeline for five nodes as `verify` does, and add a cut and another form of fault.

    All faults end, and their times are whole tenths of a second, so that they often coincide.
    """
    rng = random.Random(seed)
    generator = TimelineGenerator(plan_timeline("none"), 2 / TICKS_PER_DELTA, {})  # a timeout of two ticks
    drawn = [it for it in generator.draw(rng) if it.length][:3]
    faults = [str(to_fault(it, 0.1 * TICKS_PER_DELTA)) for it in drawn]
    for form in (rng.choice(OTHER_FORMS[:4]), rng.choice(OTHER_FORMS)):
        faults.append(f"{form}{rng.choice(['', ',at=0s', ',at=200ms'])},for={rng.choice([200, 600])}ms")
    rng.shuffle(faults)
    return "+".join(faults)


class Outage(NamedTuple):
    """Links that were down or lossy. On real processes, a change takes from its `time` until it is `confirmed`."""

    links: set[Link]
    begin: FiredFault
    end: FiredFault

    def must_drop(self, earliest: int, latest: int) -> bool:
        return self.begin.what == EventKind.CUT and self.begin.confirmed < earliest and latest < self.end.time

    def may_drop(self, earliest: int, latest: int) -> bool:
        drops = self.begin.what == EventKind.CUT or self.begin.name.startswith("loss")
        return drops and self.begin.time <= latest and earliest <= self.end.confirmed


def list_outages(fired: list[FiredFault]) -> list[Outage]:
    never = FiredFault("", EventKind.HEAL, 0, FOREVER, confirmed=FOREVER)
    ended = []
    active = []
    for it in fired:
        if it.links:
            active.append(Outage(list_links(it.links), it, never))
        elif it.what in (EventKind.HEAL, EventKind.RESTORE):
            oldest = next((outage for outage in active if outage.begin.name == it.name), None)
            if oldest:
                active.remove(oldest)
                ended.append(oldest._replace(end=it))
    return ended + active


def find_latest_send(send: Event, played: Played) -> int:
    """Return when a message left at the latest: a real pause may interrupt the handler that sends it."""
    if played.row.engine == "simulate":
        return send.time
    later = (it for it in played.events if it.node == send.node and it.time > send.time)
    return next((it.time for it in later if it.what in (EventKind.RECEIVE, EventKind.TIMER)), FOREVER)


def check_links(played: Played) -> Counter[str]:
    """Check that no message crossed a link that was down, and none was dropped on a healthy one; count both."""
    events = played.events
    assert [it.links for it in events if it.links] == [it.links for it in played.execution.fired if it.links]
    assert played.row.unaccounted == 0
    outages = list_outages(played.execution.fired)
    dropped = {it.message for it in events if it.what == EventKind.DROP}
    received = {it.message for it in events if it.what == EventKind.RECEIVE}
    checked = Counter[str]()
    for send in (it for it in events if it.what == EventKind.SEND):
        own = [it for it in outages if (send.node, send.peer) in it.links]
        latest = find_latest_send(send, played) if own else send.time
        if any(it.must_drop(send.time, latest) for it in own):
            assert send.message not in received, f"{played.row.fault}: crossed a cut: {send}"
            checked["down"] += 1
        elif not any(it.may_drop(send.time, latest) for it in own):
            assert send.message not in dropped, f"{played.row.fault}: dropped on a healthy link: {send}"
            checked["healthy"] += 1
    return checked
