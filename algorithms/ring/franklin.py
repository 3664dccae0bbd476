"""Franklin: the highest initiator wins on a bidirectional ring;
in each round only local maxima stay.

Every active node sends its id both ways and waits for one id from each side: those of its nearest
active neighbours. It stays active if both are lower, becomes passive if one is higher, and leads if
it receives its own id. Passive nodes and nodes that did not start only forward. At least half of
the active nodes drop out in each round.

References: W. R. Franklin, On an improved algorithm for decentralized extrema finding in circular
configurations of processors, CACM 25(5), 1982. Deviation: none.
"""

from algorithms.model import *


class Token(Message, frozen=True):
    """This id is active."""

    id: Id


class Leader(Announcement, frozen=True):
    """The election is over."""

    id: Id


class Franklin(Node):
    messages = (Token, Leader)

    def init(self) -> None:
        self.active = False
        # The tokens from each side; one side may be a round ahead
        self.heard: dict[Port, list[Token]] = {port: [] for port in self.ports}

    def on_start(self) -> None:
        self.active = True
        self.broadcast(Token(self.id))

    def on_token(self, port: Port, msg: Token) -> None:
        self.heard[port].append(msg)
        if self.active and all(self.heard.values()):
            neighbours = [heard.pop(0).id for heard in self.heard.values()]
            highest = max(neighbours)
            if highest < self.id:
                self.broadcast(Token(self.id))
            elif highest == self.id:
                self.elect(self.id)
                self.send(NEXT, Leader(self.id))
            else:
                self.active = False
        # Also the tokens that a node kept until it became passive
        if not self.active:
            for side, heard in self.heard.items():
                while heard:
                    self.pass_on(side, heard.pop(0))

    def on_leader(self, port: Port, msg: Leader) -> None:
        if msg.id != self.id:
            self.elect(msg.id)
            self.send(NEXT, msg)

    # -- recovery ----------------------------------------------------------------------------------

    # Beyond the model: after a crash, both neighbours wait forever. The election has to start again
    # on the ring of the survivors. Without FIFO, a token of the next round is mistaken for one of
    # this round.

    # -- the theorem -------------------------------------------------------------------------------

    # Model: ids are unique, and n is unknown.
    model = Model(
        topology="bidirectional ring",
        timing="asynchronous",
        channels="reliable FIFO",
        failures="none",
    )

    # Guarantees: in every schedule, the election finishes with exactly one leader: the highest
    # initiator.
    #
    # Complexity: 2n messages a round, so R rounds take 2nR + n messages and at most n(R + 1)δ. The
    # best case has ascending ids, and the mean is fitted to 4 to 1024 nodes. In the worst case
    # every other id is a peak, and again among the peaks.
    claims = Claims(
        messages=lambda arrangement: _messages(arrangement),
        leader=lambda arrangement: max(arrangement.initiator_ids),
        all=Bounds("5n", "≈ 1.24 n lg n + 3.3n", "2n⌊lg n⌋ + 3n"),
        one=Bounds("3n"),
        time="≤ n(⌊lg n⌋ + 2)δ",
        epochs=lambda _: 1,
        bits="O(log n) a message",
        source="Franklin 1982",
        best_case=lambda n: (ascending(n), everyone(n)),
        worst_case=lambda n: (peaks(n), everyone(n)),
    )


def _messages(arrangement: Arrangement) -> dict[str, int]:
    """Count rounds until one node is left, and one more in which it receives its own id."""
    n = len(arrangement.live)
    active = list(arrangement.initiator_ids)
    rounds = 1
    while len(active) > 1:
        rounds += 1
        after = [*active[1:], active[0]]
        active = [id for k, id in enumerate(active) if active[k - 1] < id > after[k]]
    return {"Token": 2 * n * rounds, "Leader": n}
