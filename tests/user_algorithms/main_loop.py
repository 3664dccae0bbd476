# A majority election in the style of a main loop. Handlers only queue their messages. One timer wakes the
# node every 0.1 delta: it empties the queue, and counts its timeouts in ticks.
from election_bench import Announcement, Message, Model, Node, Periodic, Pulse

TICK = 0.1  # in delta
BEAT_TICKS = 10
SHORT_TICKS = 50
LONG_TICKS = 100


class Ask(Message, frozen=True):
    term: int


class Grant(Message, frozen=True):
    term: int


class Won(Announcement, frozen=True):
    term: int


class Beat(Periodic, frozen=True):
    term: int


class MainLoop(Node):
    model = Model(
        "complete",
        "partially synchronous",
        "lossy",
        "minority",
        knows=("n", "neighbours"),
        start="all",
        safety="ever",
        pulse=Pulse(period=lambda _: 1, shortest=lambda _: 5, timeout=lambda _: 10),
    )
    messages = (Ask, Grant, Won, Beat)

    def init(self):
        self.term = 0
        self.votes = set()
        self.inbox = []
        self.ticks_left = 0

    def on_start(self):
        self.wait()
        self.set_timer("tick", TICK)

    def wait(self):
        self.ticks_left = self.rng.randint(SHORT_TICKS, LONG_TICKS)

    def on_ask(self, port, msg):
        self.inbox.append((port, msg))

    on_grant = on_won = on_beat = on_ask

    def on_timeout(self, name):
        self.ticks_left -= 1
        for port, msg in self.inbox:
            self.handle(port, msg)
        self.inbox = []
        if self.ticks_left == 0 and self.leader == self.id:
            self.broadcast(Beat(self.term))
            self.ticks_left = BEAT_TICKS
        elif self.ticks_left == 0:
            self.enter(self.term + 1)
            self.votes = {self.id}
            self.broadcast(Ask(self.term))
        self.set_timer("tick", TICK)

    def enter(self, term):
        self.term = term
        self.votes = set()
        self.doubt()
        self.wait()

    def handle(self, port, msg):
        if msg.term > self.term:
            self.enter(msg.term)
            if isinstance(msg, Ask):
                self.send(port, Grant(self.term))
        if msg.term < self.term:
            return
        if isinstance(msg, Won | Beat):
            self.wait()
            if self.leader != port:
                self.elect(port, self.term)
        elif isinstance(msg, Grant) and self.leader is None:
            self.votes.add(port)
            if 2 * len(self.votes) > self.n:
                self.elect(self.id, self.term)
                self.broadcast(Won(self.term))
                self.ticks_left = BEAT_TICKS
