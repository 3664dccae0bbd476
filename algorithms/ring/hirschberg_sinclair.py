"""Hirschberg-Sinclair: the highest initiator wins on a bidirectional ring,
by probing twice as far in each phase.

In phase k a candidate sends probes 2^k hops both ways. Initiators drop probes of lower ids; the
node that a probe reaches after its last hop replies. A candidate with two replies enters the next
phase, so only the highest of 2^k + 1 neighbours gets there. A probe that comes back to its sender
has been round the ring: its sender leads. Nodes that did not start forward everything.

References: D. Hirschberg, J. Sinclair, Decentralized extrema-finding in circular configurations of
processors, CACM 23(11), 1980.
"""

from algorithms.model import *


class Probe(Message, frozen=True):
    """Is there a higher id within 2^phase hops?"""

    id: Id
    phase: int
    hop: int


class Reply(Message, frozen=True):
    """There is no higher id that near on this side."""

    id: Id
    phase: int


class Leader(Announcement, frozen=True):
    """The election is over."""

    id: Id


class HirschbergSinclair(Node):
    label = "Hirschberg–Sinclair"
    messages = (Probe, Reply, Leader)

    def init(self) -> None:
        self.candidate = False
        self.phase = 0
        self.replies = 0

    def on_start(self) -> None:
        self.candidate = True
        self.broadcast(Probe(self.id, self.phase, 1))

    def on_probe(self, port: Port, msg: Probe) -> None:
        # The probe has been round the ring; so has the one that went the other way
        if msg.id == self.id and self.leader is None:
            self.elect(self.id)
            self.send(NEXT, Leader(self.id))
        elif msg.id > self.id or not self.candidate:
            if msg.hop < 2**msg.phase:
                self.pass_on(port, Probe(msg.id, msg.phase, msg.hop + 1))
            else:
                self.send(port, Reply(msg.id, msg.phase))

    def on_reply(self, port: Port, msg: Reply) -> None:
        if msg.id != self.id:
            self.pass_on(port, msg)
            return
        self.replies += 1
        if self.replies == 2:
            self.replies = 0
            self.phase += 1
            self.broadcast(Probe(self.id, self.phase, 1))

    def on_leader(self, port: Port, msg: Leader) -> None:
        # Deviation: the announcement, which goes one way round, was added here.
        if msg.id != self.id:
            self.elect(msg.id)
            self.send(NEXT, msg)

    # -- recovery ----------------------------------------------------------------------------------

    # Beyond the model: after a crash, a probe or its reply is lost, and its candidate waits
    # forever. The election has to start again on the ring of the survivors.

    # -- the theorem -------------------------------------------------------------------------------

    # Model: ids are unique, and n is unknown.
    model = Model(
        topology="bidirectional ring", timing="asynchronous", channels="reliable", failures="none"
    )

    # Guarantees: in every schedule, the election finishes with exactly one leader: the highest
    # initiator.
    #
    # Complexity: the best case has ascending ids. The text of the mean is approximate, but its
    # value is an exact sum.
    claims = Claims(
        messages=lambda arrangement: _messages(arrangement),
        leader=lambda arrangement: max(arrangement.initiator_ids),
        all=Bounds(
            "6n + 4·2^⌈lg n⌉ − 8",
            Formula("≈ 3.14 n lg n + 1.3n", lambda n, a: _mean(n, a)),
            "≤ 8n(1+⌈lg n⌉) + n",
        ),
        one=Bounds("4(2^⌈lg n⌉−1) + 3n"),
        time="2(2^⌈lg n⌉ + n − 1)δ",
        epochs=lambda _: 1,
        bits="O(log n) a message",
        source="Hirschberg, Sinclair 1980",
        best_case=lambda n: (ascending(n), everyone(n)),
    )


def _messages(arrangement: Arrangement) -> dict[str, int]:
    """Count probes, which travel 2^phase hops or to a higher initiator, and their replies."""
    n = len(arrangement.live)
    probes = 0
    replies = 0
    ids = [0] * n
    for place in arrangement.starts:
        ids[place] = arrangement.ring[place]
    for place in arrangement.starts:
        sides = [hops_to_higher(ids, place, way) for way in (1, -1)]
        reach = 1
        while reach < min(sides):
            probes += 2 * reach
            replies += 2 * reach
            reach *= 2
        # In the last phase, at least one probe does not get through
        probes += sum(min(reach, side) for side in sides)
        replies += sum(reach for side in sides if reach < side)
    return {"Probe": probes, "Reply": replies, "Leader": n}


def _mean(n: int, a: int) -> float:
    """Sum a node's messages over all phases, weighted by their probability."""
    hops = 0.0
    # How far the node probes, and how far it has seen that no id is higher
    reach = 1
    seen = 0
    while seen < a:
        # A probe makes a hop if its id is the highest of all that the node's probes have met
        met = [seen + 1 + max(seen, hop - 1) for hop in range(1, min(reach, a) + 1)]
        hops += 2 * sum(1 / min(nodes, a) for nodes in met)
        # The replies
        if reach < a:
            hops += 2 * reach / min(reach + seen + 1, a)
        seen = reach
        reach *= 2
    return a * hops + a
