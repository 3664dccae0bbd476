"""The model of computation: what a node is, what it may know, and how it touches the world.

An algorithm is a `Node`: a pure state machine that receives events and records effects. It has no
clock, no I/O and no global randomness, so the same class runs on real processes, in simulated time
and through every interleaving. Times are in units of delta, the bound on one hop.

The module of an algorithm imports everything from here; `__all__` is what it needs, and the other
names are for engines, or for Raft's payloads.
"""

from msgspec.structs import replace

from algorithms.effects import (
    NEXT,
    PREVIOUS,
    Announcement,
    CancelTimer,
    Effect,
    Elect,
    Id,
    Key,
    Message,
    Periodic,
    Port,
    Position,
    Save,
    Send,
    SetTimer,
    View,
)
from algorithms.formula import Bounds, Formula, Words, harmonic
from algorithms.node import Node, Replica
from algorithms.parameter import (
    Parameter,
    choice,
    count,
    number,
    parameter,
    per_node,
    sides,
    switch,
)
from algorithms.payload import Payload, PayloadReplica, add_payload, attach_payload
from algorithms.theorem import (
    Arrangement,
    Claims,
    Model,
    NamedVariant,
    Pulse,
    ascending,
    deepen,
    everyone,
    fibonacci,
    hops_to_higher,
    peaks,
)

# What an algorithm's module needs
__all__ = [
    "NEXT",
    "PREVIOUS",
    "Announcement",
    "Arrangement",
    "Bounds",
    "Claims",
    "Formula",
    "Id",
    "Message",
    "Model",
    "NamedVariant",
    "Node",
    "Periodic",
    "Port",
    "Position",
    "Pulse",
    "Replica",
    "Words",
    "ascending",
    "choice",
    "count",
    "deepen",
    "everyone",
    "fibonacci",
    "harmonic",
    "hops_to_higher",
    "number",
    "parameter",
    "peaks",
    "per_node",
    "replace",
    "sides",
    "switch",
]
