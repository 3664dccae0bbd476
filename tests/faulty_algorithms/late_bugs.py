"""Algorithms whose mistakes lie beyond the bounds of a search, or deep within a large one."""

from algorithms.model import Announcement, Id, Message, Model, Node, Periodic, Port, Pulse
from algorithms.quorum.raft import Heartbeat, Raft


class Claim(Message, frozen=True):
    term: int


class Grant(Message, frozen=True):
    term: int


class Alive(Periodic, frozen=True):
    term: int


class Claims(Node):
    """Correct: a node claims the next term at once, and grants each term to one node."""

    model = Model(
        "complete",
        "partially synchronous",
        "lossy",
        "minority",
        knows=("n", "neighbours"),
        safety="ever",
        pulse=Pulse(period=lambda _: 1, timeout=lambda _: 9),
    )
    messages = (Claim, Grant, Alive)

    def init(self) -> None:
        self.term = 0
        self.granted = 0
        self.supporters = set[Port]()

    def join(self, term: int, candidate: Id) -> None:
        self.doubt()
        self.term = term
        self.granted = candidate
        self.supporters = set()
        self.cancel_timer("alive")
        self.set_timer("silence", self.rng.uniform(4, 9))

    def on_start(self) -> None:
        self.join(self.term + 1, self.id)
        self.broadcast(Claim(self.term))

    def on_timeout(self, name: str) -> None:
        if name == "silence":
            self.on_start()
            return
        self.broadcast(Alive(self.term))
        self.set_timer("alive", 1)

    def on_claim(self, port: Port, msg: Claim) -> None:
        if msg.term > self.term or (msg.term == self.term and not self.granted):
            self.join(msg.term, port)
            self.send(port, Grant(msg.term))

    def on_grant(self, port: Port, msg: Grant) -> None:
        if msg.term != self.term or self.granted != self.id or self.leader is not None:
            return
        self.supporters.add(port)
        if len(self.supporters) >= self.n // 2:
            self.elect(self.id, self.term)
            self.cancel_timer("silence")
            self.on_timeout("alive")

    def on_alive(self, port: Port, msg: Alive) -> None:
        if msg.term < self.term:
            return
        if (msg.term, port) != (self.term, self.leader):
            self.join(msg.term, port)
            self.elect(port, msg.term)
        self.set_timer("silence", self.rng.uniform(4, 9))


class CountsOldGrants(Claims):
    """Counts a grant of an earlier term. Two leaders need three terms, since nobody grants the first."""

    def on_grant(self, port: Port, msg: Grant) -> None:
        super().on_grant(port, Grant(self.term))


class HeartbeatFreesVote(Raft):
    """Votes again after a heartbeat, which a search with timers at any time leaves out."""

    def on_heartbeat(self, port: Port, msg: Heartbeat) -> None:
        super().on_heartbeat(port, msg)
        if type(msg) is Heartbeat and self.role == "follower":
            self.voted = 0


class Wake(Announcement, frozen=True):
    pass


class SleepsUntilWoken(Node):
    """Correct if some node starts: it wakes the others, and all follow the highest live id."""

    model = Model("complete", "asynchronous", "reliable", "crash", knows=("neighbours",), safety="eventual")
    messages = (Wake,)

    def init(self) -> None:
        self.is_awake = False

    def on_start(self) -> None:
        if not self.is_awake:
            self.is_awake = True
            self.broadcast(Wake())
        self.elect(max({self.id, *self.ports} - self.suspected))

    def on_wake(self, port: Port, msg: Wake) -> None:
        self.on_start()

    def on_suspect(self, port: Port) -> None:
        if self.is_awake:
            self.on_start()
