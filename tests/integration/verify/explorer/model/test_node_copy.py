"""A copy of a node equals it, keeps its aliasing, and shares nothing that can change."""

from typing import Any

from algorithms.model import Node, View
from bench.verify.explorer.model.canonical_form import freeze
from bench.verify.explorer.model.node_copy import copy_node


class Keeps(Node):
    __slots__ = ("__dict__", "unset")

    def init(self) -> None:
        self.votes = [1]
        self.alias = self.votes
        self.nested = ({"votes": self.votes},)
        self.itself = [self]


def test_a_copy_is_equal_and_independent() -> None:
    node = Keeps(View(1, [2, 3], 3, "seed"))
    before = freeze(node)
    twin: Any = copy_node(node)
    assert freeze(twin) == before
    assert twin.votes is twin.alias is twin.nested[0]["votes"]
    assert twin.itself[0] is twin
    assert not hasattr(twin, "unset")
    twin.votes.append(2)
    twin.ports.append(4)
    twin.send(2, None)
    assert twin.view.ports == [2, 3, 4]
    assert freeze(node) == before != freeze(twin)
