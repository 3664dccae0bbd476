"""Tell from an event log what a timer was for: to notice a silent leader, or to poll.

A log has neither a node's code nor its variables, so these are inferences from what the node did.
"""

from collections import Counter
from itertools import takewhile
from typing import NamedTuple

from algorithms.model import Position
from bench.trial.critical_path.causal_order import CausalOrder
from bench.trial.events import Log
from bench.trial.execution_record import EventKind

MAX_POLL_PERIOD = 2  # in δ; a timer that outlasts a round trip may as well be a timeout


class Wait(NamedTuple):
    """Timers of one node that set one another, of which only the last does anything else."""

    timers: list[int]  # latest first
    setter: int  # the step that set the earliest


class Silence(NamedTuple):
    """The wait of a node for a heartbeat that did not come."""

    peer: Position  # the silent node
    since: int  # the step in which the node last heard it, or began to follow it
    timers: list[int]  # that fired meanwhile, latest first


class TimerRoles:
    """The roles of the timers in a log. Events are named by their index in it."""

    def __init__(self, log: Log, order: CausalOrder) -> None:
        self.log = log
        self.order = order
        self.events = log.events
        self.setters = dict[int, int]()  # of each timer that fired
        idle_ticks = Counter[str]()  # minus those with an effect
        for index, event in enumerate(log.events):
            origin = order.find_origin(index) if event.what == EventKind.TIMER else None
            if origin is not None and origin.step < index:
                self.setters[index] = origin.step
                if self.is_tick(index):
                    idle_ticks[event.text] += -1 if origin.step in order.effective else 1
        # The names of the timers that poll: most of their ticks find nothing to do
        self.polls = {name for name, surplus in idle_ticks.items() if surplus > 0}

    def is_tick(self, timer: int) -> bool:
        """Return whether a timer was set by its own firing shortly before."""
        if timer not in self.setters:
            return False
        event, setter = self.events[timer], self.events[self.setters[timer]]
        period = event.duration or event.time - setter.time
        is_short = period <= round(MAX_POLL_PERIOD * self.log.scenario.delta * 1e9)
        return is_short and (setter.what, setter.text) == (event.what, event.text)

    def find_polled(self, timer: int, begin: int) -> int | None:
        """Return the receipt of the message that a poll found waiting, if any.

        That is the last one since the poll before to which the node did not react at once. `begin`
        (ns) is that of the outage.
        """
        is_poll = self.events[timer].text in self.polls and self.is_tick(timer)
        if not is_poll or timer not in self.order.effective:
            return None
        steps = self.order.list_steps_before(timer)
        between = takewhile(lambda step: step > self.setters[timer], steps)
        followed = self.log.scenario.position_of(self.order.find_view_after(timer))
        return next((it for it in between if self.is_unhandled_news(it, begin, followed)), None)

    def is_unhandled_news(self, step: int, begin: int, followed: Position | None) -> bool:
        receipt = self.events[step]
        send = self.order.find_send(receipt)
        if send is None or self.order.is_from_detector(send) or step in self.order.effective:
            return False
        if not self.order.is_periodic(send):
            return not self.order.is_background(send)
        # A heartbeat is news only if it ends a silence, and the poll then `followed` its sender
        before = self.order.find_heartbeat(receipt.peer, receipt.node, step)
        is_first = send.time > begin and (before is None or self.events[before].time <= begin)
        return is_first and receipt.peer == followed

    def find_wait(self, timer: int, after: int = -1) -> Wait:
        """Return the wait that a timer ends, without the timers up to the event `after`."""
        timers = [timer]
        setter = self.setters.get(timer, timer)
        while setter > after and setter in self.setters and setter not in self.order.effective:
            timers.append(setter)
            setter = self.setters[setter]
        return Wait(timers, setter)

    def find_silence(self, timer: int) -> Silence | None:
        """Return the silence on which a node acted at a timer, if it waited for heartbeats."""
        has_acted = timer in self.order.effective and timer in self.setters
        if not self.log.has_own_heartbeats or not has_acted:
            return None
        leader, heard = self.find_last_heard(timer)
        timers, setter = self.find_wait(timer, after=heard)
        sender = self.events[setter].peer
        if setter == self.order.find_heartbeat(sender, self.events[timer].node, timer):
            return Silence(sender, setter, timers)
        # A single timer from before the last heartbeat has nothing to do with it
        if leader is not None and (setter == heard or (setter < heard and len(timers) > 1)):
            return Silence(leader, heard, timers)
        return None

    def find_last_heard(self, index: int) -> tuple[Position | None, int]:
        """Return which other node an event's node followed, and the step in which it last heard it.

        The step is -1 if it followed none.
        """
        node = self.events[index].node
        followed, change = self.order.find_view(node, index)
        leader = self.log.scenario.position_of(followed)
        if leader is None or leader == node or change is None:
            return None, -1
        steps = (self.order.find_step(change), self.order.find_heartbeat(leader, node, index))
        return leader, max(step or 0 for step in steps)
