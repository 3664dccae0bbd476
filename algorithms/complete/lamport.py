"""Lamport: on a complete graph, the node with the highest logical clock wins; ids break ties.

A node's rank is (stamp, id), where the stamp is its clock at the time it enters the election.
These are the steps of `mode=clock`, which `make bench` runs:

1. An initiator advances its clock, and becomes a candidate: it sends its rank to all others.
2. A node of higher rank objects, and becomes a candidate itself.
3. A candidate that hears of a higher rank gives up.
4. A candidate that hears of none within a round trip leads, and announces it.

The modes `cascade` (the default) and `collect` await a reply from every node instead of a timeout.
They have their own section below.

References: a classroom construction over L. Lamport, Time, Clocks, and the Ordering of Events in a
Distributed System, CACM 21(7), 1978; there is no canonical version.
"""

from algorithms.model import *

OBJECTION_TIMEOUT = 2  # in delta: a round trip


class Election(Message, frozen=True):
    """I am a candidate."""

    stamp: int  # the candidate's clock when it entered the election
    id: Id
    clock: int  # its clock now, which the receiver merges


class Object(Message, frozen=True):
    """I rank higher than you."""

    stamp: int  # in `clock` mode the sender's clock now, else the stamp of its rank
    id: Id


class Coordinator(Announcement, frozen=True):
    """I lead."""

    stamp: int  # as in `Object`
    id: Id


class Ack(Message, frozen=True):
    """I rank lower than you (cascade and collect only)."""


class Appoint(Message, frozen=True):
    """You rank highest (collect only)."""


def _parse_clock(text: str) -> int:
    """Return the highest value with which a clock may start."""
    if text == "zero":
        return 0
    if not text.startswith("random:"):
        raise ValueError(text)
    highest = int(text.removeprefix("random:"))
    if highest < 1:
        raise ValueError(text)
    return highest


class Lamport(Node):
    # From `Node`: an initiator gets `on_start`, a message `X` goes to `on_x`, and `elect` records
    # the leader
    messages = (Election, Object, Ack, Appoint, Coordinator)
    # Parameters. `make bench` and `run` take the `measured` value, and the gate and `verify` the
    # default, which comes first
    mode: str = choice(
        "cascade",
        "collect",
        "clock",
        meaning="whether nodes that outrank the initiator compete, or it appoints the highest; "
        "clock: they compete, no others reply, and clocks last across elections",
        measured="clock",
    )
    clock: int = parameter(
        "zero",
        "zero or random:R",
        "clocks at the start: 0, or uniform over 0..R",
        _parse_clock,
        measured="random:1000",  # clocks that have run; among fresh ones, any initiator wins
    )

    def init(self) -> None:
        # The parameter `clock` is only the highest value with which the logical clock may start
        self.logical_clock = self.rng.randint(0, self.clock) if self.clock else 0
        # The stamp of its rank, once it has entered the election
        self.stamp: int | None = None
        # Whether it has sent its `Election`, and its `Coordinator`
        self.joined = False
        self.announced = False
        # In `clock` mode: the stamp and id of the announcement that it follows
        self.followed = (0, 0)
        # In the others: the replies so far, and the stamp, id and port of the highest objector
        self.replies = 0
        self.best: tuple[int, Id, Port] | None = None

    # -- the logical clock -------------------------------------------------------------------------

    def tick(self) -> None:
        """Advance the clock for an event of this node (the paper's rule IR1)."""
        self.logical_clock += 1

    def merge(self, timestamp: int) -> None:
        """Advance the clock past the timestamp of a received message (rule IR2).

        Deviation: a receipt and the sends that it causes are one event. Outside `clock` mode, only
        an `Election` is merged.
        """
        self.logical_clock = max(self.logical_clock, timestamp) + 1

    def _freeze_stamp(self) -> int:
        """Return the stamp of this node's rank. The first call fixes it, and the clock runs on."""
        if self.stamp is None:
            self.stamp = self.logical_clock
        return self.stamp

    # -- the election ------------------------------------------------------------------------------

    def on_start(self) -> None:
        """Become a candidate (step 1)."""
        self.tick()
        if self.mode == "clock":
            self._compete()
        else:
            self._send_candidacy()

    def _compete(self) -> None:
        """Become a candidate, and wait a round trip for objections."""
        if not self.joined:
            self._send_candidacy()
            self.set_timer("objection", OBJECTION_TIMEOUT)

    def _send_candidacy(self) -> None:
        """Send this node's rank to all others, at most once."""
        if not self.joined:
            self.joined = True
            self.broadcast(Election(self._freeze_stamp(), self.id, self.logical_clock))

    def on_election(self, port: Port, msg: Election) -> None:
        """Object to a lower candidate and compete (step 2), or give up for a higher one (step 3).

        Deviation: a node answers even after it has received a `Coordinator`.
        """
        outranks = self.receive_candidacy(msg)
        if self.mode != "clock":
            self._reply(port, outranks)
        elif outranks:
            self.send(port, Object(self.logical_clock, self.id))
            self._compete()
        else:
            self.cancel_timer("objection")

    def receive_candidacy(self, msg: Election) -> bool:
        """Merge a candidate's clock, and return whether this node outranks it."""
        # Before the clock is merged: otherwise every node that joins would outrank the initiator
        stamp = self._freeze_stamp()
        self.merge(msg.clock)
        # Two ranks are never equal, because ids differ
        return (stamp, self.id) >= (msg.stamp, msg.id)

    def on_object(self, port: Port, msg: Object) -> None:
        """Give up, since a higher node is alive (step 3)."""
        if self.mode == "clock":
            self.merge(msg.stamp)
            self.cancel_timer("objection")
        else:
            self.note_objection(port, msg)
            self._count_reply()

    def on_timeout(self, name: str) -> None:
        """Lead, since no node has objected (step 4)."""
        if self.mode == "clock":
            self.tick()
            self.followed = (self.logical_clock, self.id)
            self.announce(self.logical_clock)

    def announce(self, stamp: int | None = None) -> None:
        """Lead, and announce it once; by default with the stamp of its rank."""
        if not self.announced:
            self.announced = True
            self.elect(self.id)
            stamp = self._freeze_stamp() if stamp is None else stamp
            self.broadcast(Coordinator(stamp, self.id))

    def on_coordinator(self, port: Port, msg: Coordinator) -> None:
        """Follow the winner."""
        if self.mode == "clock":
            self.merge(msg.stamp)
            self.cancel_timer("objection")
            # Two leaders, after late or lost messages, must not follow each other. The announcement
            # that was sent later by its clock counts, whatever their ranks
            if (msg.stamp, msg.id) < self.followed:
                return
            self.followed = (msg.stamp, msg.id)
        self.elect(msg.id)

    # -- cascade and collect: replies instead of a timeout -----------------------------------------

    # Deviation: silence is no consent here, so these modes need no bound on a message's delay.
    # Every node replies, and a candidate that all others acknowledge leads.
    # - cascade: an objector becomes a candidate, as in step 2.
    # - collect: it does not. The initiator appoints the highest objector.

    def _reply(self, port: Port, outranks: bool) -> None:
        """Object to a candidate that this node outranks, or else acknowledge it."""
        if outranks:
            self.send(port, Object(self._freeze_stamp(), self.id))
            if self.mode == "cascade":
                self._send_candidacy()
        else:
            self.send(port, Ack())

    def on_ack(self, port: Port, msg: Ack) -> None:
        if self.mode != "clock":
            self._count_reply()

    def note_objection(self, port: Port, msg: Object) -> None:
        """Remember the objector of the highest rank."""
        if self.best is None or (msg.stamp, msg.id) > self.best[:2]:
            self.best = (msg.stamp, msg.id, port)

    def _count_reply(self) -> None:
        """Count a reply. After the last, lead if no node objected, or appoint the highest."""
        self.replies += 1
        if self.best is None:
            if self.has_all_replies():
                self.announce()
        elif self.mode == "collect" and self.has_all_replies():
            _, _, objector = self.best
            self.send(objector, Appoint())

    def has_all_replies(self) -> bool:
        return self.replies >= len(self.ports)

    def on_appoint(self, port: Port, msg: Appoint) -> None:
        if self.mode == "collect":
            self.announce()

    # -- recovery ----------------------------------------------------------------------------------

    # Beyond the model: after a crash, `algorithms/reelection.py` starts the election again. In
    # `clock` mode, late or lost messages can cause split brain; a node then follows the
    # announcement with the higher stamp. In the others, a candidate waits forever for a lost reply.

    def state_for_next_election(self) -> dict[str, int]:
        """Keep the clock in `clock` mode, where only a crash resets it. The others start afresh."""
        return {"logical_clock": self.logical_clock} if self.mode == "clock" else {}

    # -- the theorem -------------------------------------------------------------------------------

    # Model: ids are unique, and n is known through the ports.
    model = Model("complete", "asynchronous", "reliable", "none", knows=("n",))

    # Guarantees: every schedule ends with exactly one leader, the node of the highest rank.
    #
    # Complexity: the candidates are the j nodes from the lowest initiator's rank up. In `cascade`,
    # they cost (2j + 1)(n − 1). If clocks start at zero, initiators outrank all other nodes, so
    # j = 1 for any single initiator.
    # The gate checks these. `Bounds` are the best, mean and worst count if `all` start, or `one`.
    claims = Claims(
        messages=lambda arrangement: _messages(arrangement),
        leader=lambda arrangement: _leader(arrangement),
        all=Bounds("(2n+1)(n−1)"),
        one=Bounds("3(n−1)"),
        time="3δ, or 4δ if the winner did not start",
        epochs=lambda _: 1,
        bits="O(log n) a message",
        source="after Lamport 1978",
        best_case=lambda n: (ascending(n), (0,)),
        worst_case=lambda n: (ascending(n), everyone(n)),
    )

    # A single initiator outranks fresh clocks. After a crash, its rank and the count are unknown
    _ALONE = Formula("2(n−1)", lambda n, live: 2 * (n - 1) if live == n else float("nan"))
    # `clock` mode is synchronous. Each candidate asks all others, each pair has one objection, and
    # one announces: (j + 1)(n − 1) + j(j − 1)/2. The winner is idle for 2δ of the time.
    _CLOCK_MODE = NamedVariant(
        parameter="mode",
        value="clock",
        label="Lamport (clock)",
        model=Model("complete", "synchronous", "reliable", "none", knows=("n",)),
        claims=Claims(
            messages=lambda arrangement: _clock_messages(arrangement),
            ranges=lambda arrangement: _clock_ranges(arrangement),
            leader=lambda arrangement: None if arrangement.crashed else _leader(arrangement),
            all=Bounds("(3n+2)(n−1)/2"),
            one=Bounds("2(n−1)", _ALONE, _ALONE),
            time="3δ, or 4δ if the winner did not start",
            epochs=lambda _: 1,
            bits="O(log n + log elections) a message",
            source="after Lamport 1978",
            best_case=lambda n: (ascending(n), (0,)),
            worst_case=lambda n: (ascending(n), everyone(n)),
            corollary=lambda it: _with_random_clocks(it["clock"]) if set(it) == {"clock"} else None,
        ),
    )
    named_variants = (_CLOCK_MODE,)


def _priorities(arrangement: Arrangement) -> dict[Position, tuple[int, Id]]:
    """Return (stamp, id) of every live node."""
    priorities = {}
    for p in arrangement.live:
        # Clocks start at zero unless they are drawn
        stamp = arrangement.draws[p][0] if arrangement.parameters["clock"] else 0
        if p in arrangement.initiators:
            stamp += 1
        priorities[p] = (stamp, arrangement.ids[p])
    return priorities


def _leader(arrangement: Arrangement) -> Id:
    """Return the id of the highest (stamp, id), since initiators ask all live nodes."""
    _, winner = max(_priorities(arrangement).values())
    return winner


def _cascade(arrangement: Arrangement) -> list[Position]:
    """List the candidates: the lowest initiator, and all nodes that outrank it."""
    priority = _priorities(arrangement)
    lowest = min(priority[p] for p in arrangement.initiators)
    return [p for p in priority if priority[p] >= lowest]


def _messages(arrangement: Arrangement) -> dict[str, int]:
    """Compute the counts from the ranks of the initiators among the live nodes."""
    others = len(arrangement.live) - 1
    priority = _priorities(arrangement)
    winner = max(priority, key=priority.__getitem__)

    if arrangement.parameters["mode"] == "cascade":
        candidates = _cascade(arrangement)
        appointed = 0
    else:
        candidates = list(arrangement.initiators)
        appointed = sum(p != winner for p in candidates)

    objections = 0
    for candidate in candidates:
        objections += sum(other > priority[candidate] for other in priority.values())
    return {
        "Election": len(candidates) * others,
        "Object": objections,
        "Ack": len(candidates) * others - objections,
        "Appoint": appointed,
        "Coordinator": others,
    }


def _clock_counts(live: int, candidates: int) -> dict[str, int]:
    """Count the messages of `clock` mode."""
    return {
        "Election": candidates * (live - 1),
        "Object": candidates * (candidates - 1) // 2,
        "Coordinator": live - 1,
    }


def _with_random_clocks(highest: int) -> Claims:
    """Bound the counts of `clock` mode if clocks start between 0 and `highest`.

    Any number k of nodes may then outrank a single initiator: 2(n − 1) + kn + k(k − 1)/2 messages.
    """
    # The initiator's clock ticks first. So k has the mean (n − 1)q²/2, and k(k − 1) has the mean
    # (n − 1)(n − 2)q³/3
    q = highest / (highest + 1)

    def mean(n: int, live: int) -> float:
        if live < n:  # the last election has set the clocks
            return float("nan")
        return (n - 1) * (2 + n * q**2 / 2 + (n - 2) * q**3 / 6)

    worst = "(3n+2)(n−1)/2"
    return Claims(all=Bounds(worst), one=Bounds("2(n−1)", Formula("≈ (2n+5)(n−1)/3", mean), worst))


def _clock_ranges(arrangement: Arrangement) -> dict[str, range]:
    """Bound the counts after a crash, when the last election's schedule has set the clocks."""
    live = len(arrangement.live)
    if not arrangement.crashed:
        return {}
    fewest = _clock_counts(live, len(arrangement.initiators))
    most = _clock_counts(live, live)
    return {kind: range(fewest[kind], most[kind] + 1) for kind in most if fewest[kind] < most[kind]}


def _clock_messages(arrangement: Arrangement) -> dict[str, int]:
    """Return the counts that hold in every schedule."""
    counts = _clock_counts(len(arrangement.live), len(_cascade(arrangement)))
    ranges = _clock_ranges(arrangement)
    return {kind: counts[kind] for kind in counts if kind not in ranges}
