# Messages: n(n-1) to wake everybody, and none after a crash.
# The highest node that the failure detector does not suspect leads.
from election_bench import Message, Model, Node


class Wake(Message, frozen=True):
    pass


class Monarchy(Node):
    model = Model("complete", "asynchronous", "reliable", "crash", knows=("neighbours",), safety="eventual")
    messages = (Wake,)

    def on_start(self):
        if self.leader is None:
            self.broadcast(Wake())
        heir = max({self.id, *self.ports} - set(self.suspected))
        if heir != self.leader:
            self.elect(heir)

    def on_wake(self, port, msg):
        self.on_start()

    def on_suspect(self, port):
        self.on_start()

    def on_trust(self, port):
        self.on_start()

    def on_recover(self, record):
        self.on_start()
