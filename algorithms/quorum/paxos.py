"""Multi-Paxos, phase 1: a node leads once a majority has promised to ignore all ballots lower than
its own.

A ballot is (counter, id), unique for each node and attempt. A node that suspects the leader
prepares a ballot higher than all that it has seen. An acceptor promises to ignore lower ballots,
and saves that promise before it answers. It answers a lower ballot with the one that it promised. A
node with the promises of a majority leads, and announces that by `Accept`, the first message of
phase 2. A node that meets a higher ballot gives up and waits for a random time, which doubles each
time, so that proposers do not compete forever.

References: L. Lamport, The Part-Time Parliament, ACM TOCS 16(2), 1998; Paxos Made Simple, 2001.
"""

from algorithms.model import *


class Prepare(Message, frozen=True):
    """Will you ignore lower ballots?"""

    ballot: int


# Deviation: there is no log, so a promise carries no accepted values, and an `Accept` no value.
class Promise(Prepare, frozen=True):
    """I will ignore lower ballots."""


class Nack(Prepare, frozen=True):
    """I have promised this higher ballot."""


class Accept(Announcement, frozen=True):
    """I lead."""

    ballot: int


class Promised(Message, frozen=True):
    """The data that survives a crash: the ballot that was promised last."""

    epoch: int


class Paxos(Replica):
    messages = (Prepare, Promise, Nack, Accept)
    record = Promised
    timeout: float = number(
        8, 8, "in delta: a node retries after 1 to 2 times this, at random; doubles with each retry"
    )

    def init(self) -> None:
        # The ballot that it promised last, and the one that it prepared last
        self.epoch = 0
        self.ballot = 0
        self.promises: set[Port] = set()
        # Whether it has sent that promise, and whether it has repeated it
        self.has_answered = False
        self.asked = False
        self.patience = 1

    def on_start(self) -> None:
        if not self.epoch:
            self.prepare()

    # -- proposers ---------------------------------------------------------------------------------

    def prepare(self) -> None:
        """Ask for promises, with a ballot higher than all that this node has seen."""
        # Deviation: a ballot is one number, counter * n + the rank of the id.
        counter = self.epoch // self.n + 1
        rank = sorted((self.id, *self.ports)).index(self.id)
        self.ballot = counter * self.n + rank
        self.promises = set()
        self.promise(self.ballot)
        self.broadcast(Prepare(self.ballot))
        self.lead()

    def on_promise(self, port: Port, msg: Promise) -> None:
        # Late, or this node itself has promised a higher ballot since
        if msg.ballot != self.ballot or msg.ballot != self.epoch:
            return
        # A node has not heard of the outcome if it repeats its promise, or may not have if it
        # answers only a repeated request
        is_uninformed = port in self.promises or self.patience > 1
        if is_uninformed and self.leader == self.id:
            self.send(port, Accept(self.ballot))
        self.promises.add(port)
        self.lead()

    def on_nack(self, port: Port, msg: Nack) -> None:
        if msg.ballot > self.epoch:
            self.promise(msg.ballot)

    def lead(self) -> None:
        """Become the leader if a majority has promised."""
        if not self.is_majority(len(self.promises - self.suspected)):
            return
        if self.leader is None:
            self.patience = 1
            self.elect(self.id, self.ballot)
            self.broadcast(Accept(self.ballot))
            self.wait()
        if not self.missing(self.promises):
            self.cancel_timer("wait")

    # -- acceptors ---------------------------------------------------------------------------------

    def on_prepare(self, port: Port, msg: Prepare) -> None:
        if msg.ballot > self.epoch:
            self.promise(msg.ballot)
        if msg.ballot == self.epoch:
            self.has_answered = True
            self.send(port, Promise(msg.ballot))
        else:
            self.send(port, Nack(self.epoch))

    def promise(self, ballot: int) -> None:
        """Ignore lower ballots from now on, even after a crash.

        There is no leader until one announces itself.
        """
        self.leader = None
        self.has_answered = False
        self.asked = False
        self.save(Promised(ballot))
        self.wait()

    def on_accept(self, port: Port, msg: Accept) -> None:
        if msg.ballot < self.epoch:
            self.send(port, Nack(self.epoch))
            return
        if msg.ballot > self.epoch:
            self.promise(msg.ballot)
        # Its message arrives after its crash: wait, and then prepare
        if port in self.suspected:
            return
        self.cancel_timer("wait")
        self.patience = 1
        self.elect(port, msg.ballot)

    # -- recovery ----------------------------------------------------------------------------------

    def on_suspect(self, port: Port) -> None:
        # Only the distinguished proposer must reach a majority (Paxos Made Simple, section 2.4)
        has_lost_quorum = self.leader == self.id and self.is_stranded()
        if not self.epoch or port == self.owner() or has_lost_quorum:
            self.prepare()

    def owner(self) -> Id:
        """Return the node whose ballot this node has promised to follow."""
        return self.server_of(self.epoch)

    def wait(self) -> None:
        """Set a timer to act if nothing happens.

        There is none if too many nodes are suspected for a majority.
        """
        self.cancel_timer("wait")
        if self.is_majority(self.trusted()):
            # Randomized, so that proposers do not duel again
            delay = self.timeout + self.rng.uniform(0, self.timeout)
            self.set_timer("wait", self.patience * delay)

    def on_timeout(self, name: str) -> None:
        # Deviation: a node that has promised and hears nothing repeats its promise once before it
        # prepares its own ballot.
        self.lose_patience()
        owner = self.owner()
        in_vain = self.asked or owner in (self.id, *self.suspected)
        if self.epoch and self.epoch == self.ballot:
            self.prepare_again()
        elif in_vain or not self.epoch:
            self.prepare()
        else:
            # Perhaps the promise was lost, or the outcome. After a `Nack`, it is the first promise
            self.asked = self.has_answered
            self.has_answered = True
            self.send(owner, Promise(self.epoch))
            self.wait()

    def prepare_again(self) -> None:
        """Send `Prepare` again to the nodes that have not promised."""
        # Deviation: a leader, too, sends `Prepare` again.
        if self.leader == self.id:
            ports = self.missing(self.promises)
        else:
            ports = sorted(set(self.ports) - self.promises)
        for port in ports:
            self.send(port, Prepare(self.ballot))
        if ports:
            self.wait()

    def on_trust(self, port: Port) -> None:
        if self.leader == self.id:
            self.promises.discard(port)
            self.send(port, Accept(self.ballot))
            self.wait()
        elif self.epoch and self.epoch == self.ballot:
            self.send(port, Prepare(self.ballot))
        if self.leader is None:
            self.wait()

    # Beyond the model: without a majority, proposers keep trying, ever more slowly, and stop if
    # they suspect a majority. A leader without a majority leads until it suspects that many nodes,
    # while the others elect one with a higher ballot.

    # -- the theorem -------------------------------------------------------------------------------

    # Model: as in `Replica`, a complete graph with lossy channels, and partial synchrony for
    # liveness alone. Fewer than half of the nodes are down at a time, and they recover with stable
    # storage. Ids are unique and known to all, and any nodes may start.

    # Guarantees: at most one leader a ballot, ever, and a leader once a majority can talk.
    #
    # Complexity: (n − 1) + (a − 1) + (n − 1) messages for one proposer, with a of n nodes alive. If
    # c propose at once, they send c(n − 1) `Prepare` with an answer each, and each that is not
    # preempted sends n − 1 `Accept`.
    claims = Claims(
        messages=lambda arrangement: _messages(arrangement),
        exact=lambda arrangement: len(arrangement.initiators) == 1,
        all=Bounds(
            Formula("(n−1)(2n+1)", lambda n, a: a * (n - 1) + a * (a - 1) + n - 1),
            Words("between"),
            Formula("(n−1)(4n−1)", lambda n, a: 2 * a * (n - 1) + a * (a - 1) + (a - 1) ** 2),
        ),
        one=Bounds(Formula("3(n−1)", lambda n, a: n - 1 + a - 1 + n - 1)),
        time="3δ",
        best_case=lambda n: (ascending(n), (0,)),
        epochs=lambda _: 1,
        bits="O(log n) a message",
        source="Lamport 1998",
    )


def _messages(arrangement: Arrangement) -> dict[str, int]:
    """Count one proposer's requests to all others, and the answers of the live ones."""
    others = arrangement.n - 1
    return {"Prepare": others, "Promise": len(arrangement.live) - 1, "Accept": others}
