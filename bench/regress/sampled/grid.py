"""List the sampled cases of an algorithm. They follow from what it declares, not from its code.

Which branches today's code takes says nothing about tomorrow's, so coverage drops no case.
"""

import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import chain, product
from zlib import crc32

from msgspec.structs import replace

from algorithms.model import Model, Node, Parameter
from algorithms.parameter import declared_properties
from bench.engines.base.validate_grid import (
    LINK_FAULT_NAMES,
    needs_perfect_detector,
    undetectable_crash_reason,
)
from bench.regress.sampled.asyncio_cases import choose_stretch, list_asyncio_cases
from bench.regress.sampled.bench_conditions import BENCH_MOST_NODES, BENCH_NODES, list_bench_faults
from bench.regress.sampled.cases import (
    DETECTOR_COUNTS,
    HEARTBEATS,
    JOINED_FAULTS,
    LATE_SECOND_CRASH,
    PROPERTY_VARIATIONS,
    QUICK_SECOND_CRASH,
    SAMPLED_FAULTS,
    SAMPLED_PARTITIONS,
    SECOND_CRASH_AT_SEND,
    SHAPES,
    VARIATION_NODES,
    SampledCase,
    make_measured_case,
)
from bench.trial.execution_record import is_background
from bench.trial.failure_detector import Detector
from bench.trial.faults.catalogue import FAULTS
from bench.trial.faults.parser import parse_joined
from bench.trial.network.graph_families import GRAPHS
from bench.trial.scenario import find_algorithm, handles_recovery, is_program

SERIES_FAULTS = ("none", "leader-crash")
SERIES_SIZES = (2, 3, 4, 5, 6, 8, 11, 16, 32)  # not only powers of two, so a formula can be told
LARGE_SIZES = (65, 257)  # of a first election
# Heartbeats and external programs make a trial about ten times as expensive
MAX_EXPENSIVE_NODES = 16
FAULT_NODES = 6  # even, so that a partition into halves leaves no majority
LOSS_SIZES = (5, 7)  # besides that
# Two candidates that count a vote twice both win in 10% to 14% of these trials, and in 5% of those
# with the rate 0.3 among six nodes
FREQUENT_DUPLICATES = "duplicate:0.9"
DUPLICATE_NODES = 5
# Enough that the crashed follower is seldom the leader or its heir. Among seven nodes, the gate saw
# a restarted failover with six of eight seeds, and among nine with all
FAILOVER_NODES = 9
PARAMETER_NODES = 5
GRAPH_NODES = 16  # every graph exists at this size
LARGE_HYPERCUBE_NODES = 64
LARGE_VALUE = "100"  # of a parameter
FIRST_SEEDS = 9_000  # the command that repeats a trial finds its seed among the first 10,000
WINDOW_TIMEOUTS = 2  # for which heartbeats are counted, beyond the duration of the fault

RECOVERY_FAULTS = {"crash-recover", "rolling", "churn"}
INNER_NODE_FAULTS = {"cascade", "crash-at", "rolling", "churn", "cut"}  # they disconnect a tree


def list_cases(algorithm: str, stretch: float | None = None) -> list[SampledCase]:
    """List the cases that the algorithm's model allows.

    The faults of an asyncio program have this `stretch`, or else the one that suits it today.
    """
    if suitable := choose_stretch(algorithm):
        cases = list_asyncio_cases(algorithm, stretch or suitable)
    else:
        cases = list_all_kinds(algorithm)
    return complete_cases(chain(cases, list_measured_cases(algorithm)))


def list_detector_cases(algorithm: str) -> list[SampledCase]:
    """List the cases that count the messages of the failure detector of `make bench`."""
    faults = list_bench_faults()
    cases = (make_measured_case(algorithm, BENCH_NODES, it, DETECTOR_COUNTS) for it in faults)
    return complete_cases(case for case in cases if case.detector != Detector.PERFECT)


def complete_cases(cases: Iterable[SampledCase]) -> list[SampledCase]:
    """Return the cases that can run, each with its seed and its window."""
    return [add_window(add_seed(case)) for case in cases if is_allowed(case)]


def list_all_kinds(algorithm: str) -> Iterator[SampledCase]:
    return chain(
        list_series(algorithm),
        list_fault_cases(algorithm),
        list_follower_crashes(algorithm),
        list_joined_faults(algorithm),
        list_interrupted_failovers(algorithm),
        list_frequent_duplicates(algorithm),
        list_variations(algorithm),
        list_parameter_cases(algorithm),
        list_property_cases(algorithm),
    )


def is_expensive(algorithm: str) -> bool:
    return find_algorithm(algorithm).model.pulse is not None or is_program(algorithm)


def is_allowed(case: SampledCase) -> bool:
    """Return whether a case can run at all.

    It may have worse links than the model assumes, because much code is written for just these.
    """
    node_class = find_algorithm(case.algorithm)
    model = node_class.model
    is_too_large = case.n > MAX_EXPENSIVE_NODES and is_expensive(case.algorithm)
    if not model.possible_sizes([case.n]) or is_too_large:
        return False
    if case.detector != Detector.PERFECT and needs_perfect_detector(model):
        return False
    faults = {fault.name for fault in parse_joined(case.fault)}
    cannot_lose_node = not model.spares(case.n) or undetectable_crash_reason(node_class)
    if cannot_lose_node and not faults <= LINK_FAULT_NAMES:
        return False
    return faults.isdisjoint(list_exempt_faults(node_class))


def list_exempt_faults(node_class: type[Node]) -> set[str]:
    """Return the faults that an algorithm has no way to handle, or to notice."""
    exempt = set[str]()
    if not handles_recovery(node_class):
        exempt |= RECOVERY_FAULTS
    if node_class.model.topology == "tree":
        exempt |= INNER_NODE_FAULTS
    if node_class.model.failures == "none" and node_class.model.channels != "lossy":
        # It expects neither a crash nor a lost message, so it has no code that retries
        exempt.add("cut")
    if node_class.record is None:
        exempt.add("write")
    return exempt


def add_seed(case: SampledCase) -> SampledCase:
    """Give a case seeds of its own, so that its trials are independent of those of the others.

    With the same seeds in every case, a rise of 10% in all of them had less than half the z.
    """
    return replace(case, seed=crc32(case.name.encode()) % FIRST_SEEDS)


def add_window(case: SampledCase) -> SampledCase:
    """Fix the time for which the algorithm's own heartbeats are counted, if it has any."""
    scenario = case.scenario(0)
    if scenario.own_heartbeat is None:
        return case
    times = [injection.at for injection in scenario.plan.injections] or [0]
    if case.is_idle:
        times.insert(0, 0)  # its only injection is its end
    window = times[-1] - times[0] + WINDOW_TIMEOUTS * scenario.own_heartbeat.timeout
    period = scenario.own_heartbeat.period
    # A window that ends at a heartbeat would take jitter in the period for a rise
    periods = max(1, round(window / period)) + 0.5
    return replace(case, window=round(periods * period, 9))


# -- the kinds of case ---------------------------------------------------------------------------


def list_series(algorithm: str) -> Iterator[SampledCase]:
    """Yield the first election and the election after a leader crash, at growing sizes."""
    for fault, n in product(SERIES_FAULTS, SERIES_SIZES):
        yield SampledCase(algorithm, n, fault)
    # A large complete graph is slow even to build
    is_complete = find_algorithm(algorithm).model.topology == "complete"
    for n in LARGE_SIZES[:1] if is_complete else LARGE_SIZES:
        yield SampledCase(algorithm, n, "none")


def list_fault_cases(algorithm: str) -> Iterator[SampledCase]:
    """Yield a case for each other fault, with the failure detectors that can notice it."""
    node_class = find_algorithm(algorithm)
    model = node_class.model
    for fault in list_faults(node_class):
        name, _, _ = fault.partition(":")
        case = SampledCase(algorithm, FAULT_NODES, fault)
        if name == "cascade":
            # Any other graph would fall apart
            graph = "topology=complete" if model.is_on_graph else None
            case = replace(case, n=VARIATION_NODES, variation=graph)
        if name == "cut" and model.is_on_graph:
            # Any other graph may lack that link
            case = replace(case, n=VARIATION_NODES, variation="topology=complete")
        detects_itself = model.pulse is not None
        needs_heartbeats = FAULTS[name].needs_heartbeats and not detects_itself
        if not needs_heartbeats and name not in SERIES_FAULTS:
            yield case
            if name not in (*LINK_FAULT_NAMES, "cascade") and not model.is_on_graph:
                # With drawn ids, a branch that needs a certain victim is too rare to be compared
                yield replace(case, n=FAULT_NODES - 1, variation="ids=fixed")
        if name == "loss" and model.channels == "lossy":
            # No other case runs the code that repeats a message, and its counts vary widely
            yield from (replace(case, n=n) for n in LOSS_SIZES)
        is_detected_late = name in ("leader-crash", *RECOVERY_FAULTS) and not detects_itself
        if needs_heartbeats or is_detected_late:
            yield replace(case, detector=HEARTBEATS)


def list_follower_crashes(algorithm: str) -> Iterator[SampledCase]:
    """Yield crashes of other nodes than the leader: after the election, of its heir, and midway."""
    node_class = find_algorithm(algorithm)
    if node_class.model.topology == "tree":
        return
    yield SampledCase(algorithm, FAULT_NODES, "crash:random=1,within=30ms")
    for heir in ("dead=second-lowest", "dead=second-highest"):
        yield SampledCase(algorithm, VARIATION_NODES, "leader-crash", variation=heir)
    if node_class.model.is_on_graph:
        return  # the middle node holds a grid together
    for kind in list_election_kinds(node_class):
        fault = f"crash-at:{kind},nth=1,node={VARIATION_NODES // 2}"
        yield SampledCase(algorithm, VARIATION_NODES, fault, variation="ids=ascending")


def list_joined_faults(algorithm: str) -> Iterator[SampledCase]:
    """Yield failovers among nodes that have seen another fault."""
    model = find_algorithm(algorithm).model
    if model.topology == "tree":
        return
    graph = "topology=complete" if model.is_on_graph else None  # any other might fall apart
    for fault in JOINED_FAULTS:
        case = SampledCase(algorithm, VARIATION_NODES, fault, variation=graph)
        if fault.startswith("partition") and model.pulse is None:
            case = replace(case, detector=HEARTBEATS)
        yield case


def list_interrupted_failovers(algorithm: str) -> Iterator[SampledCase]:
    """Yield failovers in which a follower crashes, at another point in each trial."""
    model = find_algorithm(algorithm).model
    if model.topology == "tree":
        return
    graph = "topology=complete" if model.is_on_graph else None  # any other might fall apart
    timed = QUICK_SECOND_CRASH if model.pulse is None else LATE_SECOND_CRASH
    yield SampledCase(algorithm, VARIATION_NODES, timed, variation=graph)
    if model.failures == "none":
        return  # the suite starts its election again after every crash
    # A crash at a random time seldom hits the node that the others are waiting for
    has_room = not model.is_on_graph and model.possible_sizes([FAILOVER_NODES])
    n = FAILOVER_NODES if has_room else VARIATION_NODES
    yield SampledCase(algorithm, n, SECOND_CRASH_AT_SEND, variation=graph)


def list_frequent_duplicates(algorithm: str) -> Iterator[SampledCase]:
    """Yield an election in which one vote that is counted twice makes a majority."""
    if find_algorithm(algorithm).model.channels == "lossy":
        yield SampledCase(algorithm, DUPLICATE_NODES, FREQUENT_DUPLICATES)


def list_election_kinds(node_class: type[Node]) -> list[str]:
    return [kind.__name__ for kind in node_class.messages if not is_background(kind)]


def list_faults(node_class: type[Node]) -> Iterator[str]:
    """Yield every sampled fault, as text."""
    choices = {
        "KIND": list_election_kinds(node_class),
        "NTH": ["1", "2"],  # before a broadcast, and in the middle of it
        "RATE": ["0.1", "0.3"],  # some code runs only if two messages are affected
        "CUT": list(SAMPLED_PARTITIONS),
        "LEADERS": [str(min(node_class.model.spares(VARIATION_NODES), VARIATION_NODES - 2))],
    }
    for name, (parameters, _) in SAMPLED_FAULTS.items():
        words = [choices.get(word, [word]) for word in re.split("([A-Z]+)", parameters)]
        for chosen in product(*words):
            yield f"{name}:{''.join(chosen)}" if parameters else name


def list_variations(algorithm: str) -> Iterator[SampledCase]:
    """Yield a case for each other option of `run` that can change a count."""
    model = find_algorithm(algorithm).model
    for variation, n in list_options(model):
        yield SampledCase(algorithm, n, "none", variation=variation)
    if model.start == "any" and model.pulse is None:
        yield SampledCase(algorithm, VARIATION_NODES, "leader-crash", variation="initiators=one")


def list_options(model: Model) -> list[tuple[str, int]]:
    """List the `VARIATIONS` that a model allows, each with its number of nodes."""
    small = ["ids=ascending", "ids=descending", "latency=equal"]
    if model.max_id != "n":
        small.append("ids=large")
    if model.start == "any":
        small += ["initiators=one", "initiators=random:3"]
    if model.topology == "tree":
        small += ["topology=path", "topology=star"]
    else:
        small.append("dead=1")
    options = [(variation, VARIATION_NODES) for variation in small]
    if model.topology == "any":
        options += [(f"topology={shape}", VARIATION_NODES) for shape in SHAPES]
        options += [(f"topology={graph}", GRAPH_NODES) for graph in GRAPHS if graph != "grid"]
        options.append(("topology=hypercube", LARGE_HYPERCUBE_NODES))
    return options


def list_parameter_cases(algorithm: str) -> Iterator[SampledCase]:
    """Yield each other value of each parameter, in a first election and after a crash."""
    for name, parameter in find_algorithm(algorithm).parameters.items():
        for text, fault in product(other_values(parameter), SERIES_FAULTS):
            case = SampledCase(algorithm, PARAMETER_NODES, fault, parameters=((name, text),))
            # No leader lasts if its heartbeats are rarer than the timeout
            timing = case.scenario(0).own_heartbeat
            if timing is None or timing.period < timing.timeout:
                yield case


def list_measured_cases(algorithm: str) -> Iterator[SampledCase]:
    """Yield the elections of `make bench`, with all measured values together.

    An algorithm without such values has them too, or the edit that adds one would not be compared.
    """
    model = find_algorithm(algorithm).model
    # Any graph but a complete one might fall apart without more nodes
    spares = 1 if model.is_on_graph else model.spares(BENCH_NODES)
    for fault in list_bench_faults():
        case = make_measured_case(algorithm, BENCH_NODES, fault)
        is_silent = case.is_idle and model.pulse is None
        if count_victims(fault) <= spares and not is_silent:
            yield case
    if model.start == "any":
        yield make_measured_case(algorithm, VARIATION_NODES, "none", "initiators=one")
    # A value such as a fan-out may make a difference only among many nodes
    largest = MAX_EXPENSIVE_NODES if is_expensive(algorithm) else BENCH_MOST_NODES
    yield make_measured_case(algorithm, largest, "none")


def count_victims(fault: str) -> int:
    """Return how many nodes a fault such as `crash:leader/f1/f2` names together."""
    return len(fault.split("/"))


def list_property_cases(algorithm: str) -> Iterator[SampledCase]:
    """Yield ties and orders of declared properties; all other cases draw distinct values."""
    if declared_properties(find_algorithm(algorithm)):
        for variation, fault in product(PROPERTY_VARIATIONS, SERIES_FAULTS):
            yield SampledCase(algorithm, FAULT_NODES, fault, variation=variation)


def other_values(parameter: Parameter) -> list[str]:
    """List non-default values of a parameter: its words, and small and large numbers.

    The words and the smallest number are those that `accepts` names.
    """
    texts = list(parameter.variants)
    for word in re.findall(r"[\w.:+-]+", parameter.accepts):
        # A form such as random:R takes a number
        texts += [re.sub(r":[A-Z]\b", f":{number}", word) for number in ("3", LARGE_VALUE)]
    texts += larger_values(parameter.default)

    values = [parameter.parse(parameter.default)]
    accepted = list[str]()
    for text in texts:
        with suppress(ValueError, LookupError):
            value = parameter.parse(text)
            if value not in values:
                values.append(value)
                accepted.append(text)
    return accepted


def larger_values(default: str) -> list[str]:
    """Return a slightly and a much larger number than a default, which may be a word."""
    try:
        number = float(default)
    except ValueError:
        return [LARGE_VALUE]
    slightly = next((value for value in (2, 4, 16) if value > number), 2 * number)
    much = max(float(LARGE_VALUE), 10 * number)
    return [f"{slightly:.10g}", f"{much:.10g}"]
