# A majority election with heartbeats. A node that hears no leader first polls the others, as in
# Raft's PreVote, and stands only if a majority hears none either.
from election_bench import Message, Model, Node, Periodic, Pulse

BEAT = 2  # in delta
SHORT = 8
LONG = 12


class Poll(Message, frozen=True):
    pass


class Opinion(Message, frozen=True):
    hears_leader: bool


class Ask(Message, frozen=True):
    term: int


class Grant(Message, frozen=True):
    term: int


class Beat(Periodic, frozen=True):
    term: int


class Polling(Node):
    model = Model(
        "complete",
        "partially synchronous",
        "lossy",
        "minority",
        knows=("n", "neighbours"),
        start="all",
        safety="ever",
        pulse=Pulse(period=lambda _: BEAT, timeout=lambda _: LONG),
    )
    messages = (Poll, Opinion, Ask, Grant, Beat)

    def init(self):
        self.term = 0
        self.hears_leader = False
        self.opinions = {}
        self.votes = []

    def on_start(self):
        self.set_timer("poll", self.rng.uniform(SHORT, LONG))

    def on_timeout(self, name):
        if name == "beat":
            self.broadcast(Beat(self.term))
            self.set_timer("beat", BEAT)
        elif name == "silence":
            self.hears_leader = False
        else:
            self.poll()

    def poll(self):
        self.opinions = {self.id: False}
        self.broadcast(Poll())
        self.on_start()

    def on_poll(self, port, msg):
        self.send(port, Opinion(self.hears_leader))

    def on_opinion(self, port, msg):
        if not self.opinions:
            return
        self.opinions[port] = msg.hears_leader
        refusals = sum(self.opinions.values())
        if 2 * refusals > self.n:
            self.opinions = {}  # until the next timeout
        elif 2 * (len(self.opinions) - refusals) > self.n:
            self.enter(self.term + 1)
            self.votes = [self.id]
            self.broadcast(Ask(self.term))

    def enter(self, term):
        self.term = term
        self.hears_leader = False
        self.opinions = {}
        self.votes = []
        self.doubt()
        self.cancel_timer("beat")
        self.on_start()

    def on_ask(self, port, msg):
        if msg.term > self.term:
            self.enter(msg.term)
            self.send(port, Grant(self.term))

    def on_grant(self, port, msg):
        if msg.term != self.term or not self.votes or port in self.votes:
            return
        self.votes.append(port)
        if 2 * len(self.votes) > self.n:
            self.votes = []
            self.hears_leader = True
            self.elect(self.id, self.term)
            self.cancel_timer("poll", "silence")
            self.on_timeout("beat")

    def on_beat(self, port, msg):
        if msg.term < self.term:
            return
        if msg.term > self.term or self.leader != port:
            self.enter(msg.term)
            self.elect(port, msg.term)
        self.hears_leader = True
        self.opinions = {}
        self.set_timer("silence", SHORT / 2)
        self.on_start()
