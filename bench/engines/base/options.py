"""Define the parsed options that engines get, and the checks that need their algorithms."""

from collections.abc import Collection, Container, Iterable, Mapping
from typing import Any, NamedTuple, TypedDict

from algorithms.model import Node
from bench.errors import BadInputError, reading
from bench.trial.algorithm_names import find_named
from bench.trial.failure_detector import Detector
from bench.trial.faults.parser import (
    Fault,
    Faults,
)
from bench.trial.network.topology import is_overlay
from bench.trial.parameter_units import spell_truth
from bench.trial.resolve import Configurable, parse_parameters


class Assignment(NamedTuple):
    """One `--param`, such as `bully.coordinator=lower`."""

    owner: str  # the algorithm, as it was typed
    name: str
    text: str  # the value, or several with commas between them

    def __str__(self) -> str:
        return f"{self.owner}.{self.name}={self.text}"


class Options(TypedDict, total=False):
    """The options of `run` that were given, as validated values. Engines get nothing else.

    `runs/parse_options.py` makes them. A value stays text if `Settings` stores it as text.
    """

    algorithms: tuple[str, ...]
    nodes: tuple[int, ...]
    faults: tuple[Faults, ...]
    engine: str
    trials: int
    seed: int
    ids: tuple[str, ...]  # each arrangement gets a grid of its own
    initiators: str
    within_model: bool
    even_phases: bool
    independent_faults: bool
    dead: tuple[int, ...]
    topology: str
    detector: tuple[str, ...]  # likewise each detector
    adds_loss: bool  # whether `loss` adds to that of a fault, and does not replace it
    adapt_detector: bool  # no flag: whether `choose_detector` may replace a detector
    only: tuple[str, ...]  # no flag: the algorithms that get a grid, if not all
    latency: str
    loss: Fault | None
    delta: str
    horizon: str
    clock: str
    check_clock: bool
    cores: str
    costs: str
    project: bool
    param: tuple[Assignment, ...]
    properties: str


def pick_options(options: Options, names: Container[str]) -> dict[str, Any]:
    """Return those of the named options that were given."""
    return {name: value for name, value in options.items() if name in names}


def name_owners(
    assignments: Iterable[Assignment], names: Collection[str]
) -> tuple[Assignment, ...]:
    """Return the assignments with each owner as `names` has it; an unknown owner stays."""
    named = []
    for assignment in assignments:
        owner = assignment.owner
        meant = [] if owner == Detector.HEARTBEAT else find_named(owner, names)
        if len(meant) > 1:
            choice = " or ".join(f"{name}.{assignment.name}" for name in meant)
            raise BadInputError(f"--param: {owner!r} names several algorithms; write {choice}")
        named.append(assignment._replace(owner=meant[0]) if meant else assignment)
    return tuple(named)


def check_owner(assignment: Assignment, names: Collection[str]) -> None:
    """Refuse an assignment whose owner is none of `names`."""
    if assignment.owner not in names:
        reason = f"is for {assignment.owner!r}, which is not among --algorithms"
        raise BadInputError(f"--param: {str(assignment)!r} {reason}")


def group_parameters(
    assignments: Iterable[Assignment], algorithms: Collection[str]
) -> dict[str, dict[str, str]]:
    """Return the values by algorithm and name. Each parameter may have only one."""
    parameters: dict[str, dict[str, str]] = {}
    for assignment in name_owners(assignments, algorithms):
        check_owner(assignment, algorithms)
        owner, name, text = assignment
        other = parameters.setdefault(owner, {}).setdefault(name, text)
        if other != text:
            both = f"{owner}.{name} is given twice, as {other!r} and {text!r}"
            raise BadInputError(f"--param: {both}; give only one")
    return parameters


def check_assignments(
    assignments: Iterable[Assignment], node_classes: Mapping[str, type[Configurable]]
) -> dict[str, dict[str, str]]:
    """Check that the algorithms accept these values, and return them by algorithm and name."""
    parameters = group_parameters(assignments, node_classes)
    for algorithm, node_class in node_classes.items():
        texts = parameters.get(algorithm, {})
        for name, text in texts.items():
            texts[name] = spell_truth(node_class.parameters.get(name), text)
        with reading(f"--param: {algorithm}"):
            parse_parameters(node_class, texts)
    return parameters


def check_topology(topology: str, node_classes: Mapping[str, type[Node]]) -> None:
    """Refuse a graph if no algorithm uses its links, in a command that has no link delays."""
    with reading("--topology"):
        has_use = not all(is_overlay(it.model, topology) for it in node_classes.values())
    if topology != "grid" and not has_use:
        own = f"{next(iter(node_classes))} has its own topology"
        raise BadInputError(f"--topology: {own}; this option is only for algorithms on any graph")
