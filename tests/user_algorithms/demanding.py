"""Correct elections that need much of something."""

import msgspec

from algorithms.model import Claims, Message, Model, Node
from algorithms.parameter import count
from algorithms.quorum.raft import Raft
from tests.user_algorithms.costly import Greeting, Hello


class Blob(Message, frozen=True):
    data: bytes


class Saving(Node):
    """Saves twice, and raises unless a restart finds the second record."""

    model = Model("complete", "asynchronous", "reliable", "crash", knows=("neighbours",), safety="eventual")
    messages = (Hello,)
    record = Blob
    size = count("Bytes of the record.")

    def on_start(self):
        self.save(Blob(b"old"))
        self.save(Blob(bytes([self.id]) * self.size))
        self.elect(max(self.id, *self.ports))

    def on_recover(self, record):
        assert record == Blob(bytes([self.id]) * self.size)
        self.elect(max(self.id, *self.ports))

    def on_hello(self, port, msg):
        pass


class Usurping(Saving):
    """The only wrong one: all lead, and later save too much."""

    model = Model("complete", "asynchronous", "reliable", "crash")

    def on_start(self):
        self.elect(self.id)
        self.set_timer("save", 1)

    def on_timeout(self, name):
        self.save(Blob(bytes(600_000)))


class Wide(Raft):
    size = count("Bytes of a heartbeat.")

    def payload_for_follower(self, follower):
        return bytes(self.size)


class Hoarding(Greeting):
    def prepare(self):
        self.hoard = b"x" * 50_000_000


class HighTerm(Greeting):
    def prepare(self):
        self.term = 1 << 32


class Chatty(Greeting):
    """Elects after 70 hops of 1,000 messages."""

    def on_start(self):
        self.heard.append(self.id)
        for _ in range(1000):
            self.broadcast(Hello(-70))

    def on_hello(self, port, msg):
        if msg.id < 0:
            self.send(port, Hello(msg.id + 1 or self.id))
        elif self.leader is None:
            super().on_hello(port, msg)


class Ticking(Greeting):
    """Elects after more timers than a log holds."""

    def on_start(self):
        if not self.heard and not self.armed:
            self.left = 130_000
            self.set_timer("tick", 0.0001)

    def on_timeout(self, name):
        self.left -= 1
        if self.left:
            self.set_timer("tick", 0.0001)
        else:
            super().on_start()


class Rearming(Greeting):
    """Leaves many cancelled timers in a simulator's queue."""

    def prepare(self):
        for _ in range(30_000):
            self.set_timer("lease", 1)


class RandomNumberOfThisCandidate(Message, frozen=True):
    value: int


class Drawing(Greeting):
    messages = (Hello, RandomNumberOfThisCandidate)
    claims = Claims(drawn=RandomNumberOfThisCandidate)

    def prepare(self):
        self.broadcast(RandomNumberOfThisCandidate(self.rng.randrange(9)))

    def on_random_number_of_this_candidate(self, port, msg):
        pass


def with_types(name, types):
    """Return an election that sends one message of each of so many types over each link."""
    kinds = [msgspec.defstruct(f"Kind{it}", [], bases=(Message,), frozen=True) for it in range(types - 1)]

    def prepare(self):
        for kind in kinds:
            self.broadcast(kind())

    handlers = {f"on_{kind.__name__.lower()}": lambda self, port, msg: None for kind in kinds}
    return type(name, (Greeting,), {"messages": (Hello, *kinds), "prepare": prepare, "__module__": __name__} | handlers)


HundredTypes = with_types("HundredTypes", 100)
TooManyTypes = with_types("TooManyTypes", 101)
