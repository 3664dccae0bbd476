"""Viewstamped Replication, the view change: views are numbered,
and the primary of view v is replica v mod n.

A replica that suspects the primary starts a change to the next view and tells all others; they
join. Once a majority has started that change, each of these replicas tells the new primary that it
follows. With a majority of followers, the primary starts the view. If the new primary is down, the
view times out and the next one is tried: no ids or logs are compared.

References: B. Oki, B. Liskov, PODC 1988; B. Liskov, J. Cowling, Viewstamped Replication Revisited,
MIT-CSAIL-TR-2012-021.
"""

from algorithms.model import *


class StartViewChange(Message, frozen=True):
    """I leave for this view."""

    view: int


# Deviation: there is no log, so messages carry only the view, and this one has no state.
class DoViewChange(Message, frozen=True):
    """A majority leaves for this view, and I follow you."""

    view: int


class StartView(Announcement, frozen=True):
    """I lead."""

    view: int


class LastView(Message, frozen=True):
    """The data that survives a crash: the view that was entered last."""

    epoch: int


class Viewstamped(Replica):
    messages = (StartViewChange, DoViewChange, StartView)
    record = LastView
    timeout: float = number(8, 8, "in delta: time limit of a view change; doubles with each retry")

    def init(self) -> None:
        # The view
        self.epoch = 0
        # Replicas that have started the change to this view
        self.changes: set[Port] = set()
        # Replicas that have told its primary so, and whether this one has
        self.followers: set[Port] = set()
        self.told = False
        # Whether it has repeated its messages
        self.asked = False
        self.patience = 1

    def primary(self) -> Id:
        """Return the only replica that may lead in this view."""
        return self.server_of(self.epoch)

    def on_start(self) -> None:
        if not self.epoch:
            self.change(1)

    # -- the change of a view ----------------------------------------------------------------------

    def change(self, view: int) -> None:
        """Start the change to a later view."""
        self.enter(view)
        self.broadcast(StartViewChange(view))
        self.wait()
        self.follow()

    def enter(self, view: int) -> None:
        """Enter `view`, and never again an earlier one, even after a crash."""
        # Deviation: a replica saves a view before it mentions it. In VR Revisited, it asks the
        # others after a crash.
        self.leader = None
        self.changes = set()
        self.followers = set()
        self.told = False
        self.asked = False
        self.save(LastView(view))

    def on_start_view_change(self, port: Port, msg: StartViewChange) -> None:
        if msg.view > self.epoch:
            self.change(msg.view)
        late = msg.view < self.epoch
        asks_again = port in self.changes
        if late or asks_again:
            if self.leader == self.id:
                self.send(port, StartView(self.epoch))
            elif self.leader is None and late:
                self.send(port, StartViewChange(self.epoch))
            return
        self.changes.add(port)
        self.follow()

    def follow(self) -> None:
        """Notify the new primary, once a majority has started the change to its view."""
        # Deviation: a replica sends `DoViewChange` once a view, at the latest as an answer to
        # `StartView`.
        if self.told or not self.is_majority(len(self.changes)):
            return
        self.told = True
        if self.primary() == self.id:
            self.lead()
        else:
            self.send(self.primary(), DoViewChange(self.epoch))

    def on_do_view_change(self, port: Port, msg: DoViewChange) -> None:
        if msg.view > self.epoch:
            self.change(msg.view)
        if msg.view == self.epoch:
            self.followers.add(port)
            self.lead()

    def lead(self) -> None:
        """Start the view, once a majority follows."""
        if not self.told or not self.is_majority(len(self.followers - self.suspected)):
            return
        if self.leader is None:
            self.patience = 1
            self.elect(self.id, self.epoch)
            self.broadcast(StartView(self.epoch))
            self.wait()
        if not self.missing(self.followers):
            self.cancel_timer("wait")

    def on_start_view(self, port: Port, msg: StartView) -> None:
        if msg.view < self.epoch:
            return
        if msg.view > self.epoch:
            self.enter(msg.view)
        # Its message arrives after its crash: wait, and then leave for the next view
        if port in self.suspected:
            self.wait()
            return
        if not self.told or self.leader is not None:
            self.told = True
            self.send(port, DoViewChange(self.epoch))
        self.cancel_timer("wait")
        self.patience = 1
        self.elect(port, self.epoch)

    # -- recovery ----------------------------------------------------------------------------------

    def on_suspect(self, port: Port) -> None:
        # Backups monitor only the primary (VR Revisited, section 4.2)
        has_lost_quorum = self.leader == self.id and self.is_stranded()
        if not self.epoch or port == self.primary() or has_lost_quorum:
            self.change(self.epoch + 1)

    def wait(self) -> None:
        """Set a timer to act if nothing happens.

        There is none if too many replicas are suspected for a majority.
        """
        self.cancel_timer("wait")
        if self.is_majority(self.trusted()):
            self.set_timer("wait", self.patience * self.timeout)

    def on_timeout(self, name: str) -> None:
        # Deviation: a primary repeats `StartView` to replicas that have not answered. A replica
        # that waits in vain for a primary that it does not suspect repeats its messages once before
        # the next view.
        self.lose_patience()
        primary = self.primary()
        in_vain = self.asked or primary in (self.id, *self.suspected)
        if self.leader == self.id:
            for port in self.missing(self.followers):
                self.send(port, StartView(self.epoch))
            if self.missing(self.followers):
                self.wait()
        elif in_vain or not self.epoch:
            self.change(self.epoch + 1)
        else:
            # Perhaps messages were lost
            self.asked = True
            self.broadcast(StartViewChange(self.epoch))
            if self.told:
                self.send(primary, DoViewChange(self.epoch))
            self.wait()

    def on_trust(self, port: Port) -> None:
        if self.leader == self.id:
            self.followers.discard(port)
            self.send(port, StartView(self.epoch))
            self.wait()
        elif self.leader is None and self.epoch:
            self.send(port, StartViewChange(self.epoch))
            self.wait()

    # Beyond the model: without a majority, replicas try view after view, ever more slowly, and stop
    # if they suspect a majority. A primary without a majority leads until it suspects that many
    # nodes, while the others enter a later view.

    # -- the theorem -------------------------------------------------------------------------------

    # Model: as in `Replica`, a complete graph with lossy channels, and partial synchrony for
    # liveness alone. Fewer than half of the nodes are down at a time, and they recover with stable
    # storage. Ids are unique and known to all, and any nodes may start. Replicas are numbered in
    # the order of ids.

    # Guarantees: at most one leader a view, ever, as each view has only one candidate, and a leader
    # once a majority can talk.
    #
    # Complexity: a(n − 1) + (a − 1) + (n − 1) messages with a of n nodes alive, for any initiators.
    # That is n² − 2 if only the old primary is dead, and each view whose primary is also dead adds
    # a(n − 1) + a. If all start, the time is only 3δ.
    claims = Claims(
        messages=lambda arrangement: _messages(arrangement),
        epochs=lambda arrangement: len(_primaries(arrangement)),
        leader=lambda arrangement: _primaries(arrangement)[-1],
        all=Bounds(Formula("(n−1)(n+2)", lambda n, a: a * (n - 1) + a - 1 + n - 1)),
        time="4δ, and a timeout for each view whose primary is dead",
        best_case=lambda n: (ascending(n), (0,)),
        bits="O(log n) a message",
        source="Oki and Liskov 1988",
    )


def _primaries(arrangement: Arrangement) -> list[Id]:
    """List the primaries of all views that are tried, up to the first live one."""
    ids = sorted(arrangement.ids)
    view = 1
    if arrangement.crashed:
        old_primary = arrangement.ids[arrangement.crashed[0]]
        view = ids.index(old_primary) + 1
    tried = [ids[view % len(ids)]]
    while tried[-1] not in arrangement.live_ids:
        view += 1
        tried.append(ids[view % len(ids)])
    return tried


def _messages(arrangement: Arrangement) -> dict[str, int]:
    """Count the messages when all replicas change to each view and notify its primary."""
    others = arrangement.n - 1
    live = len(arrangement.live)
    views = len(_primaries(arrangement))
    # The last primary does not tell itself
    return {
        "StartViewChange": live * others * views,
        "DoViewChange": live * views - 1,
        "StartView": others,
    }
