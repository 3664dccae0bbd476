"""Run trials on real processes on this machine."""

import math
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import chain, groupby
from statistics import median
from typing import Any

from msgspec import to_builtins

from bench._support.host.info import count_cores
from bench._support.host.node_capacity import count_fitting_clusters
from bench._support.host.platforms import IS_LINUX
from bench.engines.algorithm_engine import AlgorithmEngine
from bench.engines.base.interface import Finished, Job, Planned
from bench.engines.processes.collect.build_execution import read_observation
from bench.engines.processes.launcher_client import (
    MAX_FULL_MESH,
    LauncherClient,
    needs_ring_cluster,
)
from bench.engines.processes.launcher_pool import LauncherPool
from bench.engines.processes.measure_hop_bound import measure_delta, measure_hop
from bench.engines.processes.node_memory import measure_uss_kb
from bench.engines.processes.testbed import Testbed, without_faults
from bench.engines.processes.virtual_pool import VirtualPool
from bench.engines.simulate.trial_cost_estimate import estimate_cost
from bench.trial.faults.spec import read_fault
from bench.trial.network.latency import seconds
from bench.trial.row import Trial
from bench.trial.scenario import Scenario

# Trials that run concurrently even on a busy machine: with 4, an election on a ring of 16 took 12.3
# instead of 8.5 ms
MIN_CONCURRENT_TRIALS = 2
# CPU that must be idle before one more trial runs at once: competing work lengthens an election
MIN_IDLE_PERCENT = 75
# The same if all trials wait this long for a heartbeat. With 25 instead of 50, a sweep on bare
# pipes took 22 s less, and no median failover time moved by more than 13 of 235 ms
MIN_IDLE_PERCENT_LONG_TIMEOUT = 25
LONG_TIMEOUT_S = 0.2
MIN_CONCURRENT_NODES = 40  # of such trials. They begin at once, since their heartbeats cost little
# An election mostly waits for its links if they are this slow, and it is this long and this quiet
MIN_LINK_DELAY_S = 0.01
MIN_WAITING_S = 0.1
MAX_MESSAGES_PER_S = 2000
# A trial with long timeouts or slow links uses about a tenth of a core, and half of each core stays
# idle. With a link delay this is a limit, since each hop then waits for a core twice.
# `make study NAME=link-delay` compares with trials that run alone
WAITING_TRIALS_PER_CORE = 5
# Messages of the elections that run at once after a timeout, at n² each. Of 40 trials of 16 nodes
# on two cores, a hop exceeded δ in 5 with ten at once, and in none with four
BURST_MESSAGES_PER_CORE = 512
HOP_RING_NODES = 64  # nodes of the ring on which a hop is measured

MemoryKey = tuple[str, str, int]


def mostly_waits(scenario: Scenario) -> bool:
    """Return whether a trial spends most of its time waiting for heartbeat timeouts."""
    if scenario.has_perfect_detector:
        return False
    plan = scenario.plan
    fails = bool(plan.injections or plan.crash_point or plan.link_faults.loss)
    return fails or scenario.own_heartbeat is not None


def waits_for_links(scenario: Scenario) -> bool:
    """Return whether a trial is a first election on slow links, which leaves the CPU idle."""
    is_first_election = read_fault(scenario.fault).undelayed == "none"
    if not is_first_election or constant_delay(scenario) < MIN_LINK_DELAY_S:
        return False
    estimate = estimate_cost(scenario, latency=scenario.latency or "0")
    is_quiet = estimate.messages <= MAX_MESSAGES_PER_S * estimate.duration_s
    return is_quiet and estimate.duration_s >= MIN_WAITING_S


def has_delay(scenario: Scenario) -> bool:
    return bool(scenario.latency or scenario.plan.link_faults.delay)


def constant_delay(scenario: Scenario) -> float:
    """Return the seconds by which every message is delayed; 0 if that is random."""
    delay = 0.0
    for latency in (scenario.latency, *scenario.plan.link_faults.delays):
        with suppress(ValueError):
            delay += seconds(latency)
    return delay


def timeout_of(scenario: Scenario) -> float:
    """Return the heartbeat timeout of a trial in seconds; 0 without heartbeats."""
    timing = scenario.heartbeats
    return timing.timeout if timing else 0.0


def limit_concurrency(scenario: Scenario) -> float:
    """Return how many trials like this one may run at once."""
    if not has_delay(scenario):
        return math.inf
    most = WAITING_TRIALS_PER_CORE * count_cores()
    if not scenario.plan.injections:
        return most
    bursts = BURST_MESSAGES_PER_CORE * count_cores() // scenario.n**2
    return max(MIN_CONCURRENT_TRIALS, min(most, bursts))


def estimate_concurrency(scenario: Scenario) -> float:
    """Return how many trials like this one run at once on average, if it mostly waits."""
    if waits_for_links(scenario) or timeout_of(scenario) >= LONG_TIMEOUT_S:
        return min(WAITING_TRIALS_PER_CORE * count_cores(), limit_concurrency(scenario))
    return max(MIN_CONCURRENT_TRIALS, count_cores())


def samples_memory(planned: Planned) -> bool:
    """Return whether a trial's row gets the memory of a node.

    That costs new processes and one more election, so a run of a single trial goes without.
    """
    scenario = planned.scenario
    return planned.rep == 1 and scenario.is_undisturbed and scenario.n <= MAX_FULL_MESH


def memory_key(scenario: Scenario) -> MemoryKey:
    return scenario.algorithm, str(scenario.parameters), scenario.n


def cluster_key(planned: Planned) -> tuple[int, bool]:
    return planned.scenario.n, needs_ring_cluster(planned.scenario)


def cell_key(planned: Planned) -> tuple[object, ...]:
    """Return the key of a trial's cell, whose trials are compared with one another."""
    scenario = planned.scenario
    return scenario.n, scenario.fault, scenario.detector, scenario.latency, scenario.virtual_clock


@dataclass
class TrialScheduler:
    """Runs trials on real processes on this machine.

    On the virtual clock, trials use all cores. On the wall clock, those that mostly wait run
    concurrently. The others run alone, because an election of a few ms takes twice as long beside
    other trials.

    The cost of concurrency is below the spread of the trials: after a crash, rings of 16 elect in
    9.8 (7.9 to 13.0) ms instead of 8.5 (7.3 to 9.8), and are leaderless for 235 instead of 233 ms
    (medians and quartiles).
    """

    engine: AlgorithmEngine
    pool: LauncherClient  # runs them one at a time
    sizes: Sequence[int]  # those for which δ has to be calibrated
    uss_kb: dict[MemoryKey, int | None] = field(default_factory=dict)

    def measure(self) -> Mapping[str, Any]:
        """Return δ for each size, the typical hop time, and the nodes' scheduling policy."""
        if not self.sizes:
            return {}
        policy = "SCHED_BATCH" if IS_LINUX else ""
        return {**measure_speed(self.pool, self.sizes), "policy": policy}

    def run(self, job: Job, planned: Sequence[Planned]) -> Iterator[Finished]:
        """Run trials; concurrent trials finish out of order."""
        trials = list(planned)
        sampled = {it.trial: memory_key(it.scenario) for it in trials if samples_memory(it)}
        virtual = [it for it in trials if it.scenario.virtual_clock]
        wall = [it for it in trials if not it.scenario.virtual_clock]
        self.measure_memory([self.pool], wall)
        for row, kinds, log in chain(self.run_virtual(job, virtual), self.run_in_phases(job, wall)):
            if isinstance(row, Trial) and row.trial in sampled:
                row.uss_kb = self.uss_kb[sampled[row.trial]]
            yield row, kinds, log

    def measure_memory(self, workers: Sequence[LauncherClient], trials: Sequence[Planned]) -> None:
        """Add to `uss_kb` what the rows of these trials need: once for each algorithm and size."""
        missing: dict[MemoryKey, Scenario] = {}
        for planned in filter(samples_memory, trials):
            if (key := memory_key(planned.scenario)) not in self.uss_kb:
                missing.setdefault(key, without_faults(planned.scenario))
        sizes = measure_uss_kb(workers, list(missing.values()))
        self.uss_kb.update(zip(missing, sizes, strict=True))

    def run_virtual(self, job: Job, trials: Sequence[Planned]) -> Iterator[Finished]:
        """Run virtual trials, the largest first, on all cores and within the memory."""
        # One cluster can use several cores. With a third on two cores, 286 trials took 9% longer
        sizes = {it.scenario.n for it in trials}
        fitting = {n: count_fitting_clusters(n, count_cores()) for n in sizes}
        # A first election after a crash would need a warm-up, which the others have in their set-up
        ordered = sorted(trials, key=lambda it: (-it.scenario.n, it.scenario.plan.settled))
        with VirtualPool(self.pool.algorithms) as pool:
            for (n, _), group in groupby(ordered, cluster_key):
                planned = list(group)
                scenarios = [one.scenario for one in planned]
                workers = pool.prepare(min(fitting[n], len(planned)), scenarios)
                self.measure_memory(workers, planned)
                for index, seen in pool.run(workers, scenarios):
                    one = planned[index]
                    yield self.engine.finish(job, one, *read_observation(seen, one.scenario))

    def run_in_phases(self, job: Job, trials: Sequence[Planned]) -> Iterator[Finished]:
        """Run half of the trials that need the machine alone, all that wait, and the other half.

        The workers of concurrent trials thus start only once, and the rounds of the other trials
        span the whole run.
        """
        on_timeouts, on_links, alone = [], [], []
        for planned in trials:
            if waits_for_links(planned.scenario):
                on_links.append(planned)
            elif mostly_waits(planned.scenario):
                on_timeouts.append(planned)
            else:
                alone.append(planned)
        cells = [list(cell) for _, cell in groupby(alone, cell_key)]
        half = len(cells) // 2
        for cell in cells[:half]:
            yield from run_cell(self.engine, self.pool, job, cell)
        # Apart, because an election latency tolerates less load than a failover time
        yield from self.run_concurrently(job, on_links, on_timeouts)
        for cell in cells[half:]:
            yield from run_cell(self.engine, self.pool, job, cell)

    def run_concurrently(self, job: Job, *phases: Sequence[Planned]) -> Iterator[Finished]:
        """Run the trials of each phase concurrently, size by size.

        The largest go first: they determine how many trials fit, and that number only grows.
        """
        with LauncherPool(self.pool.algorithms, limit_concurrency) as workers:
            for phase in filter(None, phases):
                planned = sorted(
                    phase, key=lambda it: (-it.scenario.n, limit_concurrency(it.scenario))
                )
                scenarios = [one.scenario for one in planned]
                least, idle = MIN_CONCURRENT_TRIALS, MIN_IDLE_PERCENT
                if all(timeout_of(it) >= LONG_TIMEOUT_S for it in scenarios):
                    least = max(least, MIN_CONCURRENT_NODES // scenarios[0].n)
                    idle = MIN_IDLE_PERCENT_LONG_TIMEOUT
                for index, seen in workers.run(scenarios, least, idle):
                    one = planned[index]
                    yield self.engine.finish(job, one, *read_observation(seen, one.scenario))


def run_cell(
    engine: AlgorithmEngine, pool: Testbed, job: Job, cell: Sequence[Planned]
) -> Iterator[Finished]:
    """Run the trials of one size and fault sequentially.

    Every algorithm first runs one unrecorded warm-up trial. It has no faults, because waiting for
    them took a sixth of a sweep and warms nothing up.
    """
    first = {planned.scenario.algorithm: planned.scenario for planned in reversed(cell)}
    for scenario in first.values():
        pool.run(without_faults(scenario))
    for planned in cell:
        scenario = planned.scenario
        seen = pool.observe_warm(scenario)
        yield engine.finish(job, planned, *read_observation(seen, scenario))


def measure_speed(pool: LauncherClient, sizes: Sequence[int]) -> dict[str, Any]:
    """Calibrate δ for each size and measure the typical hop time, for the manifest."""
    bounds = to_builtins(measure_delta(pool, sizes), str_keys=True)
    return {"calibration": bounds, "hop_s": median(measure_hop(pool, HOP_RING_NODES, 5))}
