"""Check that elections have the message complexity that an algorithm claims."""

from algorithms.model import Formula
from bench.oracle.checked_simulation import blame_algorithm, raise_nonconforming
from bench.oracle.random_scenarios import DRAWN_SIZES, draw_scenarios
from bench.oracle.theorem_check import Runner, check_trial
from bench.trial.row import Trial
from bench.trial.scenario import Scenario, find_algorithm
from bench.verify.conformance.invariants import (
    advise_on_failure,
    blame_rerun,
    is_excused,
    make_check_scenario,
    reruns_last,
    warn_of_excuse,
)


def check_witness(algorithm: str, engine: Runner) -> None:
    """Check that the declared best and worst cases cost what the theorem says."""
    claims = find_algorithm(algorithm).claims
    for which, witness in (("best", claims.best_case), ("worst", claims.worst_case)):
        if witness is None:
            continue
        for n in DRAWN_SIZES:
            ids, starts = witness(n)
            initiators = ",".join(map(str, starts))
            scenario = make_check_scenario(algorithm, engine, ids, initiators=initiators)
            messages = check_against_theorem(engine, scenario).messages
            bounds = claims.all if len(starts) == n else claims.one
            formula: Formula = getattr(bounds, which)
            if formula.value is not None and messages != formula.value(n, n):
                costs = f"costs {messages} messages, not {formula.value(n, n)}"
                what = f"the {which} case of n = {n} {costs}"
                hint = "correct the bound, or best_case and worst_case"
                raise_nonconforming(what, hint, scenario, engine.name)


def check_claims(algorithm: str, engine: Runner) -> None:
    """Check in random arrangements that each count by kind equals its closed form.

    The causal depth is checked too, if it is claimed.
    """
    count = 150 if engine.deterministic else 50
    for scenario in reruns_last(draw_scenarios(algorithm, count, 8, engine.name)):
        check_against_theorem(engine, scenario)


def check_against_theorem(engine: Runner, scenario: Scenario) -> Trial:
    """Run a trial, and fail if it differs from the closed form."""
    with blame_rerun(scenario), blame_algorithm(scenario, engine.name):
        checked = check_trial(engine, scenario)
        if is_excused(checked.row):
            warn_of_excuse(checked.row)
            return checked.row
        if checked.wrong and (checked.row.is_broken or checked.row.withheld):
            hint = advise_on_failure(checked.row)
            raise_nonconforming("; ".join(checked.wrong), hint, scenario, engine.name)
    if checked.wrong:
        hint = "correct the algorithm, or the closed form that it claims"
        raise_nonconforming("; ".join(checked.wrong), hint, scenario, engine.name)
    return checked.row
