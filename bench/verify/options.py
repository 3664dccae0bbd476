"""Parse the options of `verify`, and build its systems and replay commands."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import permutations
from pathlib import Path
from typing import Any

import msgspec
from msgspec import UNSET

from algorithms import ALGORITHMS
from algorithms.model import Id, Node
from algorithms.parameter import declared_properties
from bench._support.shell_commands import format_command
from bench.engines.base.grid_properties import check_names
from bench.engines.base.validate_grid import name_option, undetectable_crash_reason
from bench.errors import BadInputError, reading
from bench.oracle.property_values import rank_ids
from bench.runs.engine_registry import load_algorithms
from bench.runs.parse_options import (
    collect_parameters,
    normalize_properties,
    parse_int,
    read_algorithms,
    read_initiators,
    read_topology,
    split_words,
)
from bench.runs.plan.trial_numbering import MAX_TRIALS
from bench.trial.ids_initiators_seed import NAMED_INITIATORS, choose_ids
from bench.trial.properties import Values, choose_values, format_properties
from bench.trial.resolve import runs_asyncio
from bench.trial.scenario import (
    Scenario,
    allows_recovery,
    check_ids,
    check_program_size,
    find_algorithm,
    find_variant,
    trial_seed,
)
from bench.verify.explorer.enumerate_moves import StateSpace
from bench.verify.explorer.model.assumptions import late_epochs
from bench.verify.explorer.model.states import ANY_DELAY, Scope
from bench.verify.small_graphs import DEFAULT_GRAPH, EVERY_GRAPH

MAX_VERIFIED_NODES = 3_000  # to start more takes so many steps that it counts as endless
SEARCH_LIMIT = 20_000_000  # states after which a search is given up
LATE_SEARCH_LIMIT = 100_000  # the same with late timers
MODEL_CHECKER_OPTIONS = ("hunt", "replay", "limit", "epochs", "late_timers", "draws")
FAULT_BUDGETS = ("crashes", "recoveries", "losses", "duplicates", "isolations", "early_timers")


def ignore_states(_count: int) -> None:
    """Let a search go on, however many states it has met."""


class VerifyOptions(Scope, kw_only=True):
    """What `verify` has to check. Fields without a comment are as in `run`."""

    algorithms: tuple[str, ...]
    nodes: tuple[int, ...]
    ids: str = "all"  # or as in `run`
    initiators: str = "any"  # each choice of nodes, or as in `run`
    seed: int = 1
    parameters: dict[str, dict[str, str]] = {}
    topology: str = EVERY_GRAPH  # or as in `run`
    properties: str = ""
    values_by_rank: dict[str, Values] = {}  # of the properties that the search varies
    has_default_epochs: bool = False  # whether the user left `epochs` open, so walks may go further
    limit: int = SEARCH_LIMIT  # states after which a search is given up
    walks: int = 0  # how many random walks to take instead of a search; 0 means search
    schedule: str | None = None  # steps to replay instead
    timelines: int | None = 0  # how many to search afterwards; None leaves it to `choose_count`
    typed: frozenset[str] = frozenset()  # the options that the user gave; see `get_limit`
    out: Path = Path("results/witness")  # directory of counterexamples
    written: set[str] = set()  # names of the counterexamples so far: each has its own files
    covered: set[str] = set()  # the coverage reports so far: each is printed once
    # Gets the number of new states while a search runs, and may end it with an exception
    count_states: Callable[[int], None] = ignore_states

    def get_limit(self, fault: str) -> int | None:
        """Return how many faults such as `losses` any step of `verify` may inject, or None.

        A default bounds only the main search, but a number that the user typed bounds all steps.
        """
        if fault in self.typed:
            return int(getattr(self, fault))
        if fault == "isolations" and self.get_limit("losses") == 0:
            return 0  # they lose messages, too
        return None

    def clamp(self, fault: str, wanted: int = 1) -> int:
        """Return the `wanted` number of faults, or their limit if that is lower."""
        limit = self.get_limit(fault)
        return wanted if limit is None else min(wanted, limit)

    @property
    def allows_late(self) -> bool:
        """Return whether a step may let any number of timers fire early."""
        return self.late or self.get_limit("early_timers") is None


# -- parsing -------------------------------------------------------------------------------------


def parse_verify_options(given: Mapping[str, Any]) -> VerifyOptions:
    """Validate the options of the command line, and return them typed."""
    algorithms = read_algorithms(given["algorithms"] or "all")
    node_classes = load_algorithms(algorithms)
    counts = ("seed", "crashes", "recoveries", "losses", "duplicates", "early_timers", "draws")
    numbers: dict[str, Any] = {name: parse_int(name, given[name], 0) for name in counts}
    numbers["isolations"] = parse_int("isolations", given.get("isolations", 0), 0)
    nodes = parse_sizes(given["nodes"])
    initiators = read_initiators(given, node_classes, "any")
    parameters = collect_parameters(list(given["param"]), node_classes)

    is_late = given["late_timers"]
    epochs = max(late_epochs(it.model) for it in node_classes.values()) if is_late else 0
    if given["epochs"]:
        epochs = parse_int("epochs", given["epochs"], 1)
    is_every_graph = given.get("topology", EVERY_GRAPH) == EVERY_GRAPH
    topology = EVERY_GRAPH if is_every_graph else read_topology(given, node_classes)
    limit = LATE_SEARCH_LIMIT if is_late else SEARCH_LIMIT
    if given["limit"]:
        limit = parse_int("limit", given["limit"], 1)
    ids = given["ids"]
    # A caller without a command line passes the defaults, too, and those are no limits
    typed = frozenset(given.get("typed", given.keys() - FAULT_BUDGETS))
    if ids == "all":
        typed -= {"ids"}  # it limits nothing
    walks = 0
    if given["hunt"] is not None:
        walks = parse_int("hunt", given["hunt"], 1)
        if ids == "all":
            ids = "random"

    options = VerifyOptions(
        algorithms=algorithms,
        nodes=nodes,
        ids=ids,
        initiators=initiators,
        parameters=parameters,
        late=is_late,
        epochs=epochs,
        has_default_epochs=not given["epochs"],
        topology=topology,
        properties=normalize_properties(given.get("properties") or ""),
        limit=limit,
        walks=walks,
        schedule=given["replay"],
        timelines=parse_timelines(given),
        typed=typed,
        out=Path(given["out"]),
        **numbers,
    )
    node_classes = {name: find_variant(name, parameters.get(name, {})) for name in node_classes}
    with reading("--property"):
        check_names(options.properties, algorithms)
    refuse_model_check(options, node_classes)
    refuse_contradictions(options, bool(given["limit"]))
    check_faults(options, node_classes)
    return options


def refuse_model_check(options: VerifyOptions, node_classes: Mapping[str, type[Node]]) -> None:
    """Refuse the options of the model checker for asyncio code, which only timelines can check."""
    for name, node_class in node_classes.items():
        if not runs_asyncio(node_class):
            continue
        with reading("--nodes"):
            check_program_size(name, max(options.nodes, default=0))
        why = f"{name} is asyncio code, for which verify searches only timelines"
        if options.timelines == 0 and "timelines" in options.typed:
            raise BadInputError(f"--timelines: {why}; give at least 1")
        for option in MODEL_CHECKER_OPTIONS:
            if option in options.typed:
                raise BadInputError(f"--{option.replace('_', '-')}: {why}; leave it out")


def check_faults(options: VerifyOptions, node_classes: Mapping[str, type[Node]]) -> None:
    """Refuse faults that the model of an algorithm rules out."""
    if options.crashes:
        check_crashes(node_classes)
        check_initiators(options, node_classes)
    if options.recoveries:
        check_recoveries(node_classes)
    for option in ("losses", "duplicates", "isolations"):
        if getattr(options, option):
            check_channels(option, node_classes)
    if options.isolations:
        check_safety(node_classes)
    if options.early_timers:
        check_timing(node_classes)


def parse_sizes(value: Any) -> tuple[int, ...]:
    """Parse `--nodes`, before anything is built that grows with it."""
    nodes = tuple(parse_int("nodes", word, 1) for word in split_words(value))
    if max(nodes) > MAX_VERIFIED_NODES:
        room = f"the model checker has room for {MAX_VERIFIED_NODES:,}"
        raise BadInputError(f"--nodes: {max(nodes):,} nodes are too many; {room}")
    return nodes


def parse_timelines(given: Mapping[str, Any]) -> int | None:
    """Parse `--timelines`. Without it, only a search is followed by timelines."""
    if given.get("timelines") is None:
        is_search = given["hunt"] is None and given["replay"] is None
        return None if is_search else 0
    count = parse_int("timelines", given["timelines"], 0)
    if count > MAX_TRIALS:
        room = f"verify has room for {MAX_TRIALS:,}, and each --seed draws others"
        raise BadInputError(f"--timelines: {count:,} timelines are too many; {room}")
    return count


def refuse_contradictions(options: VerifyOptions, has_limit: bool) -> None:
    """Refuse options of which one makes another meaningless."""
    if options.recoveries and not options.crashes:
        hint = "leave it out, or add --crashes 1"
        raise BadInputError(f"--recoveries: without a crash no node can recover; {hint}")
    is_replay = options.schedule is not None
    if options.walks and is_replay:
        raise BadInputError("--hunt: --replay follows one execution; leave one of them out")
    if options.early_timers and options.late:
        raise BadInputError("--early-timers: all timers may be early already; leave it out")
    if has_limit and (options.walks or is_replay):
        raise BadInputError("--limit: only a search has a state limit; leave it out")


def check_crashes(node_classes: Mapping[str, type[Node]]) -> None:
    """Refuse algorithms whose nodes would have to hear of crashes, and cannot."""
    for node_class in node_classes.values():
        deaf = undetectable_crash_reason(node_class)
        if deaf:
            raise BadInputError(f"--crashes: {deaf}")


def check_initiators(options: VerifyOptions, node_classes: Mapping[str, type[Node]]) -> None:
    """Refuse a single initiator if its crash would leave no node to start an election."""
    if options.initiators not in ("one", *NAMED_INITIATORS):
        return
    for name, node_class in node_classes.items():
        model = node_class.model
        if model.pulse is not None and any(map(model.spares, options.nodes)):
            why = f"no node of {name} notices a crash before it has started, and the one may crash"
            raise BadInputError(f"--initiators: {why}; leave it out, or add --crashes 0")


def check_recoveries(node_classes: Mapping[str, type[Node]]) -> None:
    """Refuse algorithms whose nodes must all start together, and that handle no late return."""
    for name, node_class in node_classes.items():
        if not allows_recovery(node_class):
            why = f"all nodes of {name} must start at the same time, and one that recovers is late"
            how = 'leave it out, or handle on_recover with failures="crash"'
            raise BadInputError(f"--recoveries: {why}; {how}")


def check_channels(option: str, node_classes: Mapping[str, type[Node]]) -> None:
    """Refuse link faults for algorithms that need reliable channels."""
    for name, node_class in node_classes.items():
        channels = node_class.model.channels
        if channels != "lossy":
            lossy = [it for it, other in ALGORITHMS.items() if other.model.channels == "lossy"]
            hint = f"leave it out, or choose among {', '.join(lossy)}"
            raise BadInputError(f"--{option}: {name} is for {channels} channels; {hint}")


def check_safety(node_classes: Mapping[str, type[Node]]) -> None:
    """Refuse isolations for algorithms that have no safety property."""
    for name, node_class in node_classes.items():
        if node_class.model.safety == "eventual":
            why = f'only safety is checked then, and {name} has safety="eventual"'
            raise BadInputError(f"--isolations: {why}; leave it out")


def check_timing(node_classes: Mapping[str, type[Node]]) -> None:
    """Refuse algorithms whose timers are never early, or may always be."""
    hints = {
        "synchronous": "its timers are exact; leave it out",
        "asynchronous": "its timers fire at any time already; leave it out",
    }
    for name, node_class in node_classes.items():
        hint = hints.get(node_class.model.timing)
        if hint:
            raise BadInputError(f"--early-timers: {name} is {node_class.model.timing}: {hint}")


# -- systems and commands ------------------------------------------------------------------------


def asks_impossible_crash(options: VerifyOptions, algorithm: str, n: int) -> bool:
    """Return whether the user asked for crashes, and the model tolerates none among `n` nodes."""
    # One crash is the default, which the user may not have asked for
    has_asked = options.recoveries > 0 or options.crashes > 1
    return has_asked and not find_algorithm(algorithm).model.spares(n)


def choose_arrangements(  # noqa: PLR0913 (the last two are optional)
    node_class: type[Node],
    n: int,
    policy: str,
    seed: int,
    initiators: str = "any",
    has_fixed_values: bool = False,
) -> Iterator[tuple[Id, ...]]:
    """Yield ids by position: `all` distinct arrangements, or as `choose_ids` gives them."""
    if policy != "all":
        ids, _ = choose_ids(policy, node_class, n, trial_seed(seed, n, 0))
        yield ids
        return

    # Positions do not matter if nodes have no ids, or see the others by their ids, unless only some
    # positions may start, or the values of a property stay at their positions
    model = node_class.model
    positions_differ = initiators not in ("any", "all") or has_fixed_values
    sees_ids = "neighbours" in model.knows and model.topology == "complete"
    if model.identity == "anonymous" or (sees_ids and not positions_differ):
        yield tuple(range(1, n + 1))
        return
    if model.is_on_graph or positions_differ:
        yield from permutations(range(1, n + 1))
        return
    # Each node sees the others by their distance, as on a ring, so that rotations do not differ
    for rest in permutations(range(2, n + 1)):
        yield 1, *rest


def place_values(options: VerifyOptions, algorithm: str, ids: Sequence[Id]) -> dict[str, Values]:
    """Return the values of each property that an algorithm declares, by position."""
    declared = declared_properties(find_algorithm(algorithm))
    defaults = {name: it.default for name, it in declared.items()}
    seed = trial_seed(options.seed, len(ids), 0)
    with reading("--property"):
        placed = choose_values(options.properties, defaults, options.topology, len(ids), seed)
    for name, values in options.values_by_rank.items():
        placed[name] = tuple(values[rank] for rank in rank_ids(ids))
    return {name: placed[name] for name in declared}


def vary_delays(options: VerifyOptions) -> VerifyOptions:
    """Return the options of random walks, which vary random delays if they check only safety."""
    if options.isolations or options.late:
        return msgspec.structs.replace(options, delays=ANY_DELAY)
    return options


def make_scenario(options: VerifyOptions, algorithm: str, ids: Sequence[Id]) -> Scenario:
    """Return the scenario of a search in which nodes have these ids."""
    return Scenario(
        algorithm=algorithm,
        parameters=options.parameters.get(algorithm, {}),
        topology=DEFAULT_GRAPH if options.topology == EVERY_GRAPH else options.topology,
        ids=ids,
        initiators="all" if options.initiators == "any" else options.initiators,
        seed=trial_seed(options.seed, len(ids), 0),
        delta=1.0,
        horizon=1.0,
        properties=place_values(options, algorithm, ids) or UNSET,
    )


def make_system(options: VerifyOptions, algorithm: str, ids: Sequence[Id]) -> StateSpace:
    """Build the state space of an algorithm in which nodes have these ids."""
    anyone = options.initiators == "any"
    if options.schedule is not None:
        options = msgspec.structs.replace(options, delays=ANY_DELAY)
    elif options.walks:
        options = vary_delays(options)
    scenario = make_scenario(options, algorithm, ids)
    try:
        check_ids(algorithm, ids)
        system = StateSpace(scenario, options, anyone)
    except ValueError as error:
        raise BadInputError(f"--{name_option(error, 'topology')}: {error}") from None
    return system


def command_for(
    options: VerifyOptions,
    scenario: Scenario,
    schedule: str,
    command: str = "verify",
) -> str:
    """Return the command that replays a schedule; with `play`, in the browser."""
    plays = command == "play"
    ids = ",".join(map(str, scenario.ids))
    words: list[object] = [] if plays else ["-a"]
    words += [scenario.algorithm, "-n", scenario.n, "--ids", ids]

    def add(option: str, value: object, usual: object) -> None:
        """Add an option, unless it has its usual value."""
        if value != usual:
            words.extend((option, value))

    words += ["--crashes", options.crashes]
    add("--recoveries", options.recoveries, 0)
    add("--losses", options.losses, 0)
    add("--duplicates", options.duplicates, 0)
    add("--isolations", options.isolations, 0)
    add("--early-timers", options.early_timers, 0)
    if options.late != plays:
        words.append("--on-time" if plays else "--late-timers")
    add("--epochs", options.epochs, 0)
    add("--initiators", options.initiators, "all" if plays else "any")
    add("--draws", options.draws, 1)
    add("--topology", scenario.topology, DEFAULT_GRAPH)
    add("--property", format_properties(scenario.node_properties), "")
    add("-s", options.seed, 1)
    for name, text in scenario.parameters.items():
        words += ["--param", f"{scenario.algorithm}.{name}={text}"]
    return format_command(command, *words, "--replay", schedule)
