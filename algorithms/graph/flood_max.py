"""FloodMax: every node tells its neighbours the highest id it knows,
for as many rounds as the graph's diameter.

In each round a node sends the highest id that it has seen over all its links, and waits for its
neighbours' messages of that round. After D rounds (D is the diameter, the most hops between two
nodes) every node has seen the highest id of all: no announcement is needed. A node that had not
started joins with the first message that reaches it.

Model        any connected graph · asynchronous · reliable channels · no failures · unique ids,
             those of neighbours unknown · the diameter D known
Guarantees   exactly one leader: the highest id; finishes in every schedule
Messages     Flood(round, id)            "the highest id that I know in this round" O(log n) bits
Complexity   exactly 2mD on m links, for any initiators
             time D delta if all start, at most 2D if one does
Beyond the model   a crash: the neighbours wait forever; the election has to start again on the
             graph of the survivors, which must be connected, and whose diameter is then known
References   N. Lynch, Distributed Algorithms, 1996, sec. 4.1.2. Deviation: a node knows that a
             round is over by counting messages, one from each neighbour; the original is
             synchronous and does not cover nodes that have not started. The optimised version
             (4.1.3), in which a node with nothing new is silent, would not work here: without
             synchrony silence looks like delay.
"""

from algorithms.model import *


class Flood(Message, frozen=True):
    round: int
    id: Id


def _messages(arrangement: Arrangement) -> dict[str, int]:
    """Count one message per link, direction and round."""
    return {"Flood": 2 * arrangement.edges * arrangement.diameter}


class FloodMax(Node):
    label = "FloodMax"
    model = Model(
        topology="any",
        timing="asynchronous",
        channels="reliable",
        failures="none",
        knows=("diameter",),
    )
    messages = (Flood,)
    claims = Claims(
        messages=_messages,
        leader=lambda arrangement: max(arrangement.live_ids),
        all=Bounds("2mD"),
        time="Dδ, or up to 2Dδ if one starts",
        epochs=lambda _: 1,
        bits="O(log n) a message",
        source="Lynch 1996",
    )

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
        self.on_start()
        self.heard.setdefault(msg.round, []).append(msg.id)
        while len(self.heard.get(self.round, ())) == len(self.ports):
            self.highest = max(self.highest, *self.heard.pop(self.round))
            if self.round == self.view.diameter:
                self.elect(self.highest)
                return
            self.flood()
