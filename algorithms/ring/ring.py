"""Ring: one message collects all ids on a unidirectional ring, and a second announces the highest.

1. A node that suspects the leader sends an `Election` with its own id to its successor.
2. Every other node appends its id, and passes the message on.
3. Back at its origin, the list names all live nodes. It goes round again as `Coordinator`.
4. Every node elects the highest id of the list, and the origin removes the message.

References: A. Tanenbaum, Distributed Operating Systems; Tanenbaum and van Steen, Distributed
Systems.
"""

from algorithms.model import *


class Election(Message, frozen=True):
    """These are the nodes that the message has visited."""

    origin: Id  # the initiator
    ids: tuple[Id, ...]


class Coordinator(Announcement, frozen=True):
    """The highest of these nodes leads."""

    origin: Id
    ids: tuple[Id, ...]


class Ring(Node):
    # From `Node`: an initiator gets `on_start`, a message `X` goes to `on_x`, and `elect` records
    # the leader. `NEXT` is the next live node. After a crash, whoever notices it is an initiator
    messages = (Election, Coordinator)

    def on_start(self) -> None:
        """Start an election (step 1). If several nodes do, all find the same maximum."""
        self.send(NEXT, Election(self.id, (self.id,)))

    def on_election(self, port: Port, msg: Election) -> None:
        """Append this node's id (step 2), or announce a list that has come back (step 3)."""
        if self.id not in msg.ids:
            self.send(NEXT, Election(msg.origin, (*msg.ids, self.id)))
        else:
            self.send(NEXT, Coordinator(msg.origin, msg.ids))

    def on_coordinator(self, port: Port, msg: Coordinator) -> None:
        """Elect the highest id, and pass the result on until it is back at its origin (step 4)."""
        self.elect(max(msg.ids))
        if msg.origin != self.id:
            self.send(NEXT, msg)

    # -- recovery ----------------------------------------------------------------------------------

    # Beyond the model: after a crash, a message is lost with the node that held it, or circles
    # because its origin is gone. `algorithms/reelection.py` then starts the election again.
    #
    # Deviation: the textbook's node skips a dead successor when a send fails. Here the suite takes
    # dead nodes out of the ring before the election.

    # -- the theorem -------------------------------------------------------------------------------

    # Model: ids are unique, and n is unknown.
    model = Model(
        topology="unidirectional ring", timing="asynchronous", channels="reliable", failures="none"
    )

    # Guarantees: after two laps, all nodes have elected the highest id on the ring.
    #
    # Complexity: 2n messages for each initiator. If all start, the messages carry O(n³) ids.
    # The gate checks these. `Bounds` are the best, mean and worst count if `all` start, or `one`.
    claims = Claims(
        messages=lambda arrangement: _messages(arrangement),
        leader=lambda arrangement: max(arrangement.live_ids),
        depth=lambda arrangement: 2 * len(arrangement.live),
        all=Bounds("2n²"),
        one=Bounds("2n"),
        time="2nδ",
        bits="O(n log n) a message",
        epochs=lambda _: 1,
        source="Tanenbaum 1995",
        best_case=lambda n: (ascending(n), (0,)),
        worst_case=lambda n: (ascending(n), everyone(n)),
    )


def _messages(arrangement: Arrangement) -> dict[str, int]:
    """Count one lap of each message for each initiator."""
    hops = len(arrangement.live) * len(arrangement.initiators)
    return {"Election": hops, "Coordinator": hops}
