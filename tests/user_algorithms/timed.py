"""Algorithms that use what the engines give a node besides events: its clock, segments and a release."""

import os
from pathlib import Path

from election_bench import NEXT, Announcement, Message, Model, Node, Periodic, Pulse, number
from msgspec.structs import replace

from algorithms.effects import Segment
from tests.user_algorithms.lease import Lease

ODD_DELAY = 1 / 3  # in δ, and no whole number of ns
JOURNAL = "ELECTION_BENCH_TEST_JOURNAL"  # names the file in which the births and releases of nodes are noted


class LastTime(Message, frozen=True):
    time: float


class Punctual(Node):
    """A base that fails the trial if its clock breaks one of its promises."""

    def init(self):
        super().init()
        self.latest = self.now
        self.due = {}

    def look(self):
        assert self.now >= self.latest, "it went back"
        self.latest = self.now

    def set_timer(self, name, delay):
        super().set_timer(name, delay + ODD_DELAY)
        self.due[name] = self.now + (delay + ODD_DELAY)

    def deliver(self, source, port, key, msg):
        self.look()
        accepted = super().deliver(source, port, key, msg)
        assert self.now == self.latest, "it moved during an event"
        return accepted

    def on_timeout(self, name):
        self.look()
        assert self.now >= self.due[name], "it has not reached the timer"
        super().on_timeout(name)


class Stamp(Periodic, frozen=True):
    time: float


class PunctualLease(Punctual, Lease):
    """It also sends its readings, so a replay that reads another time diverges from the log."""

    messages = (*Lease.messages, Stamp)
    record = LastTime

    def on_timeout(self, name):
        super().on_timeout(name)
        self.send(self.ports[0], Stamp(self.now))

    def on_stamp(self, port, msg):
        pass

    def look(self):
        super().look()
        self.save(LastTime(self.now))

    def on_recover(self, record):
        assert record is None or self.latest >= record.time, "it went back in a restart"
        super().on_recover(record)


class Token(Message, frozen=True):
    id: int


class Winner(Announcement, frozen=True):
    id: int


class Hesitant(Node):
    """Chang-Roberts, in which a node waits before it sends its id. It first reads its clock after it set the timer."""

    model = Model("unidirectional ring", "asynchronous", "reliable", "none", start="all")
    messages = (Token, Winner)

    def on_start(self):
        self.set_timer("wait", ODD_DELAY)
        self.started = self.now

    def on_timeout(self, name):
        assert self.now >= self.started + ODD_DELAY, "it has not reached the timer"
        self.send(NEXT, Token(self.id))

    def on_token(self, port, msg):
        if msg.id >= self.id:
            self.send(NEXT, Winner(self.id) if msg.id == self.id else msg)

    def on_winner(self, port, msg):
        self.learned = self.now
        self.elect(msg.id)
        if msg.id != self.id:
            self.send(NEXT, msg)


class Impatient(Hesitant):
    """Takes itself for the winner if a token comes late."""

    def on_token(self, port, msg):
        if self.now > 1.5:
            self.elect(self.id)
        super().on_token(port, msg)


class OwnNow(Lease):
    """Has its own `now`, as an attribute."""

    def init(self):
        super().init()
        self.now = 0

    def on_timeout(self, name):
        self.now += 1
        assert type(self.now) is int
        super().on_timeout(name)


class NowParameter(Lease):
    now = number(7, 0, "a parameter with the name of the clock")

    def on_start(self):
        assert self.now == 7
        super().on_start()


class NowMethod(Lease):
    def now(self):
        return 7

    def on_start(self):
        assert self.now() == 7
        super().on_start()


# -- segments --------------------------------------------------------------------------------------


class Ack(Segment, frozen=True):
    is_answer: bool


class Acknowledging(Lease):
    """`Lease`, with a segment ahead of each message. Segments also bounce between the nodes forever."""

    messages = (*Lease.messages, Ack)

    def on_start(self):
        self.send(self.ports[0], Ack(is_answer=True))
        super().on_start()

    def broadcast(self, msg):
        super().broadcast(Ack(is_answer=False))
        super().broadcast(msg)

    def on_ack(self, port, msg):
        if msg.is_answer:
            self.send(port, msg)


class Open(Segment, frozen=True):
    is_answer: bool


class Beat(Periodic, frozen=True):
    pass


class Connecting(Node):
    """The highest id leads. It opens a connection to each node, and then sends heartbeats, which are acknowledged."""

    model = replace(Lease.model, pulse=Pulse(period=lambda p: 1, timeout=lambda p: 4))
    messages = (Beat, Open, Ack)

    def on_start(self):
        self.connected = set()
        if self.id > max(self.ports):
            self.elect(self.id)
            self.on_timeout("beat")

    def on_timeout(self, name):
        for port in self.ports:
            self.send(port, Beat() if port in self.connected else Open(is_answer=False))
        self.set_timer("beat", 1)

    def on_open(self, port, msg):
        if msg.is_answer:
            self.connected.add(port)
            self.send(port, Beat())
        else:
            self.send(port, Open(is_answer=True))

    def on_beat(self, port, msg):
        self.elect(port)
        self.send(port, Ack(is_answer=False))

    def on_ack(self, port, msg):
        pass


# -- releasing -------------------------------------------------------------------------------------


def note(what, node):
    with Path(os.environ[JOURNAL]).open("a") as journal:
        journal.write(f"{what} {node.view.seed}\n")


class Holding(Node):
    """A base that notes its birth and its release."""

    def init(self):
        super().init()
        note("made", self)

    def _release_program(self):
        note("released", self)


class HoldingLease(Holding, Lease):
    pass


class HoldingRing(Holding, Hesitant):
    pass


class EagerRing(HoldingRing):
    def init(self):
        super().init()
        self.set_timer("wait", 1)


class FailingLease(HoldingLease):
    def on_apply(self, port, msg):
        if self.id == 1:
            raise ValueError("a bug")


class InterruptedLease(HoldingLease):
    def on_apply(self, port, msg):
        raise KeyboardInterrupt


class StillbornLease(HoldingLease):
    def init(self):
        if self.id == 3:
            raise ValueError("a bug")
        super().init()
