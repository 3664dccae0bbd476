"""Raft: in each term, a majority of servers elects at most one leader, whose log is up to date.

1. A follower that hears no leader for a random timeout becomes a candidate. It begins the next
   term, votes for itself, and asks all others for their votes.
2. A server grants one vote a term, and none to a candidate whose log is older than its own.
3. A candidate with the votes of a majority becomes the leader, and sends heartbeats.
4. A server that sees a later term becomes a follower. If votes are split, step 1 repeats.

Two extensions are off by default, and a first reading can skip them: `pre_vote` and `check_quorum`.

References: D. Ongaro and J. Ousterhout, In Search of an Understandable Consensus Algorithm, USENIX
ATC, 2014, Figure 2; D. Ongaro, Consensus: Bridging Theory and Practice, Stanford, 2014, sections
3.4, 4.2.3, 6.2, 9.
"""

from algorithms.model import *
from algorithms.model import Payload, PayloadReplica


class RequestVote(Message, frozen=True):
    """Vote for me in this term; my log ends here."""

    term: int
    log_term: int  # the paper's lastLogTerm
    log_index: int  # lastLogIndex


class Vote(Message, frozen=True):
    """I grant you my vote, or refuse it."""

    term: int
    granted: bool


# Deviation: logs do not grow, so no entries are sent
class AppendEntries(Announcement, frozen=True):
    """I lead this term."""

    term: int


# Each later `AppendEntries` of a leader. It has its own type so that it is counted separately
class Heartbeat(Periodic, frozen=True):
    """I still lead this term."""

    term: int


# The reply to both. It is a subclass only so that it counts as a heartbeat
class Appended(Heartbeat, frozen=True):
    """I have heard you, and this is my term."""


class RequestPreVote(RequestVote, frozen=True):
    """Would you vote for me in the term after this one?"""


class PreVote(Vote, frozen=True):
    """I would vote for you, or I would not."""


class Voted(Message, frozen=True):
    """The persistent state, which survives a crash."""

    epoch: int  # currentTerm
    voted: Id  # votedFor


def _parse_heartbeat(text: str) -> float | None:
    """Parse an interval; None stands for half the timeout."""
    if text == "timeout/2":
        return None
    if not 0 < float(text) < float("inf"):
        raise ValueError(text)
    return float(text)


class Raft(PayloadReplica):
    """Raft's leader election, with PreVote, CheckQuorum and recovery, as a base for variants.

    Its base class has `epoch`, `leader`, the running timers in `armed`, and the restart. A message
    `X` goes to `on_x`, and `elect` records the leader. A first reading can skip all payloads.

    Public are its parameters, and six methods to override: `time_until_candidacy`,
    `wants_candidacy`, `supports_candidate`, `heard_from_leader`, `payload_for_voter` and
    `payload_for_follower`. Whatever they return, a term has at most one leader. All else that it
    adds to `Replica` is internal.
    """

    messages = (RequestVote, Vote, RequestPreVote, PreVote, AppendEntries, Heartbeat, Appended)
    record = Voted
    # Parameters. The first value is the default, and delta is the longest that a message takes.
    # `make bench` and `run` take the `measured` value, and the gate and `verify` the default
    timeout: float = number(5, least=1, meaning="the shortest election timeout, in delta")
    spread: float = number(
        5, least=0, meaning="the longest election timeout minus the shortest, in delta"
    )
    behind: int = count(
        "how many servers (those with the lowest ids) have an older log, which the others refuse"
    )
    pre_vote: bool = switch(
        "whether a candidate asks first whether it could win",
        measured="on",  # a server that returns from a partition deposes no leader
    )
    check_quorum: bool = switch(
        "whether a leader resigns without a quorum, and a server that hears a leader refuses votes",
        measured="on",  # an isolated leader steps down
    )
    heartbeat: float | None = parameter(
        "timeout/2",
        "a number > 0, such as 0.5",
        "the heartbeat interval, in delta",
        _parse_heartbeat,
        measured="1",  # as that of the other algorithms' detector
    )
    quorum_window: float | None = parameter(
        "timeout/2",
        "a number > 0, such as 5",
        "in delta: with check_quorum, a leader resigns after one to two windows without a quorum",
        _parse_heartbeat,
    )

    def init(self) -> None:
        # The paper's currentTerm, which the suite calls the epoch in every algorithm
        self.epoch = 0
        # votedFor: the server that got this one's vote in the current term, or 0
        self.voted = 0
        self.role = "follower"
        # The reply that counts in this role and term, such as `Vote(3, granted=True)`
        self.awaited: Message | None = None
        # The servers that have sent that reply; a port is the id of the server behind it
        self.heard = set[Port]()
        # For CheckQuorum: those that a leader heard in the window before the current one
        self.before = set[Port]()
        # Term and index of the last entry. A server that is behind has a longer log, but its last
        # entry is of an older term
        rank = sum(port < self.id for port in self.ports)
        self.log = (0, 2) if rank < self.behind else (1, 1)

    # -- all servers -------------------------------------------------------------------------------

    def on_start(self) -> None:
        """Start as a follower, with the election timer running.

        Deviation: only initiators do. The others start it when they vote, refuse or hear a leader.
        """
        self.set_timer("election", self.time_until_candidacy())

    def _reset_election_timer(self) -> None:
        """Postpone the next candidacy by a new random timeout."""
        self.set_timer("election", self.time_until_candidacy())

    def _ensure_election_timer(self) -> None:
        """Start the timer of a server that is no initiator, but never postpone one that runs."""
        if self.role != "leader" and "election" not in self.armed:
            self._reset_election_timer()

    def on_timeout(self, name: str) -> None:
        """Send heartbeats as the leader, or start an election (step 1)."""
        # The timers of the extensions matter only while they run
        if name in ("lease", "window"):
            return
        if name == "heartbeat" and (not self.check_quorum or self.has_quorum):
            self.send_heartbeats()
            return

        # The election timeout has elapsed, or a leader has failed CheckQuorum.
        # Deviation: that leader campaigns at once, and does not wait as a follower first
        self.cancel_timer("lease")
        if self.wants_candidacy():
            self._campaign("pre-candidate" if self.pre_vote else "candidate")
        else:
            self._abstain()

    def observe_term(self, term: int) -> None:
        """Enter the term of a message as a follower, if it is later than the current (step 4)."""
        if term <= self.epoch:
            return
        if self.role == "leader":
            self.cancel_timer("heartbeat")
            self._reset_election_timer()
        self._become_follower()
        self.leader = None
        # The term rises, and the vote is free again
        self.epoch = term
        self.voted = 0
        self.save(Voted(self.epoch, self.voted))

    # -- followers ---------------------------------------------------------------------------------

    def _become_follower(self) -> None:
        self.role = "follower"
        self.awaited = None

    def on_request_vote(self, port: Port, msg: RequestVote) -> None:
        """Vote for the first candidate of this term whose log is up to date (step 2)."""
        # With CheckQuorum, not even a later term replaces a leader that is still heard
        if not (self.check_quorum and self.is_led):
            self.observe_term(msg.term)
        current = msg.term == self.epoch
        free = self.voted in (0, port)
        # In plain Raft, a server always `_consents`
        granted = current and free and self.is_up_to_date(msg) and self._consents(port, msg)
        if granted:
            self.voted = port
            # Saved before the reply, so that it cannot vote again in this term after a crash
            self.save(Voted(self.epoch, self.voted))
            self._reset_election_timer()
        else:
            self._ensure_election_timer()
        self.send(port, Vote(self.epoch, granted))

    def is_up_to_date(self, msg: RequestVote) -> bool:
        """Return whether the candidate's log is at least as up to date as this server's."""
        # The term of the last entry decides, and then the length
        return (msg.log_term, msg.log_index) >= self.log

    def on_append_entries(self, port: Port, msg: AppendEntries | Heartbeat) -> None:
        """Follow the leader of this term. A stale leader learns the term from the reply."""
        self.observe_term(msg.term)
        if msg.term == self.epoch:
            # A candidate has lost
            if self.role != "follower":
                self._become_follower()
            self.heard_from_leader(port, getattr(msg, "payload", None))
            self._reset_election_timer()
            if self.pre_vote or self.check_quorum:
                # While this timer runs, the server `is_led`
                self.set_timer("lease", self._shortest_timeout())
            if self.leader != port:
                self.elect(port, self.epoch)
        self.send(port, Appended(self.epoch))

    # In the paper, they are the same RPC
    on_heartbeat = on_append_entries

    # -- candidates --------------------------------------------------------------------------------

    def _campaign(self, role: str) -> None:
        """Ask for votes in the next term (step 1), or as a pre-candidate only for pre-votes.

        Deviation: a candidate saves its own vote while its requests are in flight. That is safe,
        since it counts no reply before. It does not repeat them within a term.
        """
        # It no longer follows the old leader
        self.doubt()
        self.role = role
        self.heard = set()
        if role == "candidate":
            next_term = self.epoch + 1
            self._send_to_all(RequestVote(next_term, *self.log))
            # The term rises, and the candidate votes for itself
            self.epoch = next_term
            self.voted = self.id
            self.save(Voted(self.epoch, self.voted))
            self.awaited = Vote(self.epoch, True)
        else:
            self._send_to_all(RequestPreVote(self.epoch, *self.log))
            self.awaited = PreVote(self.epoch, True)
        # If votes are split, this timeout starts the next election
        self._reset_election_timer()
        # A single server is its own majority
        self._count_votes()

    def on_vote(self, port: Port, msg: Vote) -> None:
        """Count a vote, if it is granted for the current candidacy."""
        self.observe_term(msg.term)
        if msg == self.awaited:
            self.heard.add(port)
            self._count_votes()

    def _count_votes(self) -> None:
        """Win (step 3) once the voters and this server are a majority."""
        # `is_majority` adds this server's own vote
        if not self.is_majority(len(self.heard)):
            return
        if self.role == "candidate":
            self._become_leader()
        elif self.role == "pre-candidate":
            self._campaign("candidate")

    # -- leaders -----------------------------------------------------------------------------------

    def _become_leader(self) -> None:
        """Lead this term, and announce it before another server times out."""
        self.role = "leader"
        self.awaited = Appended(self.epoch)
        self.cancel_timer("election")
        self.elect(self.id, self.epoch)
        self._send_to_all(AppendEntries(self.epoch))
        self.set_timer("heartbeat", self.heartbeat or self.timeout / 2)

    def send_heartbeats(self) -> None:
        """Keep the followers from timing out, and do so again one heartbeat interval later."""
        interval = self.heartbeat or self.timeout / 2
        # Only for CheckQuorum, which counts replies in windows: begin one if the last has expired
        if "window" not in self.armed:
            self.before = self.heard
            self.heard = set()
            # Deviation: half a timeout, like the leader lease of hashicorp/raft. etcd's window is a
            # whole timeout, with which an isolated leader often outlasts its successor's election
            window = self.quorum_window or self.timeout / 2
            if self.check_quorum and interval < window:
                self.set_timer("window", window)
        self._send_to_all(Heartbeat(self.epoch))
        self.set_timer("heartbeat", interval)

    def on_appended(self, port: Port, msg: Appended) -> None:
        """Step down if the follower is in a later term, or else note its reply for CheckQuorum."""
        self.observe_term(msg.term)
        if msg == self.awaited:
            self.heard.add(port)

    # -- the extensions ----------------------------------------------------------------------------

    # PreVote: a server raises its term only if a majority would vote for it. So one that was
    # isolated does not depose the leader when it is back.
    # CheckQuorum: a leader resigns if no majority replies to its heartbeats.

    def on_request_pre_vote(self, port: Port, msg: RequestPreVote) -> None:
        """Say whether this server would grant its vote, and change neither term nor vote."""
        # The candidate asks for the term after its own, in which this server may be already
        voting = msg.term + 1 == self.epoch and self.voted in (0, port)
        could_vote = msg.term >= self.epoch or voting
        # Deviation: it refuses while it hears a leader, which etcd does only with CheckQuorum
        allowed = could_vote and not self.is_led and self.is_up_to_date(msg)
        granted = allowed and self._consents(port, msg)
        if not granted:
            self._ensure_election_timer()
        # A refusal carries this server's term, so that a candidate that is behind catches up
        term = msg.term if granted else self.epoch
        self.send(port, PreVote(term, granted))

    def on_pre_vote(self, port: Port, msg: PreVote) -> None:
        """Count a pre-vote, if it is granted and this server is still a pre-candidate."""
        self.observe_term(msg.term)
        if msg == self.awaited:
            self.heard.add(port)
            self._count_votes()

    @property
    def is_led(self) -> bool:
        """Return whether it leads, or heard from a leader within the shortest timeout."""
        return self.role == "leader" or "lease" in self.armed

    @property
    def has_quorum(self) -> bool:
        """Return whether a majority answered the leader during the last two windows."""
        return self.is_majority(len(self.heard | self.before))

    # -- for variants to override ------------------------------------------------------------------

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

    # `_send_to_all` is a broadcast that adds these payloads, if a variant defines them
    _payload_hooks = {
        RequestVote: "payload_for_voter",
        RequestPreVote: "payload_for_voter",
        AppendEntries: "payload_for_follower",
        Heartbeat: "payload_for_follower",
    }

    def _abstain(self) -> None:
        """Wait for another timeout without a leader, since `wants_candidacy` has declined."""
        self.doubt()
        self._become_follower()
        self._reset_election_timer()

    def _consents(self, port: Port, msg: RequestVote) -> bool:
        """Ask `supports_candidate` about a request that Raft's rules would grant."""
        return bool(self.supports_candidate(port, getattr(msg, "payload", None)))

    def _shortest_timeout(self) -> float:
        """Return `timeout`, or the shorter one that the model of a variant declares."""
        pulse = self.model.pulse
        if pulse is None or pulse.shortest is None or pulse.shortest is self._PULSE.shortest:
            return self.timeout
        values = {name: getattr(self, name) for name in self.parameters}
        return min(self.timeout, pulse.shortest(values))

    # -- recovery ----------------------------------------------------------------------------------

    # A server restarts as a follower. `Replica` keeps `epoch` and `voted` equal to the record that
    # was saved last: its `on_recover` restores them, and then calls `wait`
    wait = _reset_election_timer

    # Beyond the model:
    # - Half or more are down or isolated: no leader, and without PreVote terms rise forever.
    # - A paused leader resumes as a stale leader, until it hears of a later term.
    # - Hops take nearly as long as the timeout: one election follows another.

    # -- the theorem -------------------------------------------------------------------------------

    # Model: a complete graph with lossy channels; partial synchrony is needed only for liveness.
    # Servers crash and recover with stable storage, and fewer than half are down at a time. Ids are
    # unique and known to all, and any servers may start.
    # The pulse tells the suite the timing of the heartbeats.
    _PULSE = Pulse(
        period=lambda it: it.get("heartbeat") or it["timeout"] / 2,
        timeout=lambda it: it["timeout"] + it["spread"],
        messages=lambda arrangement: _heartbeats(arrangement),
        shortest=lambda it: it["timeout"],
        quorum_window=lambda it: (
            (it.get("quorum_window") or it["timeout"] / 2) if it.get("check_quorum") else None
        ),
    )
    model = replace(Replica.model, pulse=_PULSE)

    # Guarantees: two majorities share a server, which votes once a term. So no term has two
    # leaders, under any timing, loss and partition. There is a leader once hops take at most δ.
    #
    # Complexity: with `a` of n servers alive, one candidate costs 2(n − 1) + a − 1. Each further
    # candidate of a term adds n + a − 2. So does PreVote, which also takes 2δ more. Each split vote
    # starts a new term, so there is no worst case.
    _ONE = Formula("3(n−1)", lambda n, a: 2 * (n - 1) + a - 1)
    # The gate checks these. `Bounds` are the best, mean and worst count if `all` start, or `one`.
    claims = Claims(
        messages=lambda arrangement: _messages(arrangement),
        exact=lambda arrangement: _is_exact(arrangement),
        leader=lambda arrangement: arrangement.initiator_ids[0],
        depth=lambda arrangement: _depth(arrangement),
        all=Bounds(_ONE, Words("3(n−1), and 2(n−1) per further candidate"), "unbounded"),
        one=Bounds(_ONE),
        time="a timeout and 2δ",
        epochs=lambda _: 1,
        bits="O(log n) a message",
        source="Ongaro and Ousterhout 2014",
        best_case=lambda n: (ascending(n), (0,)),
        corollary=lambda changed: _with_options(**changed),
    )


def _with_options(
    pre_vote: bool = False, check_quorum: bool = False, heartbeat: float = 0, **others: object
) -> Claims | None:
    """Bound the counts with PreVote. CheckQuorum and more frequent heartbeats change none."""
    if others or heartbeat > Raft.timeout / 2:
        return None
    if not pre_vote:
        return Raft.claims
    one = Formula("5(n−1)", lambda n, a: 3 * (n - 1) + 2 * (a - 1))
    mean = Words("5(n−1), and more for each further candidate")
    return Claims(all=Bounds(one, mean, "unbounded"), one=Bounds(one))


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
