"""Peterson: the highest initiator wins on a unidirectional ring;
ids are compared with each neighbour in turn.

In each phase every active node sends its temporary id to the next active node. In an odd phase, a
node that receives a higher id stays active and takes it over, so an id survives if it beats the id
after it. In an even phase, a node that receives a lower id stays active and keeps its own, so an id
survives if it beats the id before it. All other nodes become passive and, like nodes that did not
start, only forward. A node that receives its own temporary id is the last active one: that id is
the leader.

References: G. Peterson, An O(n log n) unidirectional algorithm for the circular extrema problem,
ACM TOPLAS 4(4), 1982: the second algorithm; the first costs as much as `dolev_klawe_rodeh`.
"""

from algorithms.model import *


class Token(Message, frozen=True):
    """This is the temporary id of the active node before you."""

    id: Id


class Leader(Announcement, frozen=True):
    """The election is over."""

    id: Id


class Peterson(Node):
    messages = (Token, Leader)

    def init(self) -> None:
        self.active = False
        # Whether the phase is odd
        self.odd = True
        # Its temporary id
        self.value = 0

    def on_start(self) -> None:
        self.active = True
        self.value = self.id
        self.send(NEXT, Token(self.id))

    def on_token(self, port: Port, msg: Token) -> None:
        if not self.active:
            self.send(NEXT, msg)
            return
        # Deviation: the election ends when a temporary id comes back to its holder, not when any
        # node meets its own first id, which would leave messages in flight.
        if msg.id == self.value:
            self.elect(msg.id)
            self.send(NEXT, Leader(msg.id))
            return
        # A higher id lets this node stay in an odd phase, and a lower one in an even phase
        higher = msg.id > self.value
        if higher == self.odd:
            self.odd = not self.odd
            self.value = max(self.value, msg.id)
            self.send(NEXT, Token(self.value))
        else:
            self.active = False

    def on_leader(self, port: Port, msg: Leader) -> None:
        # Deviation: the announcement was added here.
        if self.leader is None:
            self.elect(msg.id)
            self.send(NEXT, msg)

    # -- recovery ----------------------------------------------------------------------------------

    # Beyond the model: after a crash, the next active node waits forever. The election has to start
    # again on the ring of the survivors. Without FIFO, tokens of different phases are mistaken for
    # each other.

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
    # Complexity: n messages a phase, so p phases take np + n messages and at most n(p + 1)δ. Two
    # phases leave at most as many active nodes as the first one removed, so their number falls at
    # least as fast as the Fibonacci numbers F: at worst, p is about 1.44 lg n. The best case has
    # ascending ids, and the mean is fitted to 4 to 1024 nodes.
    claims = Claims(
        messages=lambda arrangement: _contract(arrangement)[0],
        leader=lambda arrangement: max(arrangement.initiator_ids),
        depth=lambda arrangement: _contract(arrangement)[1],
        all=Bounds(
            "3n",
            "≈ 0.86 n lg n + 2.1n",
            Formula("n·max{p: F(p+1) ≤ n} + n", lambda n, a: a * (_max_phases(a) + 1)),
        ),
        one=Bounds("2n"),
        time="≤ (1.44 n lg n + 2n)δ",
        epochs=lambda _: 1,
        bits="O(log n) a message",
        source="Peterson 1982",
        best_case=lambda n: (ascending(n), everyone(n)),
        worst_case=lambda n: (_worst_ring(n), everyone(n)),
    )


def _contract(arrangement: Arrangement) -> tuple[dict[str, int], int]:
    """Compute the counts and the causal depth of an election.

    There are phases until one node is left, one more to receive its own id, and the announcement.
    """
    n = len(arrangement.live)
    # The active nodes, and their temporary ids
    places = list(arrangement.starts)
    ids = [arrangement.ring[place] for place in places]
    depth = dict.fromkeys(places, 0)
    phases = 0
    while len(places) > 1:
        phases += 1
        odd = phases % 2 == 1
        depth = deepen(depth, places, n)
        stay = [k for k, id in enumerate(ids) if (ids[k - 1] > id) == odd]
        places = [places[k] for k in stay]
        ids = [max(ids[k], ids[k - 1]) for k in stay]
    (winner,) = places
    return {"Token": n * (phases + 1), "Leader": n}, depth[winner] + 2 * n


def _max_phases(n: int) -> int:
    """Return the most phases that n nodes can need."""
    return next(p for p in range(n + 1) if fibonacci(p + 2) > n)


def _worst_ring(n: int) -> tuple[Id, ...]:
    """Build the ring with the most phases, backwards from the last two ids.

    Before each phase, add the fewest lower ids that let all survivors win.
    """
    ids = [n, n - 1] if n > 1 else [n]
    for phase in range(_max_phases(n) - 2, 0, -1):
        survivors = ids
        ids = []
        for k, survivor in enumerate(survivors):
            # The highest id that is not used yet: k of `ids` are survivors
            lower = n - len(survivors) - len(ids) + k
            if phase % 2 == 1:
                # It has to beat the id after it
                ids.append(survivor)
                if survivor < survivors[(k + 1) % len(survivors)]:
                    ids.append(lower)
            else:
                # It has to beat the id before it
                if survivor < survivors[k - 1]:
                    ids.append(lower)
                ids.append(survivor)
    unused = range(1, n - len(ids) + 1)
    return (*ids[:-1], *unused, ids[-1])
