"""Hold the state of a simulated trial: nodes, clock, pending events and counters."""

import random
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable
from heapq import heappush
from typing import Any, Final

import msgspec

from algorithms.effects import Segment
from algorithms.model import Effect, Message, Node, Periodic, Position
from bench.engines.base.handler_errors import make_node
from bench.engines.base.node_factory import node_maker, seed_process
from bench.engines.base.node_runtime import NodeRuntime
from bench.engines.simulate.running_traffic import RunningTraffic
from bench.trial.execution_record import Execution, Monitor, is_background, kinds_of
from bench.trial.failure_detector import Heartbeat, Suspicion
from bench.trial.faults.plan import Plan
from bench.trial.guards.handler_timeout import watch_handlers
from bench.trial.limits import MAX_BURST, LimitError, RateGuard, limit_in_flight, name_most_frequent
from bench.trial.network.latency import (
    default_latency_bound,
    make_sampler,
)
from bench.trial.scenario import Scenario

encode = msgspec.msgpack.Encoder().encode

# Events that are not messages have one of these instead of a source
ON_TIMEOUT = -1
ON_START = -2
ON_SUSPECT = -3
ON_TRUST = -4
ON_RECOVER = -5
ON_NEWS = -6  # a heartbeat of a leader has arrived
ON_TICK = -7  # a detector is due; invisible to the algorithm
ON_CORE = -8  # a node that has a core continues; only for `CpuScheduler`

# An event's order decides among the events of one instant. These are its bits, from low to high
SEQUENCE_BITS = 36  # count the scheduled events, and so keep each link FIFO
RANK_BITS = 24  # the rank of its link, if the seed orders the events
AFTER_MESSAGES = 1 << (RANK_BITS + SEQUENCE_BITS)  # a timer, which may wait for such a message
SEQUENCE = (1 << SEQUENCE_BITS) - 1
# Without a fault, a node on a unidirectional ring hears from one link only, so its rank changes
# nothing. With ranks, Chang-Roberts among 10,000 nodes takes 1.2 times as long [measured]
MAX_RANKED_RING = 1000  # nodes

MAX_OTHER_EVENTS = 2 * MAX_BURST  # in the queue, that are not the algorithm's
RUNAWAY_CHECK_INTERVAL = 100_000  # events; grows with the number of nodes

# An event in the heap. It is a plain tuple because the loops unpack millions of them
QueuedEvent = tuple[
    int,  # its time
    int,  # its order among the events of that time
    Position,  # its target
    Position,  # the source of the message, or the kind of event
    Any,  # the target's port for the message; the name of a timer; the node that is suspected
    Any,  # the key of the message
    int,  # the causal depth of the message
    Any,  # the message
    Any,  # its tally
    int,  # when it was sent
]
TIME: Final = 0
ORDER: Final = 1
TARGET: Final = 2
SOURCE: Final = 3
DETAIL: Final = 4
MESSAGE: Final = 7
TALLY: Final = 8

Tally = list[Any]  # [number of such messages sent, their handler]


def count_own_messages(events: Iterable[QueuedEvent]) -> int:
    """Count the messages of the algorithm among some events."""
    kinds = (type(event[MESSAGE]) for event in events if event[SOURCE] >= 0)
    return sum(kind not in (Heartbeat, Suspicion) for kind in kinds)


def needs_ranks(scenario: Scenario) -> bool:
    """Return whether the seed has to order the simultaneous events of a trial."""
    is_one_way = scenario.node_class.model.topology == "unidirectional ring"
    if scenario.n > MAX_RANKED_RING and is_one_way and scenario.steady:
        return False
    return scenario.has_constant_delays


def draw_ranks(rng: random.Random, n: int, bits: int) -> list[int]:
    """Draw so many of the `RANK_BITS` for each node."""
    draw = rng.getrandbits
    return [draw(bits) << SEQUENCE_BITS for _ in range(n)]


class Tallies(dict[tuple[type[Message], int], Tally]):
    """The tally of each kind and size of message, created when the first one is sent."""

    def __init__(self, algorithm: type[Node]) -> None:
        self.handlers = {kind: algorithm._handlers.get(kind) for kind in kinds_of(algorithm)}

    def __missing__(self, like: tuple[type[Message], int]) -> Tally:
        kind, _ = like
        tally = [0, self.handlers[kind]]
        self[like] = tally
        return tally


class SimulationState:
    """The nodes, clock, event queue and counters of one simulated trial.

    `fast_class` is the class of the nodes, if it is not the algorithm itself.
    """

    # What each event reads. CPython keeps more than 30 attributes in a dictionary, with which Raft
    # took 1.03 times as many instructions
    __slots__ = (
        *("arrivals", "background_kinds", "constant_hop", "delay", "delta", "depths", "drawn"),
        *("encode", "epochs", "fault_model", "heap", "heartbeat_kinds", "max_depth", "max_hop"),
        *("monitor", "next_census", "nodes", "now", "observer", "order", "outage_traffic", "paths"),
        *("periodic_kinds", "received", "runaway", "runtime", "segment_kinds", "sent_by"),
        *("source_ranks", "tallies", "target_ranks", "timeouts", "timers", "__dict__"),
    )

    def __init__(self, scenario: Scenario, fast_class: type[Node] | None = None) -> None:
        watch_handlers()
        self.scenario = scenario
        self.encode: Callable[[Message], bytes] = encode  # gives the size of a message
        self.node_class = scenario.node_class
        steady = scenario.steady
        self.plan = Plan() if steady else scenario.plan
        seed_process(scenario)
        # Clocks differ only under drift, which the fault model's loop applies
        own_starts = dict.fromkeys(range(scenario.n), 0) if self.plan.drift else {}
        self.runtime = NodeRuntime(scenario, own_starts)
        self.make = node_maker(scenario, steady, fast_class, self.runtime)
        self.nodes: list[Node | None] = [None] * scenario.n
        self.effects: list[Effect] = []
        self.has_init_effects = False  # whether any node recorded an effect in `init`
        self.make_first_nodes()

        self.network = random.Random(f"{scenario.seed}/network")
        # Delays that depend on the ends of a message; the fault model adds them
        self.matrix = scenario.make_link_sampler(self.network)
        latency = "0" if self.matrix else scenario.latency
        self.delay = make_sampler(latency, scenario.delta, self.network)
        self.bound = default_latency_bound(scenario.latency, scenario.delta)
        self.delta = int(scenario.delta * 1e9)

        self.heap: list[Any] = []  # pending events, by time and then by order
        self.now = 0
        self.order = 0  # the `SEQUENCE` of the event that was scheduled last
        # No two real links are exactly as fast. So where constant delays make events simultaneous,
        # the seed ranks the links: by `source_ranks[source] ^ target_ranks[target]`. The target
        # decides the high bits, so a node handles its events in a row, which the CPU cache likes
        ranked = scenario.n if needs_ranks(scenario) else 0
        self.source_ranks = draw_ranks(self.network, ranked, RANK_BITS // 2)
        self.target_ranks = draw_ranks(self.network, ranked, RANK_BITS)
        self.constant_hop = self.delay() if ranked else 0  # ns, without a matrix or a fault
        self.timers: dict[tuple[Position, str], int] = {}  # the order of each that is armed
        # The last arrival on each link, by `source * n + target`
        self.arrivals: dict[int, int] = defaultdict(int)
        self.epochs = [0] * scenario.n
        # The last record that each position wrote to stable storage
        self.saved: dict[Position, Message] = {}

        # Whether a guard has stopped it
        self.runaway = False
        self.max_in_flight = limit_in_flight(scenario)
        self.next_census = self.max_in_flight  # queued events at which those in flight are counted
        self.stalled = 0  # events since a message last arrived, or time last passed
        self.check_interval = RUNAWAY_CHECK_INTERVAL + 10 * scenario.n

        self.monitor = Monitor(scenario.ids, self.node_class.model)
        self.execution = Execution(monitor=self.monitor)
        claims = getattr(self.node_class, "claims", None)
        self.drawn = claims.drawn if claims is not None else None
        # Looked up for every message: `isinstance` on a message class is several times slower
        kinds = kinds_of(self.node_class)
        self.background_kinds = {kind for kind in kinds if is_background(kind)}
        self.periodic_kinds = {kind for kind in kinds if issubclass(kind, Periodic)}
        self.segment_kinds = {kind for kind in kinds if issubclass(kind, Segment)}
        self.heartbeat_kinds = self.background_kinds - self.segment_kinds
        self.paths = scenario.paths
        # These two include the set-up, like violations
        self.max_hop = 0
        self.false_suspicions = 0
        self.count_from_now()

    def make_first_nodes(self) -> None:
        """Create the nodes that are up when the trial begins."""
        scenario = self.scenario
        steady = scenario.steady
        for position in scenario.live:
            try:
                node = make_node(self.make, scenario, position)
            except BaseException:  # the trial is over before it runs
                self.runtime.release()
                raise
            self.nodes[position] = node
            if node.effects:
                self.has_init_effects = True
            elif steady:
                # All effects are applied before the next event, so nodes can share one list. That
                # saves 56 bytes each
                node.effects = self.effects

    def count_from_now(self) -> None:
        """Reset all counters as the measured interval begins."""
        n = self.scenario.n
        self.tallies = Tallies(self.node_class)  # a message in flight refers to its own tally
        self.received = 0
        self.lost = 0
        self.stale = 0
        self.timeouts = 0
        self.duplicated = 0
        self.dropped = 0
        self.max_depth = 0
        self.depths = [0] * n
        self.sent_by = [0] * n  # without heartbeats
        self.outage_traffic = RunningTraffic(self.now)
        self.rate_guard = RateGuard(self.scenario, self.now)
        self.draws: dict[Position, dict[Message, int]] = {}
        self.monitor.begin()

    # -- guards ------------------------------------------------------------------------------------

    def check_rate(self) -> bool:
        """Stop the trial if its messages are a storm, and return whether it did."""
        is_storm = self.rate_guard.is_exceeded(self.count_by_sender(), self.now, self.count_by_kind)
        if is_storm:
            self.stop_at_guard(self.rate_guard.describe(self.count_by_kind()))
        return is_storm

    def check_runaway(self, waiting: int, received: int, now: int) -> None:
        """Decide whether the election is a runaway, after `check_interval` events.

        `waiting` is the number of pending events. `received` and `now` are the message count and
        the `reached_time` (ns) at the previous check.
        """
        stands_still = self.received == received and self.reached_time() - now < self.delta
        self.stalled = self.stalled + self.check_interval if stands_still else 0
        # Each node may have a few suspicions or timers for each other one, all at once
        if self.stalled > min(4 * self.scenario.n**2, MAX_BURST + self.check_interval):
            self.stop_at_guard(f"{self.stalled:,} events in which no time passes")
        if waiting > self.next_census:
            self.check_in_flight(waiting)

    def check_in_flight(self, waiting: int) -> None:
        """Stop the trial if too many of the `waiting` events are the algorithm's own.

        Raises:
            LimitError: if the others would exhaust the memory.
        """
        own = self.count_in_flight() + len(self.timers)
        if own > self.max_in_flight:
            mostly = name_most_frequent(self.count_by_kind())
            self.stop_at_guard(f"{self.max_in_flight:,} pending messages and timers{mostly}")
        elif waiting - own > max(MAX_OTHER_EVENTS, self.max_in_flight):
            queued = f"over {MAX_OTHER_EVENTS:,} heartbeats and suspicions are queued"
            raise LimitError(f"{queued}; use fewer nodes")
        # Counting takes time, so the queue must first grow by a part of its length
        self.next_census = waiting + max(self.max_in_flight - own, (waiting - own) // 2)

    def stop_at_guard(self, guard: str) -> None:
        self.runaway = True
        self.execution.guard = guard

    def reached_time(self) -> int:
        """Return the time (ns) up to which all events have been handled."""
        return self.now

    def count_by_sender(self) -> list[int]:
        """Count the messages that each node has sent, without heartbeats."""
        return self.sent_by

    def count_by_kind(self) -> Counter[type[Message]]:
        """Count the messages that were sent."""
        sent = Counter[type[Message]]()
        for (kind, _), (messages, _) in self.tallies.items():
            sent[kind] += messages
        return sent

    def count_in_flight(self) -> int:
        """Count the algorithm's messages in flight, without those of the suite's detector."""
        return count_own_messages(self.heap)

    # -- nodes and events --------------------------------------------------------------------------

    @property
    def live(self) -> tuple[Position, ...]:
        """Return the positions of live nodes, in ascending order."""
        return tuple(position for position, node in enumerate(self.nodes) if node is not None)

    def schedule(
        self,
        position: Position,
        what: int,
        detail: Any = None,
        time: int | None = None,
    ) -> None:
        """Schedule an event other than a message: at `time` (ns), or now."""
        self.order = order = self.order + 1
        if self.constant_hop and what == ON_TICK:
            order |= AFTER_MESSAGES
        elif self.constant_hop and what != ON_START:  # a node's own events are a link to itself
            order |= self.source_ranks[position] ^ self.target_ranks[position]
        due = self.now if time is None else time
        heappush(self.heap, (due, order, position, what, detail, None, 0, None, None, due))

    def note_draw(self, position: Position, msg: Any) -> None:
        """Record the random number that a message carries, if any."""
        if msg.value is not None:
            self.draws.setdefault(position, {})[msg] = msg.value
