"""Count what an algorithm with its own heartbeats sends while nothing fails."""

from statistics import stdev
from typing import Annotated, NamedTuple

import msgspec
from msgspec.structs import replace

from algorithms.model import Periodic
from bench.oracle.checked_simulation import RUNAWAY_EVENTS, CheckedSimulator
from bench.trial.execution_record import COMPLETE, Execution, StopReason
from bench.trial.faults.parser import parse_joined
from bench.trial.judge_election import explain_endless
from bench.trial.scenario import Scenario, trial_seed

SETTLING_PERIODS = 100.53  # no round number, at which rounding would decide if a message counts
COUNTED_PERIODS = 10
IDLE_PERIODS = 1000
IDLE_NODES = 3
IDLE_SEEDS = 4  # that must all be without an election, for a cluster to count as calm
IDLE_CASE = f" idle n={IDLE_NODES}"
MAX_EVENTS = 10 * RUNAWAY_EVENTS

Count = Annotated[int, msgspec.Meta(ge=0, le=10**15)]


class IdleCounts(msgspec.Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """What a cluster did in `IDLE_PERIODS` after it had settled."""

    messages: Count  # without heartbeats
    heartbeats: Count
    elections: Count  # how often a node became the leader
    spread: Annotated[float, msgspec.Meta(ge=0)] = 0.0  # of the heartbeats, between seeds


class Heartbeats(NamedTuple):
    """The messages of `COUNTED_PERIODS` under a stable leader."""

    messages: int  # 0 if no leader became stable
    is_late: bool = False  # whether the leader became stable only after `SETTLING_PERIODS`
    unstable: str | None = None  # as in `Settling`


class Settling(NamedTuple):
    """How a first election comes to rest."""

    periods: float = 0.0  # after which its leader is stable
    unstable: str | None = None  # why it never does


def prolong(scenario: Scenario, fault: str, periods: float) -> Scenario:
    """Let a trial go on for some periods: from its start (`none`), or once settled (`observe`)."""
    assert scenario.own_heartbeat is not None
    duration = periods * scenario.own_heartbeat.period
    faults = parse_joined(f"{fault}:for={duration * 1e6:.0f}us")
    return replace(scenario, faults=faults, horizon=scenario.horizon + duration, limit=MAX_EVENTS)


def measure_settling(scenario: Scenario) -> Settling:
    """Return after how many periods the first leader is stable, or why that cannot be told."""
    assert scenario.own_heartbeat is not None
    execution = CheckedSimulator().run(replace(scenario, limit=MAX_EVENTS))
    if execution.stop == StopReason.ERROR:
        return Settling(unstable=f"the algorithm raises {execution.error}")
    if execution.stop != StopReason.SETTLED:
        return Settling(unstable=explain_endless(execution, scenario) or "no leader becomes stable")
    seconds = (execution.counted_until - execution.counted_from) / 1e9
    return Settling(seconds / scenario.own_heartbeat.period)


def count_heartbeats(scenario: Scenario) -> Heartbeats:
    """Count the messages of `COUNTED_PERIODS`, long after the first election."""
    settling = measure_settling(scenario)
    if settling.unstable:
        return Heartbeats(0, unstable=settling.unstable)
    is_late = settling.periods > SETTLING_PERIODS

    def count(periods: float) -> int:
        lasting = prolong(scenario, "observe" if is_late else "none", periods)
        return sum(CheckedSimulator().run(lasting).sent.values())

    # The two trials differ only in how long they go on
    messages = count(SETTLING_PERIODS + COUNTED_PERIODS) - count(SETTLING_PERIODS)
    return Heartbeats(messages, is_late)


def reseed(scenario: Scenario, count: int) -> list[Scenario]:
    """Return the same trial with other random numbers."""
    seeds = (trial_seed(scenario.seed, scenario.n, rep) for rep in range(count))
    return [replace(scenario, seed=seed) for seed in seeds]


def run_idle(first: Scenario) -> tuple[Scenario, Execution, IdleCounts]:
    """Return the first of a few idle trials that sends more than heartbeats, or else the first.

    One trial without an election would say little about a leader that resigns at random.
    """
    execution = CheckedSimulator().run(first)
    idle = count_idle(execution)
    if idle.messages or execution.stop not in COMPLETE:
        return first, execution, idle
    heartbeats = [idle.heartbeats]
    for scenario in reseed(first, IDLE_SEEDS - 1):
        other = CheckedSimulator().run(scenario)
        counts = count_idle(other)
        if counts.messages:
            return scenario, other, counts
        heartbeats.append(counts.heartbeats)
    return first, execution, replace(idle, spread=round(stdev(heartbeats), 1))


def count_idle(execution: Execution) -> IdleCounts:
    heartbeats = sum(sent for kind, sent in execution.sent.items() if issubclass(kind, Periodic))
    elections = sum(it.begin > execution.began for it in execution.monitor.intervals)
    return IdleCounts(sum(execution.sent.values()) - heartbeats, heartbeats, elections)
