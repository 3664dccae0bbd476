"""Define sampled cases: elections whose counts depend on the schedule or on random draws.

Each runs with many seeds and fixed ids. The candidates cover every fault of the catalogue and every
parameter; `coverage_selection` chooses among them. The variations cover the other options of `run`.
"""

import random
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any, NamedTuple

import msgspec

from algorithms.model import Id, Node, Parameter, Periodic, ascending
from bench.regress.oracle.checked_simulation import RUNAWAY_EVENTS
from bench.trial.failure_detector import Detector
from bench.trial.fault_plan import Recover
from bench.trial.faults import FAULTS, parse_joined
from bench.trial.network.topology import GRAPHS, get_graph
from bench.trial.scenario import Scenario, find_algorithm, is_program, trial_seed

SAMPLED_DELTA = 0.001  # seconds
SAMPLED_HORIZON = 0.5  # seconds
CANDIDATE_SIZES = (5, 6)  # nodes, alternating
LARGE_VALUE = "100"  # of a parameter
MAX_SAMPLED_NODES = 1023
HEARTBEATS = "heartbeat:period=3ms,timeout=11ms"
SAMPLED_PARTITIONS = ("halves", "leader-alone", "bridge", "one-way")
VARIATION_NODES = 7
SMALL_SIZES = (2, 3)  # nodes
GRAPH_NODES = 16  # every graph exists at this size


class Variation(NamedTuple):
    """A value of an option of `run` other than its default."""

    fields: Mapping[str, Any]  # of the scenario
    description: str


VARIATIONS = {  # by their words in the name of a case
    "initiators=one": Variation({"initiators": "one"}, "with one initiator"),
    "initiators=random:3": Variation({"initiators": "random:3"}, "with three initiators"),
    "ids=ascending": Variation({"ids": ascending(VARIATION_NODES)}, "with ascending ids"),
    "ids=descending": Variation({"ids": ascending(VARIATION_NODES)[::-1]}, "with descending ids"),
    "dead=1": Variation({"dead": (1,)}, "with one node down from the start"),
    "latency=1ms": Variation({"latency": "1ms"}, "with equal link delays"),
    **{
        f"topology={graph}": Variation({"topology": graph}, f"on a {graph} graph")
        for graph in GRAPHS
    },
}

# For each fault that applies to algorithms: its parameters, and a description. KIND stands for each
# message type, and CUT for each of `SAMPLED_PARTITIONS`. The faults `strike`, `cut`, `observe` and
# `random-pauses` are missing, because they only vary the targets and times of others.
SAMPLED_FAULTS = {
    "none": ("", "nothing fails"),
    "leader-crash": ("", "the leader crashes"),
    "crash": ("rank=1", "the strongest node crashes during the election"),
    "cascade": ("2", "the leader crashes, and then the next one"),
    "crash-at": ("KIND,nth=2", "a node crashes while it sends {0}"),
    "crash-recover": ("after=20ms", "the leader crashes and comes back"),
    "rolling": ("every=3ms", "each node in turn crashes and comes back"),
    "pause": ("leader,for=30ms", "the leader is paused and goes on"),
    "slow": ("node=1,factor=30", "one node is slow"),
    "partition": ("CUT,for=40ms", "the network is split ({0}) and healed"),
    "loss": ("0.1", "messages are lost"),
    "delay": ("exp:1ms", "messages take longer"),
    "write": ("2ms", "the disk is slow"),
    "duplicate": ("0.1", "messages are duplicated"),
    "reorder": ("0.3", "messages overtake one another"),
    "false-suspicion": ("for=9ms", "the leader is wrongly suspected"),
    "churn": ("rate=60,for=50ms", "nodes crash and come back at random"),
    "winner-crash": ("", "the winner crashes before it announces itself"),
}


class SampledCase(msgspec.Struct, frozen=True):
    """What all trials of a sample have in common."""

    algorithm: str
    n: int
    fault: str
    detector: str = Detector.PERFECT
    # Non-default parameters of the algorithm, as (name, text)
    parameters: tuple[tuple[str, str], ...] = ()
    variation: str | None = None  # a key of `VARIATIONS`
    old_rules: bool = False  # of the `Scenario`: an older baseline is compared under its own

    @property
    def name(self) -> str:
        """Return a name that is unique for the algorithm; `parse_case_name` parses it."""
        given = format_case_parameters(dict(self.parameters))
        heard = "" if self.detector == Detector.PERFECT else " heartbeats"
        varied = f" with {self.variation}" if self.variation else ""
        return f"{given} under {self.fault}{heard}{varied} n={self.n}"

    @property
    def ids(self) -> tuple[Id, ...]:
        """Return ids that need several bytes, in an order that depends only on n."""
        return tuple(random.Random(self.n).sample(range(10**6, 10**7), self.n))

    def scenario(self, rep: int) -> Scenario:
        """Build the scenario of trial `rep`; `run -s` takes the same number as its seed."""
        scenario = Scenario(
            algorithm=self.algorithm,
            ids=self.ids,
            seed=trial_seed(rep, self.n, 0),
            delta=SAMPLED_DELTA,
            horizon=SAMPLED_HORIZON,
            limit=RUNAWAY_EVENTS,
            parameters=dict(self.parameters),
            faults=parse_joined(self.fault),
            detector=self.detector,
            old_rules=self.old_rules,
        )
        if self.variation is None:
            return scenario
        return msgspec.structs.replace(scenario, **VARIATIONS[self.variation].fields)

    @property
    def is_slow(self) -> bool:
        """Return whether its trials take so long that a sample has fewer of them."""
        is_large_variation = self.variation is not None and self.n >= GRAPH_NODES
        return is_large_variation or is_program(self.algorithm)

    def __str__(self) -> str:
        """Describe the case, as a phrase that follows "in"."""
        fault, _, given = self.fault.partition(":")
        _, happens = SAMPLED_FAULTS[fault]
        what, _, _ = given.partition(",")
        words = f"an election of {self.n} nodes in which {happens.format(what)}"
        if self.variation:
            words += f", {VARIATIONS[self.variation].description}"
        if not self.parameters:
            return words
        chosen = ", ".join(f"{name}={text}" for name, text in self.parameters)
        return f"{words}, with {chosen}"


def format_case_parameters(parameters: Mapping[str, str]) -> str:
    """Format non-default parameters as they appear in a case name."""
    return "".join(f"[{name}={text}]" for name, text in parameters.items())


def parse_case_name(algorithm: str, name: str) -> SampledCase:
    """Parse the name of a sampled case, or raise ValueError."""
    given, under, rest = name.partition(" under ")
    words, _, n = rest.rpartition(" n=")
    words, _, variation = words.partition(" with ")
    fault, heard, _ = words.partition(" heartbeats")
    if not under or any(one.name not in SAMPLED_FAULTS for one in parse_joined(fault)):
        raise ValueError(f"{name!r} is not a sampled case")
    if not 1 <= int(n) <= MAX_SAMPLED_NODES:
        raise ValueError(f"n must be between 1 and {MAX_SAMPLED_NODES}")
    if variation:
        check_variation(variation, int(n))
    parameters = list[tuple[str, str]]()
    for word in given.strip("[]").split("]["):
        if word:
            key, _, text = word.partition("=")
            parameters.append((key, text))
    detector = HEARTBEATS if heard else Detector.PERFECT
    return SampledCase(algorithm, int(n), fault, detector, tuple(parameters), variation or None)


def check_variation(variation: str, n: int) -> None:
    """Raise ValueError unless there is such a variation of n nodes."""
    if variation not in VARIATIONS:
        raise ValueError(f"{variation!r} is not one of {', '.join(VARIATIONS)}")
    if graph := VARIATIONS[variation].fields.get("topology"):
        get_graph(graph, n, 0)
    elif n != VARIATION_NODES:
        raise ValueError(f"a case with {variation} has n={VARIATION_NODES}")


def crashes_at_unknown_message(case: SampledCase) -> bool:
    """Return whether the case crashes a node at a message type that the algorithm does not have."""
    faults = list_faults(find_algorithm(case.algorithm))
    return case.fault.startswith("crash-at:") and case.fault not in faults


# -- candidates ----------------------------------------------------------------------------------


def list_candidates(algorithm: str) -> Iterator[SampledCase]:
    """Yield each fault, and each parameter value in a first election and after a crash."""
    node_class = find_algorithm(algorithm)
    detector = HEARTBEATS
    rest = "none"
    if node_class.model.pulse is not None:
        # It detects crashes itself, and sends heartbeats after the election
        detector = Detector.PERFECT
        rest = "none:for=50ms"

    for number, fault in enumerate(list_faults(node_class)):
        if fault == "none":
            fault = rest
        size = CANDIDATE_SIZES[number % len(CANDIDATE_SIZES)]
        if any(FAULTS[one.name].needs_heartbeats for one in parse_joined(fault)):
            yield SampledCase(algorithm, size, fault, detector)
            continue
        yield SampledCase(algorithm, size, fault)
        if has_recovery(algorithm, fault):
            yield SampledCase(algorithm, CANDIDATE_SIZES[1], fault, detector)

    for name, parameter in node_class.parameters.items():
        for fault in (rest, "leader-crash"):
            for text in other_values(parameter):
                given = ((name, text),)
                case = SampledCase(algorithm, CANDIDATE_SIZES[0], fault, parameters=given)
                # No leader lasts if its heartbeats are rarer than the timeout
                timing = case.scenario(0).own_heartbeat
                if timing is None or timing.period < timing.timeout:
                    yield case


def list_variations(algorithm: str) -> Iterator[SampledCase]:
    """Yield a case for the smallest clusters, and for each variation that the model permits."""
    model = find_algorithm(algorithm).model
    for n in SMALL_SIZES:
        yield SampledCase(algorithm, n, "none")
    for words, variation in VARIATIONS.items():
        n = VARIATION_NODES
        if "topology" in variation.fields:
            if model.topology != "any":
                continue
            n = GRAPH_NODES
        if "initiators" in variation.fields and model.start == "all":
            continue
        yield SampledCase(algorithm, n, "none", variation=words)
    if model.start == "any" and model.pulse is None:
        yield SampledCase(algorithm, VARIATION_NODES, "leader-crash", variation="initiators=one")


def list_faults(node_class: type[Node]) -> Iterator[str]:
    """Yield every sampled fault, as text."""
    kinds = [kind.__name__ for kind in node_class.messages if not issubclass(kind, Periodic)]
    for name, (parameters, _) in SAMPLED_FAULTS.items():
        if "KIND" in parameters:
            given = [parameters.replace("KIND", kind) for kind in kinds]
        elif "CUT" in parameters:
            given = [parameters.replace("CUT", cut) for cut in SAMPLED_PARTITIONS]
        else:
            given = [parameters]
        for text in given:
            yield f"{name}:{text}" if text else name


def has_recovery(algorithm: str, fault: str) -> bool:
    """Return whether a crashed node recovers under this fault."""
    plan = SampledCase(algorithm, CANDIDATE_SIZES[1], fault).scenario(0).plan
    return any(isinstance(injection.action, Recover) for injection in plan.injections)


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
