"""One election in the suite's simulator and in SimPy, each for a process of its own: memory left by others slows it down.

python -m bench.tools.studies.simulators simulate 1000     calls `simulate(1000)` and prints what it returns
"""

import random
import resource
import sys
import time
from collections import defaultdict
from collections.abc import Generator
from pathlib import Path
from typing import Any

from algorithms.model import CancelTimer, Send, SetTimer
from bench.engines.base.node_factory import node_maker
from bench.engines.simulate.run_trial import Simulate
from bench.trial.faults.parser import parse_joined
from bench.trial.ids_initiators_seed import shuffle_ids
from bench.trial.network.latency import make_sampler
from bench.trial.scenario import Scenario


def simulate(n: int) -> tuple[int, float, int]:
    """One election in the suite's simulator: messages, seconds, and the peak memory of this process in bytes."""
    scenario = Scenario(algorithm="chang_roberts", ids=shuffle_ids(n, 1), seed=1, delta=0.001, horizon=1e9)
    began = time.perf_counter()
    sent = sum(Simulate().run(scenario).sent.values())
    seconds = time.perf_counter() - began
    if sys.platform != "linux":
        return sent, seconds, resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
    status = dict(line.split(":", 1) for line in Path("/proc/self/status").read_text().splitlines())
    return sent, seconds, int(status["VmHWM"].split()[0]) * 1024  # getrusage would report at least that of the parent


def simulate_with_simpy(n: int) -> tuple[int, float]:
    """The same election in SimPy's usual style: a process and a Store for each node, a timeout for each hop."""
    import simpy

    ids = shuffle_ids(n, 1)
    environment, sent, delay = simpy.Environment(), 0, random.Random(1).random
    stores = [simpy.Store(environment) for _ in ids]

    def hop(target: int, msg: tuple[str, int]) -> Generator[Any, Any, None]:
        yield environment.timeout(delay())
        yield stores[target].put(msg)

    def node(position: int) -> Generator[Any, Any, None]:
        nonlocal sent
        identity, after = ids[position], (position + 1) % n
        sent += 1
        environment.process(hop(after, ("election", identity)))
        while True:
            msg: tuple[str, int] = yield stores[position].get()
            kind, value = msg
            if kind == "election" and value < identity:
                continue
            if kind == "election" and value == identity:
                kind = "leader"
            elif kind == "leader" and value == identity:
                return
            sent += 1
            environment.process(hop(after, (kind, value)))

    began = time.perf_counter()
    for position in range(n):
        environment.process(node(position))
    environment.run()
    return sent, time.perf_counter() - began


def lossy_raft(seconds: int) -> Scenario:
    """Return five Raft nodes that lose 2% of their messages for so many seconds."""
    # The crash lies beyond the horizon, and only keeps the trial from ending when Raft has settled
    faults = parse_joined(f"loss:0.02+strike:crash,at={seconds + 1}s")
    return Scenario(
        algorithm="raft",
        ids=(1, 2, 3, 4, 5),
        seed=1,
        delta=0.05,
        horizon=seconds,
        latency="uniform:1ms:5ms",
        faults=faults,
    )


def simulate_raft(seconds: int) -> tuple[int, float]:
    """Simulate `lossy_raft`, and return its messages and CPU seconds."""
    began = time.process_time()
    sent = sum(Simulate().run(lossy_raft(seconds)).sent.values())
    return sent, time.process_time() - began


def simulate_raft_with_simpy(seconds: int) -> tuple[int, float]:
    """Run the same nodes, delays and losses in SimPy, with a process for each hop and timer.

    It counts only messages, and does not monitor the leaders.
    """
    import simpy

    scenario = lossy_raft(seconds)
    began = time.process_time()
    environment = simpy.Environment()
    make = node_maker(scenario)
    nodes = [make(position, 0) for position in range(scenario.n)]
    delay = make_sampler(scenario.latency, scenario.delta, random.Random("1/network"))
    losses = [random.Random(f"1/weather/{position}") for position in range(scenario.n)]
    arrivals = defaultdict[tuple[int, int], float](int)
    timers: dict[tuple[int, str], SetTimer] = {}
    sent = 0

    def hop(source: int, key: Any, effect: Send, wait: float) -> Generator[Any, Any, None]:
        target, port = nodes[source].links[effect.port]
        yield environment.timeout(wait)
        nodes[target].deliver(source, port, key, effect.msg)
        apply(target)

    def timer(position: int, effect: SetTimer) -> Generator[Any, Any, None]:
        yield environment.timeout(int(effect.delay * int(scenario.delta * 1e9)))
        if timers.get((position, effect.name)) is effect:
            nodes[position].fire(effect.name)
            apply(position)

    def apply(position: int) -> None:
        nonlocal sent
        node = nodes[position]
        for effect in node.effects:
            if type(effect) is Send:
                sent += 1
                if losses[position].random() >= 0.02:
                    link = position, effect.port
                    arrivals[link] = max(arrivals[link], environment.now + delay())
                    environment.process(hop(position, node.key, effect, arrivals[link] - environment.now))
            elif type(effect) is SetTimer:
                timers[position, effect.name] = effect
                environment.process(timer(position, effect))
            elif type(effect) is CancelTimer:
                timers.pop((position, effect.name), None)
        node.effects.clear()

    for position, node in enumerate(nodes):
        node.on_start()
        apply(position)
    environment.run(until=seconds * 10**9)
    return sent, time.process_time() - began


if __name__ == "__main__":
    print(*globals()[sys.argv[1]](*map(int, sys.argv[2:])))
