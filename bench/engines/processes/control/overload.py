"""Notice that nodes cannot keep up with their timers, which makes a trial invalid.

On the wall clock they then wait for a core. On the virtual clock each has its own, but never gets
to the end of its messages. Either way timeouts expire, and say nothing about the algorithm.
A late hop alone does not show that: its cause may be a pause, a slow link or a slow handler.
"""

import math

from algorithms.model import Position
from bench._support.host.core_waits import CoreWaits, read_core_waits
from bench._support.host.stalls import MACHINE_OVERLOADED
from bench.engines.processes.control.nodes import ExternalKillError, Nodes, TrialAbortedError
from bench.engines.processes.ipc import shared_memory as shm
from bench.trial.limits import LimitError
from bench.trial.resolve import runs_asyncio
from bench.trial.scenario import Scenario

MAX_LONG_WAITS = 2  # of one node; a brief stall of the machine causes one in each
MAX_WATCHED = 32  # nodes; all share the same cores

BUSY_TIMEOUTS = 2  # heartbeat timeouts in which a node is never idle; it takes two such intervals
MIN_BUSY_MESSAGES = 20  # that it sends or receives in each; otherwise a slow handler is the cause
MIN_BUSY_S = 0.005  # an interval has time for that many
# A period must have time for so many messages of each other node: a heartbeat in each direction,
# and the bursts of an election and its suspicions
MESSAGES_PER_PERIOD = 8


class OverloadDetector:
    """Watches the nodes of one trial on the wall clock of this machine.

    Attributes:
        waits: those of each watched process at the last check, by pid.
        long_waits: how many of them were certainly longer than a timeout.
    """

    def __init__(self, nodes: Nodes, scenario: Scenario) -> None:
        self.nodes = nodes
        self.scenario = scenario
        self.waits: dict[int, CoreWaits] = {}
        self.long_waits: dict[int, int] = {}

    def check(self) -> None:
        """Raise ExternalKillError if nodes have repeatedly waited longer than a timeout."""
        timeout = self.find_timeout()
        column = self.nodes.memory.column
        slowest_hop = max(*column(shm.MAX_HOP), *column(shm.MAX_DETECTOR_HOP))
        # Most trials end here, and so never pay for the kernel's statistics
        if timeout is None or slowest_hop <= timeout:
            return
        for pid in list(self.nodes.pids.values())[:MAX_WATCHED]:
            waits = read_core_waits(pid)
            before = self.waits.get(pid, waits)
            self.waits[pid] = waits
            times = waits.times - before.times
            if times and waits.total_ns - before.total_ns > times * timeout:
                self.long_waits[pid] = self.long_waits.get(pid, 0) + 1
        if max(self.long_waits.values(), default=0) > MAX_LONG_WAITS:
            waited = f"nodes waited for a core for longer than a timeout of {timeout / 1e6:g} ms"
            raise ExternalKillError(f"{MACHINE_OVERLOADED}: {waited}")

    def find_timeout(self) -> float | None:
        """Return the shortest timeout of the trial so far (ns), or None if it has no timers."""
        scenario = self.scenario
        timeouts = []
        if scenario.heartbeats is not None:
            timeouts.append(1e9 * (scenario.shortest_timeout or scenario.heartbeats.timeout))
        timers = list(filter(None, self.nodes.memory.column(shm.SHORTEST_TIMER)))
        if timers and scenario.own_heartbeat is None:
            # A timer that is shorter than a round trip waits for no answer
            timeouts.append(max(min(timers), 2e9 * scenario.delta))
        return min(timeouts, default=None)


class VirtualOverload:
    """Watches the nodes of one trial with heartbeats on the virtual clock.

    A node that falls behind is suspected, and the suspicions put the others behind, too. Such a
    trial would take the CPU time of all nodes for its whole horizon.

    Attributes:
        since: when the current interval began (ns).
        counts: the messages that each node had sent or received by then.
        idled: the nodes that have run out of work since then.
        busy: the nodes that were busy throughout the interval before.
        excused: the nodes that a fault has put behind.
    """

    def __init__(self, memory: shm.SharedMemory, scenario: Scenario, now: int) -> None:
        assert scenario.heartbeats is not None
        self.memory = memory
        self.scenario = scenario
        self.period = scenario.heartbeats.period
        self.interval_s = max(BUSY_TIMEOUTS * scenario.heartbeats.timeout, MIN_BUSY_S)
        self.since = now
        self.counts = [0] * scenario.n
        self.idled = set[Position]()
        self.busy = set[Position]()
        self.excused = set(scenario.plan.link_faults.slow)

    def check(self, now: int, paused: set[Position]) -> None:
        """Raise TrialAbortedError if a node gets no break, and the period is too short for it."""
        self.excused |= paused
        elapsed_s = (now - self.since) / 1e9
        if elapsed_s < self.interval_s:
            return
        positions = range(self.scenario.n)
        counts = list(map(self.count_messages, positions))
        never_idle = set(positions) - self.idled - self.excused
        handled = {position: counts[position] - self.counts[position] for position in never_idle}
        busy = {position for position in handled if handled[position] >= MIN_BUSY_MESSAGES}
        if behind := busy & self.busy:
            message_s = elapsed_s / max(handled[position] for position in behind)
            needed_period = MESSAGES_PER_PERIOD * self.scenario.n * message_s
            # Otherwise the algorithm's own messages are the cause, which `RateGuard` judges
            if needed_period > self.period:
                raise TrialAbortedError(str(self.explain(needed_period)))
        self.since = now
        self.counts = counts
        self.idled = set()
        self.busy = busy

    def count_messages(self, position: Position) -> int:
        words = self.memory.words_of(position)
        return words[shm.RECEIVED] + sum(words[shm.SENT_BY_KIND : shm.BYTES_BY_KIND])

    def explain(self, needed_period: float) -> LimitError:
        """Name the δ that would give the heartbeats a period of at least so many seconds."""
        delta_ms = round_up(1e3 * self.scenario.delta * needed_period / self.period)
        problem = f"nodes cannot keep up with a heartbeat every {1e3 * self.period:g} ms"
        if runs_asyncio(self.scenario.node_class):
            period_ms = round_up(1e3 * needed_period)
            return LimitError(f"{problem}; use fewer nodes, or one every {period_ms:g} ms")
        return LimitError(f"{problem}; use --delta {delta_ms:g}ms, with heartbeats that follow δ")


def round_up(least: float) -> float:
    """Round up to the series 1, 2, 5, 10 and so on, so that most trials name the same number."""
    decade: float = 10 ** math.floor(math.log10(least))
    return next(step * decade for step in (1, 2, 5, 10) if step * decade >= least)
