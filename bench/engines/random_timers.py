"""Observe whether an algorithm's timers are random, wherever it takes its random numbers from."""

from itertools import takewhile

from msgspec import UNSET
from msgspec.structs import replace

from bench.engines.simulate.recording import record
from bench.trial.execution_record import EventKind
from bench.trial.failure_detector import Detector
from bench.trial.faults import parse_joined
from bench.trial.scenario import Scenario

SEEDS = (1, 2, 3, 4)  # more than two, since a coin may fall alike
MAX_MESSAGES = 5_000  # of one simulation


def has_random_timers(scenario: Scenario) -> bool:
    """Return whether the timers that start an election depend on the nodes' random numbers.

    The scenario is simulated on links of equal speed, so that the seed decides nothing else.
    """
    fixed = replace(
        scenario,
        # Heartbeats may be watched by other timers than those of the first election
        faults=parse_joined("leader-crash" if scenario.own_heartbeat else "none"),
        detector=Detector.PERFECT,
        initiators="all",
        topology="grid",
        latency=f"{1e5 * scenario.delta:f}us",  # a tenth of δ
        phase=0.5,
        cpu=UNSET,
        limit=MAX_MESSAGES,
    )
    first, *others = SEEDS
    timers = _list_timers(replace(fixed, seed=first))
    return any(_list_timers(replace(fixed, seed=seed)) != timers for seed in others)


def _list_timers(scenario: Scenario) -> set[tuple[int, int]]:
    """Return when (ns) and where timers fired."""
    _, events = record(scenario)
    if not scenario.own_heartbeat:
        # A later timer is part of an election that has already begun
        events = list(takewhile(lambda event: event.what != EventKind.SEND, events))
    return {(event.time, event.node) for event in events if event.what == EventKind.TIMER}
