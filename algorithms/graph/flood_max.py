"""FloodMax: every node tells its neighbours the highest id it knows,
for as many rounds as the graph's diameter.

In each round a node sends the highest id that it has seen over all its links, and waits for its
neighbours' messages of that round. After D rounds (D is the diameter, the most hops between two
nodes) every node has seen the highest id of all: no announcement is needed. A node that had not
started joins with the first message that reaches it.

References: N. Lynch, Distributed Algorithms, 1996, sec. 4.1.2.
"""

from algorithms.model import *


class Flood(Message, frozen=True):
    """This is the highest id that I know in this round."""

    round: int
    id: Id


class FloodMax(Node):
    label = "FloodMax"
    messages = (Flood,)

    def init(self) -> None:
        self.round = 0
        self.highest = self.id
        # What the neighbours sent in each round; they may be a round ahead
        self.heard: dict[int, list[Id]] = {}

    def on_start(self) -> None:
        if self.round == 0:
            self.flood()

    def flood(self) -> None:
        """Enter the next round."""
        self.round += 1
        self.broadcast(Flood(self.round, self.highest))

    def on_flood(self, port: Port, msg: Flood) -> None:
        # Deviation: a node knows that a round is over by counting messages, one from each
        # neighbour. The original is synchronous, and does not cover nodes that have not started.
        # The optimised version (4.1.3), in which a node with nothing new is silent, would not work
        # here: without synchrony, silence looks like delay.
        self.on_start()
        self.heard.setdefault(msg.round, []).append(msg.id)
        while len(self.heard.get(self.round, ())) == len(self.ports):
            self.highest = max(self.highest, *self.heard.pop(self.round))
            if self.round == self.view.diameter:
                self.elect(self.highest)
                return
            self.flood()

    # -- recovery ----------------------------------------------------------------------------------

    # Beyond the model: after a crash, the neighbours wait forever. The election has to start again
    # on the graph of the survivors, which must be connected, and whose diameter is then known.

    # -- the theorem -------------------------------------------------------------------------------

    # Model: the graph is connected, and ids are unique. A node knows the diameter D, but not the
    # ids of its neighbours.
    model = Model(
        topology="any",
        timing="asynchronous",
        channels="reliable",
        failures="none",
        knows=("diameter",),
    )

    # Guarantees: in every schedule, the election finishes with exactly one leader: the highest id.
    #
    # Complexity: exactly 2mD messages on m links, for any initiators.
    claims = Claims(
        messages=lambda arrangement: _messages(arrangement),
        leader=lambda arrangement: max(arrangement.live_ids),
        all=Bounds("2mD"),
        time="Dδ, or up to 2Dδ if one starts",
        epochs=lambda _: 1,
        bits="O(log n) a message",
        source="Lynch 1996",
    )


def _messages(arrangement: Arrangement) -> dict[str, int]:
    """Count one message per link, direction and round."""
    return {"Flood": 2 * arrangement.edges * arrangement.diameter}
