"""Real servers that elect a leader among themselves, struck for real; and nothing remains."""

from collections.abc import Iterator
from threading import Event
from types import SimpleNamespace

import pytest

from bench.services.catalogue import SYSTEMS
from bench.services.harness.options_and_rows import lease_duration, read_parameters
from bench.services.harness.trial_worker import TrialRequest, TrialResult, TrialWorker
from bench.services.infra.netns import VirtualNetwork
from bench.services.model import View
from bench.services.workload.leader_operations import Operation, measure
from bench.services.workload.server_observer import MAX_SILENCE_NS, Ensemble, StatusSample, infer_operations
from bench.trial.faults.plan import Action, Crash, Cut, Injection, Leader, Leave, Pause, Plan, SameNode, end_of
from tests.helpers.needs import need_networks, need_system
from tests.helpers.nightly import list_cases
from tests.helpers.system_trials import remains

HASTE = {  # settings with which a silent leader is replaced soon
    "zookeeper": {"tick": "500"},
    "redis-sentinel": {"down_after": "3"},
    "redis-failover": {"down_after": "3"},
    "patroni": {"ttl": "20", "loop_wait": "5"},
}
APPLICATIONS = ("redis-failover", "redis-cluster", "patroni", "keepalived")
RANKED = ("ceph-mon", "keepalived")  # the old leader takes over again when it is back


@pytest.fixture(scope="module", params=list_cases(["etcd"], nightly=SYSTEMS))
def lane(request: pytest.FixtureRequest) -> Iterator[TrialWorker]:
    """Yield a lane of a system with a network of its own, after which nothing remains."""
    name = request.param
    need_system(name)
    worker = TrialWorker(name, read_parameters(name, HASTE.get(name, {})), 3 if VirtualNetwork.is_allowed() else 0)
    yield worker
    worker.close()
    assert remains(worker.process.pid or 0, worker.folder) == []


def strike(lane: TrialWorker, action: Action, ends: bool = False) -> TrialResult:
    """Do something to one of three servers, and end it after twice the time that the others wait for a leader."""
    strikes = [Injection("it", action)]
    if ends:
        strikes.append(Injection("it", end_of(action), at=2 * lease_duration(lane.name, HASTE.get(lane.name, {}))))
    lane.submit(TrialRequest(n=3, plan=Plan(tuple(strikes)), settle_time=2, horizon=150))
    seen = lane.finish()
    assert (seen.stop, len(seen.leaders)) == ("settled", 1), seen.error
    assert [fired.what for fired in seen.fired] == [strike.action.word for strike in strikes]
    assert seen.fired[0].role == "leader"
    if lane.name not in RANKED or not ends:
        assert seen.leaders.isdisjoint({seen.fired[0].position})
    assert seen.measures.stale_acts is None
    assert (seen.measures.outage_s is not None) == (lane.name in APPLICATIONS)
    return seen


def test_a_killed_leader_is_replaced(lane: TrialWorker) -> None:
    measures = strike(lane, Crash(Leader())).measures
    assert measures.leaderless_s > 0
    if lane.name == "keepalived":
        return  # it has no quorum, so both backups may take the address for a moment
    assert measures.overlap_s == 0
    if measures.outage_s is not None:
        assert abs(measures.outage_s - measures.leaderless_s) < 2


def test_a_server_that_misses_one_question_still_leads() -> None:
    sights = [
        Operation(time * 10**7, 0, 0, 1) for time in (0, 1, 2, 104, 105)
    ]  # the fourth question timed out after a second
    assert measure(sights, 0, sights[-1].time, MAX_SILENCE_NS).leaderless_s == 0


def test_a_leader_that_has_lost_its_term_does_not_lead_the_next() -> None:
    """etcd tells a new term before it tells that it has no leader any more."""
    told = [(0, True, 2), (1, False, 3), (1, True, 3), (0, True, 3), (0, False, 3), (1, True, 3)]
    acts = infer_operations(
        [StatusSample(time, who, View(leads, True, term)) for time, (who, leads, term) in enumerate(told)]
    )
    assert [(act.who, act.token) for act in acts] == [(0, 2), (1, 3), (1, 3)]


def test_a_new_leader_that_still_tells_the_term_of_its_predecessor_is_elected_once() -> None:
    """As the leader of etcd does until the others have its first entry, which takes long between distant servers."""
    told = [(0, True, 2), (1, False, 2), (1, True, 2), (1, True, 2), (1, True, 4), (1, True, 4)]
    acts = infer_operations(
        [StatusSample(time, who, View(leads, True, term)) for time, (who, leads, term) in enumerate(told)]
    )
    assert [(act.who, act.token) for act in acts] == [(0, 2), (1, 4), (1, 4), (1, 4)]
    assert measure(acts, 1, 5, MAX_SILENCE_NS).elections == 1


def test_a_write_that_comes_after_the_last_look_is_not_lost() -> None:
    group = Ensemble.__new__(Ensemble)
    group.resumes = []
    group.stopped, group.samples, group.writes = Event(), [StatusSample(0, 0, View(True, True, 1))], [(1, "early")]
    group.all, group.is_application = [], True

    class Late:
        def read(self, _server: object) -> set[str]:
            group.writes.append((2, "late"))
            return {"early"}

    group.all, group.system = [None], Late()
    assert group.measure(0, settled=False)[1].acked_lost == 0


def test_who_led_last_may_be_gone_with_what_was_written() -> None:
    group = Ensemble.__new__(Ensemble)
    group.resumes = []
    group.stopped, group.samples, group.writes = Event(), [StatusSample(0, 0, View(True, True, 1))], [(1, "early")]

    class Gone:
        def read(self, _server: object) -> set[str]:
            raise ConnectionError

    group.all, group.system, group.is_application = [None], Gone(), True
    assert group.measure(0, settled=False)[1].acked_lost is None


def test_a_new_leader_that_nobody_was_seen_to_follow_has_no_time_of_agreement() -> None:
    observer = SimpleNamespace(samples=[StatusSample(who=1, time=5, view=View(True, False))])
    assert Ensemble.measure_phases(observer, 0) == (None, 5e-9, None)


@pytest.mark.nightly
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


@pytest.mark.nightly
def test_a_leader_that_hangs_is_replaced_and_may_lose_writes(lane: TrialWorker) -> None:
    measures = strike(lane, Pause(Leader()), ends=True).measures
    assert (measures.overlap_s if lane.name == "keepalived" else measures.leaderless_s) > 0
    if lane.name == "redis-failover":  # the old primary acknowledges writes until a sentinel makes it a replica
        assert measures.overlap_s > 0
        assert (measures.acked_lost or 0) > 0


@pytest.mark.nightly
def test_a_leader_that_is_cut_off_is_replaced_while_it_lives(lane: TrialWorker) -> None:
    need_networks()
    assert strike(lane, Cut(Leader(), "leader-alone"), ends=True).measures.overlap_s >= 0


@pytest.mark.nightly
def test_a_leader_that_leaves_is_replaced(lane: TrialWorker) -> None:
    strike(lane, Leave(Leader()))


@pytest.mark.nightly
def test_the_network_is_whole_again_after_a_machine_lost_power(lane: TrialWorker) -> None:
    need_networks()
    lost = (Injection("it", Cut(Leader(), "leader-alone")), Injection("it", Crash(SameNode(), power_loss=True)))
    for plan in (Plan(lost), Plan()):
        lane.submit(TrialRequest(n=3, plan=plan, settle_time=2, horizon=150))
        seen = lane.finish()
        assert (seen.stop, seen.error) == ("settled", "")
