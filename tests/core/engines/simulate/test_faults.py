"""Faults in simulation: what each does to the leader, to the times and to the balance of messages."""

import cProfile
from collections.abc import Hashable

import msgspec
import pytest

from algorithms import ALGORITHMS
from bench.engines.simulate.run_trial import Simulate
from bench.engines.simulate.simulation import Simulation
from bench.trial.measure_row import make_row
from tests.helpers.nightly import parametrize
from tests.helpers.simulated_trials import ALGORITHMS_TRIED, HEARTBEAT, make_scenario, run


@pytest.mark.parametrize("moment", ["before", "after"])
def test_all_hear_of_a_node_that_dies_when_its_timer_fires(moment: str) -> None:
    """The others hear of it at the same time as the timer, and before it."""
    _, row = run(make_scenario("tests.faulty_algorithms.search_only_faults:LastWords", 3, f"crash-at:Yes,{moment}", 1))
    assert (row.verdict, row.faults_fired, row.epochs) == ("elected", 1, 2)


@pytest.mark.parametrize("detector", ["perfect", HEARTBEAT])
@pytest.mark.parametrize("algorithm", ALGORITHMS_TRIED)
def test_a_crash_at_any_send_leaves_one_leader(algorithm: str, detector: str) -> None:
    fired = 0
    for kind in ALGORITHMS[algorithm].messages:
        for nth in (1, 2, 3, 4):
            for when in ("before", "after"):
                for node in ("", ",node=2"):
                    fault = f"crash-at:{kind.__name__},nth={nth},{when}{node}"
                    execution, row = run(make_scenario(algorithm, 4, fault, nth, detector))
                    assert (row.verdict, row.violations, row.faults_planned) == ("elected", 0, 1), row.fault_log
                    assert len(execution.live) == 4 - row.faults_fired
                    fired += row.faults_fired
    assert fired >= 8


def test_a_crash_before_a_send_leaves_that_message_unsent() -> None:
    for when, sent in (("before", 1), ("after", 2)):
        scenario = make_scenario("lamport", 4, f"crash-at:Election,nth=2,{when},node=0", 1, initiators="0")
        simulation = Simulation(msgspec.structs.replace(scenario, horizon=0.0))
        execution = simulation.run()
        assert simulation.sent_by[0] == sent
        assert [fired.position for fired in execution.fired] == [0]


@parametrize("fault", ["rolling:every=10ms", "pause:leader,for=20ms"], nightly=["churn:rate=20", "duplicate:0.3"])
def test_the_same_scenario_gives_the_same_row(fault: str) -> None:
    for algorithm in ALGORITHMS_TRIED:
        scenario = make_scenario(algorithm, 5, fault, 7, HEARTBEAT)
        assert run(scenario)[1] == run(scenario)[1]


@pytest.mark.parametrize("algorithm", ALGORITHMS_TRIED)
def test_a_paused_leader_leads_nobody_until_it_wakes_up(algorithm: str) -> None:
    execution, row = run(make_scenario(algorithm, 4, "pause:leader,for=40ms", 3, HEARTBEAT))
    assert row.verdict == "elected"
    assert row.overlap_s < 0.005 < row.leaderless_s, "the others have to notice it"
    assert row.false_suspicions >= 3
    terms: dict[int, tuple[int, Hashable]] = {}
    for reign in execution.monitor.intervals:
        terms.setdefault(reign.position, reign.key)
    assert len(set(terms.values())) == len(terms) >= 2
    assert [fired.what for fired in execution.fired] == ["pause", "resume"]


@pytest.mark.parametrize("algorithm", ALGORITHMS_TRIED)
def test_a_partition_has_a_leader_on_each_side_and_then_one(algorithm: str) -> None:
    scenario = make_scenario(algorithm, 5, "partition:minority,for=60ms", 2, HEARTBEAT)
    execution, row = run(scenario)
    cut, heal = (fired.time for fired in execution.fired)
    reigns = execution.monitor.intervals
    during = {reign.position for reign in reigns if reign.begin < heal - 1_000_000 and reign.end > heal - 1_000_000}
    assert len(during) == 2
    assert (row.verdict, row.dropped > 0, heal - cut) == ("elected", True, 60_000_000)


def test_phases_of_a_cascade_are_those_of_the_last_kill_and_leaderless_time_covers_all() -> None:
    execution, row = run(make_scenario("chang_roberts", 5, "cascade:3", 1))
    kills = [fired.time for fired in execution.fired]
    assert (len(kills), execution.began, execution.counted_from, row.epochs) == (3, kills[0], kills[0], 3)
    assert row.elect_s is not None
    assert row.leaderless_s > 2 * row.elect_s
    reigns = [(reign.begin, reign.end) for reign in execution.monitor.intervals if reign.end > kills[0]]
    assert row.elect_s == (reigns[-1][0] - kills[2]) / 1e9
    assert row.leaderless_s == sum(begin - kill for kill, (begin, _) in zip(kills, reigns, strict=True)) / 1e9


def test_nobody_is_suspected_where_nothing_fails() -> None:
    for algorithm in ALGORITHMS_TRIED:
        for n in (3, 4, 5, 9):
            _, row = run(make_scenario(algorithm, n, "none", n, HEARTBEAT))
            assert (row.verdict, row.stop, row.false_suspicions, row.epochs) == ("elected", "quiescent", 0, 1)
            assert row.detector_messages > 0


def test_a_strike_that_finds_nobody_makes_the_row_invalid() -> None:
    scenario = make_scenario("ring", 3, "crash:rank=1", 1)
    simulation = Simulation(scenario)
    strike = simulation.plan.injections[0]
    simulation.plan = msgspec.structs.replace(simulation.plan, injections=(strike, strike))
    row, _ = make_row(simulation.run(), scenario, "", 0, 0, "simulate")
    assert (row.faults_planned, row.faults_fired) == (2, 1)


def test_a_counter_that_skips_is_seen() -> None:
    class Forgetful(Simulation):
        def count_from_now(self) -> None:
            super().count_from_now()
            self.dropped -= 1

    scenario = make_scenario("ring", 5, "loss:0.3", 1)
    row, _ = make_row(Forgetful(scenario).run(), scenario, "", 0, 0, "simulate")
    assert row.unaccounted == 1


def test_doubled_messages_that_multiply_end_the_trial() -> None:
    assert any(
        run(make_scenario("dolev_klawe_rodeh", 3, "duplicate:0.9", seed))[1].stop == "horizon" for seed in range(10)
    )


@pytest.mark.parametrize("latency", ["", "1ms"])
def test_messages_overtake_others_only_under_reorder(latency: str) -> None:
    for fault, overtakes in (("reorder:0.9", True), ("duplicate:0.01", False)):
        simulation = Simulation(make_scenario("lamport", 8, fault, 1, latency=latency))
        simulation.run()
        assert bool(simulation.fault_model.overtaken) == overtakes


def test_each_injection_takes_a_few_steps_however_many_there_are() -> None:
    def count_calls(duration: str) -> float:
        fault = f"random-pauses:length=1ms,every=4ms,for={duration}"
        scenario = make_scenario("bully", 2, fault, 1, "heartbeat:period=1s,timeout=4s")
        with cProfile.Profile() as profile:
            execution = Simulate().run(msgspec.structs.replace(scenario, horizon=60))
        return sum(entry.callcount for entry in profile.getstats()) / len(execution.fired)

    assert count_calls("500ms") < 1.5 * count_calls("50ms")


@pytest.mark.parametrize(("fault", "leaders"), [("partition:leader-alone,for=1s", 2), ("pause:leader,for=1s", 1)])
def test_an_isolated_leader_counts_at_the_end_and_a_paused_one_does_not(fault: str, leaders: int) -> None:
    scenario = msgspec.structs.replace(make_scenario("bully", 3, fault, 1, HEARTBEAT), horizon=0.1)
    row, _ = make_row(Simulate().run(scenario), scenario, "", 0, 0, "simulate")
    assert (row.stop, row.leader_changes, row.leaders) == ("horizon", 1, leaders)
