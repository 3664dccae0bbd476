"""Measure the speed of this machine and derive delta, the bound on one hop, from it.

Node processes import this module for the algorithm `Burst`, so it imports only what they need
anyway.
"""

import time
from collections.abc import Sequence

import msgspec

from algorithms.model import Id, Message, Model, Node, Port
from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.ipc.launcher_protocol import Observation
from bench.engines.processes.ipc.log_records import ELECT, last_record, read_records
from bench.engines.processes.testbed import Testbed
from bench.errors import HarnessError
from bench.trial.execution_record import StopReason
from bench.trial.scenario import Scenario

BURST = "bench.engines.processes.measure_hop_bound:Burst"
HOP_ALGORITHM = "chang_roberts"  # whose announcement passes each node once
MIN_DELTA = 0.05  # seconds; T, how long a node waits for an answer, is 2 delta
MAX_BURST_NODES = 256  # nodes; a larger burst would take seconds
# Beyond that W(n) is extrapolated as n^2.25: a bit more than its n² messages, for cache misses
GROWTH_EXPONENT = 2.25
MEASUREMENT_TIMEOUT = 120.0  # seconds


class Ping(Message, frozen=True):
    """ "Are you there?" """


class Pong(Message, frozen=True):
    """ "I am, and this is who"."""

    id: Id


class Burst(Node):
    """The calibration algorithm: every node pings all others at once.

    The highest id in the replies wins. n initiators send 2n(n - 1) messages. A node that is pinged
    also starts, so the election terminates for any set of initiators.
    """

    model = Model(topology="complete", timing="asynchronous", channels="reliable", failures="none")
    messages = (Ping, Pong)

    def init(self) -> None:
        self.asked = False
        self.answers = 0
        self.highest = self.id

    def on_start(self) -> None:
        if not self.asked:
            self.asked = True
            self.broadcast(Ping())

    def on_ping(self, port: Port, msg: Ping) -> None:
        self.on_start()
        self.send(port, Pong(self.id))

    def on_pong(self, port: Port, msg: Pong) -> None:
        self.answers += 1
        self.highest = max(self.highest, msg.id)
        if self.answers == len(self.ports):
            self.elect(self.highest)


# -- delta -----------------------------------------------------------------------------------------


class Calibration(msgspec.Struct, frozen=True):
    """The bound on one hop, and the measurement behind it, in seconds."""

    delta_s: float
    burst_s: float  # W(n), the wall time in which n nodes that all start exchange n² messages


def measure_delta(
    engine: Testbed, sizes: Sequence[int], budget_s: float = 2.0
) -> dict[int, Calibration]:
    """Measure W(n) for each size in about `budget_s` seconds, excluding node start-up.

    `engine` must have loaded `BURST`. A node waits T = 2 delta for a reply: at least 100 ms and at
    least 4 W(n). W is extrapolated beyond MAX_BURST_NODES nodes.
    """
    measured: dict[int, float] = {}
    deadline = time.monotonic() + budget_s
    bursts = sorted({min(n, MAX_BURST_NODES) for n in sizes})
    for turn, n in enumerate(bursts):
        if engine.n != n:
            deadline += engine.open(n).seconds
        left = deadline - time.monotonic()
        measured[n] = measure_burst(engine, n, left / (len(bursts) - turn))
    calibrations = {}
    for n in sizes:
        nearest = min(n, MAX_BURST_NODES)
        burst = measured[nearest] * (n / nearest) ** GROWTH_EXPONENT
        calibrations[n] = Calibration(round_up(2 * burst), burst)
    return calibrations


def round_up(least: float) -> float:
    """Round seconds up to the series 50, 75, 100, 150, 200, 300 ms and so on.

    The coarse steps give most runs the same delta.
    """
    step = MIN_DELTA
    while step < least:
        step *= 2
    between = step * 0.75
    if step > MIN_DELTA and least <= between:
        return between
    return step


def measure_burst(engine: Testbed, n: int, budget_s: float) -> float:
    """Measure W(n) in seconds as the slowest of up to three bursts.

    The warm-up burst is used only if the budget allows no other.
    """
    began = time.monotonic()
    warm_up = time_burst(engine, n)
    bursts: list[float] = []
    spent = time.monotonic() - began
    last_took = spent
    while len(bursts) < 3 and spent + last_took <= budget_s:
        bursts.append(time_burst(engine, n))
        before = spent
        spent = time.monotonic() - began
        last_took = spent - before
    return max(bursts, default=warm_up)


def time_burst(engine: Testbed, n: int) -> float:
    """Time one burst up to its last event, in seconds, scaled to n² messages.

    Raises:
        HarnessError: if it does not terminate or does not send exactly 2n(n - 1) messages.
    """
    observation = observe(engine, make_fault_free_scenario(BURST, n))
    planned = 2 * n * (n - 1)
    sent = sum(node.after[shm.TRAFFIC] >> 32 for node in observation.nodes)
    if sent != planned:
        raise HarnessError(
            f"calibration on {n} nodes: a burst of {sent} messages, not of {planned}"
        )
    last = max(last_record(node.log).time for node in observation.nodes)
    share = n / (2 * (n - 1)) if n > 1 else 1.0
    return share * (last - observation.began) / 1e9


def make_fault_free_scenario(algorithm: str, n: int) -> Scenario:
    """Build a fault-free scenario with the ids 1 to n."""
    ids = tuple(range(1, n + 1))
    return Scenario(algorithm=algorithm, ids=ids, seed=1, delta=1.0, horizon=MEASUREMENT_TIMEOUT)


def observe(engine: Testbed, scenario: Scenario) -> Observation:
    """Run a trial, and raise a `HarnessError` if it does not succeed."""
    observation = engine.observe(scenario)
    if observation.stop != StopReason.QUIESCENT:
        reason = observation.error or observation.stop
        raise HarnessError(f"calibration by {scenario.algorithm} on {scenario.n} nodes: {reason}")
    return observation


# -- hops ------------------------------------------------------------------------------------------


def measure_hop(engine: Testbed, n: int = 64, repetitions: int = 10) -> list[float]:
    """Measure the seconds per hop on a ring of n nodes, once per election.

    Each value is the mean over the n - 1 hops of the announcement. `engine` must have loaded
    `HOP_ALGORITHM`. Every node elects when the announcement reaches it, the winner when it sends
    it.

    Raises:
        ValueError: for fewer than two nodes.
        HarnessError: if an election does not terminate, or a node does not elect exactly once.
    """
    if n < 2:
        raise ValueError(f"a hop takes two nodes, not {n}")
    scenario = make_fault_free_scenario(HOP_ALGORITHM, n)
    return [time_announcement(observe(engine, scenario)) / (n - 1) for _ in range(repetitions)]


def time_announcement(observation: Observation) -> float:
    """Return the seconds from the winner's election to that of the last node.

    Each node must elect exactly once.
    """
    elections = []
    for node in observation.nodes:
        elections.append([it.time for it in read_records(node.log) if it.what == ELECT])
    counts = [len(times) for times in elections]
    if any(count != 1 for count in counts):
        raise HarnessError(f"hops cannot be timed: nodes elected {counts} times")
    return (max(elections)[0] - min(elections)[0]) / 1e9
