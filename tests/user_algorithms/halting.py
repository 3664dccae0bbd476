"""Elections that wait for what the suite may withhold."""

from election_bench import Announcement, Claims, Model, Node, Periodic, Pulse
from msgspec.structs import replace

from tests.literature.stoller import Stoller


class Counted(Stoller):
    claims = Claims(messages=lambda it: dict.fromkeys(("Halt", "Ack", "Ldr"), len(it.live) - 1))


class Asynchronous(Stoller):
    """This model allows false suspicions, so it is wrong."""

    model = replace(Stoller.model, timing="asynchronous")


class Won(Announcement, frozen=True):
    pass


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
