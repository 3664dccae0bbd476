"""Randomized: every node of a complete graph draws a number, and the highest number wins.

1. In each round, every active node draws a number and sends it to all others.
2. A node waits until it has the numbers of all active nodes.
3. A single highest number wins. All nodes have the same numbers, so no announcement is needed.
4. If several nodes drew it, only they stay active, and the next round begins.

References: folklore. Deviation: none.
"""

from algorithms.model import *


class Draw(Message, frozen=True):
    """This is my number in this round."""

    round: int
    value: int


class Randomized(Node):
    # From `Node`: an initiator gets `on_start`, a message `X` goes to `on_x`, and `elect` records
    # the leader
    messages = (Draw,)
    # R in the theorem, like the sides of a die. With the default, n, four of ten elections begin
    # with a tie, so `make bench` and `run` take the `measured` value
    range: int = sides("number of values drawn from", measured="1000000000")
    redraw: str = choice("tied", "all", meaning="which nodes draw again after a tie")

    def init(self) -> None:
        self.round = 0
        # The nodes that can still win; a port is the id of the node behind it
        self.active = {self.id, *self.ports}
        # The numbers by round and node, since a sender may be in a later round than this node
        self.draws: dict[int, dict[Port, int]] = {}

    def on_start(self) -> None:
        """Enter the first round, at most once."""
        if self.round == 0:
            self.draw()

    def draw(self) -> None:
        """Enter the next round, and send a number if this node is still active (step 1)."""
        self.round += 1
        if self.id in self.active:
            # From 1 to n, unless `range` is given
            value = self.rng.randint(1, self.range or self.n)
            self.draws.setdefault(self.round, {})[self.id] = value
            self.broadcast(Draw(self.round, value))

    def on_draw(self, port: Port, msg: Draw) -> None:
        """Note a number, and decide each round that is complete."""
        # A node that is no initiator joins with the first number that reaches it
        self.on_start()
        self.draws.setdefault(msg.round, {})[port] = msg.value

        # Step 2. It is a loop because the numbers of the next round may all be here already
        while len(self.draws.get(self.round, {})) == len(self.active):
            drawn = self.draws[self.round]
            highest = max(drawn.values())
            tied = {node for node, value in drawn.items() if value == highest}
            # Step 3
            if len(tied) == 1:
                self.elect(tied.pop())
                return
            # Step 4. With `redraw=all`, every node stays active
            if self.redraw == "tied":
                self.active = tied
            self.draw()

    # -- recovery ----------------------------------------------------------------------------------

    # Beyond the model: a node waits forever for a number that was lost, or whose sender crashed.
    # After a crash, `algorithms/reelection.py` starts the election again.

    # -- the theorem -------------------------------------------------------------------------------

    # Model: ids only label the links, and any nodes may start.
    model = Model("complete", "asynchronous", "reliable", "none", knows=("n", "neighbours"))

    # Guarantees: exactly one leader. With R ≥ 2 values, the election ends with probability 1.
    #
    # Complexity: n − 1 messages for each draw. If only tied nodes draw again, the mean is
    # n(n − 1)R/(R − 1); the means below are for R = n. Waking a node takes one δ more.
    # The gate checks these. `Bounds` are the best, mean and worst count if `all` start, or `one`.
    claims = Claims(
        messages=lambda arrangement: _messages(arrangement),
        leader=lambda arrangement: _leader(arrangement),
        drawn=Draw,
        all=Bounds("n(n−1)", Formula("n²", lambda n, live: live * live if live > 1 else 0), "∞"),
        time="δ a round, 1.4 to 2 rounds",
        epochs=lambda _: 1,
        bits="O(log n) a message",
        source="folklore",
        corollary=lambda it: _with_range(it["range"]) if set(it) == {"range"} else None,
    )


def _with_range(values: int) -> Claims:
    """Bound the counts if nodes draw from so many values."""
    mean = Formula("n(n−1)R/(R−1)", lambda n, live: live * (live - 1) * values / (values - 1))
    return Claims(all=Bounds("n(n−1)", mean, "∞"))


def _replay_draws(arrangement: Arrangement) -> tuple[int, Position]:
    """Return the number of draws, and the winner."""
    active = list(arrangement.live)
    made = dict.fromkeys(active, 0)
    while True:
        drawn = {p: arrangement.draws[p][made[p]] for p in active}
        for p in active:
            made[p] += 1
        highest = max(drawn.values())
        tied = [p for p in active if drawn[p] == highest]
        if len(tied) == 1:
            return sum(made.values()), tied[0]
        if arrangement.parameters["redraw"] == "tied":
            active = tied


def _messages(arrangement: Arrangement) -> dict[str, int]:
    """Count n - 1 messages per active node and round."""
    draws, _ = _replay_draws(arrangement)
    return {"Draw": draws * (len(arrangement.live) - 1)}


def _leader(arrangement: Arrangement) -> Id:
    _, winner = _replay_draws(arrangement)
    return arrangement.ids[winner]
