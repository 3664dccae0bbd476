"""Define the guards that stop an endless trial, and what happens at the suite's other limits.

A *guard* stops an algorithm that does far more than any election needs. That counts as reaching the
horizon. Any other limit says nothing about the algorithm, so a trial beyond it is invalid.

To add such a limit, check it before the run or raise `LimitError`, and list it in `LIMITS` of
`bench/tools/docs/reference.py`, from which the manual's table is written.
"""

import math
from collections.abc import Callable, Mapping, Sequence
from itertools import zip_longest

from algorithms.effects import Segment
from algorithms.model import Message, Periodic
from bench.errors import ElectionBenchError
from bench.trial.execution_record import is_background
from bench.trial.failure_detector import Heartbeat, Suspicion
from bench.trial.faults.spec import read_fault
from bench.trial.scenario import Scenario

BEYOND_LIMIT = "beyond a limit of the suite"  # begins the error of such a trial

MAX_IN_FLIGHT = 20_000  # messages in a small simulation
MESSAGES_PER_LINK = 50
MAX_BURST = 5_000_000  # events, so that a storm cannot exhaust the memory of a simulation

MAX_RATE = 20  # messages that a node may go on sending to each of the n nodes in one δ
MIN_CAPACITY = 30_000  # messages beyond that rate; three real nodes send them within seconds
RATE_STEP = 1000  # messages between two checks of the rate

CountKinds = Callable[[], Mapping[type[Message], int]]


class LimitError(ElectionBenchError):
    """A trial needs more room than the suite has."""

    def __str__(self) -> str:
        return f"{BEYOND_LIMIT}: {super().__str__()}"


def limit_in_flight(scenario: Scenario) -> int:
    """Return how many messages and timers of the algorithm may be pending in a simulation."""
    links = scenario.n**2
    if scenario.node_class.model.topology.endswith("ring"):
        links = 10 * scenario.n
    burst = min(MESSAGES_PER_LINK * links, MAX_BURST)
    return max(MAX_IN_FLIGHT + 2 * links, burst)


def name_most_frequent(sent: Mapping[type[Message], int]) -> str:
    """Return words such as ` (mostly Vote)` for some counts, or an empty string if all are 0.

    The messages of the suite's detector are left out.
    """
    own = [kind for kind in sent if sent[kind] and kind not in (Heartbeat, Suspicion)]
    return f" (mostly {max(own, key=sent.__getitem__).__name__})" if own else ""


def name_unending(sent: Mapping[type[Message], int]) -> str:
    """Return words as `name_most_frequent` does, for a trial that did not end.

    Heartbeats go on in every trial, so they must not hide the message that keeps this one going.
    """
    mostly = name_most_frequent(sent)
    others = name_most_frequent({it: sent[it] for it in sent if not issubclass(it, Periodic)})
    if others in ("", mostly):
        return mostly
    return f"{mostly.removesuffix(')')}; apart from heartbeats, {others.removeprefix(' (')}"


class RateGuard:
    """Detects a message storm by its rate, so that a sound trial may be as long as it likes.

    Each node has a leaky bucket, which its messages fill and which drains at `MAX_RATE`. Elections
    are bursts, so the buckets together hold far more than all elections of the trial need: n
    rounds of flooding for each. The detector's messages do not count, and n of the algorithm's
    `Periodic` ones count as one, since all nodes may pass on each heartbeat. So do segments.

    A scenario with a `limit` has that instead.
    """

    def __init__(self, scenario: Scenario, now: int) -> None:
        n = scenario.n
        heartbeat = scenario.own_heartbeat
        # Retries may come at the pace of the heartbeats, however long δ is
        beat = min(scenario.delta, heartbeat.period) if heartbeat else scenario.delta
        self.drain_per_ns = MAX_RATE * n / (beat * 1e9)
        elections = 1 + len(scenario.plan.injections)
        self.capacity = MIN_CAPACITY + max(MESSAGES_PER_LINK, 2 * n) * n**2 * elections
        # A node that resumes answers all heartbeats of its pause at once, however long that was
        own = () if read_fault(scenario.fault).pauses else scenario.node_class.messages
        self.periodic = [kind for kind in own if issubclass(kind, Periodic | Segment)]
        self.next_total = math.inf if scenario.limit else RATE_STEP
        # By position, and as of `time` (ns); both are empty before the first step
        self.sent: Sequence[float] = ()
        self.levels: Sequence[float] = ()
        self.time = now

    def is_exceeded(self, by_node: Sequence[int], now: int, count: CountKinds = dict) -> bool:
        """Return whether there is a storm, given what each node has sent until `now` (ns).

        That leaves out heartbeats, which the engines only `count` by type.
        """
        sent: Sequence[float] = by_node
        if self.periodic:
            by_kind = count()
            each = sum(by_kind.get(kind, 0) for kind in self.periodic) / len(by_node) ** 2
            sent = [own + each for own in by_node]
        total = sum(sent)
        if total < self.next_total:
            return False
        self.next_total = total + RATE_STEP
        drained = self.drain_per_ns * (now - self.time)
        nodes = zip_longest(self.levels, self.sent, sent, fillvalue=0)
        self.levels = [max(0, level + after - before - drained) for level, before, after in nodes]
        self.sent = list(sent)
        self.time = now
        return sum(self.levels) > self.capacity

    def describe(self, sent: Mapping[type[Message], int]) -> str:
        """Return the name of this guard, with the most frequent of the types that it counts."""
        counted = {kind: sent[kind] for kind in sent if not is_background(kind)}
        counted |= {kind: sent.get(kind, 0) // len(self.sent) for kind in self.periodic}
        return f"{MAX_RATE} messages per link and δ{name_most_frequent(counted)}"
