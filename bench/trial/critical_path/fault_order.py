"""Look up in an event log which faults held at an event."""

from bisect import bisect_right
from collections import defaultdict
from itertools import takewhile

from algorithms.model import Position
from bench.trial.critical_path.causal_order import find_before, list_before
from bench.trial.events import FAULT_EVENTS, LINK_EVENTS, Log
from bench.trial.execution_record import EventKind
from bench.trial.network.link_sets import Link, Links, peers_of


class FaultOrder:
    """The faults of a log, by what they affect. Events are named by their index in it."""

    def __init__(self, log: Log) -> None:
        self.events = log.events
        self.dead = log.scenario.dead
        self.of_node = defaultdict[Position, list[int]](list)
        self.of_links = list[int]()
        self.links = dict[int, Links]()  # that each of those breaks or repairs
        self.cut_after = dict[int, Links]()  # all that are down after each
        broken = dict[str, Links]()
        cuts = dict[str, Links]()
        for index, event in enumerate(log.events):
            if event.what in LINK_EVENTS:
                self.links[index] = broken[event.text] = event.links or broken.get(event.text, ())
                if event.what == EventKind.CUT:
                    cuts[event.text] = event.links
                elif event.what == EventKind.HEAL:
                    cuts.pop(event.text, None)
                self.of_links.append(index)
                self.cut_after[index] = sum(cuts.values(), ())
            elif event.what in FAULT_EVENTS:
                self.of_node[event.node].append(index)

    def find_last(self, link: Link, index: int, since: int) -> int | None:
        """Return the last fault, or end of one, on two nodes or their link before an event.

        Faults before the time `since` (ns) do not count.
        """
        node, peer = link

        def is_recent(fault: int) -> bool:
            return self.events[fault].time >= since

        on_links = takewhile(is_recent, list_before(self.of_links, index))
        found = [
            find_before(self.of_node[node], index),
            find_before(self.of_node[peer], index),
            next((it for it in on_links if peer in peers_of(node, self.links[it])), None),
        ]
        return max((it for it in found if it is not None and is_recent(it)), default=None)

    def is_absent(self, node: Position, index: int) -> bool:
        """Return whether a node is down or paused at an event."""
        fault = find_before(self.of_node[node], index)
        if fault is None:
            return node in self.dead
        return self.events[fault].what in (EventKind.CRASH, EventKind.PAUSE)

    def is_cut(self, link: Link, index: int) -> bool:
        """Return whether a link is down in either direction at an event."""
        node, peer = link
        fault = find_before(self.of_links, index)
        return fault is not None and peer in peers_of(node, self.cut_after[fault])

    def is_silent(self, link: Link, index: int) -> bool:
        """Return whether a fault keeps all messages from a link at an event."""
        source, _ = link
        return self.is_absent(source, index) or self.is_cut(link, index)

    def find_resume(self, node: Position, begin: int, end: int) -> int | None:
        """Return the last end of a node's pause within an interval (ns), if any."""
        faults = self.of_node[node]
        first, last = (bisect_right(faults, it, key=self.get_time) for it in (begin, end))
        resumes = (it for it in faults[first:last] if self.events[it].what == EventKind.RESUME)
        return max(resumes, default=None)

    def get_time(self, index: int) -> int:
        return self.events[index].time
