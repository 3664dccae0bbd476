"""Run fault-free elections on a fast path, with the same results as `EventLoop`.

Messages are queued directly by the node that sends them (`fast_send`), in a calendar queue.
`EventLoop` takes twice as long for Chang-Roberts with 10,000 nodes [measured].
"""

from collections.abc import Sequence
from itertools import islice
from typing import Any

from algorithms.model import Elect, Node, Port, Position, Send, SetTimer
from bench.engines.base.handler_errors import HANDLER_ERRORS, make_exception
from bench.engines.simulate.calendar_queue import CalendarQueue
from bench.engines.simulate.event_loop import describe_event
from bench.engines.simulate.fast_send import DEPTH, MSG, NODE, DirectEvent, SendContext
from bench.engines.simulate.simulation import Simulation
from bench.engines.simulate.state import ON_TIMEOUT, TIME
from bench.trial.execution_record import Execution
from bench.trial.scenario import Scenario


class FastSimulation(Simulation):
    """One election without faults or an observer, on nodes from `direct_send_class`.

    Between two calls of `handle_events`, `heap` is a plain list of `DirectEvent`.
    """

    def __init__(self, scenario: Scenario, fast_class: type[Node]) -> None:
        super().__init__(scenario, fast_class=fast_class)
        self.send_context = SendContext(self)
        self.unstarted: Sequence[Any] = ()  # initiators that have not started yet
        self.ring = self.node_class.model.topology == "unidirectional ring"
        live = scenario.live
        self.alive: list[Any] = [self.nodes[position] for position in live]
        for position, node in zip(live, self.alive, strict=True):
            node._post = self.send_context
            node._position = position
            node._after = None
            node._arrival = None
            node._depth = 1
            node._entered = 0
            node._sent = 0
        if self.ring:
            before = self.alive[-1]
            for node in self.alive:
                before._after = node
                before = node

    def start(self, initiators: tuple[Position, ...]) -> int:
        self.unstarted = [self.nodes[position] for position in initiators]
        return 0

    def handle_events(self, limit: int) -> bool:
        context = self.send_context
        context.now = self.now
        context.queue = CalendarQueue(self.heap, int(self.bound), limit)
        try:
            self.start_initiators()
            self.deliver()
        finally:
            self.now = context.now
            self.heap = context.queue.take_all()
        return all(event[TIME] > limit for event in self.heap)

    def start_initiators(self) -> None:
        """Start the initiators that have not started yet."""
        now = self.now
        if self.unstarted:
            self.monitor.wake(now)
        for node in self.unstarted:
            self.send_context.msg = None
            try:
                node.on_start()
                self.apply_effects(now, node)
            except HANDLER_ERRORS as error:
                raise make_exception(self.scenario, node._position, "on_start", error) from error
        self.unstarted = ()

    def deliver(self) -> None:
        """Deliver at most `check_interval` events to their nodes."""
        context = self.send_context
        clock = self.runtime.clock
        effects = self.effects
        received = self.received
        try:
            for now, mark, node, port, depth, msg, tally in islice(
                context.queue, self.check_interval
            ):
                if node is None:
                    self.lost += 1
                    self.max_depth = max(self.max_depth, depth)
                    context.now = now
                    continue
                if msg is None:
                    self.fire_timer(now, mark, node, port)
                    continue

                received += 1
                context.now = clock.time = now
                context.msg = msg
                context.tally = tally
                # If no other message is in flight to the node, drop the arrival time: the integer
                # would stay allocated and later cause a cache miss
                if node._arrival is now:
                    node._arrival = None
                if depth >= node._depth:
                    node._depth = depth + 1
                # `node.deliver`, inlined to save a call
                tally[1](node, port, msg)
                if effects or node.epoch != node._entered:
                    self.apply_effects(now, node)
        except HANDLER_ERRORS as error:
            what = self.describe((now, mark, node, port, depth, msg, tally))
            raise make_exception(self.scenario, node._position, what, error) from error
        finally:
            self.received = received

    def is_cancelled(self, event: Any) -> bool:
        _, mark, node, name, _, msg, _ = event
        return msg is None and self.timers.get((node._position, name)) != mark

    def fire_timer(self, now: int, mark: int, node: Any, name: str) -> None:
        """Fire a timer that is due; a cancelled timer does not advance the time."""
        if self.timers.get((node._position, name)) == mark:
            self.send_context.now = self.runtime.clock.time = now
            self.send_context.msg = None
            self.handle_local_event(now, mark, node, node._position, ON_TIMEOUT, name)
            self.apply_effects(now, node)

    def apply_effects(self, now: int, node: Any) -> None:
        """Apply a node's effects other than its sends, which are already queued."""
        position = node._position
        if node.epoch != node._entered:
            node._entered = node.epoch
            self.monitor.enter(now, position, node.epoch)
        for effect in self.effects:
            if type(effect) is Elect:
                term = effect.term or node.epoch
                self.monitor.elect(now, position, effect.leader, term, node.key[1])
            elif type(effect) is SetTimer:
                due, mark = self.arm_timer(now, position, effect)
                self.send_context.queue.add((due, mark, node, effect.name, 0, None, None))
            elif type(effect) is not Send:
                self.apply_local_effect(now, node, position, effect)
        self.effects.clear()

    def describe(self, event: DirectEvent) -> str:
        """Describe an event for an error message."""
        _, _, node, port, _, msg, _ = event
        if msg is None:
            return describe_event(ON_TIMEOUT, port, None)
        return describe_event(self.find_source(node, port), None, msg)

    def find_source(self, node: Any, port: Port) -> Position:
        """Return the position of the node behind a port."""
        source: Position
        if self.ring:
            source = next(other._position for other in self.alive if other._after is node)
        else:
            source, _ = node.links[port]
        return source

    def count_by_sender(self) -> list[int]:
        return [node._sent for node in self.alive]

    def count_in_flight(self) -> int:
        return len(self.pending())

    def pending(self) -> list[bool]:
        return [event[NODE] is None for event in self.heap if event[MSG] is not None]

    def conclude(self, execution: Execution) -> Execution:
        reached = max(node._depth for node in self.alive) - 1
        in_flight = max((event[DEPTH] for event in self.heap), default=0)
        self.max_depth = max(self.max_depth, reached, in_flight)
        self.sent_by = self.count_by_sender()
        self.max_hop = self.send_context.max_hop
        super().conclude(execution)

        # Break reference cycles, which the garbage collector would take longer to find
        for node in self.alive:
            node._after = None
        self.alive.clear()
        self.nodes.clear()
        return execution
