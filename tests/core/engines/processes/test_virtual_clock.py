"""On the virtual clock, a node's own work takes time, and nothing else does."""

import _signal
import os
import signal
from unittest.mock import Mock

import pytest

from bench._support.host.work_meter import can_measure_blocking
from bench.engines.processes.control.window_length import choose_window
from bench.engines.processes.ipc.turns import Turns
from bench.engines.processes.launcher_client import LauncherClient
from tests.helpers.virtual_trials import STEP_NS, plan, run_real, run_simulated
from tests.user_algorithms.costly import WORK_S

GREETING, WORKING, SLEEPING, BULKY = (
    f"tests.user_algorithms.costly:{name}" for name in ("Greeting", "Working", "Sleeping", "Bulky")
)


@pytest.fixture(scope="module")
def fixed():
    with LauncherClient(("bully", "raft", "ring", GREETING, BULKY), fixed_cost_ns=STEP_NS) as launcher:
        yield launcher


@pytest.fixture(scope="module")
def measured():
    with LauncherClient((WORKING, SLEEPING)) as launcher:
        yield launcher


def list_hops(events):
    sent = {(it.node, it.sequence): it.time for it in events if it.what == "send"}
    return [it.time - sent[it.peer, it.sequence] for it in events if it.what == "receive"]


@pytest.mark.parametrize("fault", ["none", "leader-crash", "crash-recover:after=710ms", "pause:leader,for=710ms"])
def test_with_a_fixed_cost_a_trial_is_its_simulation(fixed, fault):
    for scenario in plan("bully,raft", faults=fault, detector="heartbeat"):
        real, _ = run_real(fixed, scenario)
        simulated, _ = run_simulated(scenario)
        assert (real.leader, real.messages) == (simulated.leader, simulated.messages)
        assert real.downtime_s == pytest.approx(simulated.downtime_s, rel=0.001)


@pytest.mark.parametrize("detector", ["heartbeat", "perfect"])
def test_nodes_that_are_due_to_restart_together_return_in_one_instant(fixed, detector):
    (scenario,) = plan("bully", faults="crash:all,for=500ms", detector=detector)
    row, events = run_real(fixed, scenario)
    first, *others = (it.time for it in events if it.what == "recover")
    assert others == [first] * 4
    assert row.downtime_s == pytest.approx(run_simulated(scenario)[0].downtime_s, rel=0.001)


def test_a_signal_alone_gives_a_node_no_turn(monkeypatch):
    """On macOS, a node that resumes after a pause seems to get one."""
    monkeypatch.setattr(signal, "pthread_sigmask", Mock())
    monkeypatch.setattr(os, "kill", Mock())
    turns = Turns(2)

    def wake_up(_signals):
        if _signal.sigwait.call_count == 3:
            turns.give(1, pid=0)

    monkeypatch.setattr(_signal, "sigwait", Mock(side_effect=wake_up))
    turns.give(0, pid=0)
    turns.take(1)
    turns.close()
    assert _signal.sigwait.call_count == 3


def test_idle_time_is_skipped(fixed):
    (scenario,) = plan("ring", latency="1h", delta="2h")
    row, _ = run_real(fixed, scenario)
    assert row.elect_s + row.agree_s == pytest.approx(6 * 3600)


def test_a_slow_node_takes_virtual_time(fixed):
    (scenario,) = plan("ring", faults="slow:node=1,factor=1000")
    real, _ = run_real(fixed, scenario)
    simulated, _ = run_simulated(scenario)
    assert real.max_hop_s == pytest.approx(simulated.max_hop_s, rel=0.001)
    assert real.max_hop_s > scenario.plan.link_faults.slow[1]


@pytest.mark.parametrize("algorithm", [WORKING, SLEEPING])
def test_cpu_time_and_sleep_count(measured, algorithm):
    if algorithm == SLEEPING and not can_measure_blocking():
        pytest.skip("this system counts only CPU time")
    (scenario,) = plan(algorithm)
    row, _ = run_real(measured, scenario)
    assert row.elect_s + row.agree_s > 0.02 + WORK_S / 2


def test_a_node_that_crashes_in_a_handler_has_sent_nothing():
    (scenario,) = plan("bully", faults="crash:rank=1,within=20ms")
    crash_ns = int(1e9 * scenario.plan.injections[0].at)
    inside_handler = 0
    for steps in range(2, 9):  # before the crash
        with LauncherClient(("bully",), fixed_cost_ns=int(crash_ns / (steps + 0.5))) as launcher:
            _, events = run_real(launcher, scenario)
        victim = [it for it in events if it.node == scenario.by_id[-1]]
        assert all(it.time + it.work <= crash_ns + 1 for it in victim)
        if [it.what for it in victim] == ["start", "crash"]:
            inside_handler += 1
            break
    assert inside_handler


@pytest.mark.parametrize("fault", ["none", "leader-crash", "pause:f1,for=200ms+crash:leader,at=0ms,for=50ms"])
def test_a_full_inbox_loses_and_delays_nothing(fixed, fault):
    small, bulky = (run_real(fixed, it)[0] for it in plan(f"{GREETING},{BULKY}", faults=fault))
    assert (bulky.verdict, bulky.unaccounted, bulky.in_flight) == ("elected", 0, 0)
    assert bulky.downtime_s == pytest.approx(small.downtime_s, rel=0.01)


@pytest.mark.parametrize(
    ("latency", "window_us"),
    [("20ms", 20_000), ("uniform:3ms:9ms", 3000), ("uniform:0ms:8ms", 40), ("exp:5ms", 50), ("2us", 10)],
)
def test_a_window_is_the_shortest_delay_or_a_hundredth_of_the_mean(latency, window_us):
    (scenario,) = plan("ring", latency=latency)
    assert choose_window(scenario) == 1000 * window_us


@pytest.mark.parametrize(("n", "window_ms"), [(2, 4), (3, 2), (4, 1)])
def test_only_the_links_between_nodes_limit_a_window(n, window_ms, tmp_path):
    (tmp_path / "places.toml").write_text("round_trip_ms = [[2, 8, 4], [8, 2, 6], [4, 6, 2]]")
    (scenario,) = plan("ring", nodes=n, latency=str(tmp_path / "places.toml"))
    assert choose_window(scenario) == 1e6 * window_ms


def test_a_message_is_never_early_and_at_most_a_window_late(fixed):
    (scenario,) = plan("ring", latency="2us")
    _, events = run_real(fixed, scenario)
    hops = list_hops(events)
    assert 2000 <= min(hops) <= max(hops) <= 2000 + choose_window(scenario)


@pytest.mark.parametrize("fault", ["crash-at:any,nth=1,node=0", "strike:crash,at=2s,node=0"])
def test_the_cpu_time_of_a_node_that_crashes_counts(measured, fault):
    (scenario,) = plan(WORKING, nodes=2, faults=fault)
    row, _ = run_real(measured, scenario)
    assert row.cpu_s >= 2 * WORK_S  # each works once, and a lone survivor holds no election
