"""Echo with extinction: every initiator floods a wave with its id,
and higher waves replace lower ones; on any graph.

A node takes part only in the highest wave that it has seen. The neighbour that it first got the
wave from is its father. The node forwards the wave over all other links, and sends it back to the
father once it has come from every neighbour: this is the echo. So only the highest wave comes back
to its initiator, which leads and floods an announcement.

References: G. Tel, Introduction to Distributed Algorithms, 2nd ed., 2000, ch. 7.3; the echo is
E. Chang's, Echo algorithms, IEEE Trans. Software Eng. SE-8(4), 1982.
"""

from algorithms.model import *


class Token(Message, frozen=True):
    """This is the wave of this id, or its echo."""

    id: Id


class Leader(Announcement, frozen=True):
    """The election is over."""

    id: Id


class EchoExtinction(Node):
    label = "Echo with extinction"
    messages = (Token, Leader)

    def init(self) -> None:
        # The highest wave that this node has seen, and the neighbour that it first came from
        self.wave: Id = 0
        self.father: Port | None = None
        # From how many neighbours it has come
        self.heard = 0

    def on_start(self) -> None:
        self.wave = self.id
        self.broadcast(Token(self.id))

    def on_token(self, port: Port, msg: Token) -> None:
        # Deviation: the highest id wins, not the lowest.
        if msg.id > self.wave:
            self.wave = msg.id
            self.father = port
            self.heard = 0
            self.send_on(port, msg)
        if msg.id == self.wave:
            self.heard += 1
            if self.heard == len(self.ports):
                self.echo(msg)

    def echo(self, msg: Token) -> None:
        """Echo a wave that came from every neighbour, or lead if it began here."""
        if self.father is not None:
            self.send(self.father, msg)
        else:
            self.elect(self.id)
            self.broadcast(Leader(self.id))

    def send_on(self, port: Port, msg: Message) -> None:
        """Send `msg` over all links except the one that it came over."""
        for other in self.ports:
            if other != port:
                self.send(other, msg)

    def on_leader(self, port: Port, msg: Leader) -> None:
        # Deviation: the announcement does not go back to the neighbour that it first came from.
        if self.leader is None:
            self.elect(msg.id)
            self.send_on(port, msg)

    # -- recovery ----------------------------------------------------------------------------------

    # Beyond the model: after a crash, the echo never comes back. The election has to start again on
    # the graph of the survivors, which must be connected.

    # -- the theorem -------------------------------------------------------------------------------

    # Model: the graph is connected, and ids are unique. A node knows neither n nor the ids of its
    # neighbours.
    model = Model(topology="any", timing="asynchronous", channels="reliable", failures="none")

    # Guarantees: in every schedule, the election finishes with exactly one leader: the highest
    # initiator.
    #
    # Complexity: a wave crosses each of m links once in each direction: 2m messages for the
    # highest, and at most 2m for each other initiator. With random ids, a node joins at most Hₙ
    # waves on average, which makes 2mHₙ. The announcement costs 2m − n + 1. The time counts from
    # the start of the highest initiator.
    claims = Claims(
        messages=lambda arrangement: {"Leader": 2 * arrangement.edges - len(arrangement.live) + 1},
        ranges=lambda arrangement: _ranges(arrangement),
        leader=lambda arrangement: max(arrangement.initiator_ids),
        all=Bounds("≈ 6m", "≤ 2m(Hₙ + 1)", "≤ 2m(n + 1)"),
        one=Bounds("4m − n + 1"),
        time="≤ 3Dδ",
        epochs=lambda _: 1,
        bits="O(log n) a message",
        source="Chang 1982, Tel 2000",
    )


def _ranges(arrangement: Arrangement) -> dict[str, range]:
    """Bound the tokens: the highest wave floods the graph; any other sends at least one."""
    wave = 2 * arrangement.edges
    others = len(arrangement.initiators) - 1
    return {"Token": range(wave + others, wave + others * wave + 1)}
