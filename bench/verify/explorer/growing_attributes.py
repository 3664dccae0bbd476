"""Find an attribute that keeps growing, such as a round number, so that no state ever recurs."""

from collections import defaultdict
from collections.abc import Collection, Mapping
from typing import Any

import msgspec

from algorithms.model import Id, Node
from algorithms.reelection import Reelection
from bench.trial.external.node import ProgramNode
from bench.verify.explorer.model.local_transitions import LocalTransitions

ENDLESS_VALUES = 500  # an attribute that has had so many sizes at one node ends the search
SUSPICIOUS_VALUES = 30  # one with so many is named if the search ends at its limit
MAX_DEPTH = 4  # of the containers in which numbers are looked for


class GrowthWatch:
    """The sizes that each attribute of each node has had in a search."""

    def __init__(self, nodes: LocalTransitions) -> None:
        self.nodes = nodes
        self.read = 1  # how many local states are counted; the first is that of the dead
        self.sizes = defaultdict[tuple[str, Id], set[float]](set)

    def find_growing(self, least: int) -> str | None:
        """Return the attribute that has had the most sizes, if they are at least so many."""
        if self.nodes.rules.must_end:
            return None  # an endless execution is then a violation
        for local in self.nodes.locals[self.read :]:
            node = local.node.inner if isinstance(local.node, Reelection) else local.node
            for name, value in list_attributes(node).items():
                self.sizes[name, local.node.id].add(measure(value, MAX_DEPTH))
        self.read = len(self.nodes.locals)
        counts = {key: len(sizes) for key, sizes in self.sizes.items() if len(sizes) >= least}
        return max(counts, key=counts.__getitem__)[0] if counts else None


def list_attributes(node: Node | None) -> Mapping[str, Any]:
    """Return the term and the attributes that the algorithm has added to a node."""
    if node is None or isinstance(node, ProgramNode):
        return {}
    return {"term": node.term, **getattr(node, "__dict__", {})}


def measure(value: Any, depth: int) -> float:
    """Return the size of a value: a number itself, or a container's length or largest number."""
    if isinstance(value, int | float):
        return abs(value)
    if isinstance(value, msgspec.Struct):
        value = msgspec.structs.astuple(value)
    if not isinstance(value, Collection) or not depth:
        return 0
    parts = value.items() if isinstance(value, Mapping) else value
    return max([len(value), *(measure(part, depth - 1) for part in parts)])


def describe_growth(name: str) -> str:
    """Say what to do about an attribute that keeps growing."""
    grows = f"self.{name} keeps growing, so no state recurs"
    if name == "term":
        return f"{grows}; limit the terms with --epochs 2"
    return f"{grows}; if it is the election term, call it self.term"
