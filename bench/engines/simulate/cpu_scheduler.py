"""Make simulated nodes spend CPU time on their events, and wait for a free core.

The model is a run queue in front of K cores. A sleeping node that gets an event joins the queue.
Once it has a core, it pays for the wake-up, handles its inbox in order until that is empty, and
sleeps again. Nothing is preempted. Messages leave one after another, as their costs are paid.
"""

import math
from collections import deque
from collections.abc import Callable, Collection, Iterable
from heapq import heappush
from itertools import chain
from typing import Annotated

import msgspec

from algorithms.model import Position
from bench.engines.simulate.state import (
    DETAIL,
    ON_CORE,
    ORDER,
    SOURCE,
    TARGET,
    TIME,
    QueuedEvent,
    SimulationState,
)
from bench.trial.scenario import CpuCosts, CpuModel, Scenario


class CpuScheduler:
    """The cores and the inboxes of one simulated trial. Times are in ns.

    It stands between the heap and the function `handle`, which delivers an event to its node.
    """

    def __init__(
        self,
        state: SimulationState,
        model: CpuModel,
        paused: Collection[Position],
        handle: Callable[[QueuedEvent], None],
    ) -> None:
        self.state = state
        self.paused = paused
        self.handle = handle
        costs = model.costs
        self.start_cost = round(costs.start_s * 1e9)
        self.wake_cost = round(costs.wake_s * 1e9)
        # The sender and the receiver of a message each pay half
        self.event_cost = round(costs.message_s * 1e9 / 2)
        self.send_cost = self.event_cost
        if model.cores is None:
            self.send_cost += round(costs.tcp_send_s * 1e9)
            self.event_cost += round(costs.tcp_receive_s * 1e9)
        self.byte_cost = costs.byte_s * 1e9

        self.idle_cores = model.cores or state.scenario.n
        self.run_queue = deque[Position]()
        self.inboxes: dict[Position, deque[QueuedEvent]] = {}  # of the nodes that are awake
        self.started = set[Position]()  # nodes that have paid `start_cost`
        self.spent = 0  # since the node began to handle its current event

    def admit(self, event: QueuedEvent) -> None:
        """Take an event from the heap, and queue it at its node."""
        position = event[TARGET]
        if event[SOURCE] == ON_CORE:
            self.run(event[TIME], position, has_paid=event[DETAIL])
        elif position in self.inboxes:
            self.inboxes[position].append(event)
        elif self.state.nodes[position] is None or position in self.paused:
            self.handle(event)  # it wakes nobody
        else:
            self.inboxes[position] = deque([event])
            self.run_queue.append(position)
            self.dispatch(event[TIME])

    def dispatch(self, now: int) -> None:
        """Give the idle cores to the nodes that have waited longest."""
        while self.idle_cores and self.run_queue:
            self.idle_cores -= 1
            self.schedule(now + self.wake_cost, self.run_queue.popleft())

    def schedule(self, time: int, position: Position) -> None:
        """Let a node that has a core continue at `time`, with its next event if it has one."""
        state = self.state
        has_paid = bool(self.inboxes[position])
        if has_paid:
            time += self.event_cost
        state.order += 1
        event = (time, state.order, position, ON_CORE, has_paid, None, 0, None, None, time)
        heappush(state.heap, event)

    def run(self, now: int, position: Position, has_paid: bool) -> None:
        """Let a node handle the event that it has paid for, look for another, or sleep."""
        inbox = self.inboxes[position]
        if not inbox:
            del self.inboxes[position]
            self.idle_cores += 1
            self.dispatch(now)
            return
        self.spent = 0
        if has_paid:
            if position not in self.started:
                self.started.add(position)
                self.spent = self.start_cost
            self.handle((now, *inbox.popleft()[ORDER:]))
        self.schedule(now + self.spent, position)

    def send(self, size: int) -> int:
        """Pay for sending `size` bytes, and return how long after its event the message leaves."""
        self.spent += self.send_cost + round(self.byte_cost * size)
        return self.spent

    def queued(self) -> list[QueuedEvent]:
        """Return the events that wait in inboxes."""
        return list(chain.from_iterable(self.inboxes.values()))


class FittedCosts(msgspec.Struct, frozen=True):
    """The costs of one algorithm at one size; the manifest has a list of these."""

    algorithm: str
    n: Annotated[int, msgspec.Meta(gt=0)]
    after_fault: bool  # otherwise they are those of the first election
    costs: CpuCosts


def choose_costs(fitted: Iterable[FittedCosts], scenario: Scenario) -> CpuCosts:
    """Return the costs of a scenario's algorithm, from the nearest size of the same phase.

    The costs are zero if none have been fitted yet, as while the options are checked.
    """

    def distance(candidate: FittedCosts) -> tuple[bool, float]:
        other_phase = candidate.after_fault != scenario.plan.settled
        return other_phase, abs(math.log(candidate.n / scenario.n))

    own = [candidate for candidate in fitted if candidate.algorithm == scenario.algorithm]
    return min(own, key=distance).costs if own else CpuCosts()
