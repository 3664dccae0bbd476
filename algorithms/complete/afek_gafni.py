"""Afek-Gafni: candidates capture other nodes one by one, and the one with most nodes prevails;
on a complete graph.

A candidate asks its neighbours in turn, starting at a random link; each one that accepts raises its
level by 1. A node ignores a request whose (level, id) is below the highest that it has seen, and
that candidate is stuck. A node without an owner accepts, unless it is itself a candidate that is
ahead. A node with an owner asks the owner first: if the owner is ahead it stays silent, otherwise
it gives up its candidacy and yields. A candidate that has captured all others leads.

References: Y. Afek, E. Gafni, Time and message bounds for election in synchronous and asynchronous
complete networks, SIAM J. Comput. 20(2), 1991, the asynchronous one with O(n log n) messages.
"""

from algorithms.model import *


class Capture(Message, frozen=True):
    """Be mine."""

    level: int
    id: Id


class Ask(Capture, frozen=True):
    """This candidate wants me."""


class Yield(Capture, frozen=True):
    """That candidate may have you."""


class Accept(Message, frozen=True):
    """I am yours."""


class Leader(Announcement, frozen=True):
    """The election is over."""

    id: Id


class AfekGafni(Node):
    label = "Afek–Gafni"
    messages = (Capture, Ask, Yield, Accept, Leader)

    def init(self) -> None:
        self.level = 0
        # The link to the node that it captures first
        self.first = 0
        # As a candidate
        self.alive = False
        # (level, id) of the captures seen
        self.highest = (-1, 0)
        self.owner: Port | None = None
        # The link that the highest capture came over
        self.asking: Port = 0

    def on_start(self) -> None:
        # Deviation: the first link is random. Of all candidates that begin with the same node, all
        # but one are stuck there, so the n log n would never show.
        self.alive = True
        self.highest = (0, self.id)
        self.first = self.rng.randrange(len(self.ports))
        self.capture()

    def capture(self) -> None:
        """Try to capture the next node."""
        next_one = (self.first + self.level) % len(self.ports)
        self.send(self.ports[next_one], Capture(self.level, self.id))

    def on_capture(self, port: Port, msg: Capture) -> None:
        if (msg.level, msg.id) < self.highest:
            return
        self.highest = (msg.level, msg.id)
        self.asking = port
        if self.owner is not None:
            self.send(self.owner, Ask(msg.level, msg.id))
        elif self.gives_way(msg.level, msg.id):
            self.accept()

    def gives_way(self, level: int, id: Id) -> bool:
        """Give up this node's own candidacy, unless it is ahead of (level, id).

        Returns whether it gave way.
        """
        if self.alive and (level, id) < (self.level, self.id):
            return False
        self.alive = False
        return True

    def accept(self) -> None:
        """Join the candidate with the highest request so far."""
        self.owner = self.asking
        self.send(self.owner, Accept())

    def on_ask(self, port: Port, msg: Ask) -> None:
        if self.gives_way(msg.level, msg.id):
            self.send(port, Yield(msg.level, msg.id))

    def on_yield(self, port: Port, msg: Yield) -> None:
        # A higher candidate may have asked meanwhile
        if (msg.level, msg.id) == self.highest:
            self.accept()

    def on_accept(self, port: Port, msg: Accept) -> None:
        if not self.alive:
            return
        self.level += 1
        if self.level < len(self.ports):
            self.capture()
        else:
            self.elect(self.id)
            self.broadcast(Leader(self.id))

    def on_leader(self, port: Port, msg: Leader) -> None:
        # Deviation: the announcement was added here.
        self.elect(msg.id)

    # -- recovery ----------------------------------------------------------------------------------

    # Beyond the model: a candidate that waits for a crashed node waits forever, unless the election
    # starts again.

    # -- the theorem -------------------------------------------------------------------------------

    # Model: ids are unique. A node knows n through its ports, but not the ids of its neighbours.
    model = Model(topology="complete", timing="asynchronous", channels="reliable", failures="none")

    # Guarantees: in every schedule, the election finishes with exactly one leader. It is an
    # initiator, but the schedule decides which.
    #
    # Complexity: the first k nodes of candidates that reach level k are disjoint, so at most
    # n/(k + 1) get there, and the sum of n/k over all k < n bounds the captures. In the best case,
    # one candidate is faster than all others. If one node starts, the election takes 2n − 1 hops.
    # `Accept` has only O(1) bits.
    claims = Claims(
        messages=lambda arrangement: {"Leader": len(arrangement.live) - 1},
        ranges=lambda arrangement: _ranges(arrangement),
        all=Bounds(
            "4(n−1)", "O(n log n)", Formula("≤ 4n·Hₙ + n", lambda n, a: a + 4 * a * harmonic(a))
        ),
        one=Bounds("3(n−1)"),
        time="O(n)δ",
        epochs=lambda _: 1,
        bits="O(log n) a message",
        source="Afek, Gafni 1991",
        best_case=lambda n: (ascending(n), (0,)),
    )


def _ranges(arrangement: Arrangement) -> dict[str, range]:
    """Bound the counts: every initiator tries, and every loser is captured at least once."""
    n = len(arrangement.live)
    starts = len(arrangement.initiators)
    # At most n/k candidates reach level k
    most = sum(min(starts, n // k) for k in range(1, n))
    again = range(most - n + 2)
    return {
        "Capture": range(n + starts - 2, most + 1),
        "Accept": range(n - 1, most + 1),
        "Ask": again,
        "Yield": again,
    }
