"""Nodes that misbehave, for tests that need one."""

import os
import time

import msgspec

from algorithms.model import NEXT, Announcement, Message, Model, Node, Periodic, Port, Pulse, replace
from algorithms.quorum.raft import Raft
from algorithms.ring.chang_roberts import ChangRoberts, Election, Leader
from algorithms.ring.itai_rodeh import ItaiRodeh

MODEL = Model(
    topology="complete", timing="asynchronous", channels="reliable", failures="none", knows=("n", "neighbours")
)


class Ping(Message, frozen=True):
    value: int


class Beat(Periodic, frozen=True):
    pass


class Bulk(Announcement, frozen=True):
    ids: tuple[int, ...]


class Raises(Node):
    """Raises at its first message."""

    model = MODEL
    messages = (Ping,)

    def on_start(self) -> None:
        self.broadcast(Ping(1))

    def on_ping(self, port: Port, msg: Ping) -> None:
        raise RuntimeError("planted")


class LacksMemory(Raises):
    def on_start(self) -> None:
        raise MemoryError


class RaisesAtBirth(Raises):
    def init(self) -> None:
        raise RuntimeError("stillborn")


class Doubles(Raises):
    """Answers each message with two."""

    def on_ping(self, port: Port, msg: Ping) -> None:
        self.send(port, msg)
        self.send(port, msg)


class Rushes(Raises):
    """Sets a timer that is due at once, again and again."""

    def on_ping(self, port: Port, msg: Ping) -> None:
        self.set_timer("at once", 0)

    def on_timeout(self, name: str) -> None:
        self.set_timer(name, 0)


class Hangs(Raises):
    """Never comes back from its first message."""

    def on_ping(self, port: Port, msg: Ping) -> None:
        while True:
            time.sleep(1)


class Ponders(Node):
    """Elects the highest id, after some work, once it has heard all."""

    model = MODEL
    messages = (Ping,)

    def init(self) -> None:
        self.heard = set[int]()

    def on_start(self) -> None:
        if not self.heard:
            self.heard.add(self.id)
            self.broadcast(Ping(self.id))

    def on_ping(self, port: Port, msg: Ping) -> None:
        self.on_start()
        self.heard.add(msg.value)
        if len(self.heard) == self.n:
            time.sleep(0.01)
            self.elect(max(self.heard))


class Clings(Raises):
    """Never comes back either, and catches whatever would end it."""

    def on_ping(self, port: Port, msg: Ping) -> None:
        while self.leader is None:
            try:
                time.sleep(0.01)
            except:  # noqa: E722
                self.n += 1


class Exits(Raises):
    """Ends its process at its first message."""

    def on_ping(self, port: Port, msg: Ping) -> None:
        os._exit(7)


class Chatters(Raises):
    """Answers every message, forever."""

    def on_ping(self, port: Port, msg: Ping) -> None:
        self.send(port, Ping(msg.value + 1))


class Strays(Raises):
    """Sends over a link that it does not have."""

    def on_ping(self, port: Port, msg: Ping) -> None:
        self.send(99, msg)


class Floods(Raises):
    """Sends two messages for each that it receives."""

    def on_ping(self, port: Port, msg: Ping) -> None:
        for more in (1, 2):
            self.send(port, Ping(2 * msg.value + more))


class FloodsForEver(Floods):
    """The same, for an algorithm that never falls silent."""

    model = replace(MODEL, timing="partially synchronous", pulse=Pulse(lambda it: 5.0, lambda it: 20.0))


class Bulky(Node):
    """Every node sends every other a message of many frames at the same time."""

    model = MODEL
    messages = (Bulk,)

    def init(self) -> None:
        self.seen = 0

    def on_start(self) -> None:
        self.broadcast(Bulk(tuple(range(self.id * 10_000, self.id * 10_000 + 5_000))))

    def on_bulk(self, port: Port, msg: Bulk) -> None:
        assert msg.ids == tuple(range(port * 10_000, port * 10_000 + 5_000)), "a frame was torn"
        self.seen += 1
        if self.seen == self.n - 1:
            self.elect(max(self.id, *self.ports))


class Remembers(Raft):
    """Raft that fails if it comes back without what it saved."""

    def on_recover(self, record: Message | None) -> None:
        if record is None:
            raise RuntimeError("nothing was saved")
        super().on_recover(record)


class StallsOnce(ChangRoberts):
    """Chang-Roberts whose highest of three nodes stalls when it starts, while a message waits for it."""

    claims = ChangRoberts.claims

    def on_start(self) -> None:
        if self.id == 3:
            time.sleep(1)
        super().on_start()


class Doubled(ChangRoberts):
    """Chang-Roberts with one message too many: every token it starts is sent twice."""

    claims = ChangRoberts.claims

    def on_start(self) -> None:
        if not self.participant:
            self.participant = True
            self.send(0, Election(self.id))
            self.send(0, Election(self.id))


class Heartbeat(Message, frozen=True):
    """It decides an election, although this suite's detector has a message of the same name."""

    id: int


class Namesake(Node):
    """Every id travels round the ring until it meets a higher one, and wakes the nodes on its way."""

    model = ChangRoberts.model
    messages = (Heartbeat, Leader)

    def init(self) -> None:
        self.awake = False

    def on_start(self) -> None:
        if not self.awake:
            self.awake = True
            self.send(NEXT, Heartbeat(self.id))

    def on_heartbeat(self, port: Port, msg: Heartbeat) -> None:
        self.on_start()
        if msg.id == self.id:
            self.elect(self.id)
            self.send(NEXT, Leader(self.id))
        elif msg.id > self.id:
            self.send(NEXT, msg)

    def on_leader(self, port: Port, msg: Leader) -> None:
        if msg.id != self.id:
            self.elect(msg.id)
            self.send(NEXT, msg)


class Multiplies(ChangRoberts):
    """Chang-Roberts that passes the announcement on twice, so that its copies double with every hop."""

    claims = ChangRoberts.claims

    def on_leader(self, port: Port, msg: Leader) -> None:
        super().on_leader(port, msg)
        super().on_leader(port, msg)


class Deaf(ChangRoberts):
    """Would have to hear of crashes on a ring."""

    model = replace(ChangRoberts.model, failures="crash")


class SpeaksTwice(ItaiRodeh):
    """Itai-Rodeh in which every token starts twice, so that the same numbers lead to another outcome."""

    claims = ItaiRodeh.claims

    def draw(self) -> None:
        super().draw()
        self.effects.append(self.effects[-1])


class KeepsQuiet(Raises):
    """Elects the highest id that it trusts, and tells nobody after a crash."""

    model = replace(MODEL, failures="crash")

    def on_start(self) -> None:
        self.broadcast(Ping(1))
        self.on_suspect(0)

    def on_ping(self, port: Port, msg: Ping) -> None:
        self.on_suspect(0)

    def on_suspect(self, port: Port) -> None:
        self.epoch = len(self.suspected)
        self.elect(max({self.id, *self.ports} - self.suspected))


class TwoLeaders(Raises):
    """Every node elects itself."""

    def on_start(self) -> None:
        self.elect(self.id)

    def on_ping(self, port: Port, msg: Ping) -> None:
        msgspec.structs.asdict(msg)


class Stubborn(Node):
    """Trusts only itself, and sends heartbeats forever."""

    model = Model(
        topology="complete",
        timing="partially synchronous",
        channels="lossy",
        failures="crash",
        knows=("n", "neighbours"),
        safety="eventual",
        pulse=Pulse(period=lambda parameters: 1, timeout=lambda parameters: 1),
    )
    messages = (Beat,)

    def on_start(self) -> None:
        self.elect(self.id)
        self.set_timer("beat", 1)

    def on_timeout(self, name: str) -> None:
        self.broadcast(Beat())
        self.set_timer("beat", 1)

    def on_beat(self, port: Port, msg: Beat) -> None:
        pass


class Turns(Raises):
    """Sends one message back and forth forever."""

    def on_start(self) -> None:
        if self.id == 1:
            self.send(self.ports[0], Ping(1))

    def on_ping(self, port: Port, msg: Ping) -> None:
        self.send(port, msg)


class Waits(Raises):
    """Waits for one answer too many."""

    def init(self) -> None:
        self.heard = 0

    def on_ping(self, port: Port, msg: Ping) -> None:
        self.heard += 1
        if self.heard == self.n:
            self.elect(max(self.id, *self.ports))


class Blurts(Raises):
    """Elects the first node that it hears of, which is wrong if others hear of another one first."""

    def on_start(self) -> None:
        self.broadcast(Ping(self.id))

    def on_ping(self, port: Port, msg: Ping) -> None:
        if self.leader is None:
            self.elect(msg.value)


class Pours(Raises):
    """Sends more than a log holds."""

    def on_start(self) -> None:
        for value in range(101_000):
            self.send(self.ports[0], Ping(value))

    def on_ping(self, port: Port, msg: Ping) -> None:
        if msg.value == 100_999:
            self.elect(max(self.id, *self.ports))


class RaisesLate(Raises):
    """Raises when its timer fires."""

    def on_start(self) -> None:
        self.set_timer("alarm", 1.0)

    def on_timeout(self, name: str) -> None:
        raise RuntimeError("planted")


class SendsBeyond(Raises):
    """Sends over a port that it does not have."""

    def on_start(self) -> None:
        self.send(7, Ping(1))


class SendsBack(SendsBeyond):
    """Sends to its neighbour, and then in a direction in which its ring has no link."""

    model = Model(topology="unidirectional ring", timing="asynchronous", channels="reliable", failures="none")

    def on_start(self) -> None:
        self.send(NEXT, Ping(1))

    def on_ping(self, port: Port, msg: Ping) -> None:
        self.send(port, msg)


class SendsUndeclared(Raises):
    """Sends a message that it does not declare."""

    def on_start(self) -> None:
        self.send(self.ports[0], Beat())


class Splits(Raises):
    """Votes for itself in one election after the other."""

    def on_ping(self, port: Port, msg: Ping) -> None:
        if msg.value >= self.epoch:
            self.epoch = msg.value + 1
            self.broadcast(Ping(self.epoch))
