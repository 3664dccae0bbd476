"""Simulate elections to cover what a search abstracts away.

For a partially synchronous algorithm, a search lets timers wait until no message is in flight, so
it assumes that timeouts are longer than the messages that they wait for. It also prunes executions
with unboundedly many random draws, as if all of them terminated. And it adds too few faults
at a time to show a lease whose grantors forget their promises.
"""

from collections.abc import Iterator
from itertools import product
from typing import NamedTuple

import msgspec

from bench.oracle.checked_simulation import CheckedSimulator, replay_command
from bench.oracle.lease_trials import find_lease_violation
from bench.oracle.theorem_check import measure_trial
from bench.trial.execution_record import StopReason
from bench.trial.faults.parser import parse_joined
from bench.trial.judge_election import describe_endless, may_fail, name_violation
from bench.trial.row import Trial
from bench.trial.scenario import Scenario, trial_seed
from bench.verify.explorer.enumerate_moves import StateSpace
from bench.verify.options import VerifyOptions
from bench.verify.rerun import is_rerun

ELECTIONS = 5  # of each kind
SIMULATED_DELTA = 0.001  # the bound on one hop, in seconds
HORIZON = 3_000  # in delta, after which an election counts as endless
MAX_MESSAGES = 10_000  # after which it does, too
HOPS = ("", f"{SIMULATED_DELTA * 1e3:g}ms")  # any time up to delta, and always delta


class FailedElection(NamedTuple):
    """A simulated election that fails, after a search that found no violation."""

    system: StateSpace
    what: str  # the violation
    again: str  # the command that reproduces it
    is_in_rerun: bool = False  # after a crash that the suite handles for the algorithm


def find_failed_election(options: VerifyOptions, system: StateSpace) -> FailedElection | None:
    """Return a simulated election that fails for what a search left out, or None."""
    if failed := find_failed_lease(options, system):
        return failed
    timers_wait = not (system.rules.late or system.rules.timed)
    if not (timers_wait or system.randomness.draws_truncated):
        return None
    for scenario in list_elections(options, system):
        execution = CheckedSimulator().run(scenario)
        row, _ = measure_trial(execution, scenario, "simulate")
        if row.is_broken and not may_fail(system.node_class, row.verdict):
            what = describe_end(row, system.rules.is_lease)
            again = replay_command(scenario, "simulate")
            return FailedElection(system, what, again, is_rerun(scenario))
    return None


def find_failed_lease(options: VerifyOptions, system: StateSpace) -> FailedElection | None:
    """Return a simulated election in which a lease has two holders, or None."""
    if not options.clamp("isolations"):
        return None
    grantors = system.n - 1
    restarts = options.clamp("crashes", options.clamp("recoveries", grantors))
    usual = msgspec.structs.replace(system.scenario, delta=SIMULATED_DELTA, limit=MAX_MESSAGES)
    found = find_lease_violation(usual, may_crash=options.crashes > 0 and restarts == grantors)
    if found is None:
        return None
    what = f"{name_violation(is_lease=True)} when {found.when}"
    return FailedElection(system, what, replay_command(found.scenario, "simulate"))


def list_elections(options: VerifyOptions, system: StateSpace) -> Iterator[Scenario]:
    """Yield elections of this system in which messages take time."""
    faults = ["none"]
    if options.crashes and system.model.spares(system.n):
        faults.append("leader-crash")
    for number, hop, fault in product(range(ELECTIONS), HOPS, faults):
        yield msgspec.structs.replace(
            system.scenario,
            seed=trial_seed(options.seed + number, system.n, 0),
            delta=SIMULATED_DELTA,
            horizon=HORIZON * SIMULATED_DELTA,
            limit=MAX_MESSAGES,
            latency=hop,
            faults=parse_joined(fault),
        )


def describe_end(row: Trial, is_lease: bool = False) -> str:
    """Describe how an election failed."""
    if row.stop == StopReason.ERROR:
        return f"a node fails: {row.error}"
    if row.endless_message:
        return describe_endless(row.endless_message)
    if row.stop == StopReason.HORIZON:
        limit = f"{HORIZON:,} delta or {MAX_MESSAGES:,} messages"
        if row.agreed_at_stop:
            return f"all nodes agree on a leader, but the election has not ended after {limit}"
        return f"nodes still do not agree on a leader after {limit}"
    if row.violations:
        return name_violation(is_lease)
    return "the system is quiescent, and nodes do not agree on a leader"
