"""Cuts, and faults with a target and a schedule, on real servers."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from bench.services.harness.cluster_control import GroupControl
from bench.services.harness.options_and_rows import (
    SystemWorker,
    default_fault_duration,
    make_system_row,
    make_system_scenario,
)
from bench.services.harness.trial_worker import TrialResult
from bench.services.workload.leader_operations import Operation, measure
from bench.trial.execution_record import FiredFault, LeadershipInterval, StopReason
from bench.trial.faults.network_state import FaultyLinks
from bench.trial.faults.plan import SERVICE, WITH_SERVER, Cut, Leader
from bench.trial.network.link_sets import between
from tests.helpers.needs import need_networks, need_system

SECOND = 1_000_000_000


def run_etcd(fault: str) -> SimpleNamespace:
    need_system("etcd")
    need_networks()
    scenario = make_system_scenario("etcd", {"election": "500"}, 3, fault, 1, 0)
    worker = SystemWorker(scenario)
    try:
        worker.begin(scenario)
        result = worker.finish()
    finally:
        worker.close()
    row = make_system_row(result, scenario, "", 0, 0)
    assert (row.verdict, row.faults_fired) == ("elected", row.faults_planned), row
    return SimpleNamespace(row=row, intervals=result.intervals, fired=result.fired)


@pytest.mark.timing(reason="etcd must replace its leader while the cut lasts")
def test_etcd_recovers_from_a_cut_of_its_leader() -> None:
    assert run_etcd("cut:leader,for=6s").row.cut_outcome == "recovers"


@pytest.mark.nightly
def test_healing_one_cut_leaves_the_links_of_another_down() -> None:
    seen = run_etcd("cut:0-1/0-2/1-2,for=5s+cut:0-1,for=1s")
    _, _, first_heal, last_heal = seen.fired
    assert not [it for it in seen.intervals if first_heal.time < it.begin < last_heal.time]
    assert seen.row.cut_outcome == ""


@pytest.mark.nightly
def test_no_server_leads_while_all_are_paused_or_down() -> None:
    seen = run_etcd("pause:all,for=1s+crash:all,at=3s,for=500ms")
    during_pause = seen.fired[2].time + SECOND // 2
    assert not [it for it in seen.intervals if it.begin < during_pause < it.end]


@pytest.mark.parametrize(
    ("system", "lost", "led", "outcome"),
    [
        ("etcd", [1], [(0, 1, 0, 99)], "undisturbed"),
        ("etcd", [1, 2], [(0, 1, 0, 99)], "no leader"),
        ("etcd", [1, 2], [(0, 1, 0, 4), (1, 2, 3, 99)], "recovers"),
        ("etcd", [1, 2], [(0, 1, 0, 4), (1, 2, 90, 99)], "no leader"),
        ("etcd", [1, 2], [(0, 1, 0, 90), (1, 2, 3, 99)], "stale leader"),
        ("etcd", [1, 2], [(0, 1, 0, 90), (1, 1, 3, 99)], "split brain"),
        ("keepalived", [1, 2], [(0, 0, 0, 90), (1, 0, 3, 99)], "split brain"),
        ("redis-lock", [1, 2], [], ""),
    ],
)
def test_the_outcome_of_a_cut(system: str, lost: list[int], led: list[tuple[int, ...]], outcome: str) -> None:
    """Server 0 loses some links for a cut's default length; `led` has server, term, begin and end."""
    fault = "cut:leader"
    healed = round((1 + default_fault_duration(system, {}, fault)) * SECOND)
    fired = [FiredFault(fault, "cut", 0, SECOND, links=between([0], lost)), FiredFault(fault, "heal", 0, healed)]
    intervals = [LeadershipInterval(who, (term, ""), begin * SECOND, end * SECOND) for who, term, begin, end in led]
    result = TrialResult(stop=StopReason.HORIZON, began=0, end=0, fired=fired, intervals=intervals)
    scenario = make_system_scenario(system, {}, 3, fault, 1, 0)
    assert make_system_row(result, scenario, "", 0, 0).cut_outcome == outcome


def test_the_horizon_outlasts_the_backoff_of_tcp() -> None:
    assert make_system_scenario("etcd", {}, 3, "cut:leader,for=60s", 1, 0).horizon > 2 * 60 + 10


def test_a_short_pause_is_leaderless_time() -> None:
    answers = [Operation(time * SECOND, 0, 0, 1) for time in (0, 1, 3, 4)]
    measures = measure(answers, 0, 4 * SECOND, 3 * SECOND, resumes=[(0, 3 * SECOND), (1, SECOND)])
    assert (measures.leaderless_s, measures.elections) == (2, 0)


def make_group(n: int) -> Mock:
    return Mock(pids=dict.fromkeys(range(n)), terminating={}, poll_leaders=lambda: {0})


def cut_of(kind: str) -> tuple[FaultyLinks]:
    return (FaultyLinks(0, Cut(Leader(), kind), 0, ()),)


def test_a_leader_that_never_resumes_is_down_until_it_restarts() -> None:
    control = GroupControl(make_group(3), settle_time=0, horizon=1)
    control.mark_injection(FiredFault("strike", "pause", 0, 0), first=False)
    control.leaders = {0}
    control.pause(0)
    control.abandon(0)
    assert (control.live, control.is_settled(0)) == ((1, 2), False)
    control.crash(0)
    control.recover(0)
    assert (control.live, control.is_settled(0)) == ((0, 1, 2), True)


def test_healing_a_replica_does_not_reconnect_an_isolated_backend() -> None:
    replicas = make_group(3)
    control = GroupControl(replicas, 0, 1, behind=make_group(1))
    control.service.set_network(cut_of(SERVICE))
    control.set_network(cut_of("leader-alone"))
    control.set_network(())
    replicas.heal.assert_not_called()
    control.service.set_network(())
    replicas.heal.assert_called_once_with(())


def test_healing_a_backend_keeps_the_links_of_a_split_down() -> None:
    backend = make_group(3)
    control = GroupControl(make_group(3), 0, 1, behind=backend)
    control.set_network(cut_of(WITH_SERVER))
    control.service.set_network(cut_of(SERVICE))
    control.service.set_network(())
    (kept,) = backend.heal.call_args.args
    assert [it.links for it in kept] == [backend.isolate_from_peers.return_value]
