"""An algorithm whose leader, the highest id, resigns after each term and takes office again. Times are in δ."""

from election_bench import Announcement, Message, Model, Node, Periodic, Pulse

PERIOD = 1
PAUSE = 2
TENURE = 20


class Chosen(Announcement, frozen=True):
    term: int


class Beat(Periodic, frozen=True):
    pass


class Ask(Message, frozen=True):
    pass


class Tenure(Node):
    model = Model(
        "complete",
        "synchronous",
        "reliable",
        "crash",
        knows=("neighbours",),
        start="all",
        pulse=Pulse(period=lambda p: PERIOD, timeout=lambda p: PAUSE),
    )
    messages = (Chosen, Beat)

    def init(self):
        self.term = 0

    def on_start(self):
        if self.id > max(self.ports):
            self.set_timer("begin", PAUSE)

    def on_timeout(self, name):
        if name == "begin":
            self.term += 1
            self.elect(self.id, self.term)
            self.broadcast(Chosen(self.term))
            self.set_timer("beat", PERIOD)
            self.set_timer("resign", TENURE)
        elif name == "resign":
            self.doubt()
            self.cancel_timer("beat")
            self.set_timer("begin", PAUSE)
        else:
            self.broadcast(Beat())
            self.set_timer("beat", PERIOD)

    def on_chosen(self, port, msg):
        self.elect(port, msg.term)

    def on_beat(self, port, msg):
        pass


class FalseStart(Tenure):
    """The followers answer its first announcement by asking for a second term, which is the last."""

    messages = (Chosen, Beat, Ask)

    def on_timeout(self, name):
        if name == "beat" or self.term == 0:
            super().on_timeout(name)

    def on_chosen(self, port, msg):
        super().on_chosen(port, msg)
        if msg.term == 1:
            self.send(port, Ask())

    def on_ask(self, port, msg):
        self.elect(self.id, 2)
        self.broadcast(Chosen(2))
