"""Higham-Przytycka: envelopes travel round a unidirectional ring and drop out when they meet,
until one is left.

An envelope carries a label (an id), a round and a count of hops. Every node sends one with its own
id and remembers the last envelope that it sent. An envelope of the same round as that one is
dropped if its label is higher (odd rounds) or lower (even rounds). An envelope moves up to the next
round if it wins in an odd round or has travelled F(round + 2) hops there, or if in an even round it
meets a lower label of the round before. A node that receives the envelope that it sent last has
seen the only one left, whose label is the leader.

References: L. Higham, T. Przytycka, A simple, efficient algorithm for maximum finding on rings,
WDAG 1993 (LNCS 725); IPL 58, 1996.
"""

from algorithms.model import *


class Envelope(Message, frozen=True):
    """This label has so many hops left in this round."""

    label: Id
    round: int
    count: int


class Leader(Announcement, frozen=True):
    """The election is over."""

    label: Id


class HighamPrzytycka(Node):
    label = "Higham–Przytycka"
    messages = (Envelope, Leader)

    def init(self) -> None:
        # The envelope that it sent last; round 0: none yet
        self.last = Envelope(0, 0, 0)

    def on_start(self) -> None:
        if self.last.round == 0:
            self.last = Envelope(self.id, 1, fibonacci(3))
            self.send(NEXT, self.last)

    def on_envelope(self, port: Port, msg: Envelope) -> None:
        self.on_start()
        last = self.last
        meets = msg.round == last.round
        # The envelope that this node sent last has come back: it is the only one left
        if meets and msg.label == last.label:
            self.elect(msg.label)
            self.send(NEXT, Leader(msg.label))
            return

        odd = msg.round % 2 == 1
        lower = msg.label < last.label
        wins = lower if odd else not lower
        # The envelope is dropped
        if meets and not wins:
            return

        if odd:
            promoted = meets or msg.count == 0
        else:
            promoted = last.round == msg.round - 1 and msg.label > last.label
        turn = msg.round
        count = msg.count
        if promoted:
            turn += 1
            count = fibonacci(turn + 2)
        self.last = Envelope(msg.label, turn, count - 1)
        self.send(NEXT, self.last)

    def on_leader(self, port: Port, msg: Leader) -> None:
        # Deviation: the last label is announced, not the highest id, which would need another
        # field.
        if self.leader is None:
            self.elect(msg.label)
            self.send(NEXT, msg)

    # -- recovery ----------------------------------------------------------------------------------

    # Beyond the model: after a crash, envelopes are lost, or circle and meet no other. The election
    # has to start again on the ring of the survivors. Without FIFO, an envelope overtakes one that
    # it should have met.

    # -- the theorem -------------------------------------------------------------------------------

    # Model: ids are unique, and n is unknown.
    model = Model(
        topology="unidirectional ring",
        timing="asynchronous",
        channels="reliable FIFO",
        failures="none",
    )

    # Guarantees: in every schedule, the election finishes with exactly one leader, which the order
    # of the ids alone decides. It is never the highest id, which is dropped at its first hop.
    #
    # Complexity: the best case has descending ids, and the mean is fitted to 4 to 1024 nodes. A
    # node that had not started sends its own envelope first, so the choice of initiators affects
    # only the time.
    claims = Claims(
        messages=lambda arrangement: _messages(arrangement),
        leader=lambda arrangement: _walk(arrangement)[2],
        depth=lambda arrangement: _walk(arrangement)[1] + len(arrangement.live),
        all=Bounds("3n", "≈ 0.89 n lg n + 1.9n", "< 1.271 n lg n + O(n)"),
        time="O(n log n)δ",
        epochs=lambda _: 1,
        bits="O(log n) a message",
        source="Higham, Przytycka 1993",
        best_case=lambda n: (ascending(n)[::-1], everyone(n)),
    )


def _walk(arrangement: Arrangement) -> tuple[int, int, Id]:
    """Compute the envelopes sent, the causal depth until one is left, and its label.

    They are the same in every schedule. This repeats the rules of `on_envelope`, so that each
    checks the other.
    """
    ids = arrangement.ring
    n = len(ids)
    # Label and round of the envelope that each place sent last
    last = dict[int, tuple[Id, int]]()
    depth = [0] * n
    # Envelopes on arrival: place, label, round, count and depth. Round 0 is a start instead
    road = [(place, 0, 0, 0, 0) for place in arrangement.starts]
    starts = len(road)
    # The list grows as envelopes travel
    for place, label, turn, count, deep in road:
        depth[place] = max(depth[place], deep)
        onward = []
        if place not in last:
            last[place] = (ids[place], 1)
            onward.append((ids[place], 1, 2))
        mine, mark = last[place]
        if (label, turn) == (mine, mark):
            return len(road) - starts, deep, label
        odd = turn % 2 == 1
        meets = turn == mark
        wins = (label < mine) == odd
        if turn > 0 and (wins or not meets):
            if odd:
                promoted = meets or count == 0
            else:
                promoted = mark == turn - 1 and label > mine
            if promoted:
                turn += 1
                count = fibonacci(turn + 2)
            last[place] = (label, turn)
            onward.append((label, turn, count - 1))
        for envelope in onward:
            road.append(((place + 1) % n, *envelope, depth[place] + 1))
    raise AssertionError("no envelope is left")


def _messages(arrangement: Arrangement) -> dict[str, int]:
    envelopes, _, _ = _walk(arrangement)
    return {"Envelope": envelopes, "Leader": len(arrangement.live)}
