"""Itai-Rodeh: on a ring of known size, nodes without ids draw random numbers;
if the highest tie, they draw again.

Every active node draws a number and sends it round in a token that counts its hops. An active node
compares (round, number) of a token with its own: it drops a lower token, becomes passive and
forwards a higher one, and marks an equal one as not clean. After n hops a token is back at its
owner. If it is still clean, its owner leads; otherwise the owner draws again in the next round.
Passive nodes forward, and a node that had not started draws first. Since nodes have no names, the
announcement counts its hops: so each node learns how far up the ring the leader is.

References: A. Itai, M. Rodeh, Symmetry breaking in distributive networks, FOCS 1981; Inf. & Comp.
88(1), 1990; in the form of W. Fokkink and J. Pang, Simplifying Itai-Rodeh leader election for
anonymous rings, ENTCS 128(6), 2005.
"""

from algorithms.model import *


class Token(Message, frozen=True):
    """This number was drawn so many hops behind you."""

    round: int
    number: int
    hop: int
    clean: bool

    @property
    def value(self) -> int | None:
        """Return the number that its sender drew, or None if the sender only forwards it."""
        return self.number if self.hop == 1 else None


class Leader(Announcement, frozen=True):
    """The leader is so many hops behind you."""

    hop: int


class ItaiRodeh(Node):
    label = "Itai–Rodeh"
    messages = (Token, Leader)
    range: int = sides("number of values drawn from")

    def init(self) -> None:
        self.active = True
        self.round = 0
        self.number = 0

    def on_start(self) -> None:
        if self.round == 0:
            self.draw()

    def draw(self) -> None:
        """Enter the next round."""
        self.round += 1
        self.number = self.rng.randint(1, self.range or self.n)
        self.send(NEXT, Token(self.round, self.number, 1, True))

    def on_token(self, port: Port, msg: Token) -> None:
        self.on_start()
        theirs = (msg.round, msg.number)
        mine = (self.round, self.number)
        if self.active and msg.hop == self.n:
            # Its own token is back
            if msg.clean:
                self.elect(0)
                self.send(NEXT, Leader(1))
            else:
                self.draw()
            return
        # A copy of a token may have been round already, if messages are duplicated
        if self.active and (theirs < mine or msg.hop > self.n):
            return
        # A node stays active only beside its equals, and marks their tokens
        tied = self.active and theirs == mine
        self.active = tied
        self.send(NEXT, Token(*theirs, msg.hop + 1, msg.clean and not tied))

    def on_leader(self, port: Port, msg: Leader) -> None:
        # Deviation: the announcement was added here.
        if msg.hop < self.n:
            self.elect(msg.hop)
            self.send(NEXT, Leader(msg.hop + 1))

    # -- recovery ----------------------------------------------------------------------------------

    # Beyond the model: after a crash, a token is lost and its owner waits forever, or the token
    # circles. The election has to start again on the ring of the survivors, whose size is then
    # known as well.

    # -- the theorem -------------------------------------------------------------------------------

    # Model: nodes have no ids, but know n.
    model = Model(
        topology="unidirectional ring",
        timing="asynchronous",
        channels="reliable FIFO",
        failures="none",
        identity="anonymous",
        knows=("n",),
    )

    # Guarantees: exactly one leader. The election finishes with probability 1 if `range` is at
    # least 2.
    #
    # Complexity: the same for any initiators, and there is no worst case. The mean is for numbers
    # up to n. The hops that it takes to wake the winner add to the time.
    claims = Claims(
        messages=lambda arrangement: _messages(arrangement),
        leader=lambda arrangement: _leader(arrangement),
        depth=lambda arrangement: _depth(arrangement),
        drawn=Token,
        all=Bounds("3n−1", Formula("n·Hₙ + O(n)", lambda n, a: _mean(n, a)), "∞"),
        time="nδ a round, and nδ to announce",
        epochs=lambda _: 1,
        bits="O(log n) a message",
        source="Itai, Rodeh 1981",
    )


def _replay_draws(arrangement: Arrangement) -> tuple[int, int, int]:
    """Compute the hops of all tokens, the rounds, and the winner's place.

    A token travels to the next higher draw, or round the ring.
    """
    live = arrangement.live
    active = list(range(len(live)))
    hops = 0
    rounds = 0
    while rounds == 0 or len(active) > 1:
        numbers = [0] * len(live)
        for place in active:
            numbers[place] = arrangement.draws[live[place]][rounds]
        hops += sum(hops_to_higher(numbers, place) for place in active)
        highest = max(numbers)
        active = [place for place in active if numbers[place] == highest]
        rounds += 1
    return hops, rounds, active[0]


def _messages(arrangement: Arrangement) -> dict[str, int]:
    hops, _, _ = _replay_draws(arrangement)
    return {"Token": hops, "Leader": len(arrangement.live)}


def _leader(arrangement: Arrangement) -> Id:
    _, _, winner = _replay_draws(arrangement)
    return arrangement.ring[winner]


def _depth(arrangement: Arrangement) -> int:
    """Add the hops that wake the winner, its token's laps, and one of the announcement."""
    _, rounds, winner = _replay_draws(arrangement)
    return arrangement.hops_to_wake(winner) + len(arrangement.live) * (rounds + 1)


def _mean(n: int, a: int) -> float:
    """Compute the mean count by recursion over the number of active nodes.

    A token of k active nodes crosses some gaps of n/k hops; then the j that tie draw again.
    """
    # Too slow to compute
    if a > 1000:
        return float("nan")
    # The sum of (v/a)^d over all v < a, by d
    powers = []
    for d in range(a + 1):
        powers.append(sum((v / a) ** d for v in range(a)))
    # How often a token goes round, by k
    mean = [0.0, 0.0]
    crossed = 1.0
    for k in range(2, a + 1):
        crossed += (powers[k - 1] + 1) / a
        # (k choose j)/a^j
        tied = 1.0
        again = 0.0
        for j in range(1, k):
            tied *= (k - j + 1) / j / a
            again += tied * powers[k - j] * mean[j]
        # All k tie with probability a^(1 - k)
        mean.append((crossed + again) / (1 - a ** (1 - k)))
    return a * mean[a] + a
