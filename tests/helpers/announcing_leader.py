"""A leader that announces itself and then sends heartbeats, and edits of it."""

SOURCE = """
from election_bench import Announcement, Model, Node, Periodic, Pulse


class Won(Announcement, frozen=True):
    id: int


class Alive(Periodic, frozen=True):
    id: int


class Mine(Node):
    model = Model("complete", "partially synchronous", "reliable", "none", knows=("neighbours",), start="all",
                  pulse=Pulse(period=lambda it: 2, timeout=lambda it: 5))
    messages = (Won, Alive)

    def on_start(self):
        if self.id > max(self.ports):
            self.elect(self.id)
            self.broadcast(Won(self.id))
            self.set_timer("beat", 2)

    def on_timeout(self, name):
        self.broadcast(Alive(self.id) if name == "beat" else Won(self.id))
        self.set_timer(name, 2 if name == "beat" else 3)

    def on_won(self, port, msg):
        if self.leader != msg.id:
            self.elect(msg.id)

    on_alive = on_won
"""
ANNOUNCE = "self.broadcast(Won(self.id))"
BY_HEARTBEAT = (ANNOUNCE, "self.broadcast(Alive(self.id))")
BY_TWO_HEARTBEATS = (ANNOUNCE, "[self.broadcast(Alive(self.id)) for _ in range(2)]")
REPEATS = (ANNOUNCE, 'self.on_timeout("again")')
