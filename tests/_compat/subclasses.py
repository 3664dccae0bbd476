"""Subclasses written for 0.7.0, which override and call methods under the names of that release."""

from algorithms.complete.bully import Bully
from algorithms.complete.lamport import Lamport
from algorithms.quorum.raft import Raft


class EvenEpochs(Bully):
    def adopt(self, epoch):
        super().adopt(epoch + epoch % 2)


class WaitsToWin(Bully):
    def on_start(self):
        self.begin()

    def begin(self):
        self.victory = "wait"
        Bully.begin(self)


class LowestWins(Lamport):
    mode = "clock"
    clock = "random:3"

    def init(self):
        super().init()
        self.clock += 1000 // self.id

    def join(self):
        self.freeze()
        self.clock += 5
        super().join()

    def state_for_next_election(self):
        return {"clock": self.clock}


class LowestStamp(Lamport):
    def freeze(self):
        return super().freeze() + 1000 // self.id


class Greets:
    def lead(self):
        super().lead()
        self.become_leader()

    def become_leader(self):
        """A helper with a name that Raft might have taken."""
        self.send_heartbeats()


class Greeting(Greets, Raft): ...


class SkipsPreVote(Greeting):
    pre_vote = True

    def stand(self, role):
        super().stand(role="candidate")


class WaitsByRank(Raft):
    """The first timeout is still random, since `on_start` does not call `wait`."""

    def wait(self):
        self.set_timer("election", self.timeout + self.spread * sum(port < self.id for port in self.ports) / self.n)


class CountsReplies(Raft):
    """Sends heartbeats more often once a follower has replied."""

    def count(self):
        if self.role == "leader":
            self.heartbeat = 2
        super().count()


class OneHandler(Raft):
    check_quorum = True

    def on_vote(self, port, msg):
        super().on_vote(port, msg)

    on_pre_vote = on_appended = on_vote
