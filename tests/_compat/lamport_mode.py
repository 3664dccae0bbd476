"""A mode of Lamport, written for 0.7.0."""

from algorithms.complete.lamport import MODES, Collect, Lamport
from algorithms.model import choice


class Lowest(Collect):
    def on_start(self, node):
        node.clock += 1000 // node.id
        super().on_start(node)


MODES["lowest"] = Lowest()


class OwnMode(Lamport):
    mode = choice("lowest", "clock", meaning="the protocol")
