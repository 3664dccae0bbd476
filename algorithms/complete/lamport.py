"""Lamport: the highest (timestamp, id) wins on a complete graph, by logical clocks and objections.

An initiator stamps its candidacy with its logical clock and asks all other nodes. A node with a
higher (stamp, id) objects. What follows depends on the parameter `mode`, which selects one of three
protocols: `Cascade` (the default), `Collect` or `Clock`. Each can be read on its own, with the few
steps that `Lamport` gives to all of them.

Model        complete graph · asynchronous · reliable channels · no failures · unique ids · n known
             through the ports · `clock` mode is synchronous
Guarantees   exactly one leader, of maximal (stamp, id) among the nodes reached; finishes in every
             schedule
Messages     Election(stamp, id, clock)  "I am a candidate"  O(log n) bits
             Object(stamp, id)           "I rank higher"     O(log n) bits
             Ack()                       "I do not"          O(1) bits
             Appoint()                   "you rank highest"  O(1) bits, collect only
             Coordinator(stamp, id)      "I lead"            O(log n) bits, announcement
Complexity   cascade: j candidates cost (2j + 1)(n - 1); best 3(n - 1), worst (2n + 1)(n - 1) (all
             start). With fresh clocks an initiator's stamp beats all others, so one initiator costs
             3(n - 1), whichever node it is
             time 3 delta if the winner is an initiator, else 4 delta
             clock: the j nodes from the lowest initiator up are candidates. Each asks all others,
             each pair has one objection, and one announces: (j + 1)(n - 1) + j(j - 1)/2; best
             2(n - 1), worst (3n + 2)(n - 1)/2 (all start). The time is the same, 2 delta of it idle
Beyond the model   a lost reply or a crash: the candidate waits forever unless the election starts
             again. In `clock` mode, late or lost messages can make two leaders; a node follows the
             announcement with the higher timestamp
References   a classroom construction over L. Lamport, Time, Clocks, and the Ordering of Events in a
             Distributed System, CACM 21(7), 1978; there is no canonical version. Deviation: silence
             means consent only in `clock` mode; a node answers requests even after it received a
             `Coordinator`.
"""

from algorithms.model import *

OBJECTION_TIMEOUT = 2  # in delta: a round trip


class Election(Message, frozen=True):
    stamp: int  # the candidate's rank: its clock when it entered the election
    id: Id
    clock: int  # its clock now, which the receiver merges


class Object(Message, frozen=True):
    stamp: int
    id: Id


class Ack(Message, frozen=True): ...


class Appoint(Message, frozen=True): ...


class Coordinator(Announcement, frozen=True):
    stamp: int
    id: Id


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


# A single initiator outranks fresh clocks. After a crash its rank is unknown, and so is the count
_ALONE = Formula("2(n−1)", lambda n, live: 2 * (n - 1) if live == n else float("nan"))
_CLOCK_MODE = NamedVariant(
    parameter="mode",
    value="clock",
    label="Lamport (clock)",
    model=Model("complete", "synchronous", "reliable", "none", knows=("n",)),
    claims=Claims(
        messages=_clock_messages,
        ranges=_clock_ranges,
        leader=lambda arrangement: None if arrangement.crashed else _leader(arrangement),
        all=Bounds("(3n+2)(n−1)/2"),
        one=Bounds("2(n−1)", _ALONE, _ALONE),
        time="3δ, or 4δ if the winner did not start",
        epochs=lambda _: 1,
        bits="O(log n + log elections) a message",
        source="after Lamport 1978",
        best_case=lambda n: (ascending(n), (0,)),
        worst_case=lambda n: (ascending(n), everyone(n)),
    ),
)


def _parse_clock(text: str) -> int:
    if text == "zero":
        return 0
    if not text.startswith("random:"):
        raise ValueError(text)
    highest = int(text.removeprefix("random:"))
    if highest < 1:
        raise ValueError(text)
    return highest


class Mode:
    """The handlers of one protocol, which by default do nothing. All state is the node's."""

    def on_start(self, node: "Lamport") -> None: ...

    def on_election(self, node: "Lamport", port: Port, msg: Election) -> None: ...

    def on_object(self, node: "Lamport", port: Port, msg: Object) -> None: ...

    def on_ack(self, node: "Lamport") -> None: ...

    def on_appoint(self, node: "Lamport") -> None: ...

    def on_timeout(self, node: "Lamport") -> None: ...

    def on_coordinator(self, node: "Lamport", msg: Coordinator) -> None: ...


class Cascade(Mode):
    """Every objector becomes a candidate, too. A candidate that all others acknowledge leads.

    Each election begins with fresh clocks. If they are zero, the highest initiator wins.
    """

    def on_start(self, node: "Lamport") -> None:
        node.tick()
        node.join()

    def on_election(self, node: "Lamport", port: Port, msg: Election) -> None:
        if node.receive_candidacy(msg):
            node.send(port, Object(node.freeze(), node.id))
            node.join()
        else:
            node.send(port, Ack())

    def on_object(self, node: "Lamport", port: Port, msg: Object) -> None:
        node.note_objection(port, msg)
        node.replies += 1

    def on_ack(self, node: "Lamport") -> None:
        node.replies += 1
        if node.has_all_replies() and node.best is None:
            node.announce()

    def on_coordinator(self, node: "Lamport", msg: Coordinator) -> None:
        node.elect(msg.id)


class Collect(Mode):
    """No objector becomes a candidate. An initiator awaits all replies, and appoints the best.

    Each election begins with fresh clocks. If they are zero, the highest initiator wins.
    """

    def on_start(self, node: "Lamport") -> None:
        node.tick()
        node.join()

    def on_election(self, node: "Lamport", port: Port, msg: Election) -> None:
        outranks = node.receive_candidacy(msg)
        reply = Object(node.freeze(), node.id) if outranks else Ack()
        node.send(port, reply)

    def on_object(self, node: "Lamport", port: Port, msg: Object) -> None:
        node.note_objection(port, msg)
        self.count_reply(node)

    def on_ack(self, node: "Lamport") -> None:
        self.count_reply(node)

    def count_reply(self, node: "Lamport") -> None:
        """Count a reply. After the last, lead or appoint the best objector."""
        node.replies += 1
        if not node.has_all_replies():
            return
        if node.best is None:
            node.announce()
        else:
            _, _, objector = node.best
            node.send(objector, Appoint())

    def on_appoint(self, node: "Lamport") -> None:
        node.announce()

    def on_coordinator(self, node: "Lamport", msg: Coordinator) -> None:
        node.elect(msg.id)


class Clock(Mode):
    """Only higher nodes reply, and become candidates. One that hears of none in 2 delta leads.

    A node keeps its clock across elections, and only a crash resets it. It merges the timestamp of
    every message, and stamps `Object` and `Coordinator` with the time at which it sends them.
    """

    def on_start(self, node: "Lamport") -> None:
        node.tick()
        self.compete(node)

    def compete(self, node: "Lamport") -> None:
        if not node.joined:
            node.join()
            node.set_timer("objection", OBJECTION_TIMEOUT)

    def on_election(self, node: "Lamport", port: Port, msg: Election) -> None:
        if node.receive_candidacy(msg):
            node.send(port, Object(node.clock, node.id))
            self.compete(node)
        else:
            node.cancel_timer("objection")

    def on_object(self, node: "Lamport", port: Port, msg: Object) -> None:
        node.merge(msg.stamp)
        node.cancel_timer("objection")

    def on_timeout(self, node: "Lamport") -> None:
        node.tick()
        node.followed = (node.clock, node.id)
        node.announce(node.clock)

    def on_coordinator(self, node: "Lamport", msg: Coordinator) -> None:
        node.merge(msg.stamp)
        node.cancel_timer("objection")
        # Two leaders, after late or lost messages, must not follow each other
        if (msg.stamp, msg.id) >= node.followed:
            node.followed = (msg.stamp, msg.id)
            node.elect(msg.id)


MODES = {"cascade": Cascade(), "collect": Collect(), "clock": Clock()}


class Lamport(Node):
    model = Model(
        topology="complete",
        timing="asynchronous",
        channels="reliable",
        failures="none",
        knows=("n",),
    )
    messages = (Election, Object, Ack, Appoint, Coordinator)
    mode: str = choice(
        "cascade",
        "collect",
        "clock",
        meaning="whether nodes that outrank the initiator compete, or it appoints the highest; "
        "clock: they compete, no others reply, and clocks last across elections",
    )
    clock: int = parameter(
        "zero", "zero or random:R", "clocks at the start: 0, or uniform over 0..R", _parse_clock
    )
    claims = Claims(
        messages=_messages,
        leader=_leader,
        all=Bounds("(2n+1)(n−1)"),
        one=Bounds("3(n−1)"),
        time="3δ, or 4δ if the winner did not start",
        epochs=lambda _: 1,
        bits="O(log n) a message",
        source="after Lamport 1978",
        best_case=lambda n: (ascending(n), (0,)),
        worst_case=lambda n: (ascending(n), everyone(n)),
    )
    named_variants = (_CLOCK_MODE,)

    def init(self) -> None:
        # The parameter is the highest first value; from here on, `clock` is the logical clock
        self.clock = self.rng.randint(0, self.clock) if self.clock else 0
        self.stamp: int | None = None
        self.joined = False
        self.replies = 0
        # The best objector: its stamp and id, and the link to it
        self.best: tuple[int, Id, Port] | None = None
        self.announced = False
        # In `clock` mode, the stamp and id of the announcement that it follows
        self.followed = (0, 0)

    def state_for_next_election(self) -> dict[str, int]:
        return {"clock": self.clock} if self.mode == "clock" else {}

    # -- the steps that the protocols share --------------------------------------------------------

    def tick(self) -> None:
        self.clock += 1

    def merge(self, timestamp: int) -> None:
        """Advance the clock past the timestamp of a received message."""
        self.clock = max(self.clock, timestamp) + 1

    def freeze(self) -> int:
        """Fix and return the stamp with which this node enters the election."""
        if self.stamp is None:
            self.stamp = self.clock
        return self.stamp

    def receive_candidacy(self, msg: Election) -> bool:
        """Merge a candidate's clock, and return whether this node outranks it."""
        # Before the clock is merged: otherwise every node that joins would outrank the initiator
        stamp = self.freeze()
        self.merge(msg.clock)
        return (stamp, self.id) >= (msg.stamp, msg.id)

    def join(self) -> None:
        """Become a candidate, at most once."""
        if not self.joined:
            self.joined = True
            self.broadcast(Election(self.freeze(), self.id, self.clock))

    def note_objection(self, port: Port, msg: Object) -> None:
        if self.best is None or (msg.stamp, msg.id) > self.best[:2]:
            self.best = (msg.stamp, msg.id, port)

    def has_all_replies(self) -> bool:
        return self.replies >= len(self.ports)

    def announce(self, stamp: int | None = None) -> None:
        """Lead, and announce it once; by default with the stamp of its candidacy."""
        if not self.announced:
            self.announced = True
            self.elect(self.id)
            stamp = self.freeze() if stamp is None else stamp
            self.broadcast(Coordinator(stamp, self.id))

    # -- each event goes to the protocol of this mode ----------------------------------------------

    def on_start(self) -> None:
        MODES[self.mode].on_start(self)

    def on_election(self, port: Port, msg: Election) -> None:
        MODES[self.mode].on_election(self, port, msg)

    def on_object(self, port: Port, msg: Object) -> None:
        MODES[self.mode].on_object(self, port, msg)

    def on_ack(self, port: Port, msg: Ack) -> None:
        MODES[self.mode].on_ack(self)

    def on_appoint(self, port: Port, msg: Appoint) -> None:
        MODES[self.mode].on_appoint(self)

    def on_timeout(self, name: str) -> None:
        MODES[self.mode].on_timeout(self)

    def on_coordinator(self, port: Port, msg: Coordinator) -> None:
        MODES[self.mode].on_coordinator(self, msg)
