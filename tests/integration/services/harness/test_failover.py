"""The failover time of real systems."""

import pytest

from bench.services.harness.options_and_rows import SystemWorker, make_system_scenario
from bench.services.harness.trial_worker import TrialResult, time_since_leader_fault
from bench.services.workload.leader_operations import Measures
from bench.trial.execution_record import FiredFault
from tests.helpers.needs import need_networks, need_system

SECOND = 1_000_000_000


def run_trial(name: str, fault: str, horizon: float = 0, **parameters: str) -> TrialResult:
    need_system(name)
    need_networks()
    scenario = make_system_scenario(name, parameters, 3, fault, 1, horizon)
    worker = SystemWorker(scenario)
    try:
        worker.begin(scenario)
        return worker.finish()
    finally:
        worker.close()


@pytest.mark.parametrize(
    ("roles", "failover"),
    [(("leader", "follower", "leader"), 10.5), (("follower", "leader", "leader"), 0.5), (("follower",), 10.5)],
)
def test_failover_counts_from_the_fault_that_hit_the_leader(roles: tuple[str, ...], failover: float) -> None:
    fired = [FiredFault("rolling-update", "leave", at, 10 * at * SECOND, role) for at, role in enumerate(roles)]
    measures = Measures(0, 0, 0, 0, 0, 0, 0, failover_s=10.5)
    assert time_since_leader_fault(measures, fired) == failover


@pytest.mark.nightly
def test_an_isolated_leader_does_not_count_as_its_own_successor() -> None:
    seen = run_trial("keepalived", "partition:leader-alone,for=3s", advert="0.2")
    assert seen.measures.failover_s > seen.measures.leaderless_s
    assert seen.measures.overlap_s > 0


@pytest.mark.nightly
@pytest.mark.parametrize(("kills", "leaders"), [("parent", 1), ("child", 1), ("both", 2)])
def test_keepalived_keeps_its_address_only_if_both_processes_die_at_once(kills: str, leaders: int) -> None:
    seen = run_trial("keepalived", "leader-crash", horizon=20, advert="0.2", kills=kills)
    assert [fired.role for fired in seen.fired] == ["leader"]
    assert len(seen.leaders) == leaders
