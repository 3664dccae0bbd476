"""Algorithms whose safety or liveness rests on their timers."""

from election_bench import Model, Node, Periodic, Pulse, number
from msgspec.structs import replace


class Beat(Periodic, frozen=True):
    pass


class NeverReplaces(Node):
    """The lowest id leads. The watchdog would replace it, but each node restarts its own."""

    model = Model(
        "complete",
        "synchronous",
        "reliable",
        "crash",
        knows=("neighbours",),
        start="all",
        safety="eventual",
        pulse=Pulse(lambda _: 3, lambda _: 10),
    )
    messages = (Beat,)

    def on_start(self):
        self.elect(min(self.id, *self.ports))
        self.set_timer("watchdog", 10)
        self.on_timeout("beat")

    def on_timeout(self, name):
        if name == "watchdog":
            self.elect(min(it for it in (self.id, *self.ports) if it > self.leader))
            return
        self.broadcast(Beat())
        self.set_timer("beat", 3)
        self.feed(self.leader)

    def on_beat(self, port, msg):
        self.feed(port)

    def feed(self, port):
        if port == self.leader:
            self.set_timer("watchdog", 10)


class Replaces(NeverReplaces):
    """Correct with one crash: only the leader's beats restart the watchdog."""

    def on_timeout(self, name):
        if name == "beat" and self.leader != self.id:
            self.set_timer("beat", 3)
        else:
            super().on_timeout(name)


class Acquire(Periodic, frozen=True):
    round: int


class Holder(Periodic, frozen=True):
    round: int
    id: int
    term: int


class StoreLease(Node):
    """A lock with a TTL in one store, which has the lowest id. It is safe up to `hold` = 15."""

    hold = number(10, 6, "how long the holder leads, from before its request")
    model = Model(
        "complete",
        "synchronous",
        "lossy",
        "crash",
        knows=("neighbours",),
        start="all",
        pulse=Pulse(lambda _: 2.5, lambda _: 20),
    )
    messages = (Acquire, Holder)

    def init(self):
        self.store = min(self.id, *self.ports)
        self.owner = 0
        self.round = 0
        self.held = None

    def on_start(self):
        if self.id != self.store:
            self.set_timer("poll", self.rng.uniform(0, 2.5))

    def on_timeout(self, name):
        if name == "poll":
            if self.round != self.held:
                self.cancel_timer(f"end{self.round}")
            self.round = self.next_round()
            self.set_timer(f"end{self.round}", self.hold)
            self.send(self.store, Acquire(self.round))
            self.set_timer("poll", 2.5)
        elif name == "expire":
            self.owner = 0
            self.doubt()
        elif name == f"end{self.held}":
            self.held = None
            self.doubt()

    def next_round(self):
        return int(self.held == 0)

    def next_term(self):
        return self.term

    def on_acquire(self, port, msg):
        if not self.owner:
            self.owner = port
            self.term = self.next_term()
            self.elect(port, self.term)
        if self.owner == port:
            self.set_timer("expire", 15)
        self.send(port, Holder(msg.round, self.owner, self.term))

    def on_holder(self, port, msg):
        if msg.round != self.round or msg.round == self.held or f"end{msg.round}" not in self.armed:
            return
        self.cancel_timer(f"end{self.held}")
        self.held = msg.round if msg.id == self.id else None
        if (self.leader, self.term) != (msg.id, msg.term):
            self.term = msg.term
            self.elect(msg.id, msg.term)


class WithTerms(StoreLease):
    """Each holder has its own term, so two of them are no violation of `safety="instant"`."""

    def next_term(self):
        return self.term + 1


class LeaseWithTerms(WithTerms):
    model = replace(StoreLease.model, safety="lease")


class TakesLateReplies(StoreLease):
    """With late messages, two round numbers let it take an old reply for a new one."""

    model = replace(StoreLease.model, timing="partially synchronous", safety="lease")


class CountsRounds(TakesLateReplies):
    """Correct with late messages."""

    def next_round(self):
        return self.round + 1


class DrawsNonces(TakesLateReplies):
    """Correct with late messages, since it does not draw a number twice."""

    def next_round(self):
        return self.rng.getrandbits(48)
