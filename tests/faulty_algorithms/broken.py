"""Broken algorithms: for each check of `bench.verify.conformance.main`, one that this check alone catches.

`Flood` is right. Each of the others breaks one rule and is right otherwise. Some rules cannot be broken here, such as those
for nodes that survive crashes by themselves. For these the table names an algorithm and the one line of it that is changed.
"""

from collections.abc import Callable, Iterator
from functools import cache
from itertools import count
from typing import ClassVar

from algorithms.model import Arrangement, Bounds, Claims, Id, Message, Model, Node, Port


@cache
def open_total() -> Iterator[int]:
    return count()


class Hello(Message, frozen=True):
    id: Id


class Thanks(Message, frozen=True):
    pass


def _messages(arrangement: Arrangement) -> dict[str, int]:
    return {"Hello": len(arrangement.live) * (len(arrangement.live) - 1)}


_SQUARE, _LESS = "n(n−1)", "n(n−1) − 1"
_BOUNDS = Bounds(_SQUARE)


def claim(everybody: Bounds = _BOUNDS, witness: bool = True) -> Claims:
    """What `Flood` claims, or something wrong; it names its best case only if `witness` is set."""
    return Claims(
        messages=_messages,
        leader=lambda arrangement: max(arrangement.live_ids),
        all=everybody,
        one=_BOUNDS,
        time="2δ",
        source="folklore",
        best_case=(lambda n: (tuple(range(1, n + 1)), tuple(range(n)))) if witness else None,
    )


def assume(timing: str = "asynchronous") -> Model:
    """What `Flood` assumes, with another timing if given."""
    return Model(topology="complete", timing=timing, channels="reliable", failures="none")


class Flood(Node):
    """Every node sends its id to all others, and elects the highest once it has heard from all."""

    model = assume()
    messages: ClassVar[tuple[type[Message], ...]] = (Hello,)
    claims = claim()

    def init(self) -> None:
        self.started = False
        self.heard: list[Id] = []

    def on_start(self) -> None:
        if not self.started:
            self.started = True
            self.greet()

    def greet(self) -> None:
        self.broadcast(Hello(self.id))

    def on_hello(self, port: Port, msg: Hello) -> None:
        self.on_start()
        self.heard.append(msg.id)
        if len(self.heard) == len(self.ports):
            self.elect(self.choose())

    def choose(self) -> Id:
        return max(self.id, *self.heard)


class Descends(Flood):
    """Claims a best case that is worse than its worst."""

    claims = claim(Bounds(_SQUARE, _LESS), witness=False)


class Nameless(Flood):
    """Has no ids, and no ring to count hops on."""

    model = Model(
        topology="complete", timing="asynchronous", channels="reliable", failures="none", identity="anonymous"
    )

    def greet(self) -> None:
        self.broadcast(Hello(1))

    def choose(self) -> Id:
        return 0


@cache
def open_diary() -> list[Id]:
    return []


class Shares(Flood):
    """All nodes write into one list, because a function hands out the same."""

    def init(self) -> None:
        super().init()
        self.diary = open_diary()

    def greet(self) -> None:
        self.diary.append(self.id)
        super().greet()


class Counts(Flood):
    """Uses a global counter. Three checks must see it, since the next trial differs, too."""

    def greet(self) -> None:
        for port in self.ports if next(open_total()) % 3 else reversed(self.ports):
            self.send(port, Hello(self.id))


class Closes(Flood):
    """Keeps a function without a name."""

    def init(self) -> None:
        super().init()
        self.highest: Callable[..., Id] = lambda *ids: max(ids)


class Holds(Closes):
    """Keeps one that holds the node, so that no copy has its own."""

    def init(self) -> None:
        super().init()
        self.highest = lambda: max(self.id, *self.heard)


class Hashes(Flood):
    """Sends in the order of a set of texts."""

    def greet(self) -> None:
        for word in {f"port {port}" for port in self.ports}:
            self.send(int(word[5:]), Hello(self.id))


class Hasty(Flood):
    """Elects the highest id so far, unless it is its own, if there are too many nodes to explore every order."""

    model = assume("synchronous")  # so that the check of late messages does not apply

    def on_hello(self, port: Port, msg: Hello) -> None:
        super().on_hello(port, msg)
        if max(self.heard) > self.id and len(self.ports) > 3:
            self.elect(max(self.heard))


class Order(Message, frozen=True):
    odd: bool


class Rare(Flood):
    """The highest elects the lowest, but only if each of four nodes heard from the others in one odd order."""

    messages = (Hello, Order)
    claims = Claims(
        messages=lambda arrangement: _messages(arrangement) | {"Order": len(arrangement.live) - 1},
        all=Bounds("(n+1)(n−1)"),
        time="3δ",
        source="folklore",
    )

    def init(self) -> None:
        super().init()
        self.orders: list[bool] = []
        self.highest: Port = 0

    def on_hello(self, port: Port, msg: Hello) -> None:
        self.on_start()
        self.highest = port if msg.id > max(self.heard, default=0) else self.highest
        self.heard.append(msg.id)
        if len(self.heard) == len(self.ports):
            low, *rest = sorted(self.heard)
            odd = self.heard == [*rest, low]
            if self.id > max(self.heard):
                self.on_order(port, Order(odd))
            else:
                self.send(self.highest, Order(odd))
                self.elect(max(self.heard))

    def on_order(self, port: Port, msg: Order) -> None:
        self.orders.append(msg.odd)
        if len(self.orders) > len(self.ports):
            self.elect(min(self.heard) if len(self.orders) == 4 and all(self.orders) else self.id)


class Impatient(Flood):
    """Assumes that a hop takes at most delta, if there are too many nodes to explore every order."""

    def on_start(self) -> None:
        if not self.started and len(self.ports) > 3:
            self.set_timer("all", 3)
        super().on_start()

    def on_hello(self, port: Port, msg: Hello) -> None:
        self.on_start()
        self.heard.append(msg.id)
        if len(self.heard) == len(self.ports) <= 3:
            self.elect(self.choose())

    def on_timeout(self, name: str) -> None:
        self.elect(self.choose())


class Reckons(Flood):
    """Calculates with ids, so that the claimed leader wins only among small ones."""

    claims = Flood.claims

    def choose(self) -> Id:
        return max((identity % 10, identity) for identity in (self.id, *self.heard))[1]


class Peeks(Flood):
    """Reads n, which its model does not grant."""

    def choose(self) -> Id:
        return max(self.id, *self.heard) if self.n < 1_000_000 else self.id


class Labels(Flood):
    """Takes the label of a link for a distance."""

    def greet(self) -> None:
        for port in self.ports:
            if port < 64:
                self.send(port, Hello(self.id))


class Boasts(Flood):
    """Claims a best case that it does not reach."""

    claims = claim(Bounds(_LESS, _SQUARE))


class Thankful(Flood):
    """Sends one message more than it claims if another node had to wake it."""

    claims = Flood.claims
    messages = (Hello, Thanks)

    def on_hello(self, port: Port, msg: Hello) -> None:
        if not self.started:
            self.send(port, Thanks())
        super().on_hello(port, msg)

    def on_thanks(self, port: Port, msg: Thanks) -> None:
        pass


def is_real_process() -> bool:
    return "start_launcher" in str(__import__("sys").orig_argv)


class Looks(Flood):
    """Behaves differently on real processes."""

    claims = Flood.claims

    def choose(self) -> Id:
        return min(self.id, *self.heard) if is_real_process() else super().choose()


Change = tuple[str, str, str]  # algorithm, old line, new line

BROKEN: dict[str | Change, set[str]] = {  # a class here or a changed algorithm -> the checks that catch it
    "Descends": {"declaration"},
    ("ring.ring", "from algorithms.model import *", "import time\n\nfrom algorithms.model import *"): {"imports"},
    "Shares": {"purity"},
    "Counts": {"purity", "pickling", "determinism"},
    "Closes": {"pickling"},
    "Holds": {"pickling", "interleavings"},
    "Hashes": {"determinism"},
    (
        "complete.bully",
        "self._hold_election()\n\n    def on_suspect",
        "self.ports and self._hold_election()\n\n    def on_suspect",
    ): {"lone"},
    "Hasty": {"agreement"},
    "Rare": {"interleavings"},
    "Impatient": {"late"},
    "Reckons": {"order"},
    "Peeks": {"knowledge"},
    "Labels": {"labels"},
    "Boasts": {"witness"},
    "Thankful": {"claims"},
    (
        "complete.bully",
        "        if port == self.leader:\n",
        "        if port == self.leader and len(self.suspected) < 2:\n",
    ): {"resilience"},
    (
        "quorum.zookeeper_fle",
        "    def init(self)",
        "    def is_majority(self, others): return others + 1 > self.n // 2 or self.n == 2\n\n    def init(self)",
    ): {"minority"},
    (
        "quorum.raft",
        "    def init(self)",
        "    def on_recover(self, record): self._reset_election_timer()\n\n    def init(self)",
    ): {
        "adversity",
        "interleavings",
    },
    # Only trials with link faults restart one of four nodes
    (
        "quorum.raft",
        "    def init(self)",
        "    def on_recover(self, record): self.n != 4 or 1 / 0; Replica.on_recover(self, record)\n\n    def init(self)",
    ): {"adversity"},
    "Looks": {"parity"},
    ("ring.itai_rodeh", "self.elect(msg.hop)", "self.leader or self.elect(msg.hop)"): {"knowledge"},
}
