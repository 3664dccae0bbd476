"""Small algorithms that only a search of all that their model allows tells right from wrong."""

import enum
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial

from algorithms.model import Id, Message, Model, Node, Port, replace

ASYNCHRONOUS = Model("complete", "asynchronous", "reliable", "none", knows=("n", "neighbours"))
SYNCHRONOUS = replace(ASYNCHRONOUS, timing="synchronous")


class Call(Message, frozen=True):
    id: Id
    rank: int = 0


class Yes(Message, frozen=True): ...


class Roll(Node):
    """Right: each node calls all others, and the highest id of all leads."""

    model = ASYNCHRONOUS
    messages: tuple[type[Message], ...] = (Call,)

    def init(self) -> None:
        self.heard, self.called = {self.id: 0}, False

    def on_start(self) -> None:
        if not self.called:
            self.called = True
            self.broadcast(Call(self.id))

    def on_call(self, port: Port, msg: Call) -> None:
        self.on_start()
        self.heard[msg.id] = msg.rank
        if len(self.heard) == self.n:
            self.decide()

    def decide(self) -> None:
        self.elect(max(self.heard))


class First(Roll):
    """Wrong: who is first in a dict depends on the order of messages."""

    def decide(self) -> None:
        self.elect([*self.heard][1])


class TimesOut(Roll):
    """Wrong in an asynchronous model: takes for dead who does not call in time."""

    def on_start(self) -> None:
        if not self.called:
            super().on_start()
            self.set_timer("enough", 3)

    def on_timeout(self, name: str) -> None:
        self.elect(max(self.heard))

    def decide(self) -> None:
        pass


class InTime(TimesOut):
    """Right in a synchronous model: everybody is awake after one hop, and heard after two."""

    model = SYNCHRONOUS


class Notices(InTime):
    """Right: its timer is called like one of the suite's own."""

    def set_timer(self, name: str, delay: float) -> None:
        super().set_timer("notice", delay)


class TooSoon(InTime):
    """Wrong: waits a tenth of a hop."""

    def set_timer(self, name: str, delay: float) -> None:
        super().set_timer(name, 0.1)


class Draws(Roll):
    """Wrong if both nodes draw the same number."""

    def on_start(self) -> None:
        if not self.called:
            self.called = True
            self.heard[self.id] = self.rng.randint(1, 1000)
            self.broadcast(Call(self.id, self.heard[self.id]))

    def decide(self) -> None:
        top = max(self.heard.values())
        self.elect(self.id if self.heard[self.id] == top else max(self.heard, key=lambda id: self.heard[id]))


class Polls(Roll):
    """Right: asks again and again until it is answered. Only an unfair schedule never lets an answer through."""

    messages = (Call, Yes)

    def on_start(self) -> None:
        if not self.called:
            self.called = True
            self.on_timeout("again")

    def on_timeout(self, name: str) -> None:
        if len(self.heard) < self.n:
            self.broadcast(Yes())
            self.set_timer("again", 1)

    def on_yes(self, port: Port, msg: Yes) -> None:
        self.on_start()
        self.send(port, Call(self.id))


class Changes(Roll):
    """Right: nodes follow the highest id so far, and so different ones for a while; but only the highest of all leads."""

    def on_call(self, port: Port, msg: Call) -> None:
        super().on_call(port, msg)
        if max(self.heard) != self.id:
            self.elect(max(self.heard))


class Circles(Roll):
    """Wrong: a message goes back and forth forever."""

    messages = (Call, Yes)

    def decide(self) -> None:
        super().decide()
        if self.id == 1:
            self.send(self.ports[0], Yes())

    def on_yes(self, port: Port, msg: Yes) -> None:
        self.send(port, msg)


class Counts(Circles):
    """Wrong: the same, and no state ever returns."""

    def on_yes(self, port: Port, msg: Yes) -> None:
        self.heard[self.id] += 1
        self.send(port, msg)


class Unsaid(Roll):
    """Declares a message that nobody ever sends."""

    messages = (Call, Yes)

    def on_yes(self, port: Port, msg: Yes) -> None: ...


class Declines(Roll):
    """Implicit, and nobody ever leads."""

    model = replace(ASYNCHRONOUS, election="implicit")

    def decide(self) -> None:
        self.decline()


class Mood(enum.Enum):
    GOOD, BAD = 1, 2


@dataclass
class Box:
    mood: Mood = Mood.GOOD
    queue: deque[Id] = field(default_factory=deque)


class Moody(Roll):
    """Wrong if node 1 hears of 3 before 2, which it keeps in an object of its own."""

    def init(self) -> None:
        super().init()
        self.box = Box()

    def on_call(self, port: Port, msg: Call) -> None:
        self.box.queue.append(msg.id)
        self.box.mood = Mood.BAD if self.id == 1 and [*self.box.queue][:2] == [3, 2] else Mood.GOOD
        super().on_call(port, msg)

    def decide(self) -> None:
        self.elect(self.id if self.box.mood is Mood.BAD else max(self.heard))


class Partly(Moody):
    """The same, with a method and a function as its state."""

    def init(self) -> None:
        super().init()
        self.finish: Callable[[], None] = self.decide
        self.order: Callable[..., Id] = partial(max, default=0)

    def on_call(self, port: Port, msg: Call) -> None:
        if self.id == 1 and msg.id == 2 and 3 in self.heard:
            self.order = partial(min, default=0)
        Roll.on_call(self, port, msg)

    def decide(self) -> None:
        self.elect(self.order(self.heard))


class Holds(Roll):
    """Keeps a function that remembers the node: a copy of the node would change the original."""

    def init(self) -> None:
        super().init()
        self.finish = lambda: self.elect(max(self.heard))


class Streams(Roll):
    """Keeps what Python cannot copy."""

    def init(self) -> None:
        super().init()
        self.numbers = (number for number in range(3))


class LastWords(Roll):
    """Right: all follow the highest live id, and the leader says something after a while that nobody needs."""

    model = replace(ASYNCHRONOUS, failures="crash", start="all")
    messages = (Call, Yes)

    def on_start(self) -> None:
        self.epoch = 1 + len(self.suspected)
        self.elect(max({self.id, *self.ports} - self.suspected))
        if self.leader == self.id:
            self.set_timer("say", 3)

    def on_timeout(self, name: str) -> None:
        self.send(self.ports[0], Yes())

    def on_yes(self, port: Port, msg: Yes) -> None: ...

    def on_suspect(self, port: Port) -> None:
        self.on_start()


class Idles(Roll):
    """Right: enters an election only when it hears of one, as Raft does."""

    def init(self) -> None:
        super().init()
        self.epoch = 0

    def on_start(self) -> None:
        if not self.epoch:
            self.set_timer("begin", 1)

    def on_timeout(self, name: str) -> None:
        self.epoch = 1
        super().on_start()

    def on_call(self, port: Port, msg: Call) -> None:
        self.on_timeout("begin")
        super().on_call(port, msg)
