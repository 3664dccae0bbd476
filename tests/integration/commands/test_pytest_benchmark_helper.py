"""The times and counts that `benchmark_election` gives to pytest-benchmark."""

from collections.abc import Callable
from types import SimpleNamespace
from unittest.mock import patch

import pytest
from election_bench import benchmark_election


def test_a_round_lasts_until_all_nodes_agree() -> None:
    times = []

    def run_rounds(advance: Callable[[], None], rounds: int) -> None:
        for _ in range(rounds):
            began = benchmark._timer()
            advance()
            times.append(benchmark._timer() - began)

    benchmark = SimpleNamespace(disabled=False, extra_info={}, pedantic=run_rounds)
    benchmark_election(benchmark, "lelann", nodes=8, engine="simulate", latency="1ms", ids="ascending", trials=2)
    assert times == pytest.approx([0.008, 0.008]), "all know the leader after 8 hops"
    assert benchmark.extra_info["messages"] == 8 * 8 + 8


def test_an_election_with_two_leaders_fails_the_test() -> None:
    benchmark = SimpleNamespace(disabled=False)
    with pytest.raises(AssertionError, match="split"):
        benchmark_election(benchmark, "tests.helpers.nodes:TwoLeaders", engine="simulate", trials=1)


def record(algorithm: str, **options: object) -> list[float]:
    """Return the times that the helper gives the fixture."""
    with patch("bench.commands.pytest_benchmark_helper.record_times") as record_times:
        benchmark_election(SimpleNamespace(disabled=False, extra_info={}), algorithm, engine="simulate", **options)
    _, times = record_times.call_args.args
    return times


@pytest.mark.parametrize(
    "fault", ["pause:leader,for=600ms", "partition:leader-alone,for=600ms", "crash-recover:after=600ms"]
)
def test_a_fault_that_ends_gives_the_failover_and_not_its_own_length(fault: str) -> None:
    (fast,) = record("raft", faults=fault, trials=1, param="raft.timeout=20ms")
    (slow,) = record("raft", faults=fault, trials=1, param="raft.timeout=200ms")
    assert 0.01 < fast < 0.1 < slow < 0.5


def test_a_fault_that_causes_no_election_fails_the_test() -> None:
    with pytest.raises(AssertionError, match="replaced no leader"):
        record("raft", faults="pause:leader,for=20ms", trials=1, param="raft.timeout=200ms")


def test_an_election_that_takes_no_time_is_recorded_as_one_nanosecond() -> None:
    """pytest-benchmark fails every comparison with a stored 0."""
    assert record("omega", delta="50ms", trials=2) == [1e-9, 1e-9]
