"""Calibration: the bound delta, the time of a hop, and limits that are refused in one line."""

import json
import time
from collections.abc import Iterator

import pytest

from bench._support.host.info import machine
from bench._support.host.node_capacity import RECORD_BYTES, SystemLimits, check_limits
from bench.engines.processes import measure_hop_bound
from bench.engines.processes.collect.message_accounting import records_of
from bench.engines.processes.ipc import log_records as records
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.processes.measure_hop_bound import BURST, measure_delta, measure_hop, round_up
from bench.errors import HarnessError
from bench.trial.scenario import Scenario


@pytest.fixture(scope="module")
def burster() -> Iterator[LauncherClient]:
    with LauncherClient(("chang_roberts", BURST)) as engine:
        yield engine


def test_delta_of_many_nodes_follows_from_a_burst_of_fewer(
    burster: LauncherClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(measure_hop_bound, "MAX_BURST_NODES", 8)
    measured = measure_delta(burster, (8, 1000), budget_s=0.2)
    assert burster.n == 8
    assert measured[1000].burst_s == pytest.approx(measured[8].burst_s * 125**measure_hop_bound.GROWTH_EXPONENT)


def test_the_warm_up_counts_where_there_is_no_time_for_more(burster: LauncherClient) -> None:
    assert measure_delta(burster, (4,), budget_s=0.0)[4].burst_s > 0


@pytest.mark.parametrize("initiators", ["all", "one"])
def test_a_burst_is_an_election_of_the_highest(burster: LauncherClient, initiators: str) -> None:
    scenario = Scenario(algorithm=BURST, ids=(4, 9, 2), seed=1, delta=0.05, horizon=10, initiators=initiators)
    observation = burster.observe(scenario)
    elected = [[r.value for r in records_of(node) if r.what == records.ELECT] for node in observation.nodes]
    sent = [r for node in observation.nodes for r in records_of(node) if r.what == records.SEND]
    assert elected == [[9], [9], [9]]
    assert len(sent) == 2 * 3 * 2


def test_a_burst_that_is_none_is_an_error(burster: LauncherClient, monkeypatch: pytest.MonkeyPatch) -> None:
    observation = burster.observe(Scenario(algorithm=BURST, ids=(1, 2), seed=1, delta=1, horizon=10))
    monkeypatch.setattr(burster, "observe", lambda scenario: observation)
    with pytest.raises(HarnessError, match=r"^calibration on 3 nodes: a burst of 4 messages, not of 12$"):
        measure_hop_bound.time_burst(burster, 3)
    observation.stop = "horizon"
    with pytest.raises(HarnessError, match=r"^calibration by \S+:Burst on 2 nodes: horizon$"):
        measure_delta(burster, (2,))


def test_a_hop_is_a_share_of_the_announcement(burster: LauncherClient) -> None:
    began = time.monotonic()
    hops = measure_hop(burster, n=16, repetitions=4)
    elapsed = time.monotonic() - began
    assert len(hops) == 4
    assert min(hops) > 0
    assert 15 * sum(hops) < elapsed
    scenario = Scenario(algorithm="chang_roberts", ids=tuple(range(1, 17)), seed=1, delta=1, horizon=10)
    observation = burster.observe(scenario)
    times = [r.time for node in observation.nodes for r in records_of(node) if r.what == records.ELECT]
    assert len(times) == 16  # the winner's and 15 hops
    assert measure_hop_bound.time_announcement(observation) == pytest.approx((max(times) - times[15]) / 1e9)


def test_hops_are_refused_where_they_cannot_be_counted(burster: LauncherClient) -> None:
    with pytest.raises(ValueError, match="two nodes"):
        measure_hop(burster, n=1)
    observation = burster.observe(Scenario(algorithm="chang_roberts", ids=(1, 2), seed=1, delta=1, horizon=10))
    observation.nodes[0].log = memoryview(b"")
    with pytest.raises(HarnessError, match=r"nodes elected \[0, 1\] times"):
        measure_hop_bound.time_announcement(observation)


def test_the_machine_is_plain_json() -> None:
    facts = machine()
    assert set(facts) == {"system", "release", "python", "cpu", "cores", "memory_gb", "load", "host", "marks"}
    assert json.loads(json.dumps(facts)) == facts


def test_no_limits_nothing_refused() -> None:
    check_limits(65_535, SystemLimits())


def test_this_machine_holds_a_few_nodes() -> None:
    check_limits(8)


@pytest.mark.parametrize(
    ("low", "enough", "says"),
    [
        (
            SystemLimits(descriptors=2063),
            SystemLimits(descriptors=2064),
            "1,000 nodes need 2,064 open files (hard limit), the limit is 2,063; raise it by `ulimit -n 2064` as root",
        ),
        (
            SystemLimits(user=(1500, 499)),
            SystemLimits(user=(1500, 498)),
            "1,000 nodes need 1,501 processes of this user, the limit is 1,500; raise it by `ulimit -u 1501`",
        ),
        (
            SystemLimits(kernel=(1100, 99)),
            SystemLimits(kernel=(1101, 99)),
            "1,000 nodes need 1,101 process ids (kernel.pid_max), the limit is 1,100; "
            "raise it by `sysctl kernel.pid_max=1101`",
        ),
        (
            SystemLimits(group=(1001, 0)),
            SystemLimits(group=(1002, 0)),
            "1,000 nodes need 1,002 processes in this control group (pids.max), the limit is 1,001; "
            "raise it by pids.max = 1002",
        ),
        (
            SystemLimits(memory=1.9e9),
            SystemLimits(memory=2.0e9),
            "1,000 nodes need 1,934 MB of memory, the limit is 1,900; raise it by freeing some, or use fewer nodes",
        ),
    ],
)
def test_a_limit_is_named_with_its_remedy(low: SystemLimits, enough: SystemLimits, says: str) -> None:
    check_limits(1000, enough)
    with pytest.raises(ValueError, match="nodes") as error:
        check_limits(1000, low)
    assert str(error.value) == says


def test_positions_have_16_bits() -> None:
    with pytest.raises(ValueError, match="65,536 nodes are too many; a frame has room for 65,535 positions"):
        check_limits(65_536, SystemLimits())


def test_the_memory_of_logs_is_reckoned_by_the_size_of_a_record() -> None:
    assert records.RECORD.size == RECORD_BYTES


def test_delta_is_at_least_twice_the_burst_and_50_ms_in_few_steps(burster: LauncherClient) -> None:
    measured = measure_delta(burster, (1, 2, 4, 64), budget_s=1.0)
    assert list(measured) == [1, 2, 4, 64]
    for calibration in measured.values():
        assert calibration.burst_s > 0
        assert calibration.delta_s == round_up(2 * calibration.burst_s)
    steps = {0: 50, 50: 50, 51: 75, 75: 75, 76: 100, 101: 150, 151: 200, 201: 300, 700: 800}
    assert {ms: round(round_up(ms / 1e3) * 1e3) for ms in steps} == steps
    # A calibration takes its slowest burst, which one stall decides
    fastest = min(measure_hop_bound.time_burst(burster, 4) for _ in range(30))
    assert measured[64].burst_s > 2 * fastest  # 256 times as many messages
