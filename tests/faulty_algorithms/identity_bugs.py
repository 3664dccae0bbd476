"""Algorithms that use values and effects in ways that could differ between the engines."""

from typing import Any

from algorithms.model import NEXT, Announcement, Id, Message, Model, Node, Port, choice


class Bid(Message, frozen=True):
    id: Id


class Done(Announcement, frozen=True):
    id: Id


class RingWithIs(Node):
    """Chang-Roberts, but it recognises its own id with `is`, which holds up to 256."""

    model = Model("unidirectional ring", "asynchronous", "reliable FIFO", "none")
    messages = (Bid, Done)

    def init(self) -> None:
        self.joined = False

    def on_start(self) -> None:
        if not self.joined:
            self.joined = True
            self.send(NEXT, Bid(self.id))

    def on_bid(self, port: Port, msg: Bid) -> None:
        if msg.id is self.id:
            self.elect(self.id)
            self.send(NEXT, Done(self.id))
        elif msg.id > self.id:
            self.joined = True
            self.send(NEXT, msg)
        else:
            self.on_start()

    def on_done(self, port: Port, msg: Done) -> None:
        if msg.id != self.id:
            self.elect(msg.id)
            self.send(NEXT, msg)


class Hello(Message, frozen=True):
    text: str
    number: float


TEXT = "hello there"
NUMBER = 0.5


class Quirky(Node):
    """Two nodes greet each other and elect the higher, with one quirk."""

    model = Model("complete", "synchronous", "reliable", "none", knows=("neighbours",), start="all")
    messages = (Hello,)
    quirk: str = choice(
        "none",
        *("text_is", "float_is", "port_is", "negative_delay", "huge_delay", "infinite_delay", "text_delay"),
        *("timer_number", "float_leader", "no_leader", "negative_term", "huge_term", "undeclared_record"),
        meaning="what it does that the engines might take differently",
    )

    def on_start(self) -> None:
        self.broadcast(Hello(TEXT, NUMBER))

    def on_hello(self, port: Port, msg: Hello) -> None:
        identical = {"text_is": msg.text is TEXT, "float_is": msg.number is NUMBER, "port_is": port is self.ports[0]}
        if not identical.get(self.quirk, True):
            return
        if self.quirk == "undeclared_record":
            self.save(msg)
        if self.quirk == "huge_delay":
            self.set_timer("never", 1e15)
        delays: dict[str, Any] = {"negative_delay": -5, "infinite_delay": float("inf"), "text_delay": "1"}
        name: Any = 7 if self.quirk == "timer_number" else "decide"
        self.set_timer(name, delays.get(self.quirk, 0.1))

    def on_timeout(self, name: str) -> None:
        self.cancel_timer("never")
        highest = max(self.id, *self.ports)
        leaders: dict[str, Any] = {"float_leader": float(highest), "no_leader": None}
        terms = {"negative_term": -1, "huge_term": 2**32}
        self.elect(leaders.get(self.quirk, highest), terms.get(self.quirk, 0))
