"""The servers of each system that elects a leader, struck for real; and nothing remains."""

from collections.abc import Iterator

import pytest

from bench.services.catalogue import SYSTEMS
from bench.services.harness.trial_worker import TrialRequest, TrialWorker
from bench.trial.faults.plan import Crash, Cut, Injection, Leader, Leave, Pause, Plan, SameNode
from tests.helpers.needs import need_networks, need_system
from tests.helpers.system_trials import remains
from tests.integration.services.workload import test_server_observer as sample
from tests.integration.services.workload.test_server_observer import strike


@pytest.fixture(scope="module", params=list(SYSTEMS))
def lane(request: pytest.FixtureRequest) -> Iterator[TrialWorker]:
    yield from sample.open_lane(request.param)


def test_two_machines_have_a_virtual_address_after_both_processes_of_keepalived_were_killed() -> None:
    need_system("keepalived")
    need_networks()
    lane = TrialWorker("keepalived", {"advert": 0.2, "kills": "both"}, 2)
    try:
        for _ in range(2):  # the first trial leaves no address behind
            lane.submit(TrialRequest(n=2, plan=Plan((Injection("crash", Crash(Leader())),)), settle_time=4, horizon=25))
            seen = lane.finish()
            assert (seen.stop, seen.leaders) == ("horizon", {0, 1}), seen.error
            assert seen.measures.leaderless_s < 1 < seen.measures.overlap_s
            assert (seen.measures.outage_s or 9) < 3, "the client always reaches one of them"
    finally:
        lane.close()
    assert remains(lane.process.pid or 0, lane.folder) == []


def test_a_leader_that_hangs_is_replaced_and_may_lose_writes(lane: TrialWorker) -> None:
    measures = strike(lane, Pause(Leader()), ends=True).measures
    assert (measures.overlap_s if lane.name == "keepalived" else measures.leaderless_s) > 0
    if lane.name == "redis-failover":  # the old primary acknowledges writes until a sentinel makes it a replica
        assert measures.overlap_s > 0
        assert (measures.acked_lost or 0) > 0


def test_a_leader_that_is_cut_off_is_replaced_while_it_lives(lane: TrialWorker) -> None:
    need_networks()
    assert strike(lane, Cut(Leader(), "leader-alone"), ends=True).measures.overlap_s >= 0


def test_a_leader_that_leaves_is_replaced(lane: TrialWorker) -> None:
    strike(lane, Leave(Leader()))


def test_the_network_is_whole_again_after_a_machine_lost_power(lane: TrialWorker) -> None:
    need_networks()
    lost = (Injection("it", Cut(Leader(), "leader-alone")), Injection("it", Crash(SameNode(), power_loss=True)))
    for plan in (Plan(lost), Plan()):
        lane.submit(TrialRequest(n=3, plan=plan, settle_time=2, horizon=150))
        seen = lane.finish()
        assert (seen.stop, seen.error) == ("settled", "")


def test_a_killed_leader_is_replaced(lane):
    sample.test_a_killed_leader_is_replaced(lane)
