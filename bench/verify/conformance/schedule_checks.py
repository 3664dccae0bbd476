"""Check that results do not depend on the schedule, the port labels or the engine.

Stepwise agreement and independence of port labels are properties of the algorithm, whichever engine
runs it. They are checked in the simulator, which can inspect every event.
"""

from collections.abc import Callable, Iterable
from contextlib import AbstractContextManager, nullcontext

import msgspec

from algorithms import ALGORITHMS
from algorithms.model import Id
from bench.engines.processes import open_processes
from bench.oracle.checked_simulation import (
    DECLARE_IDS,
    CheckedSimulator,
    HistoryMonitor,
    NonconformingError,
    blame_algorithm,
    raise_nonconforming,
    relabel_ports,
)
from bench.oracle.random_scenarios import draw_scenarios
from bench.oracle.theorem_check import (
    Runner,
    check_trial,
    claims_of,
    measure_trial,
    schedule_dependent_kinds,
)
from bench.trial.execution_record import TrialVerdict
from bench.trial.scenario import Scenario, find_algorithm
from bench.verify.conformance.cost_checks import check_against_theorem
from bench.verify.conformance.invariants import (
    check_row,
    measure_invariants,
    reruns_last,
    run_and_check,
)
from bench.verify.conformance.message_padding import padded_algorithm_name

# Order-preserving changes of ids: to 9, 10, ..., which have another order as text; to others of two
# digits; and to large ones
ID_CHANGES: tuple[Callable[[Id], Id], ...] = (
    lambda identity: identity + 8,
    lambda identity: 7 * identity + 3,
    lambda identity: 1_000_003 * identity,
)


def check_stepwise_agreement(scenario: Scenario) -> str:
    """Simulate a fault-free trial, check agreement after every step, return the verdict.

    No two nodes in one election may ever have different leaders. A randomised algorithm may elect
    no leader, and a lease may change hands.
    """
    row, _, execution = run_and_check(CheckedSimulator(), scenario)
    assert isinstance(execution.monitor, HistoryMonitor)
    if execution.monitor.model.safety in ("eventual", "lease"):
        return row.verdict
    for (term, _), leaders in execution.monitor.leaders_seen.items():
        if len(leaders) > 1:
            elected = ", ".join(map(str, sorted(leaders)))
            what = f"in election {term} nodes elected {elected} in turn"
            raise_nonconforming(what, "elect only once nothing can change the outcome", scenario)
    return row.verdict


def check_agreement(algorithm: str, engine: Runner) -> None:
    """Check agreement after every step of many random schedules.

    An algorithm that may elect no leader by chance must do so only rarely.
    """
    scenarios = draw_scenarios(algorithm, 200, 4, "simulate", faults=("none",))
    verdicts = [check_stepwise_agreement(scenario) for scenario in scenarios]
    elected = verdicts.count(TrialVerdict.ELECTED)
    # Any other election has raised its failure, unless that was outside the model
    is_implicit = find_algorithm(algorithm).model.election == "implicit"
    if is_implicit and elected / len(verdicts) < 0.8:
        what = f"{elected} of {len(verdicts)} elections elected a leader"
        hint = "declare an implicit election only if it rarely fails"
        raise_nonconforming(what, hint, algorithm)
    if not engine.deterministic:
        for scenario in draw_scenarios(algorithm, 40, 4, engine.name, faults=("none",)):
            run_and_check(engine, scenario)


def check_late(algorithm: str, engine: Runner) -> None:
    """Check that an asynchronous algorithm is unaffected by heavy-tailed latency."""
    for scenario in draw_scenarios(algorithm, 60, 5, "simulate", faults=("none",)):
        # A named variant may assume more than its class does
        if scenario.node_class.model.timing != "asynchronous":
            continue
        for latency in ("exp:20ms", "lognormal:2ms:2"):
            check_stepwise_agreement(msgspec.structs.replace(scenario, latency=latency, horizon=60))


def check_order(algorithm: str, engine: Runner) -> None:
    """Check that ids other than 1 to n elect one leader, too, and that the claims hold for them."""
    model = find_algorithm(algorithm).model
    simulator = CheckedSimulator()
    for scenario in reruns_last(draw_scenarios(algorithm, 20, 6, "simulate")):
        changed = [tuple(map(change, scenario.ids)) for change in ID_CHANGES]
        if isinstance(model.max_id, int):
            changed.append(tuple(it + model.max_id - scenario.n for it in scenario.ids))
        others = [
            msgspec.structs.replace(scenario, ids=it) for it in filter(model.allows_ids, changed)
        ]
        run_and_check(simulator, scenario)
        try:
            check_like(scenario, simulator, others)
        except NonconformingError as wrong:
            raise type(wrong)(f"with other ids, {wrong.what}", DECLARE_IDS, wrong.again) from None


def check_like(usual: Scenario, engine: Runner, others: Iterable[Scenario]) -> None:
    """Hold variants of a trial to the claims, if the `usual` one meets them in simulation.

    If it does not, that is for `check_claims` to report, and they need only elect a leader.
    """
    simulator = CheckedSimulator()
    run_and_check(simulator, usual)
    with blame_algorithm(usual, simulator.name):
        deviates = check_trial(simulator, usual).wrong
    check = run_and_check if deviates else check_against_theorem
    for other in others:
        check(engine, other)


def check_labels(algorithm: str, engine: Runner) -> None:
    """Check that port labels carry no meaning if nodes do not know their neighbours.

    Other labels must give the same counts, if exact ones are claimed. Other counts may depend on
    the order of the labels, and then only the election must succeed.
    """
    node_class = find_algorithm(algorithm)
    name = node_class.__name__
    has_counts = claims_of(node_class).claims_counts
    for scenario in draw_scenarios(algorithm, 30, 7, "simulate", faults=("none",), alive=2):
        with blame_algorithm(scenario, "simulate"):
            execution = relabel_ports(scenario).run()
        row, kinds = measure_trial(execution, scenario, "simulate")
        check_row(row, scenario, "simulate")
        if not has_counts or schedule_dependent_kinds(execution, scenario) != set():
            continue
        usual_execution = CheckedSimulator().run(scenario)
        usual, usual_kinds = measure_trial(usual_execution, scenario, "simulate")
        counts = [kind.count for kind in kinds]
        if row.leader != usual.leader or counts != [kind.count for kind in usual_kinds]:
            found = f"{name} elects {row.leader} at {row.messages} messages"
            what = f"with other labels of the links {found}, not {usual.leader} at {usual.messages}"
            hint = "use a port to send and to answer, and for nothing else"
            raise_nonconforming(what, hint, scenario)


def check_parity(algorithm: str, engine: Runner) -> None:
    """Check that real processes elect one leader, and that the claims hold there.

    What is not claimed may depend on their schedule. Only of the catalogue is it known that exact
    counts also fix the bytes and the winner, so it serves to compare the engines in those.

    The same holds with padded messages, except for randomised algorithms: a log keeps only the
    draws in short messages.
    """
    long = padded_algorithm_name(algorithm)
    scenarios = [*draw_scenarios(algorithm, 16, 10, "processes")]
    claims = getattr(find_algorithm(algorithm), "claims", None)
    if claims is None or claims.drawn is None:
        scenarios += draw_scenarios(long, 5, 12, "processes", (2, 3, 4))
    opened: AbstractContextManager[Runner] = nullcontext(engine)
    if engine.deterministic:
        opened = open_processes(algorithm, long)
    with opened as processes:
        for scenario in reruns_last(scenarios):
            if algorithm in ALGORITHMS:
                compare_engines(processes, scenario)
            else:
                check_like(scenario, processes, [scenario])


def compare_engines(processes: Runner, scenario: Scenario) -> None:
    """Check that a trial gives the same on real processes as in simulation."""
    hops = ("", "0", f"{scenario.delta * 500:g}ms")
    variants = [msgspec.structs.replace(scenario, latency=hop) for hop in hops]
    simulated = [measure_invariants(CheckedSimulator(), variant) for variant in variants]
    real = measure_invariants(processes, scenario)
    if not real:  # all depends on the schedule
        return
    for name, value in simulated[0].items():
        is_certain = all(found.get(name) == value for found in simulated)
        if is_certain and real.get(name) != value:
            what = f"{name} is {real.get(name)} on processes, {value} in simulation"
            raise_nonconforming(what, "let nothing but events decide", scenario, "processes")
