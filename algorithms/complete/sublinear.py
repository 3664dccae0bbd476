"""Sublinear: a few candidates ask random referees, and most nodes never hear of the election;
on a complete graph.

Every node becomes a candidate with probability p and then draws a rank. A candidate sends its rank
to s random referees. A referee answers every candidate that asked it with the highest rank that it
saw. Two candidates almost surely share a referee, so a candidate whose referees saw no higher rank
is the leader, and knows it. All other nodes know only that they are not. No node is elected if
there is no candidate, or if two candidates drew the same highest rank.

References: S. Kutten, G. Pandurangan, D. Peleg, P. Robinson, A. Trehan, Sublinear bounds for
randomized leader election, Theoret. Comput. Sci. 561, 2015.
"""

from math import ceil, log, sqrt

from algorithms.model import *


class Rank(Message, frozen=True):
    """I am a candidate, with this rank."""

    value: int


class Best(Message, frozen=True):
    """This is the highest rank that I saw, or 0 for a tie."""

    value: int


def _candidate_probability(n: int) -> float:
    """Return p, the probability that a node becomes a candidate."""
    return min(1.0, 2 * log(n) / n)


def _referees(n: int) -> int:
    """Return s, the number of referees that a candidate asks."""
    return min(n - 1, ceil(2 * sqrt(n * log(n))))


class Sublinear(Node):
    messages = (Rank, Best)

    def init(self) -> None:
        # Of a candidate; 0 for any other node
        self.rank = 0
        # How many referees answered this candidate
        self.answers = 0
        # The candidates that asked this referee, and their ranks
        self.asked: list[tuple[Port, int]] = []
        self.answered = False
        self.beaten = False

    def on_start(self) -> None:
        # In delta: the skew of the start, and the hop
        self.set_timer("answer", 2)
        if self.rng.random() >= _candidate_probability(self.n):
            self.decline()
            return
        # So many ranks that candidates almost surely draw different ones
        self.rank = self.rng.randint(1, min(self.n**4, 2**62))
        for port in self.rng.sample(self.ports, _referees(self.n)):
            self.send(port, Rank(self.rank))

    def on_rank(self, port: Port, msg: Rank) -> None:
        # A candidate that starts late is not elected
        if self.answered:
            self.send(port, Best(0))
        else:
            self.asked.append((port, msg.value))

    def on_timeout(self, name: str) -> None:
        """End the first round: send the highest rank to every candidate that asked."""
        self.answered = True
        # Deviation: a candidate is also a referee for itself.
        ranks = [self.rank, *(rank for _, rank in self.asked)]
        best = max(ranks)
        # Deviation: a tie elects no node.
        if ranks.count(best) > 1:
            best = 0
        if best != self.rank:
            self.beaten = True
        for port, _ in self.asked:
            self.send(port, Best(best))
        self.conclude()

    def on_best(self, port: Port, msg: Best) -> None:
        self.answers += 1
        if msg.value != self.rank:
            self.beaten = True
        self.conclude()

    def conclude(self) -> None:
        """Lead once all referees have answered, unless one of them saw a higher rank."""
        if self.rank and self.answered and self.answers == _referees(self.n):
            if self.beaten:
                self.decline()
            else:
                self.elect(0)

    # -- recovery ----------------------------------------------------------------------------------

    # Beyond the model: after a crash, no node knows whether the leader crashed, so all elect again.
    # A node that starts late is not elected: referees whose round is over answer 0. A node that
    # comes back after a crash also starts late. If it is the only one to start the next election,
    # and not a candidate, the others never hear of that election.

    # -- the theorem -------------------------------------------------------------------------------

    # Model: a timer of 2δ from the common start ends the first round: one δ for the skew of the
    # start, and one for the hop. The last answer ends the second, so no synchroniser is needed.
    model = Model(
        topology="complete",
        timing="synchronous",
        channels="reliable",
        failures="none",
        identity="anonymous",
        knows=("n",),
        start="all",
        election="implicit",
    )

    # Guarantees: at most one leader: always if s ≥ n − 1 (n ≤ 14), and otherwise except with a
    # probability of about n⁻⁴. There is a leader, except with a probability of about n⁻².
    #
    # Complexity: exactly 2cs messages for c candidates, in two rounds and 2 hops. Here
    # p = 2 ln(n)/n, and s = 2√(n ln n), or n − 1 if that is less. The best case has no leader.
    claims = Claims(
        messages=lambda arrangement: _messages(arrangement),
        drawn=Rank,
        all=Bounds(
            "0",
            Formula(
                "2nps ≈ 8√n·ln^1.5 n", lambda n, a: 2 * a * _candidate_probability(a) * _referees(a)
            ),
            Formula("2ns", lambda n, a: 2 * a * _referees(a)),
        ),
        time="4δ",
        epochs=lambda _: 1,
        bits="O(log n) a message",
        source="Kutten et al. 2015",
    )


def _messages(arrangement: Arrangement) -> dict[str, int]:
    """Count each candidate's requests to s referees, and their answers."""
    # Only candidates draw a rank
    candidates = [draws for draws in arrangement.draws.values() if draws]
    asked = len(candidates) * _referees(len(arrangement.live))
    return {"Rank": asked, "Best": asked}
