"""Raft: in each term, a majority of servers elects at most one leader,
and only one with an up-to-date log.

A follower that hears no leader for a random timeout becomes a candidate: it begins the next term,
votes for itself and asks all others for their votes. A server gives one vote a term, writes it to
stable storage before it answers, and refuses candidates whose log is older than its own. A
candidate with a majority is the leader: it announces that at once, and then sends heartbeats. Two
majorities share a server, so a term has at most one leader. If votes are split, the next timeout
starts the next term.

Model        complete graph · partially synchronous, for liveness alone · lossy channels · crash and
             recovery with stable storage, fewer than half down at a time · unique ids, those of all
             others known · any initiators
Guarantees   never two leaders of one term, under any timing, loss and partition; a leader once hops
             take at most delta
Messages     RequestVote(term, log_term, log_index)     "vote for me in this term; my log ends here"
             Vote(term, granted)                        "yes" or "no"
             RequestPreVote(term, log_term, log_index)  "would you vote for me in the term after?"
             PreVote(term, granted)                     "yes" or "no"
             AppendEntries(term)                        "I lead this term", announcement
             Heartbeat(term)                            "I still lead this term", periodic
             Appended(term)                             the answer to both, periodic
             all of O(log) bits
Complexity   with a of n servers alive, one candidate costs 2(n - 1) + a - 1: at best 3(n - 1).
             Pre-votes add n + a - 2, as does each further candidate of a term. Each split vote
             starts a new term, so there is no worst case
             time: a timeout and 2 delta, 4 delta with pre-votes
Beyond the model   half or more down, or cut off: no leader, and terms rise forever (not with
             pre-votes); a paused leader still acts as leader until it hears of a later term; hops
             near the timeout: one election after another
References   D. Ongaro and J. Ousterhout, In Search of an Understandable Consensus Algorithm, USENIX
             ATC, 2014; D. Ongaro, Consensus: Bridging Theory and Practice, Stanford, 2014, sections
             3.4, 4.2.3, 6.2, 9. Deviations: logs do not grow, so no entries are sent. Only
             initiators start with a running timer; the others start with the first message they
             receive. A candidate saves its own vote while its requests are in flight, and does not
             repeat them within a term. A leader that resigns because it has no majority becomes a
             candidate at once. A server refuses pre-votes while it hears a leader, which etcd does
             only with CheckQuorum.
"""

from algorithms.model import *
from algorithms.model import Payload, add_payload, attach_payload


class RequestVote(Message, frozen=True):
    term: int
    log_term: int
    log_index: int


class Vote(Message, frozen=True):
    term: int
    granted: bool


class RequestPreVote(RequestVote, frozen=True): ...


class PreVote(Vote, frozen=True): ...


class AppendEntries(Announcement, frozen=True):
    term: int


class Heartbeat(Periodic, frozen=True):
    term: int


class Appended(Heartbeat, frozen=True): ...


class Voted(Message, frozen=True):
    """The data that survives a crash."""

    epoch: int  # the term
    voted: Id  # for whom this server voted in it; 0: for no server


# The messages to which a subclass can add a payload, with the method that returns it
_PAYLOAD_HOOKS: dict[type[Message], str] = {
    RequestVote: "payload_for_voter",
    RequestPreVote: "payload_for_voter",
    AppendEntries: "payload_for_follower",
    Heartbeat: "payload_for_follower",
}


def _messages(arrangement: Arrangement) -> dict[str, int]:
    """Count one candidate's requests, the live servers' votes, and the announcement."""
    others = arrangement.n - 1
    answers = len(arrangement.live) - 1
    election = {"RequestVote": others, "Vote": answers, "AppendEntries": others}
    if not arrangement.parameters["pre_vote"]:
        return election
    return {"RequestPreVote": others, "PreVote": answers} | election


def _is_exact(arrangement: Arrangement) -> bool:
    """Return whether there is a single candidate, and it can win."""
    has_majority = 2 * len(arrangement.live) > arrangement.n
    all_current = arrangement.parameters["behind"] == 0
    return len(arrangement.initiators) == 1 and has_majority and all_current


def _depth(arrangement: Arrangement) -> int:
    """Count request, vote and announcement, and two more hops with pre-votes."""
    if arrangement.n == 1:
        return 0
    return 5 if arrangement.parameters["pre_vote"] else 3


def _heartbeats(arrangement: Arrangement) -> int:
    """Count one period: the leader sends to all others, and each live server answers."""
    return arrangement.n - 1 + len(arrangement.live) - 1


def _parse_heartbeat(text: str) -> float | None:
    """Parse an interval; None stands for half the timeout."""
    if text == "timeout/2":
        return None
    if not 0 < float(text) < float("inf"):
        raise ValueError(text)
    return float(text)


_ONE = Formula("3(n−1)", lambda n, a: 2 * (n - 1) + a - 1)
_PULSE = Pulse(
    period=lambda it: it.get("heartbeat") or it["timeout"] / 2,
    timeout=lambda it: it["timeout"] + it["spread"],
    messages=_heartbeats,
    shortest=lambda it: it["timeout"],
    quorum_window=lambda it: (
        (it.get("quorum_window") or it["timeout"] / 2) if it.get("check_quorum") else None
    ),
)


class Raft(Replica):
    """Raft's leader election, with PreVote, CheckQuorum and recovery, as a base for variants.

    Public are its parameters, and six methods to override: `time_until_candidacy`,
    `wants_candidacy`, `supports_candidate`, `heard_from_leader`, `payload_for_voter` and
    `payload_for_follower`. Whatever they return, a term has at most one leader. All else that it
    adds to `Replica` is internal.
    """

    model = replace(Replica.model, pulse=_PULSE)
    messages = (RequestVote, Vote, RequestPreVote, PreVote, AppendEntries, Heartbeat, Appended)
    record = Voted
    timeout: float = number(5, 1, "the shortest election timeout, in delta")
    spread: float = number(5, 0, "the longest election timeout minus the shortest, in delta")
    behind: int = count(
        "how many servers (those with the lowest ids) have an older log and cannot win"
    )
    pre_vote: bool = switch("whether a candidate asks first whether it could win")
    check_quorum: bool = switch(
        "whether a leader resigns without a quorum, and a server that hears a leader refuses votes"
    )
    heartbeat: float | None = parameter(
        "timeout/2",
        "a number > 0, such as 0.5",
        "the heartbeat interval, in delta",
        _parse_heartbeat,
    )
    quorum_window: float | None = parameter(
        "timeout/2",
        "a number > 0, such as 5",
        "in delta: with check_quorum, a leader resigns after one to two windows without a quorum",
        _parse_heartbeat,
    )
    claims = Claims(
        messages=_messages,
        exact=_is_exact,
        leader=lambda arrangement: arrangement.initiator_ids[0],
        depth=_depth,
        all=Bounds(_ONE, Words("3(n−1), and 2(n−1) per further candidate"), "unbounded"),
        one=Bounds(_ONE),
        time="a timeout and 2δ",
        epochs=lambda _: 1,
        bits="O(log n) a message",
        source="Ongaro and Ousterhout 2014",
        best_case=lambda n: (ascending(n), (0,)),
    )

    # What a subclass with payloads sends in place of each message type. Raft itself sends no empty
    # field, which would count as bytes
    _with_payload = dict[type[Message], type[Message]]()

    def __init_subclass__(cls) -> None:
        """Add a field to the messages whose payload the class defines, typed as its hook is."""
        plain = {longer: kind for kind, longer in cls._with_payload.items()}
        with_payload = {}
        for kind, name in _PAYLOAD_HOOKS.items():
            hook = getattr(cls, name)
            if hook is not getattr(Raft, name):
                with_payload[kind] = add_payload(kind, hook)
        if with_payload:
            kinds = [plain.get(kind, kind) for kind in cls.messages]
            cls.messages = tuple(with_payload.get(kind, kind) for kind in kinds)  # type: ignore[assignment]
            cls._with_payload = with_payload
        super().__init_subclass__()

    def init(self) -> None:
        # The term, and who got this server's vote in it
        self.epoch = 0
        self.voted = 0
        self.role = "follower"
        # The answer that counts
        self.awaited: Message | None = None
        # The servers that answered: a leader since its last heartbeat, and in the period before
        self.heard = set[Port]()
        self.before = set[Port]()
        # Term and index of the last entry. A server that is behind has a longer log, but its last
        # entry is of an older term
        rank = sum(port < self.id for port in self.ports)
        self.log = (0, 2) if rank < self.behind else (1, 1)

    # -- to override -------------------------------------------------------------------------------

    def time_until_candidacy(self) -> float:
        """Return the election timeout, in delta; called whenever the timer restarts."""
        return self.timeout + self.spread * self.rng.random()

    def wants_candidacy(self) -> bool:
        """Return whether to become a candidate now, or else to wait for another timeout.

        It is called once at each election timeout, and when a leader resigns without a quorum.
        """
        return True

    def supports_candidate(self, candidate: Id, payload: Payload) -> bool:
        """Return whether to grant a vote or a pre-vote; called only if Raft's rules allow it."""
        return True

    def heard_from_leader(self, leader: Id, payload: Payload) -> None:
        """Handle the current leader's announcement or heartbeat, before the timer restarts."""

    def payload_for_voter(self, voter: Id) -> Payload:
        """Return what a request carries to the `supports_candidate` of `voter`."""

    def payload_for_follower(self, follower: Id) -> Payload:
        """Return what an announcement or heartbeat carries to `heard_from_leader` there."""

    def _send_to_all(self, msg: Message) -> None:
        """Broadcast a message, with each receiver's payload if the class defines one."""
        longer = self._with_payload.get(type(msg))
        if longer is None:
            self.broadcast(msg)
            return
        payload_for = getattr(self, _PAYLOAD_HOOKS[type(msg)])
        for port in self.ports:
            self.send(port, attach_payload(msg, longer, payload_for(port)))

    # -- candidates --------------------------------------------------------------------------------

    def on_start(self) -> None:
        """Become a candidate after a random timeout, unless a leader is heard before."""
        self.set_timer("election", self.time_until_candidacy())

    wait = on_start

    def on_timeout(self, name: str) -> None:
        if name in ("lease", "window"):
            return
        if name == "heartbeat" and (not self.check_quorum or self.has_quorum):
            self.send_heartbeats()
            return
        # It hears no leader, or leads without a majority
        self.cancel_timer("lease")
        if self.wants_candidacy():
            self.stand("pre-candidate" if self.pre_vote else "candidate")
        else:
            self._abstain()

    def _abstain(self) -> None:
        """Wait for another timeout, as a follower without a leader."""
        self.doubt()
        self.awaited = None
        self.role = "follower"
        self.wait()

    def stand(self, role: str) -> None:
        """Ask all others for their votes in the next term, or whether they would vote.

        Answers count until the next timeout.
        """
        self.doubt()
        self.role = role
        self.heard = set()
        if role == "candidate":
            self._send_to_all(RequestVote(self.epoch + 1, *self.log))
            self.save(Voted(self.epoch + 1, self.id))
            self.awaited = Vote(self.epoch, True)
        else:
            self._send_to_all(RequestPreVote(self.epoch, *self.log))
            self.awaited = PreVote(self.epoch, True)
        self.wait()
        self.count()

    def on_vote(self, port: Port, msg: Vote | Appended) -> None:
        """Count an answer, unless it is a refusal, late, or meant for an earlier role."""
        self.observe_term(msg.term)
        if msg == self.awaited:
            self.heard.add(port)
            self.count()

    on_pre_vote = on_appended = on_vote

    def count(self) -> None:
        """Advance with a majority: from pre-candidate to candidate, or from there to leader."""
        if not self.is_majority(len(self.heard)):
            return
        if self.role == "pre-candidate":
            self.stand("candidate")
        elif self.role == "candidate":
            self.lead()

    # -- voters ------------------------------------------------------------------------------------

    def on_request_vote(self, port: Port, msg: RequestVote) -> None:
        # With a quorum, a leader cannot be replaced: not even by a later term
        if not (self.check_quorum and self.is_led):
            self.observe_term(msg.term)
        current = msg.term == self.epoch
        free = self.voted in (0, port)
        granted = current and free and self.is_up_to_date(msg) and self._consents(port, msg)
        if granted:
            self.save(Voted(self.epoch, port))
            self.wait()
        self.send(port, Vote(self.epoch, granted))

    def on_request_pre_vote(self, port: Port, msg: RequestPreVote) -> None:
        # The candidate asks for the term after its own, in which this server may be already
        voting = msg.term + 1 == self.epoch and self.voted in (0, port)
        could_vote = msg.term >= self.epoch or voting
        allowed = could_vote and not self.is_led and self.is_up_to_date(msg)
        granted = allowed and self._consents(port, msg)
        term = msg.term if granted else self.epoch
        self.send(port, PreVote(term, granted))

    def _consents(self, port: Port, msg: RequestVote) -> bool:
        """Ask `supports_candidate` about a request that Raft's rules would grant."""
        if self.supports_candidate(port, getattr(msg, "payload", None)):
            return True
        # A server that is no initiator has no timer yet, and would neither vote nor ever stand
        if "election" not in self.armed:
            self.wait()
        return False

    def is_up_to_date(self, msg: RequestVote) -> bool:
        """Return whether the candidate's log is at least as recent as this server's."""
        return (msg.log_term, msg.log_index) >= self.log

    @property
    def is_led(self) -> bool:
        """Return whether it leads, or heard from a leader within the shortest timeout."""
        return self.role == "leader" or "lease" in self.armed

    def _shortest_timeout(self) -> float:
        """Return `timeout`, or the shorter one that the model of a variant declares."""
        pulse = self.model.pulse
        if pulse is None or pulse.shortest is None or pulse.shortest is _PULSE.shortest:
            return self.timeout
        values = {name: getattr(self, name) for name in self.parameters}
        return min(self.timeout, pulse.shortest(values))

    def observe_term(self, term: int) -> None:
        """Step down to follower, with no vote cast, if `term` is later than the current one."""
        if term <= self.epoch:
            return
        if self.role == "leader":
            self.cancel_timer("heartbeat")
            self.wait()
        self.role = "follower"
        self.awaited = None
        self.leader = None
        self.save(Voted(term, 0))

    # -- the leader --------------------------------------------------------------------------------

    def lead(self) -> None:
        """Become the leader of this term, and announce it."""
        self.role = "leader"
        self.awaited = Appended(self.epoch)
        self.cancel_timer("election")
        self.elect(self.id, self.epoch)
        self._send_to_all(AppendEntries(self.epoch))
        self.set_timer("heartbeat", self.heartbeat or self.timeout / 2)

    def send_heartbeats(self) -> None:
        """Assert leadership, and again one heartbeat interval later."""
        # Answers are counted in windows, however short the heartbeat interval is
        if "window" not in self.armed:
            self.before = self.heard
            self.heard = set()
            window = self.quorum_window or self.timeout / 2
            if self.check_quorum and (self.heartbeat or self.timeout / 2) < window:
                self.set_timer("window", window)
        self._send_to_all(Heartbeat(self.epoch))
        self.set_timer("heartbeat", self.heartbeat or self.timeout / 2)

    @property
    def has_quorum(self) -> bool:
        """Return whether a majority answered the leader during the last two windows."""
        return self.is_majority(len(self.heard | self.before))

    def on_append_entries(self, port: Port, msg: AppendEntries | Heartbeat) -> None:
        self.observe_term(msg.term)
        if msg.term == self.epoch:
            self.role = "follower"
            self.heard_from_leader(port, getattr(msg, "payload", None))
            self.awaited = None
            self.wait()
            if self.pre_vote or self.check_quorum:
                self.set_timer("lease", self._shortest_timeout())
            if self.leader != port:
                self.elect(port, self.epoch)
        self.send(port, Appended(self.epoch))

    on_heartbeat = on_append_entries
