"""Two correct elections that wait for what the suite may withhold."""

from election_bench import Announcement, Claims, Message, Model, Node, Periodic, Pulse
from msgspec.structs import replace


class Halt(Message, frozen=True):
    pass


class Ack(Message, frozen=True):
    pass


class Won(Announcement, frozen=True):
    pass


class Halting(Node):
    """The lowest live node halts the others in turn, and relies on the failure detector (Stoller 2000)."""

    model = Model("complete", "synchronous", "reliable FIFO", "crash", knows=("neighbours",), start="all")
    messages = (Halt, Ack, Won)

    def init(self):
        self.halted_by = 0
        self.awaited = None
        self.halted = []

    def on_start(self):
        is_lowest = self.suspected.issuperset(port for port in self.ports if port < self.id)
        if is_lowest and self.halted_by != self.id:
            self.doubt()
            self.halted_by = self.id
            self.halt_next(self.id)

    def halt_next(self, last):
        self.awaited = min((port for port in self.ports if port > last and port not in self.suspected), default=None)
        if self.awaited is not None:
            self.send(self.awaited, Halt())
            return
        self.elect(self.id)
        for port in self.halted:
            self.send(port, Won())

    def on_halt(self, port, msg):
        if port >= self.halted_by:
            self.doubt()
            self.halted_by = port
            self.send(port, Ack())

    def on_ack(self, port, msg):
        if port == self.awaited:
            self.halted.append(port)
            self.halt_next(port)

    def on_won(self, port, msg):
        if port == self.halted_by:
            self.elect(port)

    def on_suspect(self, port):
        if port == self.awaited:
            self.halt_next(port)
        else:
            self.on_start()


class Counted(Halting):
    claims = Claims(messages=lambda it: dict.fromkeys(("Halt", "Ack", "Won"), len(it.live) - 1))


class Asynchronous(Halting):
    """This model allows false suspicions, so it is wrong."""

    model = replace(Halting.model, timing="asynchronous")


class Beat(Periodic, frozen=True):
    padding: str


class Beating(Node):
    """The highest node leads and sends heartbeats. No node may fail."""

    pulse = Pulse(period=lambda _: 2, timeout=lambda _: 4)
    model = Model("complete", "synchronous", "reliable", "none", knows=("neighbours",), start="all", pulse=pulse)
    messages = (Won, Beat)

    def on_start(self):
        if self.id > max(self.ports, default=0):
            self.elect(self.id)
            self.broadcast(Won())
            self.set_timer("beat", 2)

    def on_timeout(self, name):
        self.broadcast(Beat("x"))
        self.set_timer("beat", 2)

    def on_won(self, port, msg):
        self.elect(port)

    def on_beat(self, port, msg):
        pass
