"""How fast algorithms run: the codec beside pickle, the dispatch of a message, and an election of eight on each engine.

Times of single calls, which pytest-benchmark is for; what is compared with a peer is in `bench.tools.studies.perf`.
"""

import pickle
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import msgspec
import pytest
from election_bench import benchmark_election

from algorithms.model import NEXT, PREVIOUS, View
from algorithms.ring.chang_roberts import ChangRoberts, Election
from bench.engines.processes.ipc import pipe_frames
from bench.engines.simulate.run_trial import Simulate
from bench.runs.options.profiles import read_profile
from bench.runs.parse_options import read_algorithms
from bench.trial.measure_row import make_row
from bench.trial.scenario import Scenario

Benchmark = Any  # BenchmarkFixture.pedantic has no types
SIX = read_algorithms(read_profile("default")["algorithms"])  # those of `make bench`


@dataclass(frozen=True)
class Pickled:
    """What a message would be without msgspec."""

    id: int


@pytest.mark.parametrize(
    ("encode", "decode", "message"),
    [
        pytest.param(pipe_frames.encode, msgspec.msgpack.Decoder(Election).decode, Election(1234), id="msgspec"),
        pytest.param(pickle.dumps, pickle.loads, Pickled(1234), id="pickle"),
    ],
)
def test_codec(
    benchmark: Benchmark, encode: Callable[[Any], bytes], decode: Callable[[bytes], Any], message: object
) -> None:
    benchmark.group = "codec: a message there and back"
    benchmark.extra_info["bytes"] = len(encode(message))
    assert benchmark(lambda: decode(encode(message))) == message


def test_dispatch(benchmark: Benchmark) -> None:
    benchmark.group = "dispatch of a message"
    node = ChangRoberts(View(5, (NEXT,), None, "1"))
    node.on_start()
    swallowed = Election(3)  # weaker: a message that leaves nothing behind
    benchmark(node.deliver, 0, PREVIOUS, (1, ()), swallowed)
    assert len(node.effects) == 1


@pytest.mark.parametrize("algorithm", SIX)
def test_one_election_of_8_in_simulation(benchmark: Benchmark, algorithm: str) -> None:
    """Time the simulator itself, not the election in simulated time."""
    benchmark.group = "one election of 8, simulate"
    scenario = Scenario(algorithm=algorithm, ids=tuple(range(1, 9)), seed=1, delta=0.05, horizon=20)
    execution = benchmark.pedantic(Simulate().run, (scenario,), rounds=20, warmup_rounds=3)
    row, _ = make_row(execution, scenario, "perf", 0, 0, "simulate")
    benchmark.extra_info["messages"] = row.messages
    assert row.verdict == "elected"


@pytest.mark.parametrize("algorithm", SIX)
def test_one_election_of_8_on_processes(benchmark: Benchmark, algorithm: str) -> None:
    benchmark.group = "one election of 8, processes"
    rows = benchmark_election(benchmark, algorithm, profile="pipes", nodes=8, delta="50ms")
    # Each of the seven others must hear from somebody
    assert min(row.messages for row in rows) >= 7
