"""Give the algorithms their old names, and let a subclass override a method under its old name.

Classes are adapted when they are created, so a built-in algorithm pays nothing for a message.
"""

import sys
from collections.abc import Callable, Mapping
from functools import partial
from importlib import import_module
from operator import attrgetter
from typing import Any

from algorithms.model import Node
from algorithms.quorum.raft import Appended, Raft

RENAMED = {
    "bully": {"begin": "_hold_election", "adopt": "_enter_epoch"},
    "lamport": {"join": "_send_candidacy", "freeze": "_freeze_stamp"},
    "raft": {
        "stand": "_campaign",
        "count": "_count_votes",
        "lead": "_become_leader",
        "wait": "_reset_election_timer",
    },
}


def restore_old_names(catalogue: Mapping[str, type[Node]]) -> None:
    """Add the old names to the algorithms, and adapt their future subclasses."""
    for name, renamed in RENAMED.items():
        algorithm = catalogue[name]
        # Shared, not forwarded: `super().old()` in an override must not call that override
        for old, new in renamed.items():
            setattr(algorithm, old, getattr(algorithm, new))
        on_subclass(algorithm, partial(redirect_to_overrides, renamed))

    on_subclass(Raft, count_heartbeat_replies)
    lamport = catalogue["lamport"]
    on_subclass(lamport, partial(share_clock, lamport))
    carry_clock_by_its_old_name(lamport)
    vars(sys.modules[lamport.__module__])["__getattr__"] = get_lamport_mode


def on_subclass(algorithm: Any, adapt: Callable[[Any], None]) -> None:
    """Call `adapt` with each new subclass, after `Node` has seen what that overrides."""
    earlier = vars(algorithm).get("__init_subclass__")

    def hook(subclass: Any, /) -> None:
        if earlier is None:
            super(algorithm, subclass).__init_subclass__()
        else:
            earlier.__func__(subclass)
        adapt(subclass)

    algorithm.__init_subclass__ = classmethod(hook)


def redirect_to_overrides(renamed: Mapping[str, str], subclass: type[Node]) -> None:
    """Make each new name call what a subclass, or a mixin of it, defines under the old one."""
    for old, new in renamed.items():
        override, *overridden = list_definitions(subclass, old)
        current, *_ = list_definitions(subclass, new)
        # Otherwise it is that override already, or one that was written for the new name
        if current in overridden:
            setattr(subclass, new, override)


def list_definitions(subclass: type[Node], name: str) -> list[object]:
    """List what a class and its bases define under `name`, the one in force first."""
    return [vars(base)[name] for base in subclass.__mro__ if name in vars(base)]


class CountingRaft(Raft):
    """Handles `Appended` like a vote, as Raft used to."""

    claims = Raft.claims
    on_appended: Any = Raft.on_vote


def count_heartbeat_replies(subclass: Any) -> None:
    """Call an override of `count` for `Appended`, too."""
    if subclass.count is Raft._count_votes or issubclass(subclass, CountingRaft):
        return
    # Directly before Raft, where `super()` finds it
    bases = list(subclass.__bases__)
    last = max(place for place, base in enumerate(bases) if issubclass(base, Raft))
    bases.insert(last if bases[last] is Raft else last + 1, CountingRaft)
    subclass.__bases__ = tuple(bases)
    for kind in subclass.messages:
        if kind.__name__ == Appended.__name__:
            subclass._handlers[kind] = subclass.on_appended


def share_clock(lamport: type[Node], subclass: Any) -> None:
    """Keep the logical clock of a subclass in `clock`, where `init` replaces the parameter."""
    # The simulator derives a class of its own, in the name of the algorithm's module
    if subclass.__module__ != lamport.__module__:
        subclass.logical_clock = property(attrgetter("clock"), set_clock)


def carry_clock_by_its_old_name(lamport: Any) -> None:
    """Make `state_for_next_election` name the clock as `share_clock` does, for subclasses."""
    own = lamport.state_for_next_election

    def state_for_next_election(node: Node) -> Any:
        state = own(node)
        if state and isinstance(getattr(type(node), "logical_clock", None), property):
            return {"clock": state["logical_clock"]}
        return state

    lamport.state_for_next_election = state_for_next_election


def set_clock(node: Any, time: int) -> None:
    node.clock = time


def get_lamport_mode(name: str) -> Any:
    """Return a name that has left `lamport.py`; this is that module's `__getattr__`."""
    if name not in ("MODES", "Mode", "Cascade", "Collect", "Clock"):
        raise AttributeError(f"module 'algorithms.complete.lamport' has no attribute {name!r}")
    return getattr(import_module("algorithms._compat.lamport_modes"), name)
