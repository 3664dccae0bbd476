"""ZooKeeper's Fast Leader Election: nodes vote for the best vote they have seen,
until a majority agrees.

A node that looks for a leader raises its election epoch and sends its vote to all others, at first
for itself. If it receives a better vote, it adopts that and sends it to all others. Once a majority
votes as it does, it waits a moment for a still better vote, and then follows the node that it votes
for. That node leads once a majority follows it. A node that has a leader names it to every node
that looks for one. A node that repeats a worse vote has missed the better one, and is sent it
again. A vote is (epoch, id): the last epoch in which the candidate followed or led, then its id.

References: FastLeaderElection.java of ZooKeeper; P. Hunt et al., USENIX ATC 2010; F. Junqueira,
B. Reed, M. Serafini, Zab, DSN 2011.
"""

from algorithms.model import *

# The last epoch in which a node followed or led, and its id.
# Deviation: there are no transactions, hence no zxid in a vote.
Vote = tuple[int, Id]


class Notification(Message, frozen=True):
    """I vote for this leader or, if I am not looking, I follow it."""

    epoch: int
    accepted: int
    leader: Id
    looking: bool


class FollowerInfo(Message, frozen=True):
    """I follow only you in this epoch."""

    epoch: int


class LeaderInfo(Announcement, frozen=True):
    """A majority follows me."""

    epoch: int


class Accepted(Message, frozen=True):
    """The data that survives a crash: the last epoch in which the node followed or led."""

    accepted: int


class ZooKeeperFLE(Replica):
    label = "ZooKeeper FLE"
    messages = (Notification, FollowerInfo, LeaderInfo)
    record = Accepted
    finalize_wait: float = number(3, 3, "in delta: how long to wait for a better vote")
    notification_timeout: float = number(
        8, 8, "in delta: silence after which a node resends its vote; doubles with each retry"
    )

    def init(self) -> None:
        # looking, or decided: it follows another node, or wants to lead
        self.state = ""
        self.accepted = 0
        self.vote: Vote = (0, 0)
        # The votes of others, and the leaders that others have already, with their epochs
        self.votes: dict[Port, Vote] = {}
        self.answers: dict[Port, tuple[int, Id]] = {}
        self.followers: set[Port] = set()
        self.patience = 1

    # -- looking for a leader ----------------------------------------------------------------------

    def on_start(self) -> None:
        if not self.state:
            self.look(self.epoch)

    def look(self, epoch: int, vote: Vote = (0, 0)) -> None:
        """Look for a leader in a new epoch; vote for this node, unless `vote` is better."""
        self.epoch = epoch
        self.leader = None
        self.state = "looking"
        self.votes = {}
        self.answers = {}
        self.followers = set()
        self.propose(max(vote, (self.accepted, self.id)))
        self.count()

    def propose(self, vote: Vote) -> None:
        """Vote, and send the vote to all others."""
        self.vote = vote
        self.broadcast(Notification(self.epoch, *vote, True))

    def count(self) -> None:
        """Wait for a better vote if a majority agrees, or else for more votes.

        There is no timer if a majority is impossible.
        """
        self.cancel_timer("resend", "finalize")
        alike = sum(vote == self.vote for vote in self.votes.values())
        if self.is_majority(alike):
            self.set_timer("finalize", self.patience * self.finalize_wait)
        elif self.is_majority(self.trusted()):
            self.wait()

    def on_notification(self, port: Port, msg: Notification) -> None:
        if not msg.looking:
            self.learn(port, msg)
            return
        vote = (msg.accepted, msg.leader)
        later = msg.epoch > self.epoch
        if later:
            self.followers.discard(port)
        # A leader that looks for another one leads no more
        resigned = later and port == self.leader
        if self.leader is not None and self.has_leader(msg.accepted) and not resigned:
            self.send(port, Notification(self.epoch, self.accepted, self.leader, False))
        elif later or not self.state:
            self.look(msg.epoch, vote)
            self.votes[port] = vote
            self.count()
        elif self.state == "looking":
            self.weigh(port, msg.epoch, vote)
        elif self.leader in self.suspected:
            # Its leader crashed, and another node already looks for the next one
            self.look(self.epoch + 1)

    def weigh(self, port: Port, epoch: int, vote: Vote) -> None:
        """Adopt a better vote, and resend this node's own if the sender has missed it."""
        if epoch < self.epoch:
            self.send(port, Notification(self.epoch, *self.vote, True))
            return
        repeated = vote == self.votes.get(port)
        if vote > self.vote:
            self.propose(vote)
        elif vote < self.vote and repeated:
            self.send(port, Notification(self.epoch, *self.vote, True))
        self.votes[port] = vote
        self.count()

    # -- the decision ------------------------------------------------------------------------------

    def decide(self) -> None:
        """Follow the node voted for, now that the wait is over.

        A node with too few followers will look again.
        """
        # Deviation: votes may change until the wait is over, so if a message is late, voting alone
        # may end with two leaders of one epoch. ZooKeeper prevents that by the discovery phase of
        # Zab; `FollowerInfo` and `LeaderInfo` are what remains of it here. A node follows only once
        # in an epoch, and saves that it did; a node leads only if a majority follows it.
        self.state = "decided"
        _, leader = self.vote
        self.accept(leader)
        self.wait()
        self.lead()

    def accept(self, leader: Id) -> None:
        """Follow `leader` in this epoch, or lead.

        Never follow another node in it, even after a crash.
        """
        self.vote = (self.epoch, leader)
        self.save(Accepted(self.epoch))
        if leader != self.id:
            self.send(leader, FollowerInfo(self.epoch))

    def on_follower_info(self, port: Port, msg: FollowerInfo) -> None:
        if msg.epoch == self.epoch:
            self.followers.add(port)
            self.lead()

    def lead(self) -> None:
        """Lead, once followed by a majority."""
        if self.state != "decided" or self.vote[1] != self.id:
            return
        if self.leader is None and self.is_majority(len(self.followers - self.suspected)):
            self.patience = 1
            self.elect(self.id, self.epoch)
            self.broadcast(LeaderInfo(self.epoch))
        if self.leader is not None:
            self.remind()

    def on_leader_info(self, port: Port, msg: LeaderInfo) -> None:
        if self.leader == port and msg.epoch == self.epoch:
            self.send(port, FollowerInfo(self.epoch))
        elif msg.epoch >= self.epoch and port not in self.suspected:
            self.follow(port, msg.epoch)

    def follow(self, leader: Id, epoch: int) -> None:
        """Follow `leader` in `epoch`, unless this node has already followed in a later one."""
        if epoch < self.accepted:
            return
        self.epoch = epoch
        self.state = "decided"
        self.vote = (epoch, leader)
        if epoch > self.accepted:
            self.accept(leader)
        self.cancel_timer("finalize", "resend")
        self.patience = 1
        self.elect(leader, epoch)

    # -- timeouts ----------------------------------------------------------------------------------

    def wait(self) -> None:
        """Set a timer to ask again or start over, if nothing happens."""
        self.set_timer("resend", self.patience * self.notification_timeout)

    def remind(self) -> None:
        """Set a timer to announce the leader again, if some node does not follow."""
        self.cancel_timer("resend")
        if self.missing(self.followers):
            self.wait()

    def on_timeout(self, name: str) -> None:
        if name == "finalize":
            self.decide()
            return
        self.lose_patience()
        if self.state == "looking":
            self.broadcast(Notification(self.epoch, *self.vote, True))
            self.count()
        elif self.leader == self.id:
            for port in self.missing(self.followers):
                self.send(port, LeaderInfo(self.epoch))
            self.remind()
        else:
            self.look(self.epoch + 1)

    # -- recovery ----------------------------------------------------------------------------------

    def has_leader(self, accepted: int) -> bool:
        """Return whether its leader is valid for a node that followed in epoch `accepted`.

        It is not if it is suspected, has lost its quorum, or is superseded.
        """
        if self.leader in self.suspected or self.has_lost_quorum():
            return False
        return accepted <= self.epoch

    def has_lost_quorum(self) -> bool:
        """Return whether this node leads, but too few of the nodes that joined it are left.

        A node that is up but has not joined does not count (`lead` in Leader.java).
        """
        followers = len(self.followers - self.suspected)
        return self.leader == self.id and not self.is_majority(followers)

    def learn(self, port: Port, msg: Notification) -> None:
        """Follow the leader that a node names, if a majority and the leader itself agree."""
        answer = (msg.epoch, msg.leader)
        self.answers[port] = answer
        agree = [one for one, its_answer in self.answers.items() if its_answer == answer]
        # Its message may arrive after its crash
        leads = msg.leader in agree and msg.leader not in self.suspected
        # This node is no part of that majority (`outofelection` in FastLeaderElection.java)
        is_established = len(agree) > self.n // 2
        if self.state == "looking" and leads and is_established:
            self.follow(msg.leader, msg.epoch)
            self.send(msg.leader, FollowerInfo(msg.epoch))

    def on_suspect(self, port: Port) -> None:
        # A follower watches only its leader (`followLeader` in Follower.java)
        if not self.state:
            self.look(self.epoch)
        elif port == self.vote[1] or self.has_lost_quorum():
            self.look(self.epoch + 1)

    def on_trust(self, port: Port) -> None:
        if self.leader == self.id:
            self.followers.discard(port)
            self.send(port, LeaderInfo(self.epoch))
            self.remind()
        elif self.state == "looking":
            self.send(port, Notification(self.epoch, *self.vote, True))
            self.count()

    def on_recover(self, record: Message | None) -> None:
        super().on_recover(record)
        self.look(self.accepted + 1)

    # Beyond the model: without a majority, nodes keep looking, ever more slowly, and stop if they
    # suspect a majority. A leader without a majority leads until it has lost that many followers,
    # while the others elect one of a later epoch.

    # -- the theorem -------------------------------------------------------------------------------

    # Model: as in `Replica`, a complete graph with lossy channels, and partial synchrony for
    # liveness alone. Fewer than half of the nodes are down at a time, and they recover with stable
    # storage. Ids are unique and known to all, and any nodes may start.

    # Guarantees: at most one leader an election epoch, ever, and a leader once a majority can talk.
    # It is the best voter that lives, unless a notification is lost or late: then a majority may
    # settle for another before it hears of the best.
    #
    # Complexity: if all start, they send (n − 1)(2n − 1) notifications at best, n(n − 1)Hₙ on
    # average, and n(n − 1)(n + 1)/2 at worst. With a nodes alive, a − 1 `FollowerInfo` and n − 1
    # `LeaderInfo` follow. The time is 2δ to the last vote, the wait, and 2δ.
    _WORST = Formula("n(n−1)(n+1)/2 + 2(n−1)", lambda n, a: _with_outcome(a * (a + 1) / 2, n, a))
    claims = Claims(
        messages=lambda arrangement: _messages(arrangement),
        ranges=lambda arrangement: _ranges(arrangement),
        leader=lambda arrangement: max(arrangement.live_ids),
        all=Bounds(
            Formula("(n−1)(2n+1)", lambda n, a: _with_outcome(2 * a - 1, n, a)),
            Formula("n(n−1)Hₙ + 2(n−1)", lambda n, a: _with_outcome(a * harmonic(a), n, a)),
            _WORST,
        ),
        one=Bounds(
            Formula("(n−1)(n+2)", lambda n, a: _with_outcome(a, n, a)), Words("between"), _WORST
        ),
        time="4δ, or 5δ if one starts, plus finalize_wait (3δ)",
        epochs=lambda _: 1,
        bits="O(log n) a message",
        source="Hunt et al. 2010",
    )


def _messages(arrangement: Arrangement) -> dict[str, int]:
    return {"FollowerInfo": len(arrangement.live) - 1, "LeaderInfo": arrangement.n - 1}


def _ranges(arrangement: Arrangement) -> dict[str, range]:
    """Bound the notifications: each live node broadcasts every vote that it holds.

    It sends at least its first vote, and at most all from there up.
    """
    live = arrangement.live_ids
    starts = arrangement.initiator_ids
    others = arrangement.n - 1
    # An initiator votes for itself first, even if that is not the best vote
    least = len(live) + sum(id < max(live) for id in starts)
    most = 0
    for voter in live:
        first = voter if voter in starts else max(voter, min(starts))
        most += sum(id >= first for id in live)
    return {"Notification": range(least * others, most * others + 1, others or 1)}


def _with_outcome(votes: float, n: int, a: int) -> float:
    """Count the messages of an election in which `votes` votes are broadcast."""
    return votes * (n - 1) + a - 1 + n - 1
