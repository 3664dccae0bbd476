"""An algorithm whose nodes refuse each other without end after a partition."""

from algorithms.model import Message, Model, Node, Periodic, Pulse


class Hello(Periodic, frozen=True):
    pass


class Expelled(Message, frozen=True):
    pass


class Refusing(Node):
    """The highest member leads, and a silent one is expelled. Two that have expelled each other say so forever."""

    model = Model(
        "complete",
        "partially synchronous",
        "lossy",
        "crash",
        knows=("n", "neighbours"),
        safety="eventual",
        start="all",
        pulse=Pulse(period=lambda _: 1, timeout=lambda _: 5),
    )
    messages = (Hello, Expelled)

    def init(self):
        self.members = {self.id, *self.ports}

    def on_start(self):
        for port in self.ports:
            self.set_timer(str(port), 5)
        self.on_timeout("hello")

    def on_timeout(self, name):
        if name == "hello":
            self.broadcast(Hello())
            self.set_timer("hello", 1)
        else:
            self.members.discard(int(name))
        if self.leader != max(self.members):
            self.elect(max(self.members))

    def on_hello(self, port, msg):
        if port in self.members:
            self.set_timer(str(port), 5)
        else:
            self.send(port, Expelled())

    def on_expelled(self, port, msg):
        self.send(port, Expelled())
