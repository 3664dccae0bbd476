"""A correct Bully election, and three mistakes from public bug reports, each written anew."""

from election_bench import Announcement, Bounds, Claims, Message, Model, Node


class Election(Message, frozen=True):
    clock: int


class Ok(Message, frozen=True): ...


class Coordinator(Announcement, frozen=True):
    clock: int


class Correct(Node):
    """The highest live node leads. A clock numbers the elections; a restart resets it."""

    model = Model("complete", "synchronous", "reliable", "crash", knows=("n", "neighbours"), safety="eventual")
    messages = (Election, Ok, Coordinator)
    claims = Claims(messages=lambda _: {}, exact=lambda _: False, all=Bounds("unbounded"), time="", source="")

    def init(self):
        self.clock = 0

    def on_start(self):
        if self.leader is None:
            self.campaign()

    def on_recover(self, record):
        self.campaign()

    def on_suspect(self, port):
        if self.leader in (None, port):
            self.clock += 1
            self.campaign()

    def campaign(self):
        if self.armed:
            return
        self.doubt()
        for port in self.ports:
            if port > self.id:
                self.send(port, Election(self.clock))
        self.set_timer("answer", 2)

    def on_election(self, port, msg):
        self.clock = max(self.clock, msg.clock)
        self.send(port, Ok())
        self.answer(port)

    def answer(self, port):
        if self.leader == self.id:
            self.send(port, Coordinator(self.clock))
        else:
            self.campaign()

    def on_ok(self, port, msg):
        if "answer" in self.armed:
            self.cancel_timer("answer")
            self.set_timer("coordinator", 5)

    def on_timeout(self, name):
        if name == "answer":
            self.elect(self.id)
            self.broadcast(Coordinator(self.clock))
        else:
            self.campaign()

    def on_coordinator(self, port, msg):
        self.clock = max(self.clock, msg.clock)
        outranked = port < max(self.id, self.leader or 0)
        if outranked or port in self.suspected:
            self.campaign()
        else:
            self.cancel_timer("answer", "coordinator")
            self.elect(port)

    def on_trust(self, port):
        if port > (self.leader or 0):
            self.campaign()


class DropsStaleMessages(Correct):
    """https://github.com/exo-explore/exo/pull/2203, the first defect"""

    def on_election(self, port, msg):
        if msg.clock >= self.clock:
            super().on_election(port, msg)

    def on_coordinator(self, port, msg):
        if msg.clock >= self.clock:
            super().on_coordinator(port, msg)


class IgnoresLateCandidate(Correct):
    """https://github.com/exo-explore/exo/pull/2203, the second defect"""

    def on_election(self, port, msg):
        if msg.clock != self.clock or self.leader is None:
            super().on_election(port, msg)


class RestartsAsLeader(Correct):
    """https://github.com/nirvik/iWant/issues/1"""

    def on_recover(self, record):
        self.elect(self.id)
