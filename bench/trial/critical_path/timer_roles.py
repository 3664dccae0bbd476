"""Tell from an event log what a timer was for: to notice a silent leader, or to poll.

A log has neither a node's code nor its variables, so these are inferences from what the node did.
"""

from collections import Counter
from itertools import takewhile
from typing import NamedTuple

from bench.trial.critical_path.causal_order import CausalOrder
from bench.trial.events import Log
from bench.trial.execution_record import EventKind


class Silence(NamedTuple):
    """The wait of a node for a heartbeat that did not come."""

    peer: int  # the position of the silent node
    since: int  # the step in which the node last heard it, or began to follow it
    ticks: int  # how often the timer fired meanwhile


class TimerRoles:
    """The roles of the timers in a log. Events are named by their index in it."""

    def __init__(self, log: Log, order: CausalOrder) -> None:
        self.log = log
        self.order = order
        self.events = log.events
        self.previous = dict[int, int]()  # for a timer that set itself, its firing before
        balance = Counter[str]()
        for index, event in enumerate(log.events):
            origin = order.find_origin(index) if event.what == EventKind.TIMER else None
            if origin is None or origin.step >= index:
                continue
            setter = self.events[origin.step]
            if (setter.what, setter.text) == (event.what, event.text):
                self.previous[index] = origin.step
                balance[event.text] += -1 if origin.step in order.effective else 1
        # The names of timers that tick: they set themselves again, and mostly do nothing else
        self.ticking = {name for name, idle in balance.items() if idle > 0}

    def find_polled(self, timer: int, begin: int) -> int | None:
        """Return the receipt of the message that a tick found waiting, if any.

        That is the last one since the tick before to which the node did not react at once. `begin`
        (ns) is that of the outage.
        """
        previous = self.previous.get(timer)
        is_tick = self.events[timer].text in self.ticking
        if previous is None or not is_tick or timer not in self.order.effective:
            return None
        between = takewhile(lambda step: step > previous, self.order.list_steps_before(timer))
        return next((step for step in between if self.is_unhandled_news(step, begin)), None)

    def is_unhandled_news(self, step: int, begin: int) -> bool:
        receipt = self.events[step]
        send = self.order.find_send(receipt)
        if send is None or self.order.is_from_detector(send) or step in self.order.effective:
            return False
        if not self.order.is_periodic(send):
            return True
        # Of the heartbeats from one node, only the first after a silence is news
        before = self.order.find_heartbeat(receipt.peer, receipt.node, step)
        return send.time > begin and (before is None or self.events[before].time <= begin)

    def find_silence(self, timer: int) -> Silence | None:
        """Return the silence that a timer noticed, if its node waited for heartbeats with it."""
        origin = self.order.find_origin(timer)
        if origin is None or not self.log.has_own_heartbeats:
            return None
        node = self.events[timer].node
        # A timeout that each heartbeat restarts
        sender = self.events[origin.step].peer
        if origin.step == self.order.find_heartbeat(sender, node, timer):
            return Silence(sender, origin.step, ticks=1)

        followed, change = self.order.find_view(node, timer)
        leader = self.log.scenario.position_of(followed)
        if leader is None or leader == node or change is None:
            return None
        heard = [self.order.find_step(change), self.order.find_heartbeat(leader, node, timer)]
        since = max(it or 0 for it in heard)
        # A timeout that began when it followed the leader
        if origin.step == since:
            return Silence(leader, since, ticks=1)
        # One that is counted in ticks
        ticks = self.count_ticks(timer, since)
        return Silence(leader, since, ticks) if ticks > 1 else None

    def find_round_start(self, timer: int) -> int:
        """Return the step that began the wait which a timer ends, before any idle ticks."""
        while (previous := self.previous.get(timer)) is not None:
            timer = previous
            if timer in self.order.effective:
                return timer
        origin = self.order.find_origin(timer)
        return timer if origin is None else origin.step

    def count_ticks(self, timer: int, since: int) -> int:
        """Count the ticks after a step up to the first that did something, which must be `timer`.

        The result is 0 if it is another one.
        """
        if timer not in self.order.effective:
            return 0
        ticks = 1
        while (previous := self.previous.get(timer)) is not None and previous > since:
            if previous in self.order.effective:
                return 0
            timer = previous
            ticks += 1
        return 0 if previous is None else ticks
