"""Generate the cases whose message counts a theorem fixes, from 2 to about 1,000 nodes.

`exact_checks` runs them.
"""

import re
from collections import Counter
from collections.abc import Iterator, Mapping
from enum import StrEnum, auto
from itertools import product
from typing import Annotated, Any

import msgspec

from algorithms.parameter import declared_properties
from bench.engines.extremes.search import Election
from bench.regress.oracle.property_values import Pattern, draw_properties
from bench.regress.oracle.theorem_check import (
    arrangement_of,
    claims_of,
    delta_of,
    max_messages,
    variants,
)
from bench.regress.sampled.cases import SampledCase, format_case_parameters
from bench.regress.sampled.mean_comparison import format_apart, format_percent_change
from bench.regress.sampled.samples import CountSample, Measure
from bench.trial.execution_record import Execution, classify
from bench.trial.faults.parser import Fault
from bench.trial.ids_initiators_seed import choose_ids
from bench.trial.network.topology import graphs_of
from bench.trial.scenario import Scenario, find_algorithm, trial_seed

CASE_SIZES = (2, 3, 4, 5, 8, 16, 32)  # in simulation and on real processes
ODD_SIZES = (7, 37)  # in simulation
LARGE_SIZES = (64, 257, 1024)  # in simulation, without parameters and faults
MAX_LARGE_CASE_MESSAGES = 8000  # for cases that are too large to run on real processes
MAX_COMPLETE_GRAPH_NODES = 300  # above this, building the graph takes longer than the election
SEED = 1


class Increase(msgspec.Struct, frozen=True):
    """The message type whose count exceeds its reference by the most."""

    kind: str
    before: float
    now: float
    reference: str  # "by the theorem" or "in the baseline"
    cause: str | None = None  # the event that most of the added messages answer

    def __str__(self) -> str:
        change = format_percent_change(self.before, self.now)
        before, now = format_apart(self.before, self.now)
        text = f"{self.kind}: {now} sent, {before} {self.reference}{change}"
        if self.cause is None:
            return text
        # Baselines store the older spelling
        return f"{text}, mostly in response to {self.cause.replace('time-out', 'timeout')}"


def increase_over_theorem(sent: Mapping[str, int], expected: Mapping[str, int]) -> Increase | None:
    """Return the largest excess of a message type over its closed form, if there is one."""
    excess = {kind: count - expected.get(kind, 0) for kind, count in sent.items()}
    if not expected or max(excess.values(), default=0) <= 0:
        return None
    kind = max(excess, key=excess.__getitem__)
    return Increase(kind, expected.get(kind, 0), sent[kind], "by the theorem")


class Status(StrEnum):
    """What became of a case. Each case has one, and only the first two fail the gate."""

    BROKEN = auto()  # it violates a claim, a budget or a property
    WORSE = auto()
    INVALID = auto()  # the machine stalled in every attempt on real processes
    ACCEPTED = auto()  # worse, or with a known failure, for a reason that the user gave
    BETTER = auto()
    UNCHANGED = auto()
    NOT_COMPARED = "not compared"  # the baseline has it, but with counts that say nothing
    NEW = auto()  # the baseline lacks it
    GONE = auto()  # only the baseline has it
    LEFT_OUT = "left out"  # `--update` does not store it, because too many elections fail
    WITHIN_LIMITS = "within limits"  # no baseline holds it: only claims or a budget are checked


class WorstFound(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The election of one size in which the search counted the most messages."""

    messages: Annotated[int, msgspec.Meta(ge=0)]
    election: Election


class CaseResult(msgspec.Struct):
    """The outcome of a case."""

    name: str
    # In simulation; the mean if there were several trials; None if the case no longer exists
    messages: float | None
    wrong: list[str] = []  # deviations from the theorem
    before: float | None = None  # messages in the baseline; None if the case is new
    proven: bool = True  # whether a theorem fixes the count, and not only the baseline
    algorithm: str = ""  # as the user gave it; the case name holds only the label
    # Whether the count depends on the schedule or on random draws; then only means are compared
    varies: bool = False
    worse: list[str] = []  # means that are higher than in the baseline
    better: list[str] = []  # means that are lower
    slower: str | None = None  # how its downtime has grown, which fails nothing
    when: str = ""  # description of the case
    # The mean of `messages` in the baseline, if the count varies; for display only
    mean_before: float | None = None
    # Counts by type that real processes must reproduce, if no theorem gives them
    counts: Counter[str] = msgspec.field(default_factory=Counter)
    increase: Increase | None = None
    agreement: str | None = None  # what a passing count agrees with, if not theorem or baseline
    because: str | None = None  # the reason with which `--update` accepts a higher count
    invalid: str | None = None  # why real processes could not confirm it
    worst: WorstFound | None = None  # its entry in the baseline, if it is a worst case
    rerun: str | None = None  # the `run` command that repeats its election
    is_recordable: bool = False  # whether `--because` may accept what is `wrong`
    lapse: str | None = None  # why an exact case has no count, which is wrong if it had one
    # If it is sampled: the case as today's code has it, its trials now and in the baseline, and
    # what `--update` stores or why not
    case: SampledCase | None = None
    sample: CountSample | None = None
    sample_before: CountSample | None = None
    entry: CountSample | None = None
    left_out: str | None = None
    defects: set[str] = set()  # that its trials had, whether or not they are recorded
    together: str | None = None  # how a group of cases has moved with it
    has_improved: bool = False  # by itself, or as one of such a group
    measure: Measure = Measure.MESSAGES  # that has risen, if the case is worse
    remark: str | None = None  # why a difference in `messages` decides nothing
    is_stopped: bool = False  # by a limit or an exception, so that `messages` is incomplete
    saves_heartbeats: bool = False  # which under a fault is not better, but outdates the baseline
    has_declared_parameters: bool = True  # False if the gate has made up a value
    is_noise: bool = False  # whether a worst case differs from `before` only by chance
    counts_heartbeats: bool = False  # whether its sampled `messages` are heartbeats
    not_compared: str | None = None  # why not, such as a correction of the suite

    @property
    def n(self) -> int:
        """Return the number of nodes, or 0 if the name has none."""
        found = re.search(r" n=(\d+)$", self.name)
        return int(found[1]) if found else 0

    @property
    def rise(self) -> float:
        """Return how many more messages an exact or worst case sends, unless that is noise."""
        if self.before is None or self.messages is None or self.is_noise:
            return 0
        return self.messages - self.before

    @property
    def has_grown(self) -> bool:
        return bool(self.worse) or self.rise > 0

    @property
    def status(self) -> Status:
        if self.because:
            return Status.ACCEPTED
        if self.wrong:
            return Status.BROKEN
        if self.has_grown:
            return Status.WORSE
        if self.invalid:
            return Status.INVALID
        if self.left_out:
            return Status.LEFT_OUT
        if self.messages is None:
            return Status.GONE
        if self.better or (self.rise < 0 and not self.remark):
            return Status.BETTER
        if self.not_compared:
            return Status.NOT_COMPARED
        if self.before is not None or self.mean_before is not None:
            return Status.UNCHANGED
        return Status.WITHIN_LIMITS if self.varies else Status.NEW

    @property
    def fails(self) -> bool:
        return self.status in (Status.BROKEN, Status.WORSE)

    @property
    def changes(self) -> list[str]:
        """Describe how its counts rose above the baseline's, or else how they fell."""
        before = self.mean_before if self.varies else self.before
        if self.is_stopped and before is not None:
            sent = f"{self.messages:,} messages"
            if self.remark:
                sent += f" ({self.remark})"
            return [f"stopped after {sent}, {before:,.15g} in the baseline"]
        if self.before is None or not self.rise:
            return self.worse or self.better
        share = format_percent_change(self.before, self.before + self.rise)
        return [f"{self.before} -> {self.messages}{share}"]


def make_case_scenario(algorithm: str, n: int, rep: int = 0, **given: Any) -> Scenario:
    """Build a simulator scenario, with random ids and properties unless others are `given`.

    Its message limit is far above the theorem's bound, to leave room for timers and heartbeats.
    """
    seed = trial_seed(SEED, n, rep)
    ids, _ = choose_ids("random", find_algorithm(algorithm), n, seed)
    fixed = {
        "algorithm": algorithm,
        "ids": ids,
        "seed": seed,
        "delta": delta_of(algorithm, "simulate"),
        "horizon": 60.0,
    }
    scenario = msgspec.convert(fixed | given, Scenario)
    if "properties" not in given:
        properties = draw_properties(scenario.node_class, scenario.ids, seed)
        scenario = msgspec.structs.replace(scenario, properties=properties)
    if scenario.is_disconnected(scenario.dead):
        return scenario  # no theorem covers it
    return msgspec.structs.replace(scenario, limit=20 * max_messages(scenario) + 1000)


def make_cases(algorithm: str) -> Iterator[tuple[str, Scenario]]:
    """Yield all cases that the theorem fixes, with names such as ` worst n=16`.

    An algorithm for arbitrary graphs runs on each graph family.
    """
    node_class = find_algorithm(algorithm)
    sizes = node_class.model.possible_sizes((*CASE_SIZES, *ODD_SIZES, *LARGE_SIZES))
    for parameters, n in product(variants(node_class), sizes):
        if n in LARGE_SIZES and parameters:
            continue
        if n > MAX_COMPLETE_GRAPH_NODES and node_class.model.topology == "complete":
            continue
        for topology in list_graphs(algorithm, n):
            name = format_case_parameters(parameters)
            if topology:
                name += f" on {topology}"
            for kind, plan in make_plans(algorithm, n).items():
                if topology:
                    plan["topology"] = topology
                scenario = make_case_scenario(algorithm, n, parameters=parameters, **plan)
                if is_exact_case(scenario):
                    yield f"{name} {kind} n={n}", scenario


def list_graphs(algorithm: str, n: int) -> list[str]:
    """List the graphs on which an algorithm runs; an empty string is its own topology."""
    if find_algorithm(algorithm).model.topology != "any":
        return [""]
    graphs = list(graphs_of(n))
    return graphs[:1] if n in LARGE_SIZES else graphs


def make_plans(algorithm: str, n: int) -> dict[str, dict[str, Any]]:
    """Return the scenario fields of each case of one size, by the word that names it."""
    node_class = find_algorithm(algorithm)
    is_large = n in LARGE_SIZES
    plans: dict[str, dict[str, Any]] = {"all": {}}
    if node_class.model.start != "all":
        plans["one"] = {"initiators": "one"}
        if not is_large:
            plans["some"] = {"initiators": "random:2"}
    if not is_large and node_class.model.spares(n) > 0:
        strongest = make_case_scenario(algorithm, n).ids.index(n)
        plans["strongest-dead"] = {"dead": (strongest,)}
        plans["leader-crash"] = {"faults": (Fault("leader-crash"),)}
    if not is_large and declared_properties(node_class):
        plans["tied"] = {"properties": draw_properties(node_class, range(n), SEED, Pattern.TIED)}
    claims = claims_of(node_class)
    for kind, witness in (("best", claims.best_case), ("worst", claims.worst_case)):
        if witness is not None:
            ids, starts = witness(n)
            plans[kind] = {"ids": ids, "initiators": ",".join(map(str, starts))}
    return plans


def is_exact_case(scenario: Scenario) -> bool:
    """Return whether the theorem fixes the count, and the case is small enough to run."""
    if scenario.may_disconnect(crashes=len(scenario.plan.injections)):
        return False
    if not claims_of(scenario.node_class).exact(arrangement_of(scenario)):
        return False
    return scenario.n <= CASE_SIZES[-1] or max_messages(scenario) <= MAX_LARGE_CASE_MESSAGES


def count_by_kind(execution: Execution) -> Counter[str]:
    """Count a trial's messages by type, without those of the failure detector."""
    counts = Counter[str]()
    for kind, number in execution.sent.items():
        if number and classify(kind) != "detector":
            counts[kind.__name__] = number
    return counts
