"""A correct Raft election, and 14 mistakes from public bug reports, each written anew."""

from election_bench import Announcement, Bounds, Claims, Message, Model, Node, Periodic, Pulse


class RequestVote(Message, frozen=True):
    term: int


class Vote(Message, frozen=True):
    term: int


class Won(Announcement, frozen=True):
    term: int


class Heartbeat(Periodic, frozen=True):
    term: int


class HardState(Message, frozen=True):
    term: int
    voted: int


HEARTBEATS = Pulse(lambda _: 2.5, lambda _: 10, messages=lambda election: election.n - 1)


class Correct(Node):
    model = Model(
        "complete",
        "partially synchronous",
        "lossy",
        "minority",
        knows=("n", "neighbours"),
        safety="ever",
        pulse=HEARTBEATS,
    )
    messages = (RequestVote, Vote, Won, Heartbeat)
    record = HardState
    claims = Claims(messages=lambda _: {}, exact=lambda _: False, all=Bounds("unbounded"), time="", source="")

    def init(self):
        self.epoch = 0
        self.voted = 0
        self.role = "follower"
        self.votes = set()

    def on_start(self):
        self.reset_timer()

    def on_recover(self, record):
        if record is not None:
            self.epoch, self.voted = record.term, record.voted
        self.reset_timer()

    def reset_timer(self):
        self.set_timer("election", 5 + 5 * self.rng.random())

    def persist(self):
        self.save(HardState(self.epoch, self.voted))

    def on_timeout(self, name):
        if name == "heartbeat":
            self.broadcast(Heartbeat(self.epoch))
            self.set_timer("heartbeat", 2.5)
        else:
            self.campaign()

    def campaign(self):
        self.doubt()
        self.epoch += 1
        self.voted = self.id
        self.role = "candidate"
        self.votes = set()
        self.persist()
        self.broadcast(RequestVote(self.epoch))
        self.reset_timer()
        self.count_votes()

    def observe(self, term):
        if term > self.epoch:
            self.epoch = term
            self.voted = 0
            self.persist()
            self.step_down()

    def step_down(self):
        if self.role == "leader":
            self.cancel_timer("heartbeat")
            self.reset_timer()
        self.role = "follower"
        self.doubt()

    def on_request_vote(self, port, msg):
        self.observe(msg.term)
        if msg.term == self.epoch and self.voted in (0, port):
            self.voted = port
            self.grant(port)

    def grant(self, port):
        self.persist()
        self.reset_timer()
        self.send(port, Vote(self.epoch))

    def on_vote(self, port, msg):
        if self.role == "candidate" and msg.term == self.epoch:
            self.votes.add(port)
            self.count_votes()

    def quorum(self):
        return self.n // 2 + 1

    def count_votes(self):
        if len(self.votes) + 1 >= self.quorum():
            self.role = "leader"
            self.cancel_timer("election")
            self.elect(self.id, self.epoch)
            self.broadcast(Won(self.epoch))
            self.set_timer("heartbeat", 2.5)

    def on_won(self, port, msg):
        self.hear_leader(port, msg.term)

    on_heartbeat = on_won

    def hear_leader(self, port, term):
        self.observe(term)
        if term == self.epoch:
            self.follow(port)

    def follow(self, port):
        self.role = "follower"
        self.reset_timer()
        if self.leader != port:
            self.elect(port, self.epoch)


class ClearsVoteOnHeartbeat(Correct):
    """https://github.com/camunda/camunda/issues/5356"""

    def follow(self, port):
        self.voted = 0
        super().follow(port)


class CountsStaleVotes(Correct):
    """https://github.com/andreev-io/little-raft/issues/44"""

    def on_vote(self, port, msg):
        super().on_vote(port, Vote(self.epoch))


class VotesWithOldTerm(Correct):
    """https://github.com/nats-io/nats-server/pull/5021"""

    def on_request_vote(self, port, msg):
        before = self.epoch
        self.observe(msg.term)
        if msg.term == self.epoch and self.voted in (0, port):
            self.voted = port
            self.persist()
            self.reset_timer()
            self.send(port, Vote(before))


class LeaderNeverStepsDown(Correct):
    """https://github.com/willemt/raft/issues/10"""

    def step_down(self):
        if self.role != "leader":
            super().step_down()


class CandidateIgnoresLeader(Correct):
    """https://github.com/komamitsu/oraft/pull/30"""

    def follow(self, port):
        if self.role != "candidate":
            super().follow(port)


class FollowsOnlyItsChoice(Correct):
    """https://github.com/sile/noraft/pull/24"""

    def follow(self, port):
        if self.voted in (0, self.id, port):
            super().follow(port)


class CandidateDoesNotPersist(Correct):
    """https://github.com/wenweihu86/raft-java/issues/57"""

    def persist(self):
        if self.voted != self.id:
            super().persist()


class RepliesBeforePersisting(Correct):
    """https://github.com/NodeDB-Lab/nodedb/issues/161"""

    def grant(self, port):
        self.send(port, Vote(self.epoch))
        self.reset_timer()
        self.persist()


class HalfIsAQuorum(Correct):
    """https://github.com/btmorr/leifdb/pull/73"""

    def quorum(self):
        return (self.n + 1) // 2


class QuorumOfConnectedPeers(Correct):
    """https://github.com/initia-labs/rapid-relayer/pull/38"""

    def init(self):
        super().init()
        self.connected = set(self.ports)

    def campaign(self):
        if self.role == "candidate":
            self.connected = set(self.votes)
        super().campaign()

    def quorum(self):
        return (len(self.connected) + 1) // 2 + 1


class JitterDrawnOnce(Correct):
    """https://github.com/f-rustrated/EastGuard/pull/120"""

    def init(self):
        super().init()
        self.jitter = self.rng.randrange(20) / 4

    def reset_timer(self):
        self.set_timer("election", 5 + self.jitter)


class VoteKeepsTimerRunning(Correct):
    """https://github.com/jgroups-extras/jgroups-raft/issues/45"""

    def grant(self, port):
        self.persist()
        self.send(port, Vote(self.epoch))


class AloneNeverLeads(Correct):
    """https://github.com/andreev-io/little-raft/issues/17"""

    def count_votes(self):
        if self.votes:
            super().count_votes()


class StepsDownForOldTerm(Correct):
    """https://github.com/nats-io/nats-server/pull/5314"""

    def hear_leader(self, port, term):
        if term < self.epoch and self.role == "leader":
            self.step_down()
        super().hear_leader(port, term)
