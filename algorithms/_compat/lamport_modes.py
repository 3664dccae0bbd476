"""Lamport's modes as the objects of 0.7.0, for programs that derive a mode of their own.

Only such a program loads this module. From then on, `Lamport` obeys what it puts into `MODES`.
"""

from typing import Any

from algorithms.complete.lamport import (
    OBJECTION_TIMEOUT,
    Ack,
    Appoint,
    Coordinator,
    Election,
    Lamport,
    Object,
)
from algorithms.model import Port


class Mode:
    """The handlers of one protocol, which by default do nothing. All state is the node's."""

    def on_start(self, node: Lamport) -> None: ...

    def on_election(self, node: Lamport, port: Port, msg: Election) -> None: ...

    def on_object(self, node: Lamport, port: Port, msg: Object) -> None: ...

    def on_ack(self, node: Lamport) -> None: ...

    def on_appoint(self, node: Lamport) -> None: ...

    def on_timeout(self, node: Lamport) -> None: ...

    def on_coordinator(self, node: Lamport, msg: Coordinator) -> None: ...


class Cascade(Mode):
    """Every objector becomes a candidate, too. A candidate that all others acknowledge leads.

    Each election begins with fresh clocks. If they are zero, the highest initiator wins.
    """

    def on_start(self, node: Lamport) -> None:
        node.tick()
        node._send_candidacy()

    def on_election(self, node: Lamport, port: Port, msg: Election) -> None:
        if node.receive_candidacy(msg):
            node.send(port, Object(node._freeze_stamp(), node.id))
            node._send_candidacy()
        else:
            node.send(port, Ack())

    def on_object(self, node: Lamport, port: Port, msg: Object) -> None:
        node.note_objection(port, msg)
        node.replies += 1

    def on_ack(self, node: Lamport) -> None:
        node.replies += 1
        if node.has_all_replies() and node.best is None:
            node.announce()

    def on_coordinator(self, node: Lamport, msg: Coordinator) -> None:
        node.elect(msg.id)


class Collect(Mode):
    """No objector becomes a candidate. An initiator awaits all replies, and appoints the best.

    Each election begins with fresh clocks. If they are zero, the highest initiator wins.
    """

    def on_start(self, node: Lamport) -> None:
        node.tick()
        node._send_candidacy()

    def on_election(self, node: Lamport, port: Port, msg: Election) -> None:
        outranks = node.receive_candidacy(msg)
        reply = Object(node._freeze_stamp(), node.id) if outranks else Ack()
        node.send(port, reply)

    def on_object(self, node: Lamport, port: Port, msg: Object) -> None:
        node.note_objection(port, msg)
        self.count_reply(node)

    def on_ack(self, node: Lamport) -> None:
        self.count_reply(node)

    def count_reply(self, node: Lamport) -> None:
        """Count a reply. After the last, lead or appoint the best objector."""
        node.replies += 1
        if not node.has_all_replies():
            return
        if node.best is None:
            node.announce()
        else:
            _, _, objector = node.best
            node.send(objector, Appoint())

    def on_appoint(self, node: Lamport) -> None:
        node.announce()

    def on_coordinator(self, node: Lamport, msg: Coordinator) -> None:
        node.elect(msg.id)


class Clock(Mode):
    """Only higher nodes reply, and become candidates. One that hears of none in 2 delta leads.

    A node keeps its clock across elections, and only a crash resets it. It merges the timestamp of
    every message, and stamps `Object` and `Coordinator` with the time at which it sends them.
    """

    def on_start(self, node: Lamport) -> None:
        node.tick()
        self.compete(node)

    def compete(self, node: Lamport) -> None:
        if not node.joined:
            node._send_candidacy()
            node.set_timer("objection", OBJECTION_TIMEOUT)

    def on_election(self, node: Lamport, port: Port, msg: Election) -> None:
        if node.receive_candidacy(msg):
            node.send(port, Object(node.logical_clock, node.id))
            self.compete(node)
        else:
            node.cancel_timer("objection")

    def on_object(self, node: Lamport, port: Port, msg: Object) -> None:
        node.merge(msg.stamp)
        node.cancel_timer("objection")

    def on_timeout(self, node: Lamport) -> None:
        node.tick()
        node.followed = (node.logical_clock, node.id)
        node.announce(node.logical_clock)

    def on_coordinator(self, node: Lamport, msg: Coordinator) -> None:
        node.merge(msg.stamp)
        node.cancel_timer("objection")
        # Two leaders, after late or lost messages, must not follow each other
        if (msg.stamp, msg.id) >= node.followed:
            node.followed = (msg.stamp, msg.id)
            node.elect(msg.id)


MODES = {"cascade": Cascade(), "collect": Collect(), "clock": Clock()}
BUILT_IN = dict(MODES)
# For each handler of a node, how many of its first arguments that of a mode lacks
OMITTED = {
    "on_start": 0,
    "on_election": 0,
    "on_object": 0,
    "on_ack": 2,
    "on_appoint": 2,
    "on_timeout": 1,
    "on_coordinator": 1,
}


def forward_to_users_mode(name: str) -> None:
    """Make a handler of `Lamport` call that of the node's mode, unless the mode is built in."""
    own = getattr(Lamport, name)

    def handler(node: Lamport, *arguments: Any) -> None:
        mode = MODES.get(node.mode)
        if mode is BUILT_IN.get(node.mode):
            own(node, *arguments)
        else:
            getattr(mode, name)(node, *arguments[OMITTED[name] :])

    setattr(Lamport, name, handler)
    for kind, registered in Lamport._handlers.items():
        if registered is own:
            Lamport._handlers[kind] = handler


for event in OMITTED:
    forward_to_users_mode(event)
