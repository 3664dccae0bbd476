"""Compare the counts of a trial with the algorithm's theorem."""

from collections.abc import Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, TypeAlias

import msgspec
from msgspec.structs import replace

from algorithms.effects import Segment
from algorithms.model import Arrangement, Claims, Node, Periodic, Position
from algorithms.parameter import declared_properties
from bench.engines.simulate.run_trial import Simulate
from bench.errors import BadInputError
from bench.oracle.stalls import StalledError, run_watched
from bench.trial.events import SHOWN_BYTES
from bench.trial.execution_record import EventKind, Execution, StopReason, TrialVerdict
from bench.trial.judge_election import may_fail
from bench.trial.limits import name_unending
from bench.trial.measure_row import make_row
from bench.trial.network.topology import make_arrangement
from bench.trial.row import KindCount, Trial
from bench.trial.scenario import Scenario, find_algorithm
from bench.trial.withheld import explain_withheld

if TYPE_CHECKING:  # they need Linux, and `verify` does not
    from bench.engines.processes.launcher_client import LauncherClient

Runner: TypeAlias = "LauncherClient | Simulate"
DELTAS = {"processes": 0.05, "simulate": 0.001}  # seconds
# The same for algorithms with heartbeats, whose timeouts are many deltas
HEARTBEAT_DELTAS = {"processes": 0.02, "simulate": 0.001}
MODEL_ATTEMPTS = 5  # to get a trial that stays within the model
# So many failures in a row exceed the tolerated rate (`bench.trial.tolerated_failure_rate`)
IMPLICIT_ELECTION_ATTEMPTS = 5
NO_CLAIMS = Claims()


def claims_of(node_class: type[Node]) -> Claims:
    """Return the claims of an algorithm, which are empty if it declares none."""
    return getattr(node_class, "claims", NO_CLAIMS)


def sends_only_heartbeats(node_class: type[Node]) -> bool:
    """Return whether an election has no messages of its own, so that only a rate describes it."""
    return all(issubclass(message, Periodic | Segment) for message in node_class.messages)


def delta_of(algorithm: str, engine: str) -> float:
    """Return the bound on one hop, in seconds, with which an engine checks counts."""
    beats = find_algorithm(algorithm).model.pulse is not None
    deltas = HEARTBEAT_DELTAS if beats else DELTAS
    return deltas[engine]


def variants(algorithm: type[Node]) -> list[dict[str, str]]:
    """List the parameter settings for which the theorem gives the counts.

    The defaults come first, then each declared variant of one parameter.
    """
    found: list[dict[str, str]] = [{}]
    for name, parameter in algorithm.parameters.items():
        found += [{name: text} for text in parameter.variants]
    return found


# -- what the theorem says -----------------------------------------------------------------------


def arrangement_of(scenario: Scenario, execution: Execution | None = None) -> Arrangement:
    """Return the arrangement of an election, as far as it is known before it runs.

    With its `execution`, it also has the crashed nodes, the initiators and the random draws.
    """
    initiators = scenario.starters
    crashed = set[Position]()
    draws: Mapping[Position, tuple[int, ...]] = {}
    if execution is not None:
        initiators = execution.initiators
        crashed = {fired.position for fired in execution.fired if fired.what == EventKind.CRASH}
        if execution.draws is None:
            room = f"real nodes log {SHOWN_BYTES} bytes of a message, with its class name"
            raise BadInputError(f"{scenario.algorithm}: claims.drawn cannot be read: {room}")
        draws = execution.draws
    arrangement = make_arrangement(
        scenario.node_class,
        ids=scenario.ids,
        initiators=initiators,
        dead=scenario.dead,
        crashed=sorted(crashed),
        parameters=scenario.values,
        topology=scenario.topology,
        seed=scenario.seed,
        draws=draws,
    )
    values = {name: scenario.values_of(name) for name in declared_properties(scenario.node_class)}
    return replace(arrangement, properties=values) if values else arrangement


def measure_graph(scenario: Scenario) -> tuple[int, int]:
    """Return m and D of a fault-free election: its number of links, and its diameter in hops."""
    n = scenario.n
    match scenario.node_class.model.topology:
        case "complete":
            return n * (n - 1) // 2, 1
        case "unidirectional ring":
            return n, n - 1
        case "bidirectional ring":
            return n, n // 2
        case "any" | "tree":
            graph = scenario.graph_without(())
            return graph.edges, graph.diameter


def max_messages(scenario: Scenario) -> int:
    """Return the most messages that an election may send, as known before it runs.

    If the count depends on random draws, this is the highest declared bound that has a value, or
    else n².
    """
    claims = claims_of(scenario.node_class)
    arrangement = arrangement_of(scenario)
    if claims.drawn is None:
        fixed = sum(claims.messages(arrangement).values())
        ranges = claims.ranges(arrangement)
        return fixed + sum(counts[-1] for counts in ranges.values())
    formulas = (claims.all.best, claims.all.mean, claims.all.worst)
    values = [formula.value for formula in formulas if formula.value is not None]
    bounds = [value(scenario.n, len(scenario.live)) for value in values]
    return int(max(bounds, default=scenario.n**2))


def schedule_dependent_kinds(execution: Execution, scenario: Scenario) -> set[str] | None:
    """Return the message types whose count depends on the schedule, by the claims.

    Return None if even the leader depends on it.
    """
    node_class = scenario.node_class
    if not hasattr(node_class, "claims"):
        return set()
    arrangement = arrangement_of(scenario, execution)
    if not node_class.claims.exact(arrangement):
        return None
    leader = node_class.claims.leader
    if leader is not None and len(arrangement.live) > 1 and leader(arrangement) is None:
        return None
    ranges = node_class.claims.ranges(arrangement)
    return {kind for kind, counts in ranges.items() if len(counts) > 1}


# -- comparing -----------------------------------------------------------------------------------


def compare_with_theory(
    row: Trial,
    kinds: list[KindCount],
    execution: Execution,
    scenario: Scenario,
) -> list[str]:
    """List every way in which a trial deviates from the theorem.

    This compares the counts by type (with a range if they depend on the schedule), and the leader,
    causal depth and epochs if they are claimed. It also checks what must hold in every trial
    within the model: all nodes agree on one leader, and every message is accounted for.
    """
    node_class = scenario.node_class
    claims = claims_of(node_class)
    arrangement = arrangement_of(scenario, execution)
    is_exact = claims.exact(arrangement)
    wrong = list[str]()
    # A node that is alone from the start sends nothing, whatever the closed form says
    is_alone = len(arrangement.live) == 1 and node_class.model.failures == "none"
    if is_exact:
        wrong += compare_kinds(kinds, None if is_alone else arrangement, node_class)
    if not is_alone:
        wrong += compare_claims(row, arrangement, node_class)

    verdict = TrialVerdict.NO_LEADER if may_fail(node_class, row.verdict) else TrialVerdict.ELECTED
    for what, found, right in (
        ("verdict", row.verdict, verdict),
        ("violations", row.violations, 0),
        ("messages unaccounted for", row.unaccounted, 0),
    ):
        if found != right:
            wrong.append(f"{what}: {found}, not {right}")
    return wrong


def compare_kinds(
    kinds: Iterable[KindCount],
    arrangement: Arrangement | None,
    node_class: type[Node],
) -> list[str]:
    """Compare the counts by type with the closed form, or with 0 without an arrangement."""
    counts: dict[str, int] = {}
    ranges: dict[str, range] = {}
    if arrangement is not None:
        counts = dict(node_class.claims.messages(arrangement))
        ranges = dict(node_class.claims.ranges(arrangement))
    fixed = list[str]()
    loose = list[str]()  # reported last
    # `kinds` has every message of the algorithm, even if none was sent
    for row in kinds:
        name = row.kind
        sent = f"{name}: {row.count} sent"
        if name in ranges:
            allowed = ranges[name]
            if row.count not in allowed:
                loose.append(f"{sent}, {allowed[0]} to {allowed[-1]} by the theorem")
        elif row.kind_class != "detector" and row.count != counts.get(name, 0):
            fixed.append(f"{sent}, {counts.get(name, 0)} by the theorem")
    return fixed + loose


def compare_claims(row: Trial, arrangement: Arrangement, node_class: type[Node]) -> Iterator[str]:
    """Compare causal depth, leader and epochs with the algorithm's claims, if it makes any.

    `exact` says where a theorem with counts applies. One without counts applies everywhere.
    """
    claims = claims_of(node_class)
    is_exact = claims.exact(arrangement)
    if not is_exact and claims.messages(arrangement):
        return
    has_epochs = claims.claims_epochs and (is_exact or not claims.claims_counts)
    for name, value, claim in (
        ("causal depth", row.causal_depth, claims.depth),
        ("leader", row.leader, claims.leader),
        ("epochs", row.epochs, claims.epochs if has_epochs else None),
    ):
        if claim is not None and claim(arrangement) not in (None, value):
            yield f"{name}: {value}, {claim(arrangement)} by the theorem"


# -- running and comparing -----------------------------------------------------------------------


def measure_trial(
    execution: Execution,
    scenario: Scenario,
    engine: str,
) -> tuple[Trial, list[KindCount]]:
    """Return the row of a trial outside any run, and its counts by message type."""
    return make_row(execution, scenario, "", 0, 0, engine)


def check_within_limits(row: Trial) -> None:
    """Raise BadInputError if a limit of the suite keeps a trial from passing or failing."""
    if row.is_beyond_limit:
        raise BadInputError(f"{row.algorithm} cannot be checked, {row.error}")


class CheckedTrial(msgspec.Struct):
    """A trial, compared with the theorem."""

    row: Trial
    wrong: list[str]  # deviations from the theorem
    attempts: int  # needed to stay within the model
    sent: dict[str, int] = {}  # by message type
    expected: dict[str, int] = {}  # the same by the theorem, if it fixes them


def check_trial(engine: Runner, scenario: Scenario) -> CheckedTrial:
    """Run a trial and compare it with the theorem.

    A trial outside the model is rerun with twice the delta, at most `MODEL_ATTEMPTS` times in all.
    So is one that deviates while the machine stalls.

    Raises:
        StalledError: if the machine also stalled in the last attempt.
    """
    for attempt in range(1, MODEL_ATTEMPTS + 1):
        if attempt > 1:
            scenario = msgspec.structs.replace(scenario, delta=2 * scenario.delta)
        if engine.deterministic:
            execution, has_stalled = engine.run(scenario), False
        else:
            execution, has_stalled = run_watched(engine.run, scenario)
        checked = judge_trial(engine, scenario, execution, attempt)
        if checked is not None and not (checked.wrong and has_stalled):
            return checked
    # A flood makes hops late by itself
    if checked is None or not 0 < scenario.limit < checked.row.sent:
        raise StalledError(MODEL_ATTEMPTS)
    return checked


def judge_trial(
    engine: Runner, scenario: Scenario, execution: Execution, attempt: int
) -> CheckedTrial | None:
    """Compare a trial with the theorem; return None if it left the model and may be rerun."""
    row, kinds = measure_trial(execution, scenario, engine.name)
    check_within_limits(row)
    may_rerun = attempt < MODEL_ATTEMPTS
    if row.error:
        return CheckedTrial(row, [row.error], attempt)
    if row.withheld:
        return CheckedTrial(row, [explain_withheld(row.withheld)], attempt)
    if may_rerun and violated_timing(row, scenario):
        return None
    failure = explain_failure(engine, scenario, row, execution)
    if failure is not None:
        return CheckedTrial(row, [failure], attempt)
    if not row.within_model and not may_fail(scenario.node_class, row.verdict):
        outside = f"{attempt} trials outside the model: a hop took up to {row.max_hop_s:.3f} s"
        return None if may_rerun else CheckedTrial(row, [outside], attempt)
    try:
        wrong = compare_with_theory(row, kinds, execution, scenario)
    except LookupError:  # by the recorded draws, the election is not over
        known = f"{row.messages} messages, {max_messages(scenario)} by the theorem"
        return CheckedTrial(row, [f"{known}, and not enough numbers drawn"], attempt)
    sent = {kind.kind: kind.count for kind in kinds if kind.kind_class != "detector"}
    return CheckedTrial(row, wrong, attempt, sent, expected_counts(scenario, execution))


def expected_counts(scenario: Scenario, execution: Execution) -> dict[str, int]:
    """Return the most messages of each type that the theorem allows, if it is exact."""
    claims = claims_of(scenario.node_class)
    arrangement = arrangement_of(scenario, execution)
    if len(arrangement.live) == 1 or not claims.exact(arrangement):
        return {}
    ranges = claims.ranges(arrangement)
    return {**claims.messages(arrangement), **{kind: ranges[kind][-1] for kind in ranges}}


def violated_timing(row: Trial, scenario: Scenario) -> bool:
    """Return whether messages were too slow for the algorithm's timing model.

    They were if a hop exceeded delta and the algorithm needs synchrony, or if late heartbeats
    caused a live leader to be replaced. With eventual safety, any election may replace some.
    """
    model = scenario.node_class.model
    if model.pulse is not None and row.churn and model.safety != "eventual":
        return True
    return model.timing == "partially synchronous" and row.max_hop_s > row.delta_s


def explain_failure(
    engine: Runner, scenario: Scenario, row: Trial, execution: Execution
) -> str | None:
    """Explain a trial that hit its limit, or an implicit election that fails too often."""
    if row.stop == StopReason.HORIZON and scenario.limit:
        sent = f"{row.messages} messages{name_unending(execution.sent)}"
        return f"stopped after {sent}, {max_messages(scenario)} by the theorem"
    if row.unlucky and not elects_with_other_seed(engine, scenario):
        tried = f"{IMPLICIT_ELECTION_ATTEMPTS} elections of {IMPLICIT_ELECTION_ATTEMPTS}"
        return f"verdict: {row.verdict} in {tried}, which chance does not explain"
    return None


def elects_with_other_seed(engine: Runner, scenario: Scenario) -> bool:
    """Return whether a failed implicit election succeeds with one of the next seeds."""
    for more in range(1, IMPLICIT_ELECTION_ATTEMPTS):
        other = msgspec.structs.replace(scenario, seed=scenario.seed + more)
        row, _ = measure_trial(engine.run(other), other, engine.name)
        if row.is_elected:
            return True
    return False
