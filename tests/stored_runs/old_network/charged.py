"""Raft with a property that `charged.gml` spells in another way."""

from election_bench import Raft, per_node


class Charged(Raft):
    battery: float = per_node(100, "the charge")
