"""Timelines of faults in the simulator: whom they hit, when, and what an algorithm owes afterwards."""

import pytest

from algorithms.quorum.raft import Raft
from bench.trial.network.link_sets import list_links, peers_of
from tests.helpers.timelines import MISSED_CHANGES, check_links, draw_timeline, plan_timeline, simulate_timeline

EVERYONE = {*range(5)}


@pytest.mark.parametrize(("algorithm", "seeds"), [("raft", range(20)), ("bully", range(20, 40))])
def test_messages_are_dropped_on_exactly_the_links_that_are_down(algorithm, seeds):
    down = 0
    for fault in (MISSED_CHANGES, *map(draw_timeline, seeds)):
        played = simulate_timeline(fault, algorithm)
        down += check_links(played)["down"]
        assert not played.row.is_broken, fault
        assert {*played.execution.live} == EVERYONE, fault
    assert down > 1000


# -- combinations ----------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("rep", range(8))
def test_a_partition_takes_its_roles_from_the_live_nodes(rep):
    played = simulate_timeline("leader-crash+partition:majority", rep=rep)
    (cut,) = played.fired("cut")
    assert len({*played.execution.live} - peers_of(cut.position, cut.links)) == 3
    assert played.row.cut_outcome == "undisturbed"


def test_links_flap_on_after_the_first_leader_has_crashed():
    played = simulate_timeline("cut:f1-all/f2-all,for=3s,flap=1s+leader-crash")
    assert played.times_ms("cut") == [0, 1000, 2000]
    assert len({it.links for it in played.fired("cut")}) == 1
    assert played.row.downtime_s >= 1.5


@pytest.mark.parametrize("fault", ["strike:cut,at=1s", "strike:halves,at=1s"])
def test_a_cut_without_an_end_lasts_until_the_nodes_have_reacted(fault):
    row = simulate_timeline(fault, "bully", detector="heartbeat:probe=all").row
    assert (row.verdict, row.leaders) == ("split", 2)


def test_a_node_that_never_resumes_is_down():
    played = simulate_timeline("strike:pause,at=1s")
    assert (played.row.verdict, played.row.is_broken) == ("elected", False)
    assert EVERYONE - {*played.execution.live} == {*played.victims("pause")}


def test_the_horizon_covers_faults_that_wait_for_each_other():
    played = simulate_timeline(
        "leader-crash+pause:leader,for=60s+pause:leader,for=61s+pause:leader,for=62s", latency="100ms"
    )
    assert (played.row.verdict, len(played.fired("resume"))) == ("elected", 3)


# -- whom and when ---------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("fault", "links"),
    [
        ("cut:0-1", "01 10"),
        ("cut:0-to-1", "01"),
        ("cut:all-to-1", "01 21"),
        ("cut:0/1", "02 20 12 21"),
        ("cut:0/1-to-2", "01 10 02 20 12"),
        ("loss:1,on=0,for=1s", "01 10 02 20"),
        ("loss:1,on=0/1,for=1s", "01 10 02 20 12 21"),
    ],
)
def test_the_record_has_the_links_that_a_fault_names(fault, links):
    (cut,) = simulate_timeline(fault, n=3).fired("cut")
    assert {f"{source}{target}" for source, target in list_links(cut.links)} == {*links.split()}


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("leader-crash", "crash:leader"),
        ("partition:leader-alone", "cut:leader"),
        ("crash-recover:after=1s", "crash:leader,for=1s"),
    ],
)
def test_an_old_name_is_a_case_of_the_grammar(old, new):
    def list_events(fault):
        return [(it.time, it.node, it.what, it.peer) for it in simulate_timeline(fault).events]

    assert list_events(old) == list_events(new)


def test_every_node_that_crashed_restarts():
    played = simulate_timeline("crash:all,for=1s")
    assert played.times_ms("recover") == [1000] * 5
    assert (played.row.verdict, played.row.faults_fired) == ("elected", 1)


def test_only_a_fault_without_a_time_waits_for_the_next_leader():
    assert simulate_timeline("crash:leader+pause:f1").times_ms("pause") > [50]
    assert simulate_timeline("crash:leader+pause:f1,at=1ms").times_ms("pause") == [1]


def test_a_role_without_a_holder_means_its_last_holder():
    played = simulate_timeline("crash:all,for=1s+cut:leader-to-f2,at=500ms,for=1s", "bully", ids="ascending")
    (cut,) = played.fired("cut")
    assert list_links(cut.links) == {(4, 1)}


def test_the_last_leader_is_the_latest_one():
    fault = "crash:leader+crash:leader,at=1s+cut:leader,at=1001ms"
    assert simulate_timeline(fault, "bully", ids="ascending").victims("cut") == [3]


@pytest.mark.parametrize(
    ("fault", "recoveries", "resumptions"),
    [
        ("crash:0,for=200ms+crash:0,at=100ms,for=300ms", [400], []),
        ("crash:0,for=400ms+crash:0/1,at=100ms,for=100ms", [200, 400], []),
        ("crash:0,for=200ms+crash:0,at=100ms", [], []),
        ("pause:0,for=200ms+pause:0,at=100ms,for=300ms", [], [400]),
        ("pause:0,for=400ms+crash:0,at=100ms,for=100ms", [200], []),
    ],
)
def test_faults_may_overlap_on_one_node(fault, recoveries, resumptions):
    played = simulate_timeline(fault)
    assert (played.times_ms("recover"), played.times_ms("resume")) == (recoveries, resumptions)
    assert (played.row.verdict, played.row.faults_fired) == ("elected", 2)
    assert played.victims("crash").count(0) <= 1


# -- timed link faults -----------------------------------------------------------------------------------------------


def test_a_timed_delay_does_not_raise_delta():
    row = simulate_timeline("delay:200ms,for=1s").row
    assert row.delta_s == plan_timeline("none").delta < plan_timeline("delay:200ms").delta
    assert row.max_hop_s == pytest.approx(0.21)
    assert row.leader_changes > 0


@pytest.mark.parametrize("fault", ["loss:0.3,on=leader", "delay:5ms,on=leader,for=1s"])
def test_a_targeted_link_fault_gets_the_detector_of_a_cut(fault):
    assert plan_timeline(fault, "bully").detector == plan_timeline("cut:leader", "bully").detector != "perfect"


# -- recovery --------------------------------------------------------------------------------------------------------


class GivesUp(Raft):
    """Never stands again after five terms."""

    def wants_candidacy(self) -> bool:
        return self.epoch < 5

    def supports_candidate(self, candidate, payload) -> bool:
        return self.epoch < 5


@pytest.mark.parametrize("fault", ["cut:all-all,for=2s", "loss:0.99,for=2s", "delay:1s,for=2s"])
def test_an_algorithm_must_recover_once_all_faults_have_ended(fault):
    assert simulate_timeline(fault).row.is_elected
    assert simulate_timeline(fault, f"{__name__}:GivesUp").row.is_broken


@pytest.mark.parametrize(
    ("fault", "horizon"),
    [("loss:0.99,at=0s", "9s"), ("cut:all-all,for=2s+loss:0.1", "9s"), ("cut:all-all,for=2s", "2500ms")],
)
def test_no_recovery_is_due_while_links_are_faulty_or_without_time_for_it(fault, horizon):
    row = simulate_timeline(fault, f"{__name__}:GivesUp", horizon=horizon).row
    assert (row.is_elected, row.is_broken) == (False, False)
