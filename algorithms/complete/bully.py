"""Bully: on a complete graph, a node leads if no node with a higher id answers it.

1. A node that suspects the leader holds an election: it sends `Election` to all higher nodes.
2. A node that receives `Election` answers `Ok`, and holds an election of its own.
3. A node that gets no `Ok` within T wins. It sends `Coordinator`, and the others follow it.
4. A node that gets an `Ok` waits for the `Coordinator`. If none comes within T2, it starts again.

References: H. Garcia-Molina, Elections in a Distributed Computing System, IEEE Trans. Computers
C-31(1), 1982, in the Election/Ok/Coordinator form of Tanenbaum and van Steen.
"""

from algorithms.model import *


# Deviation: elections are numbered. Every message carries that epoch, so a late one is recognised
class Election(Message, frozen=True):
    """Are you there? I am holding an election."""

    epoch: int


class Ok(Message, frozen=True):
    """I am alive, and I take over."""

    epoch: int


class Coordinator(Announcement, frozen=True):
    """This node leads."""

    epoch: int
    leader: Id


class Epoch(Message, frozen=True):
    """The record that survives a crash."""

    epoch: int


class Bully(Node):
    # From `Node`: an initiator gets `on_start`, a message `X` goes to `on_x`, and `elect` records
    # the leader. It also keeps `epoch`, `leader`, and the nodes that are `suspected`
    messages = (Election, Ok, Coordinator)
    record = Epoch
    # Parameters. The first value is the default, and delta is the longest that a message takes.
    # `make bench` and `run` take the `measured` value, and the gate and `verify` the default
    coordinator: str = choice("all", "lower", meaning="which nodes receive the announcement")
    victory: str = choice(
        "immediate", "wait", meaning="whether the node with the highest id waits T before it leads"
    )
    suspects: str = choice(
        "ask",
        "skip",
        meaning="whether a candidate asks, and waits for, nodes that it suspects",
        measured="skip",  # the other algorithms do not wait for a suspect either
    )
    answer_timeout: float = number(2, least=2, meaning="T, in delta: how long to wait for an Ok")
    coordinator_timeout: float = number(
        3, least=3, meaning="T2, in delta: how long to wait for the Coordinator after that"
    )

    def init(self) -> None:
        # Whether it has held an election in this epoch, and whether a higher node answered
        self.started = False
        self.answered = False
        # For recovery: an announcement that it has not accepted yet
        self.rumour: Coordinator | None = None
        # For recovery: whether it is back from a crash, and still listens for the current epoch
        self.back = False

    # -- holding an election -----------------------------------------------------------------------

    def on_start(self) -> None:
        self._hold_election()

    def on_suspect(self, port: Port) -> None:
        """Hold an election if the leader is gone. A port is the id of the node behind it."""
        if port == self.leader:
            self._enter_epoch(self.epoch + 1)
        if self.leader is None and not self.back:
            self._hold_election()

    def _hold_election(self) -> None:
        """Ask all higher nodes whether they are alive, and wait T for an answer (step 1)."""
        # Deviation: only once an epoch. Starting again at every `Election` would cost 2^h messages
        # among h higher nodes
        if self.started:
            return
        self.started = True
        self.cancel_timer("coordinator")

        higher = [port for port in self.ports if port > self.id]
        if self.suspects == "skip":
            higher = [port for port in higher if port not in self.suspected]
        for port in higher:
            self.send(port, Election(self.epoch))

        # There is nothing to wait for if it asked no node, or if the `Coordinator` came first
        if not higher and self.victory == "immediate":
            self.win()
        elif self.leader is None:
            self.set_timer("answer", self.answer_timeout)

    # -- the three messages ------------------------------------------------------------------------

    def on_election(self, port: Port, msg: Election) -> None:
        """Answer a lower node, and take over (step 2). The first two cases are for recovery."""
        if msg.epoch < self.epoch and self.leader is not None:
            self._answer_outdated(port)
        elif self.back:
            self._overhear_election(msg)
        else:
            if msg.epoch > self.epoch:
                self._enter_epoch(msg.epoch)
            # Deviation: it answers even after it has received the `Coordinator` of this epoch
            self.send(port, Ok(msg.epoch))
            self._hold_election()

    def on_ok(self, port: Port, msg: Ok) -> None:
        """Note that a higher node is alive, so that this one will not win (step 4)."""
        if msg.epoch == self.epoch:
            self.answered = True

    def on_coordinator(self, port: Port, msg: Coordinator) -> None:
        """Follow the winner (step 3), in the last case. The others arise only after failures."""
        # The later epoch counts, and within an epoch the higher leader
        if (msg.epoch, msg.leader) < (self.epoch, self.leader or 0):
            self._answer_outdated(port)
        elif self.back and (msg.leader < self.id or msg.leader in self.suspected):
            self._overhear_coordinator(msg)
        elif msg.leader < self.id:
            self._bully_lower_coordinator(msg)
        elif msg.leader in self.suspected:
            self._await_suspected_coordinator(msg)
        else:
            if msg.epoch > self.epoch:
                self._enter_epoch(msg.epoch)
            self.back = False
            self.cancel_timer("answer", "coordinator")
            self.elect(msg.leader, msg.epoch)

    # -- the two timeouts --------------------------------------------------------------------------

    def on_timeout(self, name: str) -> None:
        """Handle the end of T, the timer `answer`, or of T2, the timer `coordinator`."""
        if name == "answer" and not self.answered:
            self.win()
        elif name == "answer":
            # T2 counts from the end of T, and not from the `Ok`
            self.set_timer("coordinator", self.coordinator_timeout)
        else:
            # Step 4: any higher node that answered has crashed. The waits of recovery end here, too
            self._enter_epoch(self.epoch + 1)
            self._hold_election()

    def win(self) -> None:
        """Lead and announce it, since no higher node is alive (step 3)."""
        self.elect(self.id, self.epoch)
        for port in self.ports:
            if port < self.id or self.coordinator == "all":
                self.send(port, Coordinator(self.epoch, self.id))

    # -- recovery ----------------------------------------------------------------------------------

    def _enter_epoch(self, epoch: int) -> None:
        """Enter `epoch`, forget the election before it, and write it to stable storage."""
        self.epoch = epoch
        self.leader = None
        self.started = False
        self.answered = False
        self.back = False
        self.rumour = None
        self.cancel_timer("answer", "coordinator")
        self.save(Epoch(epoch))

    def on_recover(self, record: Message | None) -> None:
        """Listen for T + T2 after a restart. Unless a higher node leads, then hold an election.

        Deviation: the textbook's node holds one at once. But its saved epoch may be old, so it
        could win an epoch that already has a leader.
        """
        if isinstance(record, Epoch):
            self.epoch = record.epoch
        self.back = True
        # Long enough for a running election to end, and for the leader to notice this node
        self.set_timer("coordinator", self.answer_timeout + self.coordinator_timeout)

    def on_trust(self, port: Port) -> None:
        """Catch up with a node that is no longer suspected."""
        if self.leader == self.id:
            # It may have missed the announcement
            self.send(port, Coordinator(self.epoch, self.id))
        elif self.rumour is not None and self.rumour.leader == port:
            # Its announcement counts now
            self.on_coordinator(port, self.rumour)
        elif self.leader is None and self.started and port > self.id:
            # It may have missed the request
            self.send(port, Election(self.epoch))

    def _answer_outdated(self, port: Port) -> None:
        """Tell the sender of an outdated message who leads now.

        Deviation: in the textbook, only the winner sends `Coordinator`.
        """
        if self.leader is not None:
            self.send(port, Coordinator(self.epoch, self.leader))

    def _overhear_election(self, msg: Election) -> None:
        """Note the epoch of an election that this node has partly missed.

        Deviation: it sends no `Ok`, since a node that asked while it was down may win this epoch.
        """
        self.epoch = max(self.epoch, msg.epoch)

    def _overhear_coordinator(self, msg: Coordinator) -> None:
        """Note a lower or suspected leader after a restart, to compete in the epoch after it."""
        self.epoch = msg.epoch
        self.rumour = msg

    def _bully_lower_coordinator(self, msg: Coordinator) -> None:
        """Take over from a lower node that has declared itself the leader."""
        self._enter_epoch(msg.epoch + 1)
        self._hold_election()

    def _await_suspected_coordinator(self, msg: Coordinator) -> None:
        """Wait T2 for `on_trust`: the winner has crashed since, or is back and not yet trusted."""
        self._enter_epoch(msg.epoch)
        self.rumour = msg
        self.set_timer("coordinator", self.coordinator_timeout)

    # Beyond the model:
    # - An `Ok` takes longer than T: split brain, until the higher node has bullied the lower one.
    # - A network partition: each side has a leader, as there is no quorum.
    # - A paused leader still leads when it resumes.
    # - The leader notices a restart too late: the restarted node elects itself beside it.

    # -- the theorem -------------------------------------------------------------------------------

    # Model: a hop takes at most δ, ids are unique, and any nodes may start. Any number may crash,
    # and recover if the leader notices that within T + T2 − δ = 4δ; a heartbeat detector takes 3δ.
    model = Model("complete", "synchronous", "reliable", "crash", knows=("n", "neighbours"))

    # Guarantees: an epoch has one leader, the highest live id.
    #
    # Complexity: at best the highest node starts, and at worst the lowest, or all. The mean is over
    # a uniform initiator. Each text is for n live nodes, and its function for `a` of n. With only
    # the leader dead, they give n, n(2n − 1)/6 + n − 1 and n(n − 1).
    _BEST = Formula("n−1", lambda n, a: n - a + n - 1)
    _MEAN = Formula(
        "(n²−1)/3 + n−1",
        lambda n, a: (a * a - 1) / 3 + (n - a) * (a + 1) / 2 + n - 1,
    )
    _WORST = Formula("n²−1", lambda n, a: a * (a - 1) + (n - a) * a + n - 1)
    # `suspects=skip` saves T, and each candidate's requests to crashed nodes. So the first election
    # is the same, and a leader crash costs n − 1, n(n − 2)/3 + n − 1 and (n − 1)².
    _SKIP_BEST = Formula(_BEST.text, lambda n, a: n - 1)
    _SKIP_MEAN = Formula(_MEAN.text, lambda n, a: (a * a - 1) / 3 + n - 1)
    _SKIP_WORST = Formula(_WORST.text, lambda n, a: a * (a - 1) + n - 1)
    _SKIP = Claims(all=Bounds(_SKIP_WORST), one=Bounds(_SKIP_BEST, _SKIP_MEAN, _SKIP_WORST))
    # The gate checks these. `Bounds` are the best, mean and worst count if `all` start, or `one`.
    claims = Claims(
        messages=lambda arrangement: _messages(arrangement),
        leader=lambda arrangement: max(arrangement.live_ids),
        all=Bounds(_WORST),
        one=Bounds(_BEST, _MEAN, _WORST),
        time="2δ, or T + 2δ if stronger nodes are down",
        epochs=lambda _: 1,
        bits="O(log n) a message",
        source="Garcia-Molina 1982",
        best_case=lambda n: (ascending(n), (n - 1,)),
        worst_case=lambda n: (ascending(n), everyone(n)),
        corollary=lambda changed: Bully._SKIP if changed == {"suspects": "skip"} else None,
    )


def _messages(arrangement: Arrangement) -> dict[str, int]:
    """Count requests from the lowest initiator up to all higher ids, and the live answers."""
    ids = arrangement.ids
    winner = max(arrangement.live_ids)
    lowest = min(arrangement.initiator_ids)
    candidates = [id for id in arrangement.live_ids if id >= lowest]
    addressed = set(ids)
    if arrangement.parameters["suspects"] == "skip":  # not those that were down from the start
        addressed -= {ids[position] for position in arrangement.crashed}
    asked = 0
    for candidate in candidates:
        asked += sum(id > candidate for id in addressed)
    notified = arrangement.n - 1
    if arrangement.parameters["coordinator"] == "lower":
        notified = sum(id < winner for id in ids)
    return {
        "Election": asked,
        "Ok": len(candidates) * (len(candidates) - 1) // 2,
        "Coordinator": notified,
    }
