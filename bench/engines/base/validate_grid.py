"""Check whether the sizes, algorithms and faults of a grid can run, before a trial starts.

Each option was validated when it was parsed; these checks involve several options. `BadInputError`
names the option to change.
"""

import math
from collections.abc import Collection, Sequence
from inspect import unwrap
from types import FunctionType

from msgspec.structs import replace

from algorithms.effects import Segment
from algorithms.model import Model, Node
from bench._support.plural import pluralize
from bench.engines.base.grid_scenario import make_grid_scenario
from bench.engines.base.interface import Settings
from bench.errors import BadInputError, reading
from bench.trial.failure_detector import Detector, parse_detector
from bench.trial.faults.catalogue import MAX_FLAPS, MAX_PAUSES
from bench.trial.faults.parser import LINK_FAULTS, Fault, Faults, parse_joined
from bench.trial.faults.plan import ANY_KIND, NodeAt
from bench.trial.faults.planner import is_covered
from bench.trial.ids_initiators_seed import EXTREMES
from bench.trial.network.graph_families import check_family, is_family
from bench.trial.network.latency import seconds
from bench.trial.network.partial_connectivity import PATTERNS
from bench.trial.network.topology import choose_graph, get_graph, is_overlay
from bench.trial.parameter_units import resolve_units
from bench.trial.properties import choose_values
from bench.trial.resolve import parse_parameters, runs_asyncio
from bench.trial.scenario import find_algorithm

MAX_GRAPH_NODES = 1_000_000  # a graph takes 500 bytes per node
MAX_DIAMETER_NODES = 20_000  # computing the diameter takes one search from every node
MAX_OVERLAY_NODES = 2_000  # every trial finds and keeps the paths between all pairs of nodes
MAX_INJECTIONS = 100_000  # of one fault; all are planned before the trial begins
LINK_FAULT_NAMES = {"none", "observe", *LINK_FAULTS}  # these remove no node


def check_parameters(grid: Settings) -> None:
    """Check that the algorithms accept their parameters, which may be in real units."""
    for algorithm, texts in grid.parameters.items():
        node_class = find_algorithm(algorithm)
        delta = None if grid.delta == "auto" else seconds(grid.delta)
        with reading(f"--param: {algorithm}"):
            resolved = resolve_units(node_class.parameters, texts, delta)
            values = parse_parameters(node_class, resolved)
            pulse = node_class.model.pulse
            if pulse is not None and pulse.period(values) >= pulse.timeout(values):
                raise ValueError("the heartbeat interval must be shorter than the timeout")


def may_remove_node(fault: Fault) -> bool:
    """Return whether a fault may crash a node, or make the others suspect one."""
    return fault.name not in LINK_FAULT_NAMES or fault.form.needs_heartbeats


def exclusion_reason(settings: Settings, node_class: type[Node], faults: Faults) -> str | None:
    """Return why a grid leaves out an algorithm under these faults, or None if it runs."""
    model = node_class.model
    if needs_perfect_detector(model) and settings.detector != Detector.PERFECT:
        return "starts all nodes together, which needs the perfect detector"
    if model.start == "all" and settings.initiators != "all":
        return "starts all nodes together, so it has no initiators"
    removes_nodes = any(map(may_remove_node, faults))
    if removes_nodes and undetectable_crash_reason(node_class):
        return "has no link to some nodes that may crash"
    if not settings.within_model or is_covered(faults, model.timing, model.channels):
        return None
    if is_covered(faults, "asynchronous", model.channels):
        return "assumes a synchronous network"
    return f"assumes {model.channels} channels"


def needs_perfect_detector(model: Model) -> bool:
    """Return whether the suite reruns an algorithm after a crash, and must start all nodes at once.

    Heartbeats tell the survivors of a crash at different times.
    """
    return model.start == "all" and model.failures == "none" and model.pulse is None


def check_start(settings: Settings) -> None:
    """Refuse a grid whose algorithms would all be left out for their simultaneous start."""
    models = [find_algorithm(name).model for name in settings.algorithms]
    if any(model.start != "all" for model in models):
        return
    nodes = f"all nodes of {settings.algorithms[0]}"
    if settings.initiators != "all":
        raise BadInputError(f"--initiators: {nodes} start at the same time; leave this option out")
    if settings.detector != Detector.PERFECT and all(map(needs_perfect_detector, models)):
        problem = f"{nodes} start together, which needs the perfect detector"
        faults = (fault for plan in settings.faults for fault in parse_joined(plan))
        if hidden := next((fault for fault in faults if fault.form.needs_heartbeats), None):
            limit = f"that cannot report {hidden}; choose a crash"
            raise BadInputError(f"--faults: {problem}, and {limit}")
        raise BadInputError(f"--detector: {problem}")


def check_dead(settings: Settings, n: int) -> None:
    """Check that every dead position exists among `n` nodes, and that one node is alive."""
    if settings.dead and settings.dead[-1] >= n:
        last = settings.dead[-1]
        where = f"among {n} nodes; positions are 0 to {n - 1}"
        raise BadInputError(f"--dead: there is no position {last} {where}")
    if len(settings.dead) == n:
        raise BadInputError(f"--dead: all {n} nodes would be down; leave at least one")


def check_graph(settings: Settings, n: int, algorithm: str) -> None:
    """Check that the graph of an algorithm exists for `n` nodes and fits into memory."""
    model = find_algorithm(algorithm).model
    with reading("--topology"):
        is_routed = settings.routed and is_overlay(model, settings.topology)
    if is_routed and n > MAX_OVERLAY_NODES:
        room = f"the limit is {MAX_OVERLAY_NODES:,}, so run it without --topology"
        raise BadInputError(f"--nodes: {n:,} are too many for {algorithm} as an overlay; {room}")
    if not model.is_on_graph and not is_routed:
        return
    most = MAX_GRAPH_NODES
    why = "on any graph"
    if "diameter" in model.knows:
        most = MAX_DIAMETER_NODES
        why = f"{algorithm} knows the diameter"
    if n > most:
        room = f"the limit is {most:,}"
        raise BadInputError(f"--nodes: {n:,} nodes are too many for {algorithm} ({why}); {room}")
    with reading("--topology"):
        if is_family(settings.topology) and settings.routed:
            check_family(settings.topology, n)
        elif settings.routed:
            get_graph(settings.topology, n, settings.seed)
        if model.is_on_graph:
            get_graph(choose_graph(model, settings.topology), n, settings.seed)


def check_properties(settings: Settings, n: int) -> None:
    """Check that each property has a value for each of `n` nodes."""
    with reading("--property"):
        choose_values(settings.properties, {}, settings.topology, n, settings.seed)


def check_scenario(settings: Settings, n: int, algorithm: str) -> None:
    """Check that `--ids` and `--initiators` are valid for an algorithm."""
    # Extreme ids may take a search, and the parameters have a check of their own
    ids = "ascending" if settings.ids in EXTREMES else settings.ids
    try:
        make_grid_scenario(replace(settings, ids=ids, parameters={}), algorithm, n, "none", 0, 1.0)
    except ValueError as error:
        raise BadInputError(f"--{name_option(error, 'ids')}: {error}") from None


def name_option(error: ValueError, otherwise: str) -> str:
    """Return the option that an error of a scenario begins with."""
    named = (it for it in ("initiators", "nodes", "ids") if str(error).startswith(it[:-1]))
    return next(named, otherwise)


# -- faults ----------------------------------------------------------------------------------------


def check_detectable(settings: Settings, plan: str) -> None:
    """Check that the nodes can detect the faults of a plan."""
    with reading("--detector"):
        times = parse_detector(settings.detector, 1.0)
    if times is not None or all(find_algorithm(it).model.pulse for it in settings.algorithms):
        return
    for fault in parse_joined(plan):
        if fault.form.needs_heartbeats:
            reason = "the perfect detector never suspects live nodes"
            raise BadInputError(f"--faults: {reason}, so {fault} needs --detector heartbeat")


def check_targets(settings: Settings, n: int, plan: str) -> None:
    """Check that every fault of a plan has a target."""
    for fault in parse_joined(plan):
        reason = limit_problem(fault) or inapplicable_reason(fault, settings, n)
        if reason:
            raise BadInputError(f"--faults: {fault}: {reason}")


def check_survivors(settings: Settings, n: int, plan: str) -> None:
    """Check that a plan leaves a node that can elect again."""
    live = n - len(settings.dead)
    if live < 2 and any(map(may_remove_node, parse_joined(plan))):
        outcome = f"with {live} alive would leave no node; use more --nodes"
        raise BadInputError(f"--faults: {plan} at n = {n} {outcome}")


def limit_problem(fault: Fault) -> str | None:
    """Return why a fault would be injected too often, or None."""
    if count_injections(fault) > MAX_INJECTIONS:
        return f"a fault can be injected at most {MAX_INJECTIONS:,} times"
    if fault.name == "random-pauses" and fault.values["for"] > MAX_PAUSES * fault.values["every"]:
        return f"a node can be paused at most {MAX_PAUSES:,} times; choose a longer period"
    return None


def count_injections(fault: Fault) -> float:
    """Return how often a fault is injected on average, if its parameters can make that large."""
    values = fault.values
    match fault.name:
        case "cascade":
            return int(values[""])
        case "churn":
            return float(values["rate"] * values.get("for", 1.0))
    return 1


def inapplicable_reason(fault: Fault, settings: Settings, n: int) -> str | None:
    """Return why `fault` cannot be injected into `n` nodes, or None if it can."""
    return target_problem(fault, n, settings.dead) or algorithm_problem(fault, settings.algorithms)


def target_problem(fault: Fault, n: int, dead: Collection[int]) -> str | None:
    """Return why the nodes or links that `fault` targets do not exist, or None."""
    positions = [value.position for value in fault.values.values() if isinstance(value, NodeAt)]
    for position in (*positions, *fault.whom.positions):
        if position >= n or position in dead:
            return f"{position} is not a live position among {n} nodes, 0 to {n - 1}"
    live = n - len(dead)
    if fault.values.get("rank", 1) > live:
        return f"there are only {live} live nodes at n = {n}"
    if fault.values.get("followers", 0) >= live:
        return f"the leader has only {pluralize(live - 1, 'live follower')} at n = {n}"
    needed = 1 + max(fault.whom.roles, default=0)
    if needed > live:
        what = "these links need" if fault.whom.links else f"f{needed - 1} needs"
        return f"{what} at least {needed} live nodes, not {live}"
    return cut_problem(fault, live) if fault.name == "cut" else None


def algorithm_problem(fault: Fault, algorithms: Sequence[str]) -> str | None:
    """Return why `fault` applies to none of the algorithms, or None."""
    node_classes = [find_algorithm(algorithm) for algorithm in algorithms]
    reasons = [undetectable_crash_reason(node_class) for node_class in node_classes]
    if all(reasons) and may_remove_node(fault):
        return reasons[0]
    if fault.name == "write" and not any(map(uses_stable_storage, node_classes)):
        return f"{algorithms[0]} writes nothing to stable storage; leave it out"
    if fault.name == "crash-at":
        return crash_point_problem(fault.values[""], node_classes)
    return None


def crash_point_problem(kind: str, node_classes: Sequence[type[Node]]) -> str | None:
    """Return why no node can crash while it sends a message of this kind, or None."""
    messages = [message for node_class in node_classes for message in node_class.messages]
    kinds = {message.__name__ for message in messages if not issubclass(message, Segment)}
    if kind == ANY_KIND or kind in kinds:
        return None
    return f"no node sends {kind!r}; choose from {', '.join(sorted(kinds))}"


def cut_problem(fault: Fault, live: int) -> str | None:
    """Return why a partial partition does not fit `live` nodes or its duration, or None."""
    values = fault.values
    if values.get("for", 0) > MAX_FLAPS * values.get("flap", math.inf):
        return f"links can flap at most {MAX_FLAPS} times; choose a longer period"
    if values[""] in PATTERNS:
        return PATTERNS[values[""]].size_problem(live)
    whom = fault.whom
    if not whom.links and live in (len(whom.positions), len(whom.roles)):
        return f"these are all {live} live nodes, which keep their links to each other; name fewer"
    return None


def undetectable_crash_reason(node_class: type[Node]) -> str | None:
    """Return why nodes cannot be told of every crash, or None if they can.

    A node identifies a peer by its link to it, so it cannot suspect a node that is not a neighbor.
    """
    model = node_class.model
    if model.failures == "none" or model.topology == "complete" or model.pulse is not None:
        return None
    hint = "with failures='none' the others elect again"
    return f"nodes of {node_class.__name__} have no link to some that may crash; {hint}"


def uses_stable_storage(node_class: type[Node]) -> bool:
    """Return whether an algorithm may write to stable storage: a method mentions `save`."""
    if runs_asyncio(node_class):
        return bool(vars(node_class)["_uses_directory"])
    for its_class in node_class.__mro__:
        if its_class is Node:
            break
        for value in vars(its_class).values():
            if isinstance(value, FunctionType) and "save" in unwrap(value).__code__.co_names:
                return True
    return False
