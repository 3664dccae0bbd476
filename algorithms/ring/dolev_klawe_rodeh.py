"""Dolev-Klawe-Rodeh: only local maxima stay, as in Franklin's election,
but ids move along a unidirectional ring.

Every active node holds a temporary id t, sends it (`One`) and forwards the id u that it receives to
the next active node (`Two`). It then knows three ids: t, u, and w, the id of the active node before
that. If u is the highest of the three, the node stays active and takes u as its temporary id;
otherwise it becomes passive. Passive nodes and nodes that did not start only forward. A node that
receives its own t is the last active one: t, usually another node's id, is the leader.

References: D. Dolev, M. Klawe, M. Rodeh, An O(n log n) unidirectional distributed algorithm for
extrema finding in a circle, J. Algorithms 3(3), 1982: algorithm A. G. Peterson's first algorithm of
that year sends max(t, u) as `Two`, at the same cost.
"""

from algorithms.model import *


class One(Message, frozen=True):
    """This is the temporary id of the active node before you."""

    id: Id


class Two(One, frozen=True):
    """This is the temporary id of the second active node before you."""


class Leader(Announcement, frozen=True):
    """The election is over."""

    id: Id


class DolevKlaweRodeh(Node):
    label = "Dolev–Klawe–Rodeh"
    messages = (One, Two, Leader)

    def init(self) -> None:
        self.active = False
        # Its temporary id, and that of the active node before it
        self.value = 0
        self.before = 0

    def on_start(self) -> None:
        self.active = True
        self.value = self.id
        self.send(NEXT, One(self.id))

    def on_one(self, port: Port, msg: One) -> None:
        if not self.active:
            self.send(NEXT, msg)
        elif msg.id == self.value:
            self.elect(msg.id)
            self.send(NEXT, Leader(msg.id))
        else:
            self.before = msg.id
            self.send(NEXT, Two(msg.id))

    def on_two(self, port: Port, msg: Two) -> None:
        if not self.active:
            self.send(NEXT, msg)
        elif self.value < self.before > msg.id:
            self.value = self.before
            self.send(NEXT, One(self.value))
        else:
            self.active = False

    def on_leader(self, port: Port, msg: Leader) -> None:
        # Deviation: the announcement was added here.
        if self.leader is None:
            self.elect(msg.id)
            self.send(NEXT, msg)

    # -- recovery ----------------------------------------------------------------------------------

    # Beyond the model: after a crash, the next active node waits forever. The election has to start
    # again on the ring of the survivors. Without FIFO, a `One` of the next round overtakes the
    # `Two` of this round.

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
    # Complexity: 2n messages a round and n in the last, so R rounds take 2n(R − 1) + 2n messages
    # and at most 2nRδ. The best case has ascending ids, and the mean is fitted to 4 to 1024 nodes.
    # In the worst case every other id is a peak, and again among the peaks.
    claims = Claims(
        messages=lambda arrangement: _contract(arrangement)[0],
        leader=lambda arrangement: max(arrangement.initiator_ids),
        depth=lambda arrangement: _contract(arrangement)[1],
        all=Bounds("4n", "≈ 1.24 n lg n + 2.3n", "2n⌊lg n⌋ + 2n"),
        one=Bounds("2n"),
        time="≤ 2n(⌊lg n⌋ + 1)δ",
        epochs=lambda _: 1,
        bits="O(log n) a message",
        source="Dolev, Klawe, Rodeh 1982",
        best_case=lambda n: (ascending(n), everyone(n)),
        worst_case=lambda n: (peaks(n), everyone(n)),
    )


def _contract(arrangement: Arrangement) -> tuple[dict[str, int], int]:
    """Compute the counts and the causal depth of an election.

    There are full rounds until one node is left, one lap of its `One`, and the announcement.
    """
    n = len(arrangement.live)
    # The active nodes, and their temporary ids
    places = list(arrangement.starts)
    ids = [arrangement.ring[place] for place in places]
    depth = dict.fromkeys(places, 0)
    rounds = 0
    while len(places) > 1:
        rounds += 1
        for _ in (One, Two):
            depth = deepen(depth, places, n)
        stay = [k for k, id in enumerate(ids) if id < ids[k - 1] > ids[k - 2]]
        places = [places[k] for k in stay]
        ids = [ids[k - 1] for k in stay]
    (winner,) = places
    counts = {"One": n * (rounds + 1), "Two": n * rounds, "Leader": n}
    return counts, depth[winner] + 2 * n
