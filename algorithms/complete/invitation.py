"""Invitation: groups that meet merge under one of their coordinators;
every group has a leader, on a complete graph.

Every node starts as the coordinator of its own group. A coordinator asks all other nodes whether
they are coordinators, and waits; the more stronger nodes are about to merge as well, the longer it
waits. Then it makes a new group and invites its members, the coordinators that it found, and the
members of coordinators that it suspects. An invited coordinator forwards the invitation to its
members, and each node that is invited accepts. The number of the new group, (epoch, coordinator),
is higher than those of all groups found; nodes ignore invitations to a group below their own. A
member that loses its coordinator is a group of one again.

References: H. Garcia-Molina, Elections in a Distributed Computing System, IEEE Trans. Computers
C-31(1), 1982, the second algorithm.
"""

from algorithms.model import *


class AreYouCoordinator(Message, frozen=True):
    """Do you coordinate a group?"""


class Answer(Message, frozen=True):
    """I am in this group."""

    epoch: int
    coordinator: Id
    merging: bool


class Invitation(Message, frozen=True):
    """Come to this group."""

    epoch: int
    coordinator: Id


class Accept(Message, frozen=True):
    """I come."""

    epoch: int


class Ready(Announcement, frozen=True):
    """You are in my group, and I lead."""

    epoch: int


class Epoch(Message, frozen=True):
    """The record that survives a crash."""

    epoch: int


class GarciaMolina(Node):
    messages = (AreYouCoordinator, Answer, Invitation, Accept, Ready)
    record = Epoch
    timeout: float = number(
        2, 2, "T, in delta: how long to wait for answers; T more for each rival with a higher id"
    )

    def init(self) -> None:
        # (epoch, coordinator); coordinator 0: alone, without a number
        self.group = (self.epoch, 0)
        # Of the group that this node coordinates
        self.members: list[Port] = []
        # Coordinators of other groups, and those groups
        self.found: dict[Port, tuple[int, Id]] = {}

    @property
    def group_term(self) -> int:
        """Encode the group as one number."""
        epoch, coordinator = self.group
        ids = (self.id, *self.ports)
        rank = sum(id <= coordinator for id in ids)
        return epoch * (self.n + 1) + rank

    @property
    def coordinates(self) -> bool:
        """Return whether this node is the coordinator of its group."""
        return self.group[1] in (0, self.id)

    @property
    def merging(self) -> bool:
        """Return whether it is waiting for answers before it makes a new group."""
        return "merge" in self.armed

    # -- looking for other groups ------------------------------------------------------------------

    def on_start(self) -> None:
        self.ask(*self.ports)

    def ask(self, *ports: Port) -> None:
        """Look for other coordinators."""
        # Deviation: there is no regular polling. A coordinator asks when it starts and when it
        # recovers, and it asks nodes that it trusts again.
        for port in ports:
            self.send(port, AreYouCoordinator())
        if not self.merging:
            self.set_timer("merge", self.timeout)

    def seek(self) -> None:
        """Ask all other nodes, if this one is alone and is not asking already."""
        # Deviation: a node that is left alone while groups merge is invited by a node that it
        # answered, or asks. In the paper, it waits and polls again.
        if self.group[1] == 0 and not self.merging:
            self.ask(*self.ports)

    def on_are_you_coordinator(self, port: Port, msg: AreYouCoordinator) -> None:
        self.send(port, Answer(*self.group, self.merging))

    def on_answer(self, port: Port, msg: Answer) -> None:
        theirs = (msg.epoch, msg.coordinator)
        # It belongs to a group of this node that no longer exists
        astray = msg.coordinator == self.id and theirs != self.group
        if not self.coordinates:
            # Invite it if no other node does
            alone = msg.coordinator == 0 and not msg.merging
            if alone or astray:
                self.send(port, Invitation(*self.group))
            return
        free = msg.coordinator in (0, port, *self.suspected)
        if not (free or astray):
            return
        # An answer from before its crash may arrive after a later one
        self.found[port] = max(theirs, self.found.get(port, theirs))
        if self.merging:
            # Let stronger nodes merge first
            if msg.merging and port > self.id:
                stronger = sum(other > self.id for other in self.found)
                self.set_timer("merge", self.timeout * (1 + stronger))
        elif theirs < self.group:
            self.send(port, Invitation(*self.group))
        else:
            self.merge()

    # -- merging -----------------------------------------------------------------------------------

    def on_timeout(self, name: str) -> None:
        if self.found or self.group[1] == 0:
            self.merge()

    def merge(self) -> None:
        """Make a group with a higher number than all that were found.

        Invite their coordinators, and the members of this node's own group.
        """
        invited = dict.fromkeys((*self.found, *self.members))
        epochs = []
        for epoch, coordinator in (self.group, *self.found.values()):
            # With the same epoch, this node's group would not be above that one
            epochs.append(epoch + 1 if coordinator >= self.id else epoch)
        self.enter(max(epochs), self.id)
        self.elect(self.id, self.group_term)
        for port in invited:
            self.send(port, Invitation(*self.group))

    def on_invitation(self, port: Port, msg: Invitation) -> None:
        # Deviation: a lower group gives way. In the paper, both ignore each other until the next
        # poll.
        theirs = (msg.epoch, msg.coordinator)
        if theirs < self.group and self.group[1] and msg.coordinator != self.id:
            self.send(msg.coordinator, Invitation(*self.group))
        if theirs <= self.group:
            self.seek()
            return
        if msg.coordinator in self.suspected:
            # This node's own coordinator has left the group
            if port == self.group[1]:
                self.leave()
                self.seek()
            return
        # Nodes that still take this one for their coordinator are not among its members
        astray = [other for other, (_, leader) in self.found.items() if leader == self.id]
        for member in dict.fromkeys((*self.members, *astray)):
            self.send(member, msg)
        self.enter(msg.epoch, msg.coordinator)
        self.found = {}
        self.send(msg.coordinator, Accept(msg.epoch))

    def enter(self, epoch: int, coordinator: Id) -> None:
        """Enter another group, which has no leader yet."""
        if epoch > self.epoch:
            self.epoch = epoch
            self.save(Epoch(epoch))
        self.group = (epoch, coordinator)
        self.leader = None
        self.members = []
        self.cancel_timer("merge")

    def on_accept(self, port: Port, msg: Accept) -> None:
        # Deviation: `Accept` and `Ready` are not acknowledged.
        if self.group == (msg.epoch, self.id):
            self.members.append(port)
            # If its group is above this one, it is back after a crash, and has left again
            if port in self.found and self.found[port] <= self.group:
                del self.found[port]
            self.send(port, Ready(msg.epoch))
        elif self.group[1]:
            self.send(port, Invitation(*self.group))
        else:
            # It accepted for a group that no longer exists
            self.found[port] = (msg.epoch, self.id)

    def on_ready(self, port: Port, msg: Ready) -> None:
        if self.group == (msg.epoch, port):
            self.elect(port, self.group_term)

    # -- recovery ----------------------------------------------------------------------------------

    def on_suspect(self, port: Port) -> None:
        # Deviation: a member learns from the detector, not from `AreYouThere`, that its coordinator
        # crashed, and may be invited before it acts on that.
        if port == self.group[1]:
            self.leave()
        self.seek()

    def leave(self) -> None:
        """Form a group of one, because the coordinator is gone."""
        self.enter(self.epoch + 1, 0)
        self.found = {}

    def on_trust(self, port: Port) -> None:
        if self.coordinates:
            self.ask(port)

    def on_recover(self, record: Message | None) -> None:
        if isinstance(record, Epoch):
            self.epoch = record.epoch
        self.leave()
        self.ask(*self.ports)

    # Beyond the model: a partition has one group and one leader on each side, which merge when it
    # heals. If an answer or an announcement is lost, the node that misses it is left out until it
    # suspects another node.

    # -- the theorem -------------------------------------------------------------------------------

    # Model: any number of nodes crash and recover, and the network may partition. Ids are unique
    # and known to all (a port is the neighbour's id), and any nodes may start.
    model = Model("complete", "asynchronous", "reliable", "crash", knows=("n", "neighbours"))

    # Guarantees: always one leader a group, and a single group once no live node is suspected.
    #
    # Complexity: (n − 1) + 4(a − 1) messages for any one initiator, with a of n nodes alive. Each
    # other initiator costs another (n − 1) + (a − 1), and nothing more if timeouts are kept;
    # otherwise groups merge more than once. Forwarded invitations take one δ more.
    # `AreYouCoordinator` has only O(1) bits.
    claims = Claims(
        messages=lambda arrangement: _messages(arrangement),
        ranges=lambda arrangement: _ranges(arrangement),
        all=Bounds(
            Formula("2n(n−1) + 3(n−1)", lambda n, a: a * (n - 1) + (a + 3) * (a - 1)), "O(n²)"
        ),
        one=Bounds(Formula("(n−1) + 4(n−1)", lambda n, a: n - 1 + 4 * (a - 1))),
        time="T + 3δ",
        epochs=lambda _: 1,
        bits="O(log n) a message",
        source="Garcia-Molina 1982",
        best_case=lambda n: (ascending(n), (0,)),
    )


def _messages(arrangement: Arrangement) -> dict[str, int]:
    """Count each initiator's requests to all others, and the answers of the live ones."""
    starts = len(arrangement.initiators)
    return {
        "AreYouCoordinator": starts * (arrangement.n - 1),
        "Answer": starts * (len(arrangement.live) - 1),
    }


def _ranges(arrangement: Arrangement) -> dict[str, range]:
    """Bound the merges. Groups merge once if timeouts are kept or one node starts.

    Otherwise an initiator may make a group for its timer and for each answer, and an invitation to
    it may be forwarded, or answered with another.
    """
    live = len(arrangement.live)
    starts = len(arrangement.initiators)
    others = live - 1
    most = others if starts == 1 else starts * live * others
    accepted = range(others, most + 1)
    invited = range(others, most * min(starts, 3) + 1)
    return {"Invitation": invited, "Accept": accepted, "Ready": accepted}
