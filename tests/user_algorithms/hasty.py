"""An election that always has several leaders before it ends with one."""

from election_bench import Announcement, Model, Node


class Won(Announcement, frozen=True):
    id: int


class Hasty(Node):
    """Each node leads until it hears of a higher id."""

    model = Model("complete", "synchronous", "reliable", "none")
    messages = (Won,)

    def on_start(self):
        self.on_won(None, Won(self.id))
        self.broadcast(Won(self.id))

    def on_won(self, port, msg):
        if msg.id > (self.leader or 0):
            self.elect(msg.id)
