"""Chang-Roberts: ids travel round a unidirectional ring, and only the highest completes the lap.

1. An initiator becomes a participant, and sends its id to its successor.
2. A node forwards an id that is higher than its own.
3. It discards a lower id. If it is not a participant yet, it sends its own instead.
4. A node whose id comes back has beaten all others. Its announcement goes round once.

In the variant `relay`, only initiators compete, and the other nodes forward every id.

References: E. Chang, R. Roberts, An improved algorithm for decentralized extrema-finding in
circular configurations of processes, CACM 22(5), 1979; relay: G. Tel, Introduction to Distributed
Algorithms. Deviation: none.
"""

from algorithms.model import *


class Election(Message, frozen=True):
    """This is the highest id met so far."""

    id: Id


class Leader(Announcement, frozen=True):
    """The election is over, and this node leads."""

    id: Id


class ChangRoberts(Node):
    # From `Node`: an initiator gets `on_start`, a message `X` goes to `on_x`, and `elect` records
    # the leader. `NEXT` is the next live node
    label = "Chang–Roberts"
    messages = (Election, Leader)
    variant: str = choice("wake", "relay", meaning="whether a node that is woken competes")

    def init(self) -> None:
        # It is never cleared, because each election starts with `init`
        self.participant = False

    def on_start(self) -> None:
        """Send this node's id round the ring, at most once (step 1)."""
        if not self.participant:
            self.participant = True
            self.send(NEXT, Election(self.id))

    def on_election(self, port: Port, msg: Election) -> None:
        """Compare the id that arrives with this node's own."""
        if msg.id == self.id:
            # Step 4: no node has discarded it
            self.elect(self.id)
            self.send(NEXT, Leader(self.id))
        elif msg.id > self.id or self.relays:
            # Step 2. This node has lost. In `wake`, it must not send its own id later
            if self.variant == "wake":
                self.participant = True
            self.send(NEXT, msg)
        elif not self.participant:
            # Step 3: its own id replaces the lower one, which a participant just discards
            self.on_start()

    def on_leader(self, port: Port, msg: Leader) -> None:
        """Follow the winner, and pass its announcement on until it is back there (step 4)."""
        if msg.id != self.id:
            self.elect(msg.id)
            self.send(NEXT, msg)

    @property
    def relays(self) -> bool:
        """Return whether this node also forwards lower ids, because it does not compete."""
        return self.variant == "relay" and not self.participant

    # -- recovery ----------------------------------------------------------------------------------

    # Beyond the model: after a crash, an id is lost with the node that held it, or circles forever
    # because its owner is gone. `algorithms/reelection.py` then starts the election again, on the
    # ring of the survivors.

    # -- the theorem -------------------------------------------------------------------------------

    # Model: ids are unique, and n is unknown.
    model = Model(
        topology="unidirectional ring", timing="asynchronous", channels="reliable", failures="none"
    )

    # Guarantees: every schedule ends with exactly one leader: the highest id (wake), or the highest
    # initiator (relay).
    #
    # Complexity: if all start, ids that ascend in the direction of travel are the best case, and
    # descending ones the worst. If one starts, d hops before the highest id, it takes d + 2n
    # messages (wake) or 2n (relay), one after the other.
    # The gate checks these. `Bounds` are the best, mean and worst count if `all` start, or `one`.
    claims = Claims(
        messages=lambda arrangement: _messages(arrangement),
        leader=lambda arrangement: _leader(arrangement),
        depth=lambda arrangement: _depth(arrangement),
        all=Bounds("3n−1", "n·Hₙ + n", "n(n+1)/2 + n"),
        one=Bounds("2n", "(5n−1)/2", "3n−1"),
        time="2nδ, or up to 3nδ if one starts",
        epochs=lambda _: 1,
        bits="O(log n) a message",
        source="Chang, Roberts 1979",
        best_case=lambda n: (ascending(n), everyone(n)),
        worst_case=lambda n: (ascending(n)[::-1], everyone(n)),
    )


def _senders(arrangement: Arrangement) -> list[int]:
    """List the places on the live ring that ever send a token of their own.

    Initiators do. In the wake variant, so does every node whose id is higher than all ids from the
    last initiator up to it, because the highest of those is the first message that reaches it.
    """
    if arrangement.parameters["variant"] == "relay":
        return list(arrangement.starts)
    ring = arrangement.ring
    starts = set(arrangement.starts)
    first = min(starts)
    senders = []
    highest = 0
    for place in (*range(first, len(ring)), *range(first)):
        if place in starts:
            highest = 0
        if ring[place] > highest:
            highest = ring[place]
            senders.append(place)
    return senders


def _messages(arrangement: Arrangement) -> dict[str, int]:
    """Count each token's hops to the first competitor with a higher id, or round the ring."""
    ring = arrangement.ring
    senders = _senders(arrangement)
    competing = list(ring)
    if arrangement.parameters["variant"] == "relay":
        competing = [0] * len(ring)
        for place in senders:
            competing[place] = ring[place]
    hops = sum(hops_to_higher(competing, place) for place in senders)
    return {"Election": hops, "Leader": len(ring)}


def _leader(arrangement: Arrangement) -> Id:
    return max(arrangement.ring[place] for place in _senders(arrangement))


def _depth(arrangement: Arrangement) -> int:
    """Add the hops that wake the winner, a lap of its token and one of the announcement."""
    ring = arrangement.ring
    winner = ring.index(_leader(arrangement))
    return arrangement.hops_to_wake(winner) + 2 * len(ring)
