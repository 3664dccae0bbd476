"""The availability columns, on histories with known answers and in simulation."""

import msgspec
import pytest

from bench.engines.simulate.run_trial import Simulate
from bench.trial.availability import Availability, measure_availability, replay
from bench.trial.execution_record import StopReason
from bench.trial.faults.parser import parse_joined
from bench.trial.measure_row import make_row
from bench.trial.network.link_sets import between
from bench.trial.row import Trial
from bench.trial.scenario import Scenario
from tests.helpers import histories
from tests.helpers.histories import MS, make_scenario


def simulate(scenario: Scenario) -> Trial:
    row, _ = make_row(Simulate().run(scenario), scenario, "run", 0, 0, "simulate")
    return row


class History(histories.History):
    """By default three Raft nodes. Node 0 serves from the start, unless `leader` is None."""

    def __init__(self, *args, leader: int | None = 0, **more) -> None:
        super().__init__(*args, **more)
        if leader is not None:
            self.elect(0, leader, voters=self.scenario.live)

    def measure(self, end: int = 100, **more) -> Availability:
        return measure_availability(self.execution(end, **more), self.scenario)


@pytest.mark.parametrize("has_fault", [False, True], ids=["shortcut", "replay"])
@pytest.mark.parametrize(
    ("algorithm", "n", "dead", "quorum"),
    [
        ("raft", 4, 0, 3),
        ("raft", 5, 0, 3),
        ("raft", 5, 2, 3),
        ("bully", 4, 0, 3),
        ("bully", 5, 1, 3),
        ("bully", 5, 2, 2),
    ],
)
def test_a_quorum_is_more_than_half(algorithm, n, dead, quorum, has_fault) -> None:
    history = History(algorithm, n, dead=tuple(range(n - dead, n)), leader=None)
    if has_fault:
        history.inject(0, "rate", -1)
    for node in history.scenario.live:
        history.follow(10 * (node + 1), leader=0, nodes=[node])
        served_ms = 100 - 10 * quorum if node + 1 >= quorum else 0
        ending = (100 - served_ms) / 1e3, served_ms > 0
        assert history.measure(stop="horizon") == Availability(0.1, served_ms / 100, 0, 0, False, None, *ending)


@pytest.mark.parametrize("has_fault", [False, True], ids=["shortcut", "replay"])
@pytest.mark.parametrize(("counted_from", "availability"), [(0, 0.6), (20, 0.75), (50, 1.0), (100, None)])
def test_a_winner_serves_once_it_knows_that_it_won(counted_from, availability, has_fault) -> None:
    history = History("sublinear", leader=None)
    if has_fault:
        history.inject(0, "rate", -1)
    history.follow(10, leader=None, nodes=[1, 2])
    history.follow(40, leader=0, nodes=[0])
    assert history.measure(counted_from=counted_from * MS).availability == availability


def test_a_trial_that_ends_with_its_quorum_had_no_service() -> None:
    history = History(leader=None)
    history.elect(100, leader=0, voters=[0, 1])
    assert history.measure().availability == 0


def test_a_leader_serves_only_while_its_followers_stay() -> None:
    history = History()
    history.follow(30, leader=None, nodes=[1, 2])
    history.follow(50, leader=0, nodes=[1])
    assert history.measure() == Availability(0.1, 0.8, 0, 0, False, None, 0.02, True)


def test_a_crash_costs_the_time_until_the_successor_has_a_quorum() -> None:
    history = History()
    history.inject(10, "crash", 0)
    history.elect(30, leader=1, voters=[1])
    history.follow(35, leader=1, nodes=[2])
    assert history.measure() == Availability(0.1, 0.75, 1, 0, False, 0.02, 0.025, True)


@pytest.mark.parametrize("fault", ["partition:leader-alone", "partition:one-way", "cut:leader-all"])
def test_an_isolated_leader_does_not_serve_although_it_still_leads(fault: str) -> None:
    history = History()
    history.inject(10, "cut", 0, fault)
    history.elect(50, leader=1, voters=[1, 2])
    assert history.measure() == Availability(0.1, 0.6, 1, 0, False, 0.04, 0.04, True)


def test_deposing_a_leader_that_still_has_a_quorum_is_spurious_and_no_failover() -> None:
    history = History()
    history.inject(10, "cut", 0, "cut:leader-f2")
    history.elect(50, leader=2, voters=[1, 2])
    assert history.measure() == Availability(0.1, 1.0, 1, 1, False, None, 0, True)


def test_an_old_leader_that_wakes_does_not_depose_its_successor_in_an_implicit_election() -> None:
    history = History("sublinear", leader=None)
    history.elect(0, leader=0, voters=[0])
    history.follow(0, leader=None, nodes=[1, 2])
    history.inject(10, "pause", 0)
    history.elect(40, leader=1, voters=[1])
    history.inject(60, "resume", 0)
    history.follow(61, leader=None, nodes=[0])
    assert history.measure().leader_changes == 1


def test_replacing_a_paused_leader_is_a_spurious_failover() -> None:
    history = History()
    history.inject(10, "pause", 0)
    history.elect(40, leader=1, voters=[1, 2])
    assert history.measure() == Availability(0.1, 0.7, 1, 1, False, 0.03, 0.03, True)


@pytest.mark.parametrize(("paused", "spurious"), [((1, 2), 1), ((0, 1, 2), 1), ((1, 2, 3), 0), ((0, 1, 2, 3), 0)])
def test_paused_followers_are_no_part_of_a_leaders_quorum(paused, spurious) -> None:
    history = History(n=5)
    for node in paused:
        history.inject(10, "pause", node)
    history.follow(30, leader=None, nodes=[0])
    for node in paused:
        history.inject(50, "resume", node)
    history.elect(60, leader=4, voters=range(5))
    measured = history.measure()
    assert (measured.leader_changes, measured.spurious_elections) == (1, spurious)


@pytest.mark.parametrize(("begin", "end"), [("pause", "resume"), ("cut", "heal")])
def test_a_fault_that_the_leader_survived_is_not_blamed_for_a_later_election(begin, end) -> None:
    history = History()
    history.inject(10, begin, 0, "partition:leader-alone")
    history.inject(20, end, 0, "partition:leader-alone")
    history.elect(90, leader=1, voters=[0, 1, 2])
    assert history.measure() == Availability(0.1, 0.9, 1, 1, False, None, 0.01, True)


def test_a_leader_whose_followers_crashed_does_not_serve() -> None:
    history = History()
    history.inject(10, "crash", 1)
    history.inject(40, "crash", 2)
    assert history.measure(stop="horizon").availability == 0.4


@pytest.mark.parametrize(
    ("elections", "tenure", "is_livelock"),
    [(5, 25, True), (5, 24, False), (5, 99, True), (4, 50, False), (20, 100, False), (20, 1, False)],
)
def test_a_livelock_is_a_lasting_series_of_short_tenures(elections, tenure, is_livelock) -> None:
    history = History()  # ten timeouts are 100 ms
    for turn in range(1, elections + 1):
        history.elect(turn * tenure, leader=turn % 3, voters=[0, 1, 2])
    columns = history.measure(end=3000)
    assert (columns.spurious_elections, columns.livelock) == (elections, is_livelock)


@pytest.mark.parametrize(
    ("algorithm", "detector", "short_ms"), [("bully", "perfect", 100), ("bully", "heartbeat:timeout=20ms", 200)]
)
def test_a_short_tenure_is_ten_timeouts(algorithm, detector, short_ms) -> None:
    for tenure in (short_ms - 1, short_ms):
        history = History(algorithm, detector=detector)
        for turn in range(1, 6):
            history.elect(turn * tenure, leader=turn % 3, voters=[0, 1, 2])
        assert history.measure(end=3000).livelock is (tenure < short_ms)


def test_a_crash_ends_a_series_of_spurious_elections() -> None:
    history = History(n=5)
    for turn in range(1, 8):
        if turn == 4:
            history.inject(115, "crash", 3)
        history.elect(turn * 30, leader=turn % 3 if turn != 3 else 3, voters=[0, 1, 2, 3][: 3 + (turn < 4)])
    assert history.measure(end=300)[2:5] == (7, 6, False)


def test_failover_is_that_of_the_first_fault() -> None:
    history = History(n=5)
    history.inject(10, "pause", 0)
    history.inject(15, "crash", 0)
    history.elect(30, leader=1, voters=[1, 2, 3, 4])
    history.inject(40, "crash", 1)
    history.elect(90, leader=2, voters=[2, 3, 4])
    assert history.measure() == Availability(0.1, 0.3, 2, 0, False, 0.02, 0.07, True)


@pytest.mark.parametrize(("role", "failover_s"), [("leader", 0.03), ("follower", None)])
def test_a_winner_that_crashes_before_it_has_a_quorum_starts_a_failover(role, failover_s) -> None:
    history = History(leader=None)
    history.elect(5, leader=0, voters=[0])
    history.inject(10, "crash", 0, role=role)
    history.elect(40, leader=1, voters=[1, 2])
    assert history.measure() == Availability(0.1, 0.6, 0, 0, False, failover_s, 0.04, True)


@pytest.mark.parametrize(("claimed", "failover_s"), [(5, 0.03), (10, 0)])
def test_a_rival_that_claimed_to_lead_before_the_fault_takes_office_with_its_quorum(claimed, failover_s) -> None:
    history = History()
    history.elect(claimed, leader=1, voters=[1])
    history.inject(10, "crash", 0)
    history.follow(40, leader=1, nodes=[2])
    assert history.measure() == Availability(0.1, 0.7, 1, 0, False, failover_s, 0.03, True)


def test_a_leader_that_steps_down_without_a_successor_lost_office() -> None:
    history = History()
    history.follow(20, leader=None, nodes=[0])
    assert history.measure(stop="horizon") == Availability(0.1, 0.2, 0, 1, False, None, 0.08, False)


def test_a_leader_with_just_a_quorum_is_not_excused() -> None:
    history = History()
    history.inject(10, "crash", 2)
    history.elect(50, leader=1, voters=[0, 1])
    assert history.measure() == Availability(0.1, 1.0, 1, 1, False, None, 0, True)


def test_a_node_that_crashed_while_paused_counts_again_after_its_restart() -> None:
    history = History(dead=(2,))
    history.inject(10, "pause", 1)
    history.inject(20, "crash", 1)
    history.inject(30, "recover", 1)
    history.follow(40, leader=0, nodes=[1])
    assert history.measure().availability == 0.7


def test_healing_one_partition_leaves_the_other() -> None:
    history = History()
    history.inject(10, "cut", 0, "partition:leader-alone")
    history.inject(20, "cut", 0, "cut:leader-f2")
    history.inject(30, "heal", 0, "cut:leader-f2")
    history.inject(50, "heal", 0, "partition:leader-alone")
    assert history.measure().availability == 0.6


@pytest.mark.parametrize(
    ("fault", "leader", "stop", "observed_s"),
    [
        ("observe:for=2s", 0, StopReason.SETTLED, 2.0),
        ("observe:for=2s", 0, StopReason.HORIZON, 0.08),
        ("observe:for=2s", None, StopReason.SETTLED, 0.08),  # it waits for a leader
        ("leader-crash", 0, StopReason.SETTLED, 0.0),  # it ends with the last change of leader
    ],
)
def test_an_observation_lasts_beyond_the_last_event(fault, leader, stop, observed_s) -> None:
    assert History(fault=fault, leader=leader).measure(counted_from=20 * MS, stop=stop).observed_s == observed_s


def test_an_election_at_the_start_of_the_measured_interval_counts() -> None:
    history = History()
    history.elect(20, leader=1, voters=[0, 1, 2])
    assert history.measure(counted_from=20 * MS) == Availability(0.08, 1.0, 1, 1, False, None, 0, True)


def test_what_happened_before_the_measured_interval_does_not_count() -> None:
    history = History()
    history.elect(10, leader=1, voters=[0, 1, 2])
    assert history.measure(counted_from=20 * MS) == Availability(0.08, 1.0, 0, 0, False, None, 0, True)


def test_a_history_with_gaps_gives_no_figures() -> None:
    assert History().measure(history_is_partial=True) == Availability()


@pytest.mark.parametrize("algorithm", ["raft", "chang_roberts", "bully", "paxos"])
def test_the_shortcut_for_one_leader_agrees_with_the_replay(algorithm: str) -> None:
    scenario = make_scenario(algorithm, 7, initiators="one")
    execution = Simulate().run(scenario)
    columns = measure_availability(execution, scenario)
    served = replay(execution, scenario, execution.counted_from).measure_service(execution.end)
    assert 0 < columns.availability == served / execution.end < 1


@pytest.mark.parametrize("algorithm", ["raft", "bully", "ring", "paxos"])
def test_after_a_crash_the_failover_time_is_the_leaderless_time(algorithm: str) -> None:
    row = simulate(make_scenario(algorithm, 5, "leader-crash"))
    assert row.failover_s == row.leaderless_s > 0
    assert (row.leader_changes, row.spurious_elections) == (1, 0)


def test_a_partition_has_a_failover_time_although_some_node_always_leads() -> None:
    row = simulate(make_scenario("raft", 5, "partition:leader-alone,for=100ms"))
    assert row.leaderless_s < 0.002 < row.failover_s < 0.03


def test_observe_measures_a_quiet_cluster_for_its_whole_time() -> None:
    row = simulate(make_scenario("raft", 5, "observe:for=1s"))
    assert (row.observed_s, row.availability, row.leader_changes) == (1.0, 1.0, 0)


def test_loss_causes_spurious_elections() -> None:
    lossy = make_scenario("raft", 5, "loss:0.1+observe:for=300ms")
    assert simulate(lossy).spurious_elections > 0
    lossless = msgspec.structs.replace(lossy, faults=parse_joined("observe:for=300ms"))
    assert simulate(lossless).spurious_elections == 0


LOSSY_LEADER = "loss:0.9,on=leader,for=1s"


@pytest.mark.parametrize(
    ("fault", "peers", "restored", "failover"),
    [
        (LOSSY_LEADER, [1, 2], None, 0.05),
        ("delay:1s,on=leader", [1, 2], None, 0.05),
        (LOSSY_LEADER, [1, 2], 59, 0.05),  # the followers have already missed its heartbeats
        (LOSSY_LEADER, [1, 2], 20, None),
        ("loss:0.9,on=leader-f1", [1], None, None),  # as under a cut, it is still linked to a quorum
        ("loss:0,on=leader", [1, 2], None, None),
        ("duplicate:0.9,on=leader", [1, 2], None, None),
    ],
)
def test_a_failover_runs_from_the_start_of_a_link_fault(fault, peers, restored, failover) -> None:
    history = History(fault=fault)
    history.inject(10, "degrade", 0, links=between([0], peers))
    if restored:
        history.inject(restored, "restore", 0)
    history.elect(60, leader=1, voters=[1, 2])
    assert history.measure().failover_s == failover


def test_a_crash_on_lossy_links_is_timed_from_the_crash() -> None:
    history = History(fault=LOSSY_LEADER)
    history.inject(10, "degrade", 0, links=between([0], [1, 2]))
    history.elect(60, leader=1, voters=[0, 1, 2])
    history.inject(70, "crash", 1)
    history.elect(90, leader=2, voters=[0, 2])
    assert history.measure().failover_s == 0.02


def test_nearly_total_loss_has_the_failover_time_of_a_cut() -> None:
    cut, lossy = (simulate(make_scenario(fault=f"loss:{rate},on=leader,for=100ms")) for rate in (1, 0.999))
    assert lossy.failover_s == cut.failover_s > 0


def test_a_mild_fault_in_the_background_does_not_start_a_failover() -> None:
    fatal = simulate(make_scenario(fault="delay:1us,for=400ms+loss:0.999,on=leader,at=200ms,for=100ms"))
    assert 0 < fatal.failover_s < 0.1
    deposed = simulate(make_scenario(fault="delay:1us,for=400ms+cut:f1,at=100ms,for=100ms"))
    assert deposed.leader_changes > 0
    assert deposed.failover_s is None


@pytest.mark.parametrize(
    ("algorithm", "topology", "fault", "downtime_ms"),
    [
        ("flood_max", "star", "crash", 90),
        ("flood_max", "star", "pause", 90),
        ("flood_max", "star", "cut", 90),
        ("flood_max", "ring", "crash", 0),  # there is another path
        ("bully", "star", "crash", 0),  # an overlay's messages still cross the node
    ],
)
def test_on_a_graph_only_followers_with_a_path_count(algorithm, topology, fault, downtime_ms) -> None:
    history = History(algorithm, 6, leader=5, topology=topology, routed=True)
    history.inject(10, fault, 0)
    found = history.measure()
    assert (found.downtime_s, found.serves_at_end) == (downtime_ms / 1e3, not downtime_ms)
