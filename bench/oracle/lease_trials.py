"""Simulate the worst cases of a lease, for the gate and `verify`, and look for two leaders.

Their durations follow today's timeouts, so no baseline stores them: a partition that was long
enough for yesterday's lease heals before a longer one has expired.
"""

from collections.abc import Iterator
from typing import NamedTuple

from msgspec.structs import replace

from bench.oracle.checked_simulation import CheckedSimulator
from bench.trial.faults.parser import parse_joined
from bench.trial.judge_election import is_within_model
from bench.trial.scenario import Scenario, handles_recovery, trial_seed

LEASE_TRIALS = 40  # of each fault
ISOLATION_TIMEOUTS = 2  # for which the holder is isolated
HORIZON_TIMEOUTS = 10
SHORT_LINKS = "uniform:1us:10us"  # so that a successor loses no time
RESTART_US = 10  # for which a grantor is down


class LeaseViolation(NamedTuple):
    """A trial in which two nodes held the lease."""

    scenario: Scenario
    when: str  # a phrase that follows "in which"


def find_lease_violation(usual: Scenario, may_crash: bool = True) -> LeaseViolation | None:
    """Return a variation of a scenario in which a lease has two holders, or None."""
    model = usual.node_class.model
    if model.safety != "lease" or usual.own_heartbeat is None or usual.n < 2:
        return None
    timeout = usual.own_heartbeat.timeout
    usual = replace(usual, latency=SHORT_LINKS, horizon=HORIZON_TIMEOUTS * timeout)
    for fault, when in _list_faults(usual, ISOLATION_TIMEOUTS * timeout, may_crash):
        for seed in range(LEASE_TRIALS):
            trial = replace(usual, faults=parse_joined(fault), seed=trial_seed(seed, usual.n, 0))
            execution = CheckedSimulator().run(trial)
            if execution.monitor.violations and is_within_model(model, execution, trial):
                return LeaseViolation(trial, when)
    return None


def _list_faults(usual: Scenario, duration: float, may_crash: bool) -> Iterator[tuple[str, str]]:
    """Yield each fault with its description; the holder is isolated for `duration` seconds."""
    isolation = f"partition:leader-alone,for={duration * 1e3:g}ms"
    yield isolation, "the holder is isolated"

    node_class = usual.node_class
    if may_crash and handles_recovery(node_class) and node_class.model.spares(usual.n):
        # One at a time, so that a majority is always up, and before any promise has expired
        restarts = [
            f"crash:f{follower},at={2 * follower * RESTART_US}us,for={RESTART_US}us"
            for follower in range(1, usual.n)
        ]
        yield "+".join([isolation, *restarts]), "the holder is isolated, and its grantors restart"
