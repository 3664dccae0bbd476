# Messages: n(n-1) ViewChange for each view, and n - 1 heartbeats in each period. Nothing is random.
# The primary rotates with the view number, and takes office once a majority has entered its view.
from election_bench import Message, Model, Node, Periodic, Pulse, number


class ViewChange(Message, frozen=True):
    term: int


class Commit(Periodic, frozen=True):
    term: int


class Stored(Message, frozen=True):
    term: int


class Rotation(Node):
    model = Model(
        "complete",
        "partially synchronous",
        "lossy",
        "minority",
        knows=("n", "neighbours"),
        safety="ever",
        pulse=Pulse(period=lambda p: 1, timeout=lambda p: p["timeout"]),
    )
    messages = (ViewChange, Commit)
    record = Stored
    timeout = number(6, 4, "time to wait for the primary, in delta")

    def init(self):
        self.term = 0
        self.entered = set()

    @property
    def primary(self):
        return sorted([self.id, *self.ports])[self.term % self.n]

    def on_start(self):
        self.set_timer("view", self.timeout)

    def on_recover(self, record):
        if record:
            self.term = record.term
        self.on_start()

    def enter(self, term):
        self.doubt()
        self.term = term
        self.entered = set()
        self.save(Stored(term))
        self.cancel_timer("commit")
        self.set_timer("view", self.timeout)
        self.broadcast(ViewChange(term))
        self.count(self.id)

    def count(self, member):
        if self.primary != self.id or self.leader is not None:
            return
        self.entered.add(member)
        if 2 * len(self.entered) > self.n:
            self.elect(self.id, self.term)
            self.cancel_timer("view")
            self.on_timeout("commit")

    def on_timeout(self, name):
        if name == "view":
            self.enter(self.term + 1)
        else:
            self.broadcast(Commit(self.term))
            self.set_timer("commit", 1)

    def on_view_change(self, port, msg):
        if msg.term > self.term:
            self.enter(msg.term)
        if msg.term == self.term:
            self.count(port)

    def on_commit(self, port, msg):
        if msg.term > self.term:
            self.enter(msg.term)
        if msg.term == self.term:
            self.set_timer("view", self.timeout)
            if self.leader is None:
                self.elect(port, self.term)
