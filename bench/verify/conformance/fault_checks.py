"""Check an algorithm with nodes that are down or crash, and with lossy channels."""

import random
from collections.abc import Iterator
from itertools import product

from msgspec.structs import replace

from bench.oracle.checked_simulation import blame_algorithm, raise_nonconforming
from bench.oracle.random_scenarios import DRAWN_SIZES, draw_scenarios
from bench.oracle.theorem_check import Runner, delta_of
from bench.trial.failure_detector import Detector
from bench.trial.scenario import Scenario, find_algorithm
from bench.verify.conformance.invariants import make_check_scenario, reruns_last, run_and_check
from bench.verify.timelines.coverage import Budgets, list_detectors
from bench.verify.timelines.failover_probe import get_heartbeat_timeout
from bench.verify.timelines.generator import TimelineGenerator
from bench.verify.timelines.timeline import (
    RATES,
    Kind,
    TimedFault,
    Timeline,
    measure_length,
    to_faults,
)

CRASH_TRIALS = 400  # simulated trials with crashes at random times
LOSSY_TRIALS = 400  # simulated trials with message loss, recoveries, pauses and partitions
REAL_TRIALS = 30  # of each of these two kinds, on real processes
FIRST_ELECTIONS = 0.15  # the fraction of the second kind in which a link fault hits the first one
MAX_TIMELINE_TIMEOUTS = 5  # longer timelines are left to `verify`, since they take more time
REAL_HOP = 0.0002  # seconds for a hop between real processes, far below the bound delta


def check_lone(algorithm: str, engine: Runner) -> None:
    """Check that a system with one live node elects it.

    The node must send no message, unless it does its own failure detection.
    """
    model = find_algorithm(algorithm).model
    for ids in ((1,), (2, 3, 1)):
        dead = tuple(range(1, len(ids)))  # all but the first
        if len(dead) > model.spares(len(ids)):
            continue
        scenario = make_check_scenario(algorithm, engine, ids, dead=dead)
        row, _, _ = run_and_check(engine, scenario)
        if row.messages and (model.failures == "none" or len(ids) == 1):
            what = f"the only live node sent {row.messages} messages"
            hint = "let a node without neighbours elect itself at once"
            raise_nonconforming(what, hint, scenario, engine.name)


def check_minority(algorithm: str, engine: Runner) -> None:
    """Check that no node elects itself with more nodes down than the model tolerates."""
    model = find_algorithm(algorithm).model
    horizon = 50 * delta_of(algorithm, engine.name)
    for n in DRAWN_SIZES[:4]:
        down = model.spares(n) + 1
        ids = tuple(range(1, n + 1))
        for dead in (tuple(range(down)), tuple(range(n - down, n))):
            scenario = make_check_scenario(algorithm, engine, ids, horizon, dead=dead)
            with blame_algorithm(scenario, engine.name):
                intervals = engine.run(scenario).monitor.intervals
            if intervals:
                what = f"with {down} of {n} down node {intervals[0].position} leads"
                raise_nonconforming(what, "lead with a majority only", scenario, engine.name)


def check_resilience(algorithm: str, engine: Runner) -> None:
    """Check that the survivors of a crash at any time agree on one of them.

    Every message must be accounted for.
    """
    hop = delta_of(algorithm, engine.name) if engine.deterministic else REAL_HOP
    count = CRASH_TRIALS if engine.deterministic else REAL_TRIALS
    faults = ["leader-crash"]
    for hops, together in product((0.5, 2, 6, 16), (1, 1, 2)):
        faults.append(f"crash:random={together},within={format_fault_duration(hop * hops)}")
    for scenario in reruns_last(draw_scenarios(algorithm, count, 9, engine.name, faults=faults)):
        run_and_check(engine, scenario)


def check_adversity(algorithm: str, engine: Runner) -> None:
    """Check safety and liveness under every fault that a lossy model tolerates.

    Messages are lost and duplicated; nodes are paused, partitioned and restarted. Some restart
    within the same election, where they might repeat what they forgot, such as a vote.
    """
    count = LOSSY_TRIALS if engine.deterministic else REAL_TRIALS
    scenarios = list[Scenario]()
    for drawn in draw_scenarios(algorithm, count, 11, engine.name, (3, 4, 5), ("none",)):
        scenarios += add_timelines(replace(drawn, dead=(), initiators="all"))
    for scenario in reruns_last(scenarios):
        run_and_check(engine, scenario)


def add_timelines(cluster: Scenario) -> Iterator[Scenario]:
    """Yield a scenario with a random detector and a timeline, as `verify` draws them.

    An algorithm that the suite reruns also gets one with the perfect detector. Without a false
    suspicion no rerun helps, and it must repeat what was lost.
    """
    rng = random.Random(cluster.seed)
    hits_first_election = rng.random() < FIRST_ELECTIONS
    # A graph that falls apart is outside every model
    most_crashes = 0 if cluster.may_disconnect(crashes=1) else 1

    def add(detector: str, steady: Timeline = (), excluded: tuple[Kind, ...] = ()) -> Scenario:
        own = replace(cluster, detector=detector)
        budgets: Budgets = {(Kind.CRASH,): most_crashes, excluded: 0}
        generator = TimelineGenerator(own, get_heartbeat_timeout(own), budgets)
        timeline = generator.draw_steady(rng) if hits_first_election else draw_short(generator, rng)
        return replace(own, faults=to_faults(steady + timeline, own.delta))

    yield add(rng.choice(list_detectors(cluster)))
    if cluster.node_class.model.failures != "none" or cluster.own_heartbeat:
        return
    if hits_first_election:
        yield add(Detector.PERFECT)
    else:
        yield add(Detector.PERFECT, (TimedFault(Kind.LOSS, amount=10),), (*RATES, Kind.SLOW))


def draw_short(generator: TimelineGenerator, rng: random.Random) -> Timeline:
    """Draw timelines until one is short enough."""
    while True:
        timeline = generator.draw(rng)
        if measure_length(timeline) <= MAX_TIMELINE_TIMEOUTS * generator.timeout:
            return timeline


def format_fault_duration(time: float) -> str:
    """Format a time in seconds as the parameter of a fault."""
    return f"{round(time * 1e6)}us"
