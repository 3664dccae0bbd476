# Messages (Stoller's Bully with a failure detector): Halt, Ack and Ldr for each other live node, so
# 3(n-1) at first, and 3(n-2) after the leader's crash. The lowest id wins.
from election_bench import Announcement, Message, Model, Node


class Halt(Message, frozen=True):
    pass


class Ack(Message, frozen=True):
    pass


class Ldr(Announcement, frozen=True):
    pass


class Stoller(Node):
    model = Model("complete", "synchronous", "reliable FIFO", "crash", knows=("neighbours",), start="all")
    messages = (Halt, Ack, Ldr)

    def init(self):
        self.boss = 0  # who halted this node last
        self.pending = None
        self.acks = []

    def on_start(self):
        if self.boss != self.id and all(p in self.suspected for p in self.ports if p < self.id):
            self.doubt()
            self.boss = self.id
            self.halt_after(self.id)

    def halt_after(self, last):
        self.pending = min((p for p in self.ports if p > last and p not in self.suspected), default=None)
        if self.pending is not None:
            self.send(self.pending, Halt())
            return
        self.elect(self.id)
        for port in self.acks:
            self.send(port, Ldr())

    def on_halt(self, port, msg):
        if port >= self.boss:
            self.doubt()
            self.boss = port
            self.send(port, Ack())

    def on_ack(self, port, msg):
        if port == self.pending:
            self.acks.append(port)
            self.halt_after(port)

    def on_ldr(self, port, msg):
        if port == self.boss:
            self.elect(port)

    def on_suspect(self, port):
        if port == self.pending:
            self.halt_after(port)
        else:
            self.on_start()
