"""Tell from an event log which lost messages a wait made up for.

Most lost messages delay nothing, so a wait gets only those that its end repeats or replaces.
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterable

from bench.trial.critical_path.causal_order import CausalOrder, find_before, list_before
from bench.trial.critical_path.fault_order import FaultOrder
from bench.trial.critical_path.parts import Lost
from bench.trial.events import Log
from bench.trial.execution_record import EventKind
from bench.trial.network.link_sets import Link


class LostMessages:
    """The messages of a log that loss or a cut dropped. Events are named by their index in it."""

    def __init__(self, log: Log, order: CausalOrder, faults: FaultOrder) -> None:
        self.events = log.events
        self.order = order
        self.faults = faults
        self.longest_hop = int(log.scenario.delta * 1e9)
        drops = (it.message for it in log.events if it.what == EventKind.DROP)
        self.dropped = {order.sends[message] for message in drops if message in order.sends}
        self.in_order = sorted(self.dropped)
        self.on_link = defaultdict[Link, list[int]](list)  # all sends
        self.of_kind = defaultdict[str, list[int]](list)
        for index in order.sends.values() if self.dropped else ():
            send = self.events[index]
            self.on_link[send.node, send.peer].append(index)
            self.of_kind[send.kind].append(index)

    def list_repeated(self, index: int, begin: int) -> Lost:
        """Return the lost messages that a send repeats, from the last before the time `begin` (ns).

        Those are the latest on its link: of its kind or, for a heartbeat or segment, of any kind.
        """
        send = self.events[index]
        lost = []
        for earlier in list_before(self.on_link[send.node, send.peer], index):
            other = self.events[earlier]
            is_alike = other.kind == send.kind or self.order.is_background(send)
            if is_alike and earlier not in self.dropped:
                break
            if is_alike and other.time < send.time:
                lost.append(other)
            if other.time < begin:
                break
        return tuple(reversed(lost))

    def list_in_failed_round(self, timer: int, setter: int, begin: int) -> Lost:
        """Return the messages that were lost in the round that a timer begins again, if it does.

        The round is that of the step which set it: of its own node, or of the node that it heard.
        """
        if not self.dropped or not self.begins_again(timer, setter, begin):
            return ()
        cause = self.order.find_send(self.events[setter]) or self.events[setter]
        parties = {self.events[timer].node, cause.node}
        lost = self.list_stalling(max(cause.time, begin), timer)
        return tuple(send for send in lost if not parties.isdisjoint((send.node, send.peer)))

    def begins_again(self, timer: int, setter: int, begin: int) -> bool:
        """Return whether a timer sends a kind of message that was tried by when it was set."""
        last = max([setter, *self.order.sent_in[setter]])
        kinds = {self.events[send].kind for send in self.order.sent_in[timer]}
        tried = (find_before(self.of_kind[kind], last + 1) for kind in kinds)
        return any(it is not None and self.events[it].time >= begin for it in tried)

    def list_missed(self, link: Link, since: int, index: int) -> Lost:
        """Return what a node missed from a time (ns) until it gave up on another, at an event.

        That is the heartbeats on their link, and the reports by which third nodes told it earlier.
        """
        peer, node = link
        return self.select(
            dropped
            for dropped in self.list_between(since, index)
            if (send := self.events[dropped]).peer == node
            and self.order.is_periodic(send)
            and peer in (send.node, self.order.find_subject(send))
            and send.time + self.longest_hop < self.events[index].time
            and not self.faults.is_silent((send.node, node), index)
        )

    def list_stalling(self, since: int, index: int) -> Lost:
        """Return the algorithm's messages that were lost from a time (ns) until an event."""
        lost = self.list_between(since, index)
        return self.select(it for it in lost if self.could_matter(it, index))

    def could_matter(self, dropped: int, index: int) -> bool:
        """Return whether the election could have used a lost message, until an event.

        The copy of a broadcast to an isolated node does not count: the others went on without it.
        """
        send = self.events[dropped]
        if self.order.is_background(send) or self.faults.is_absent(send.peer, index):
            return False
        return (
            not self.faults.is_cut((send.node, send.peer), index) or self.count_copies(dropped) == 1
        )

    def count_copies(self, index: int) -> int:
        """Count the nodes to which the step of a send sent that kind of message."""
        step = self.order.find_step(index)
        sends = (self.events[it] for it in self.order.sent_in[-1 if step is None else step])
        return sum(send.kind == self.events[index].kind for send in sends)

    def list_between(self, since: int, index: int) -> list[int]:
        """List the lost messages from a time (ns) until an event."""
        first = bisect_left(self.in_order, since, key=self.faults.get_time)
        return self.in_order[first : bisect_left(self.in_order, index)]

    def select(self, indices: Iterable[int]) -> Lost:
        return tuple(self.events[index] for index in indices)
