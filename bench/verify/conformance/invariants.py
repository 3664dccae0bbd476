"""Run a trial, and check the invariants that hold for every trial within the model."""

import warnings
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from typing import Any

from algorithms.model import Id
from bench.errors import ElectionBenchWarning
from bench.oracle.checked_simulation import (
    NonconformingError,
    blame_algorithm,
    raise_nonconforming,
)
from bench.oracle.theorem_check import (
    Runner,
    check_within_limits,
    delta_of,
    measure_trial,
    schedule_dependent_kinds,
)
from bench.trial.execution_record import Execution, StopReason, TrialVerdict
from bench.trial.judge_election import may_fail, was_disconnected
from bench.trial.row import DEADLOCK, KindCount, Trial
from bench.trial.scenario import Scenario, trial_seed
from bench.trial.withheld import Withheld, explain_withheld
from bench.verify.rerun import is_rerun

# A trial is repeated because a hop slower than delta says nothing about a synchronous algorithm
MAX_ATTEMPTS = 5


class RerunError(NonconformingError):
    """The suite's re-election fails, which is no failure of an algorithm for `failures="none"`."""


def reruns_last(scenarios: Iterable[Scenario]) -> list[Scenario]:
    """Order trials so that the algorithm is judged before a `RerunError` can end the check."""
    return sorted(scenarios, key=is_rerun)


@contextmanager
def blame_rerun(scenario: Scenario) -> Iterator[None]:
    """Turn the failure of an election into a `RerunError` if the suite reruns it in this trial."""
    try:
        yield
    except NonconformingError as wrong:
        if is_rerun(scenario):
            raise RerunError(wrong.what, again=wrong.again) from None
        raise


def make_check_scenario(
    algorithm: str,
    engine: Runner,
    ids: tuple[Id, ...],
    horizon: float = 30,
    **given: Any,
) -> Scenario:
    """Build the scenario of a check in which nodes have these ids."""
    seed = trial_seed(1, len(ids), 0)
    delta = delta_of(algorithm, engine.name)
    return Scenario(algorithm=algorithm, ids=ids, seed=seed, delta=delta, horizon=horizon, **given)


def run_and_check(engine: Runner, scenario: Scenario) -> tuple[Trial, list[KindCount], Execution]:
    """Run a trial inside the model and check it, whatever the algorithm claims."""
    with blame_rerun(scenario), blame_algorithm(scenario, engine.name):
        for _ in range(1 if engine.deterministic else MAX_ATTEMPTS):
            execution = engine.run(scenario)
            row, kinds = measure_trial(execution, scenario, engine.name)
            if row.invalid_reason:  # as if a busy machine deposed the leader just before its crash
                continue
            is_final = row.within_model or row.error or row.withheld
            if is_final or may_fail(scenario.node_class, row.verdict):
                break
        if is_excused(row):
            warn_of_excuse(row)
        elif row.error or not was_disconnected(execution, scenario):
            check_row(row, scenario, engine.name)
    return row, kinds, execution


def is_excused(row: Trial) -> bool:
    """Return whether a node waited in vain for a suspicion. A missing rerun has a note instead."""
    return row.withheld in (Withheld.DEAD_NODE, Withheld.SUSPICION)


def warn_of_excuse(row: Trial) -> None:
    """Say that trials like this one are not checked. Python shows equal warnings only once."""
    unchecked = f"some trials are not checked: {explain_withheld(row.withheld)}"
    warnings.warn(unchecked, ElectionBenchWarning, 1)


def check_row(row: Trial, scenario: Scenario, engine: str) -> None:
    """Check that all live nodes agree on one leader, and that every message is accounted for."""
    check_within_limits(row)
    node_class = scenario.node_class
    stop = StopReason.QUIESCENT
    if node_class.model.pulse is not None:
        stop = StopReason.SETTLED
    elif row.stop == StopReason.SETTLED and scenario.detector_timing is not None and row.dropped:
        stop = StopReason.SETTLED  # a suspicion that was lost is never repeated
    expected = {
        "error": "",
        "stop": stop,
        "verdict": TrialVerdict.ELECTED,
        "violations": 0,
        "unaccounted": 0,
        "faults_fired": row.faults_planned,
    }
    if may_fail(node_class, row.verdict):
        expected["verdict"] = TrialVerdict.NO_LEADER
        expected["faults_fired"] = row.faults_fired
    if scenario.plan.is_timeline:
        del expected["faults_fired"]  # another fault may have taken its node down
    for name, right in expected.items():
        found = getattr(row, name)
        if found != right:
            what = f"{name} is {found!r}, not {right!r}"
            if name == "stop" and row.is_deadlock:
                what = DEADLOCK
            raise_nonconforming(what, advise_on_failure(row), scenario, engine)


def advise_on_failure(row: Trial) -> str:
    """Say what an election has to do that did not end with one leader."""
    if row.endless_message:
        return f"all nodes agree, so stop sending {row.endless_message}, or declare it Periodic"
    if row.agreed_at_stop:
        return "all nodes agree, so stop their timers and messages"
    return "elect the same live leader in every live node"


def measure_invariants(engine: Runner, scenario: Scenario) -> dict[str, object]:
    """Run a trial, and return the quantities that must not depend on the schedule.

    They are the leader's position, and the counts, bytes and causal depth that are claimed.
    """
    row, kinds, execution = run_and_check(engine, scenario)
    loose = schedule_dependent_kinds(execution, scenario)
    if loose is None or is_excused(row):
        return {}
    claims = getattr(scenario.node_class, "claims", None)
    found = dict[str, object]()
    if not loose or (claims is not None and claims.leader is not None):
        found["place"] = None if row.leader is None else scenario.ids.index(row.leader)
    if claims is not None and claims.depth is not None:
        found["depth"] = row.causal_depth
    for kind in kinds:
        if kind.kind_class != "detector" and kind.kind not in loose:
            found[kind.kind] = kind.count
            found[f"bytes of {kind.kind}"] = kind.bytes
    return found
