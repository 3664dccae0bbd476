"""Keep one link busy, so that the counts of the answers say what it did to the messages."""

from election_bench import Message, Model, Node

MESSAGES = 2000
BURST = 100  # so that a timer that a busy machine delays does not leave the link idle


class Numbered(Message, frozen=True):
    number: int


class InOrder(Message, frozen=True):
    pass


class Late(Message, frozen=True):
    pass


class Again(Message, frozen=True):
    pass


class BusyLink(Node):
    """The higher of two nodes leads, and sends numbered messages. The other answers each."""

    model = Model(topology="complete", timing="asynchronous", channels="lossy", failures="none", knows=("neighbours",))
    messages = (Numbered, InOrder, Late, Again)

    def init(self):
        self.highest = 0
        self.seen = set()

    def on_start(self):
        self.elect(max(self.id, *self.ports))
        if self.leader == self.id:
            self.on_timeout("burst")

    def on_timeout(self, name):
        for _ in range(BURST):
            self.highest += 1
            self.broadcast(Numbered(self.highest))
        if self.highest < MESSAGES:
            self.set_timer("burst", 0.25)

    def on_numbered(self, port, msg):
        if msg.number in self.seen:
            self.send(port, Again())
        else:
            self.send(port, Late() if msg.number < self.highest else InOrder())
        self.seen.add(msg.number)
        self.highest = max(self.highest, msg.number)

    def on_in_order(self, port, msg):
        pass

    on_late = on_again = on_in_order
