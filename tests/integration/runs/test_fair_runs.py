"""Whole runs give all algorithms the same problem: each test is a way in which the set-up once decided the result."""

from statistics import median

import pytest

from algorithms import ALGORITHMS
from bench.engines.base.grid_scenario import even_phase
from bench.engines.processes.launcher_client import LauncherClient
from bench.regress.exact_checks import check_detection
from bench.regress.process_parity import find_differences
from tests.helpers.contests import SIM, SIX
from tests.helpers.contests import run as run
from tests.helpers.nightly import parametrize


@pytest.mark.timing(reason="a stall of 200 ms would add a false suspicion")
@pytest.mark.parametrize("algorithm", ["lamport", "ring"])
def test_both_engines_handle_a_suspicion_in_the_same_order(algorithm):
    """On real processes, only the first node that noticed the crash started Lamport's election."""
    ((result, scenario),) = check_detection(algorithm)
    assert result.messages == {"lamport": (2 * 4 + 1) * 3, "ring": 2 * 4 * 4}[algorithm]
    with LauncherClient((algorithm,)) as processes:
        assert find_differences(processes, scenario, result.counts) == []


@pytest.mark.usefixtures("no_events")
def test_bully_saves_its_timeout_if_it_skips_suspects(run):
    trials = run(algorithms="bully", nodes=16, faults="leader-crash", param="bully.suspects=ask,skip")
    ask, skip = (rows.iloc[0] for _, rows in trials.groupby("parameters"))
    assert (ask["waited_s"], skip["waited_s"]) == (pytest.approx(0.1, abs=1e-3), 0)
    assert ask["failover_s"] - skip["failover_s"] == pytest.approx(0.1, abs=1e-3)
    assert ask["messages"] - skip["messages"] == 15


@pytest.mark.usefixtures("no_events")
@parametrize("engine", ["simulate"], nightly=["processes"])
def test_the_winner_crashes_in_every_algorithm(run, engine):
    latency = SIM["latency"] if engine == "simulate" else ""
    trials = run(algorithms=SIX, nodes=5, faults="winner-crash", trials=1, engine=engine, latency=latency)
    assert trials["fault_log"].str.contains(r"crash \d \(leader\)").all()
    assert trials["elected"].all()
    assert (trials["failover_s"] > 0).all()


@pytest.mark.usefixtures("no_events")
def test_later_elections_under_loss_do_not_lengthen_a_failover(run):
    trials = run(algorithms="bully", nodes=16, faults="leader-crash+loss:0.05")
    assert (trials["leaderless_s"] > trials["failover_s"]).any()
    assert trials["failover_time_s"].equals(trials["failover_s"])


@pytest.mark.nightly
@pytest.mark.usefixtures("no_events")
def test_crashes_are_spread_evenly_over_the_heartbeat_period(run):
    phases = [even_phase(rep) for rep in range(15)]
    assert sorted(phases) == [k / 16 for k in range(1, 16)]
    assert {median(phases[:count]) for count in (1, 3, 5, 7, 9)} == {0.5}
    trials = run(algorithms="lamport,chang_roberts", nodes=[4, 8, 12, 16], faults="leader-crash")
    assert trials.groupby(["algorithm", "n"])["detect_s"].median().tolist() == pytest.approx([0.225] * 8, abs=1e-3)


@pytest.mark.usefixtures("no_events")
def test_message_delays_are_the_hops_until_all_agree(run):
    trials = run(algorithms=SIX, nodes=16, faults="none", detector="perfect", trials=9)
    delays = trials.groupby("algorithm")["message_delays"].min().to_dict()
    assert delays == {"bully": 1, "ring": 17, "lamport": 3, "chang_roberts": 31, "randomized": 1, "raft": 3}
    assert not trials["waits"].any()


@pytest.mark.nightly
@pytest.mark.parametrize("fault", ["halves,for=450ms", "halves,for=600ms", "minority,for=600ms", "bridge,for=450ms"])
def test_an_election_that_a_partition_interrupts_is_repeated(run, fault):
    one_shot = [name for name, it in ALGORITHMS.items() if it.model.failures == "none" and it.model.start == "any"]
    trials = run(algorithms=one_shot, nodes=7, faults=f"partition:{fault}", trials=3)
    assert trials.loc[trials["verdict"] != "elected", "algorithm"].tolist() == []
    assert not trials["violations"].any()
