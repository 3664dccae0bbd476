"""A correct majority election, and variants whose bugs need several faults to show."""

from election_bench import Announcement, Message, Model, Node, Periodic, Pulse

BEAT = 2  # in delta
SHORT = 6
LONG = 12


class Ask(Message, frozen=True):
    term: int


class Grant(Message, frozen=True):
    term: int


class Newer(Message, frozen=True):
    term: int


class Won(Announcement, frozen=True):
    term: int


class Beat(Periodic, frozen=True):
    term: int


class Ack(Periodic, frozen=True):
    term: int


class Saved(Message, frozen=True):
    term: int
    voted: int


class Elector(Node):
    """Elects by majority, with terms, heartbeats and a leader that resigns without a quorum."""

    model = Model(
        "complete",
        "partially synchronous",
        "lossy",
        "minority",
        knows=("n", "neighbours"),
        safety="ever",
        pulse=Pulse(period=lambda _: BEAT, shortest=lambda _: SHORT, timeout=lambda _: LONG),
    )
    messages = (Ask, Grant, Newer, Won, Beat, Ack)
    record = Saved

    def init(self):
        self.term = 0
        self.voted = 0
        self.role = "follower"
        self.votes = set()
        self.acks = set()

    def wait(self):
        self.set_timer("election", self.rng.uniform(SHORT, LONG))

    def on_start(self):
        if self.role == "follower":
            self.wait()

    def on_recover(self, record):
        if record:
            self.term, self.voted = record.term, record.voted
        self.wait()

    def step_down(self):
        self.role = "follower"
        self.votes, self.acks = set(), set()
        self.doubt()
        self.cancel_timer("beat", "quorum")

    def resign(self):
        self.step_down()
        self.wait()

    def see(self, term):
        if term > self.term:
            self.term, self.voted = term, 0
            self.save(Saved(self.term, 0))
            self.step_down()
            self.wait()

    def on_timeout(self, name):
        if name == "beat":
            self.broadcast(Beat(self.term))
            self.set_timer("beat", BEAT)
        elif name == "quorum":
            if 2 * (len(self.acks) + 1) > self.n:
                self.acks = set()
                self.set_timer("quorum", LONG)
            else:
                self.resign()
        else:
            self.step_down()
            self.role = "candidate"
            self.term, self.voted = self.term + 1, self.id
            self.save(Saved(self.term, self.id))
            self.wait()
            self.broadcast(Ask(self.term))
            self.on_grant(self.id, Grant(self.term))

    def on_ask(self, port, msg):
        self.see(msg.term)
        if msg.term == self.term and self.voted in (0, port):
            self.voted = port
            self.save(Saved(self.term, port))
            self.wait()
            self.send(port, Grant(self.term))

    def on_grant(self, port, msg):
        if msg.term != self.term or self.role != "candidate":
            return
        self.votes.add(port)
        if 2 * len(self.votes) > self.n:
            self.role = "leader"
            self.elect(self.id, self.term)
            self.broadcast(Won(self.term))
            self.cancel_timer("election")
            self.set_timer("beat", BEAT)
            self.set_timer("quorum", LONG)

    def follow(self, port, msg):
        if msg.term < self.term:
            self.send(port, Newer(self.term))
            return False
        self.see(msg.term)
        self.role = "follower"
        self.wait()
        if self.leader != port:
            self.elect(port, msg.term)
        return True

    def on_won(self, port, msg):
        self.follow(port, msg)

    def on_beat(self, port, msg):
        if self.follow(port, msg):
            self.send(port, Ack(self.term))

    def on_ack(self, port, msg):
        if msg.term == self.term and self.role == "leader":
            self.acks.add(port)

    def on_newer(self, port, msg):
        self.see(msg.term)


class ForgetsVote(Elector):
    """Restores its term after a restart, but not its vote, so it may vote twice in one term."""

    def on_recover(self, record):
        super().on_recover(record)
        self.voted = 0


class FollowsStaleLeader(Elector):
    """Goes back to the term of a stale leader if it has no leader."""

    def follow(self, port, msg):
        if self.leader is None:
            self.term = min(self.term, msg.term)
        return super().follow(port, msg)


class ResignsWithoutTimer(Elector):
    """Sets no election timer when it resigns, so the cluster deadlocks once all live nodes have."""

    def resign(self):
        self.step_down()


class CountsVotesTwice(Elector):
    """Counts grants and not voters, so a duplicate lets two of four nodes elect a leader."""

    def on_grant(self, port, msg):
        super().on_grant((port, len(self.votes)), msg)


class RestsAfterResigning(Elector):
    """Correct, but slow: where `ResignsWithoutTimer` deadlocks, it waits for 100 timeouts."""

    def on_timeout(self, name):
        super().on_timeout(name)
        if name == "quorum" and self.role == "follower":
            self.set_timer("election", 100 * LONG + self.rng.uniform(SHORT, LONG))


class News(Message, frozen=True):
    hops: int


class PassesNewsOn(Elector):
    """Correct, but its news makes 16 hops, and each may double it."""

    messages = (*Elector.messages, News)

    def on_won(self, port, msg):
        super().on_won(port, msg)
        self.send(port, News(16))

    def on_news(self, port, msg):
        if msg.hops:
            self.send(port, News(msg.hops - 1))


class FailsAmongFive(Elector):
    """It needs no fault to fail."""

    def on_won(self, port, msg):
        assert self.n < 5
        super().on_won(port, msg)


class FailsInOldAge(Elector):
    """It needs no fault to fail, only time."""

    beats = 0

    def on_beat(self, port, msg):
        self.beats += 1
        assert self.beats < 40
        super().on_beat(port, msg)
