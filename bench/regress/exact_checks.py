"""Run the exact cases of an algorithm, and compare each with its theorem.

A count that does not depend on the schedule must equal the closed form. Means over random
arrangements and heartbeats per period must match the theorem. Every election must stay within the
declared bounds and elect a leader.
"""

import math
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import product
from statistics import fmean, stdev
from typing import Any

from msgspec.structs import replace

from algorithms import ALGORITHMS
from algorithms.model import Bounds
from algorithms.parameter import declared_properties
from bench.oracle.checked_simulation import RUNAWAY_EVENTS, CheckedSimulator, replay_command
from bench.oracle.lease_trials import find_lease_violation
from bench.oracle.property_values import Pattern, draw_properties
from bench.oracle.theorem_check import (
    arrangement_of,
    check_trial,
    claims_of,
    compare_claims,
    measure_graph,
    measure_trial,
    sends_only_heartbeats,
    variants,
)
from bench.regress.exact_cases import (
    CASE_SIZES,
    SEED,
    count_by_kind,
    increase_over_theorem,
    make_case_scenario,
    make_cases,
)
from bench.regress.idle_trials import (
    COUNTED_PERIODS,
    IDLE_CASE,
    IDLE_NODES,
    IDLE_PERIODS,
    count_heartbeats,
    measure_settling,
    prolong,
    run_idle,
)
from bench.regress.measurements import ExactMeasurement, HeartbeatMeasurement, IdleMeasurement
from bench.regress.sampled.cases import SampledCase, format_case_parameters
from bench.regress.sampled.mean_comparison import format_apart
from bench.regress.sampled.new_samples import MAX_ENDLESS_TRIALS
from bench.trial.execution_record import COMPLETE, Execution, StopReason, TrialVerdict
from bench.trial.faults.parser import Fault
from bench.trial.judge_election import compute_outcome, name_violation
from bench.trial.limits import name_unending
from bench.trial.resolve import runs_asyncio
from bench.trial.scenario import Scenario, find_algorithm, trial_seed

MEAN_SIZE = 16  # nodes
MEAN_TRIALS = 200
# Standard errors between a mean and its theorem: exceeded by chance in one of 2 million comparisons
MAX_MEAN_Z_SCORE = 5
BOUND_TRIALS = 20
ASYNCIO_BOUND_TRIALS = 4
BOUND_SIZES = (5, 12)  # nodes, for heartbeats and bounds
FORMULA_SIZES = (4, 6, 7)  # more nodes, so that a formula for the heartbeats can be found
LEASE_SIZES = (3, 7)  # among more nodes, the first successor stands sooner
ENDLESS = "do not terminate"
HEARTBEATS_CASE = " heartbeats"  # its name, without parameters and size

# Late enough that all nodes agree on a new leader first, also on real processes
RECOVERY_FAULT = Fault("crash-recover", {"after": "500ms"})
RECOVERY_DELTA = 0.02  # seconds
# All nodes have heard the leader's last heartbeat, and time out before any hears from another
DETECTION: dict[str, Any] = {
    "detector": "heartbeat",
    "delta": 0.05,
    "latency": "10ms",
    "phase": 0.5,
}
PARITY_SEEDS = 15

CASE_DESCRIPTIONS = {  # by the word in the case name
    "all": "all nodes start",
    "one": "one node starts",
    "some": "two nodes start",
    "strongest-dead": "the strongest node is down",
    "leader-crash": "the leader crashes",
    "tied": "values of the node properties tie",
    "best": "ids and initiators are the best possible",
    "worst": "ids and initiators are the worst possible",
}


def check_cases(algorithm: str) -> Iterator[tuple[ExactMeasurement, Scenario | None]]:
    """Yield the measurement of each case, with its scenario if real processes must run it too."""
    if runs_asyncio(find_algorithm(algorithm)):
        # Its heartbeats keep no exact period, so sampled cases count them, and its idle cluster
        yield check_elections(algorithm, BOUND_SIZES[0], "all", trials=ASYNCIO_BOUND_TRIALS), None
        return
    has_election = not sends_only_heartbeats(find_algorithm(algorithm))
    if has_election:
        for name, scenario in make_cases(algorithm):
            on_processes = scenario if scenario.n in CASE_SIZES else None
            yield check_case(name, scenario), on_processes
    yield from check_recovery(algorithm)
    yield from check_detection(algorithm)
    checks = [check_heartbeats, check_idle, check_bounds]
    if has_election:
        checks.append(check_mean)
    for check in checks:
        for measured in check(algorithm):
            yield measured, None


def check_case(name: str, scenario: Scenario) -> ExactMeasurement:
    """Run a case and compare it with the theorem."""
    claims = claims_of(scenario.node_class)
    checked = check_trial(CheckedSimulator(), scenario)
    has_range = bool(claims.ranges(arrangement_of(scenario)))
    kind = next(word for word in CASE_DESCRIPTIONS if word in name.split())
    return ExactMeasurement(
        name=name,
        messages=checked.row.messages,
        wrong=checked.wrong,
        varies=has_range or claims.drawn is not None,
        when=f"an election of {scenario.n} nodes in which {CASE_DESCRIPTIONS[kind]}",
        increase=increase_over_theorem(checked.sent, checked.expected),
        is_stopped=checked.row.stop not in COMPLETE,
        is_outside_model=bool(checked.row.withheld),
    )


def check_recovery(algorithm: str) -> Iterator[tuple[ExactMeasurement, Scenario | None]]:
    """Count the messages when the leader crashes and recovers."""
    scenario = make_case_scenario(algorithm, 4, faults=(RECOVERY_FAULT,), delta=RECOVERY_DELTA)
    return check_parity(" return", scenario, "the leader crashes and comes back")


def check_detection(algorithm: str) -> Iterator[tuple[ExactMeasurement, Scenario | None]]:
    """Count the messages when heartbeats detect a crash of the leader.

    This checks the engines rather than the algorithm, so it is left out for users' algorithms.
    """
    if algorithm not in ALGORITHMS:
        return iter(())
    crash = (Fault("leader-crash"),)
    scenario = make_case_scenario(algorithm, 5, faults=crash, **DETECTION)
    return check_parity(" detected", scenario, "heartbeats detect the leader's crash")


def check_parity(
    name: str, scenario: Scenario, what: str
) -> Iterator[tuple[ExactMeasurement, Scenario | None]]:
    """Yield a case in which real processes must send as many messages as simulated nodes.

    It has a `lapse` if the count depends on the schedule, or if no leader is elected.
    """
    model = scenario.node_class.model
    if model.start == "all" or model.pulse is not None:
        return
    n = scenario.n
    when = f"an election of {n} nodes in which {what}"
    measured = ExactMeasurement(name=f"{name} n={n}", messages=None, proven=False, when=when)
    seen = list[Counter[str]]()
    for rep in range(PARITY_SEEDS):
        seed = trial_seed(SEED, n, rep)
        other = replace(scenario, seed=seed, limit=RUNAWAY_EVENTS)
        execution = CheckedSimulator().run(other)
        if failure := describe_failure(execution, other):
            rerun = replay_command(other, "simulate")
            yield replace(measured, lapse=f"some elections {failure}", rerun=rerun), other
            return
        seen.append(count_by_kind(execution))
    most = max(counts.total() for counts in seen)
    if all(counts == seen[0] for counts in seen):
        yield replace(measured, messages=most, counts=seen[0]), scenario
    else:
        lapse = f"its count now depends on the schedule, with up to {most} messages"
        yield replace(measured, messages=most, lapse=lapse), scenario


def check_heartbeats(algorithm: str) -> Iterator[ExactMeasurement]:
    """Compare the heartbeats per period with the theorem."""
    node_class = find_algorithm(algorithm)
    pulse = node_class.model.pulse
    if pulse is None:
        return
    cases = [*product(variants(node_class), node_class.model.possible_sizes(BOUND_SIZES))]
    cases += [({}, n) for n in FORMULA_SIZES]
    for parameters, n in cases:
        scenario = make_case_scenario(algorithm, n, parameters=parameters, latency="500us")
        found, is_late, unstable = count_heartbeats(scenario)
        name = f"{format_case_parameters(parameters)}{HEARTBEATS_CASE} n={n}"
        measured = HeartbeatMeasurement(
            name=name,
            messages=found,
            proven=pulse.claims_messages,
            scenario=scenario,
            is_late=is_late,
        )
        expected = COUNTED_PERIODS * pulse.messages(arrangement_of(scenario))
        if pulse.claims_messages and found != expected:
            wrong = unstable or f"{found} in ten periods, {expected} by the theorem"
            yield replace(measured, wrong=[wrong])
        elif found:
            yield measured
        else:
            lapse = unstable or "no heartbeats flow under a stable leader"
            yield replace(measured, messages=None, lapse=lapse)
        if not found:
            return  # no leader became stable within the limits, and more sizes would take as long


def check_idle(algorithm: str) -> Iterator[ExactMeasurement]:
    """Count what a cluster with heartbeats sends in a long time after its first election."""
    model = find_algorithm(algorithm).model
    if model.pulse is None:
        return
    first = make_case_scenario(algorithm, IDLE_NODES, latency="500us")
    scenario = prolong(first, "observe", IDLE_PERIODS)
    measured = IdleMeasurement(name=IDLE_CASE, messages=None, proven=False, scenario=scenario)
    if unstable := measure_settling(first).unstable:
        yield replace(measured, lapse=unstable, rerun=replay_command(first, "simulate"))
        return
    scenario, execution, idle = run_idle(scenario)
    during = f"in {IDLE_PERIODS:,} heartbeat periods in which nothing fails"
    wrong = list[str]()
    if execution.monitor.violations:
        wrong.append(f"safety violation {during}: {name_violation(model.safety == 'lease')}")
    if failure := describe_failure(execution, scenario):
        wrong.append(f"{during}, elections {failure}")
    yield replace(
        measured,
        messages=idle.messages,
        idle=idle,
        wrong=wrong,
        rerun=replay_command(scenario, "simulate"),
        is_stopped=execution.stop not in COMPLETE,
    )


def check_mean(algorithm: str) -> Iterator[ExactMeasurement]:
    """Compare the mean over random ids and draws with the declared mean.

    The declared mean holds as long as two hops always take longer than one.
    """
    name = f" mean n={MEAN_SIZE}"
    node_class = find_algorithm(algorithm)
    declared = claims_of(node_class).all.mean.value
    if declared is None or not node_class.model.possible_sizes([MEAN_SIZE]):
        return
    expected = declared(MEAN_SIZE, MEAN_SIZE)
    totals = list[int]()
    for rep in range(MEAN_TRIALS):
        scenario = make_case_scenario(algorithm, MEAN_SIZE, rep, latency="uniform:500us:1ms")
        limit = max(scenario.limit, RUNAWAY_EVENTS)
        execution = CheckedSimulator().run(replace(scenario, limit=limit))
        total = count_by_kind(execution).total()
        if execution.stop not in COMPLETE:
            sent = f"{total} messages{name_unending(execution.sent)}"
            wrong = f"stopped after {sent}, {expected:.0f} on average by the theorem"
            yield ExactMeasurement(
                name=name, messages=total, wrong=[wrong], varies=True, is_stopped=True
            )
            return
        totals.append(total)

    mean = fmean(totals)
    error = stdev(totals) / math.sqrt(MEAN_TRIALS)
    wrongs = list[str]()
    if abs(mean - expected) > MAX_MEAN_Z_SCORE * error:
        claimed, measured = format_apart(expected, mean)
        wrongs.append(f"{measured} over {MEAN_TRIALS} trials, {claimed} by the theorem")
    yield ExactMeasurement(name=name, messages=round(mean, 2), wrong=wrongs, varies=True)


def check_lease(algorithm: str) -> Iterator[ExactMeasurement]:
    """Yield a broken case if a lease has two holders in one of its worst cases."""
    node_class = find_algorithm(algorithm)
    # An asyncio program is too slow to simulate for the larger size
    sizes = LEASE_SIZES[:1] if runs_asyncio(node_class) else LEASE_SIZES
    for n in node_class.model.possible_sizes(sizes):
        if found := find_lease_violation(SampledCase(algorithm, n, "none").scenario(0)):
            yield ExactMeasurement(
                name=f" lease n={n}",
                messages=None,
                wrong=[f"safety violation: {name_violation(is_lease=True)}"],
                proven=False,
                when=f"an election of {n} nodes in which {found.when}",
                rerun=replay_command(found.scenario, "simulate"),
            )
            return


# -- bounds --------------------------------------------------------------------------------------


def check_bounds(algorithm: str) -> Iterator[ExactMeasurement]:
    """Check that fault-free elections elect a leader and stay within the bounds."""
    node_class = find_algorithm(algorithm)
    model = node_class.model
    initiators = ["all", "one"] if model.start == "any" else ["all"]
    patterns = list(Pattern) if declared_properties(node_class) else [Pattern.DISTINCT]
    for n, starts, pattern in product(model.possible_sizes(BOUND_SIZES), initiators, patterns):
        yield check_elections(algorithm, n, starts, pattern)


def check_elections(
    algorithm: str,
    n: int,
    starts: str,
    pattern: Pattern = Pattern.DISTINCT,
    trials: int = BOUND_TRIALS,
) -> ExactMeasurement:
    """Run fault-free elections of `n` nodes, started by all nodes or by one."""
    node_class = find_algorithm(algorithm)
    is_implicit = node_class.model.election == "implicit"
    totals = list[int]()
    failures = Counter[str]()
    violations = 0
    false_claims = list[str]()
    is_stopped = False
    rerun = None
    for rep in range(trials):
        scenario = make_case_scenario(algorithm, n, rep, initiators=starts)
        properties = draw_properties(node_class, scenario.ids, scenario.seed, pattern)
        limit = max(scenario.limit, RUNAWAY_EVENTS)
        scenario = replace(scenario, limit=limit, properties=properties)
        execution = CheckedSimulator().run(scenario)
        totals.append(count_by_kind(execution).total())
        if failure := describe_failure(execution, scenario):
            failures[failure] += 1
            rerun = rerun or replay_command(scenario, "simulate")
        violations += execution.monitor.violations
        is_stopped |= execution.stop not in COMPLETE
        false_claims += check_inexact_claims(scenario, execution)
        endless = sum(failures[it] for it in failures if it.startswith(ENDLESS))
        if not is_implicit and endless == MAX_ENDLESS_TRIALS:
            break

    wrong = list[str]()
    elected = len(totals) - failures.total()
    # An implicit election fails with a small probability
    least = trials / 2 if is_implicit else trials
    if elected < least:
        for failure, count in failures.most_common():
            wrong.append(f"{count} of {len(totals)} elections {failure}, though nothing fails")
    if violations and node_class.model.safety != "eventual":
        wrong.append(f"safety violation: {name_violation(node_class.model.safety == 'lease')}")
    wrong += false_claims[:1]
    claims = claims_of(node_class)
    bounds = claims.all if starts == "all" else claims.one
    # The lower bound for all initiators says nothing of one, or of an election without a leader
    is_own_bound = starts == "all" or claims.one is not claims.all
    graph = measure_graph(scenario)
    bounds = Bounds(bounds.best.on_graph(*graph), worst=bounds.worst.on_graph(*graph))
    wrong += compare_with_bounds(bounds, n, totals, is_own_bound and elected == trials)
    varied = "" if pattern == Pattern.DISTINCT else f" with properties={pattern}"
    return ExactMeasurement(
        name=f" within bounds {starts}{varied} n={n}",
        messages=max(totals),
        wrong=wrong,
        varies=True,
        rerun=rerun if elected < least else None,
        is_stopped=is_stopped,
        agreement="no limit is declared" if bounds.worst.limit is None else None,
    )


def describe_failure(execution: Execution, scenario: Scenario) -> str | None:
    """Say how elections like this one fail, or return None if it ended with one leader."""
    is_implicit = scenario.node_class.model.election == "implicit"
    verdict = compute_outcome(execution, scenario.ids, is_implicit).verdict
    if verdict == TrialVerdict.ELECTED:
        return None
    if execution.stop == StopReason.ERROR:
        return f"raise {execution.error}"
    if verdict == TrialVerdict.UNKNOWN:
        return ENDLESS + name_unending(execution.sent)
    leaders = len(execution.monitor.open_intervals)
    if leaders > 1:
        return "end with several leaders"
    return "end with a leader that not all nodes follow" if leaders else "end without a leader"


def check_inexact_claims(scenario: Scenario, execution: Execution) -> list[str]:
    """Compare leader and causal depth with the claims, where no exact case does."""
    arrangement = arrangement_of(scenario, execution)
    row, _ = measure_trial(execution, scenario, "simulate")
    if not row.is_elected or claims_of(scenario.node_class).exact(arrangement):
        return []
    return list(compare_claims(row, arrangement, scenario.node_class))


def compare_with_bounds(
    bounds: Bounds,
    n: int,
    totals: Sequence[int],
    check_least: bool,
) -> Iterator[str]:
    """Describe each declared bound that the `totals` violate; the lower only if `check_least`."""
    limit = bounds.worst.limit
    if limit is not None and max(totals) > limit(n, n):
        declared = f"at most {math.floor(limit(n, n))} are declared ({bounds.worst.text})"
        yield f"{max(totals)} messages, {declared}"
    least = bounds.best.value
    if check_least and least is not None and min(totals) < least(n, n):
        declared = f"at least {math.ceil(least(n, n))} are declared ({bounds.best.text})"
        yield f"{min(totals)} messages, {declared}"
