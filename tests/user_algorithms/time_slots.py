# Messages: exactly n - 1.
# Each node has a time slot, in the order of the ids. It leads if nobody has spoken before its slot.
from election_bench import Announcement, Message, Model, Node, number


class Mine(Announcement, frozen=True):
    pass


class TimeSlots(Node):
    model = Model("complete", "synchronous", "reliable", "none", knows=("neighbours",), start="all")
    messages: tuple[type[Message], ...] = (Mine,)
    slot = number(2, 1.5, "length of a slot, in delta")

    def on_start(self):
        if self.leader is None:
            rank = sum(port < self.id for port in self.ports)
            self.set_timer("slot", rank * self.slot)

    def on_timeout(self, name):
        self.elect(self.id)
        self.broadcast(Mine())

    def on_mine(self, port, msg):
        self.cancel_timer("slot")
        self.elect(port)
