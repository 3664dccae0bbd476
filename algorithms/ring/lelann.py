"""LeLann: the highest initiator wins on a unidirectional ring;
each initiator sees the ids of all others first.

Every initiator sends a token with its id all the way round and remembers the highest id that it
forwards. Links are FIFO and every initiator starts before it receives a token, so all other tokens
pass it before its own comes back. The highest id that it has seen by then is the leader. The leader
announces itself to the nodes that did not start; they only forward.

References: G. Le Lann, Distributed systems: towards a formal approach, IFIP Congress 1977.
"""

from algorithms.model import *


class Token(Message, frozen=True):
    """This id competes."""

    id: Id


class Leader(Announcement, frozen=True):
    """The election is over."""

    id: Id


class LeLann(Node):
    label = "LeLann"
    messages = (Token, Leader)

    def init(self) -> None:
        self.highest = 0

    def on_start(self) -> None:
        self.highest = self.id
        self.send(NEXT, Token(self.id))

    def on_token(self, port: Port, msg: Token) -> None:
        if msg.id != self.id:
            self.highest = max(self.highest, msg.id)
            self.send(NEXT, msg)
            return
        # All other tokens have passed by now
        self.elect(self.highest)
        if self.highest == self.id:
            self.send(NEXT, Leader(self.id))

    def on_leader(self, port: Port, msg: Leader) -> None:
        # Deviation: the leader announces itself even if all nodes started, since no node knows that
        # they did.
        if msg.id != self.id:
            self.elect(msg.id)
            self.send(NEXT, msg)

    # -- recovery ----------------------------------------------------------------------------------

    # Beyond the model: after a crash, a token is lost with the node that held it, or circles
    # forever because its owner is gone. The election has to start again on the ring of the
    # survivors. Without FIFO, a token overtakes a higher one, and two nodes lead.

    # -- the theorem -------------------------------------------------------------------------------

    # Model: ids are unique, and n is unknown.
    model = Model(
        topology="unidirectional ring",
        timing="asynchronous",
        channels="reliable FIFO",
        failures="none",
    )

    # Guarantees: in every schedule, the election finishes with exactly one leader: the highest
    # initiator.
    #
    # Complexity: always kn + n messages for k initiators.
    claims = Claims(
        messages=lambda arrangement: _messages(arrangement),
        leader=lambda arrangement: max(arrangement.initiator_ids),
        depth=lambda arrangement: 2 * len(arrangement.live),
        all=Bounds("n² + n"),
        one=Bounds("2n"),
        time="2nδ",
        epochs=lambda _: 1,
        bits="O(log n) a message",
        source="Le Lann 1977",
        best_case=lambda n: (ascending(n), (0,)),
        worst_case=lambda n: (ascending(n), everyone(n)),
    )


def _messages(arrangement: Arrangement) -> dict[str, int]:
    n = len(arrangement.live)
    return {"Token": n * len(arrangement.initiators), "Leader": n}
