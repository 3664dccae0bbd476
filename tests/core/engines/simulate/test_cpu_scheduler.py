"""Simulated nodes spend CPU time and wait for cores."""

from typing import Any

import pytest
from msgspec.structs import replace

from bench.engines.simulate.recording import record
from bench.engines.simulate.run_trial import Simulate
from bench.trial.faults.parser import parse_joined
from bench.trial.measure_row import make_row
from bench.trial.row import Trial
from bench.trial.scenario import CpuCosts, CpuModel, Scenario

COSTS = CpuCosts(start_s=50e-6, message_s=10e-6, wake_s=20e-6, byte_s=0.05e-6)


def make_scenario(algorithm: str, n: int, cpu: CpuModel, fault: str = "none", **more: Any) -> Scenario:
    ids = tuple(range(n, 0, -1))
    faults = parse_joined(fault)
    return Scenario(
        algorithm=algorithm, ids=ids, seed=1, delta=0.05, horizon=10, latency="0", faults=faults, cpu=cpu, **more
    )


def simulate(scenario: Scenario) -> Trial:
    return make_row(Simulate().run(scenario), scenario, "", 0, 0, "simulate")[0]


def latency(row: Trial) -> float:
    assert row.elect_s is not None
    assert row.agree_s is not None
    return row.elect_s + row.agree_s


@pytest.mark.parametrize("cores", [1, 2, None])
def test_a_single_token_pays_for_each_hop_whatever_the_cores(cores: int | None) -> None:
    # The highest id starts: 8 hops elect it, and 7 more tell the last node
    costs = CpuCosts(start_s=1e-3, message_s=10e-6)
    row = simulate(make_scenario("chang_roberts", 8, CpuModel(cores, costs), initiators="0"))
    assert latency(row) == pytest.approx(8 * 1e-3 + 15 * 10e-6, abs=1e-7)
    assert row.cores == str(cores or "each")


def test_each_hop_of_a_single_token_wakes_a_node() -> None:
    row = simulate(make_scenario("chang_roberts", 8, CpuModel(1, CpuCosts(wake_s=1e-3)), initiators="0"))
    assert latency(row) == pytest.approx(15e-3, abs=1e-7)


def test_one_core_does_all_the_work_in_sequence() -> None:
    row = simulate(make_scenario("lamport", 8, CpuModel(1, CpuCosts(message_s=1e-5, byte_s=1e-6))))
    starts = 7 * 0.5e-5  # the clock starts after the first node has paid for its own
    assert row.quiet_s is not None
    assert latency(row) + row.quiet_s == pytest.approx(row.messages * 1e-5 + row.bytes * 1e-6 + starts, rel=1e-3)


def test_cores_share_a_broadcast_election_and_reverse_the_ranking() -> None:
    def time(algorithm: str, cores: int | None) -> float:
        return latency(simulate(make_scenario(algorithm, 32, CpuModel(cores, COSTS))))

    assert time("lamport", 1) / time("lamport", 2) == pytest.approx(2, rel=0.15)
    assert time("lamport", None) == time("lamport", 32) == time("lamport", 100)
    assert time("chang_roberts", 1) < time("lamport", 1)
    assert time("chang_roberts", None) > time("lamport", None)


def test_a_delay_adds_exactly_its_time_to_each_hop() -> None:
    scenario = make_scenario("chang_roberts", 8, CpuModel(None, COSTS), initiators="0")
    delayed = replace(scenario, faults=parse_joined("delay:1ms"))
    assert latency(simulate(delayed)) - latency(simulate(scenario)) == pytest.approx(15e-3)


@pytest.mark.parametrize("algorithm", ["bully", "ring", "raft"])
@pytest.mark.parametrize(
    "fault",
    [
        "leader-crash",
        "cascade:2",
        "crash-recover:after=400ms",
        "crash:random=1,within=300us",
        "pause:leader,for=600ms",
        "partition:leader-alone,for=600ms",
        "leader-crash+slow:node=1,factor=20",
    ],
)
def test_every_message_is_accounted_for_under_faults(algorithm: str, fault: str) -> None:
    scenario = make_scenario(algorithm, 5, CpuModel(2, COSTS), fault, detector="heartbeat:period=50ms,timeout=250ms")
    row = simulate(scenario)
    assert (row.verdict, row.unaccounted, row.in_flight, row.is_broken) == ("elected", 0, 0, False)
    recorded, events = record(scenario)
    assert make_row(recorded, scenario, "", 0, 0, "simulate")[0] == row
    assert [event.time for event in events] == sorted(event.time for event in events)


def test_messages_that_wait_for_a_core_at_the_horizon_are_in_flight() -> None:
    row = simulate(replace(make_scenario("lamport", 16, CpuModel(1, COSTS)), horizon=2e-3))
    assert row.stop == "horizon"
    assert row.in_flight > 16
    assert row.unaccounted == 0
