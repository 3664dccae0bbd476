"""Check an algorithm with nodes that are down or crash, and with lossy channels."""

import random
from itertools import product

import msgspec

from bench.regress.oracle.checked_simulation import blame_algorithm, raise_nonconforming
from bench.regress.oracle.random_scenarios import DRAWN_SIZES, draw_scenarios
from bench.regress.oracle.theorem_check import Runner, delta_of
from bench.trial.failure_detector import Detector, parse_detector
from bench.trial.faults.parser import parse_joined
from bench.trial.faults.planner import is_covered
from bench.trial.resolve import parse_parameters
from bench.trial.scenario import allows_recovery, find_algorithm
from bench.verify.conformance.invariants import make_check_scenario, reruns_last, run_and_check

CRASH_TRIALS = 400  # simulated trials with crashes at random times
LOSSY_TRIALS = 400  # simulated trials with message loss, recoveries, pauses and partitions
REAL_TRIALS = 30  # of each of these two kinds, on real processes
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
    delta = delta_of(algorithm, engine.name)
    hop = delta if engine.deterministic else REAL_HOP
    count = LOSSY_TRIALS if engine.deterministic else REAL_TRIALS
    model = find_algorithm(algorithm).model
    detectors = [str(parse_detector(Detector.HEARTBEAT, delta))]
    if model.pulse is not None or model.start == "all":
        detectors = [Detector.PERFECT]
    elif model.failures == "none":
        # Without a false suspicion no rerun helps, and the algorithm must repeat what was lost
        detectors.append(Detector.PERFECT)
    faults = list_tolerated_faults(algorithm, delta, hop)
    drawn = draw_scenarios(algorithm, count, 11, engine.name, (3, 4, 5), ("none",))
    scenarios = []
    for scenario, detector in product(drawn, detectors):
        chosen = random.Random(scenario.seed).choice(faults)
        faulty = msgspec.structs.replace(
            scenario,
            dead=(),
            initiators="all",
            faults=parse_joined(chosen),
            detector=detector,
        )
        is_lasting = chosen.startswith("leader-crash")
        if not (is_lasting and faulty.may_disconnect(crashes=1)):
            scenarios.append(faulty)
    for scenario in reruns_last(scenarios):
        run_and_check(engine, scenario)


def list_tolerated_faults(algorithm: str, delta: float, hop: float) -> list[str]:
    """Return the faults that an algorithm for lossy channels must survive, as text.

    Each lasts for one hop, or long enough for a dead leader to be detected. `delta` and `hop` are
    in seconds.
    """
    node_class = find_algorithm(algorithm)
    long = 20 * delta
    if node_class.model.pulse is not None:
        long = 2 * node_class.model.pulse.timeout(parse_parameters(node_class, {})) * delta

    cuts = ("leader-alone", "halves", "bridge", "one-way", "minority")
    faults = [f"partition:{cut},for={format_fault_duration(long)}" for cut in cuts]
    faults.append(f"pause:leader,for={format_fault_duration(long)}")
    faults.append(f"leader-crash+slow:node=0,factor={1e3 * delta:g}")
    faults += ["loss:0.1", "duplicate:0.2", "reorder:0.2", "leader-crash+loss:0.05"]
    faults += [f"crash-recover:after={format_fault_duration(time)}" for time in (hop, long)]
    faults += [f"rolling:every={format_fault_duration(time)}+loss:0.05" for time in (hop, long)]
    for time in (hop, long / 10):
        span = min(8 * long, 100 * time)  # for twenty crashes or so
        faults.append(f"churn:rate={0.2 / time:g},for={format_fault_duration(span)}")
    if not allows_recovery(node_class):
        faults = [it for it in faults if not it.startswith(("crash-recover", "rolling", "churn"))]
    model = node_class.model
    return [it for it in faults if is_covered(parse_joined(it), model.timing, model.channels)]


def format_fault_duration(time: float) -> str:
    """Format a time in seconds as the parameter of a fault."""
    return f"{round(time * 1e6)}us"
