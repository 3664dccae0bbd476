"""The recipe for Redis with sentinels, in a real partition."""

from contextlib import closing

from bench.services.harness.options_and_rows import SystemWorker, make_system_scenario
from tests.helpers.needs import need_networks, need_system
from tests.tools.studies.libraries import SENTINEL


def test_a_leader_that_is_isolated_with_the_primary_exits_before_sentinel_replaces_it() -> None:
    need_system("redis-sentinel-lock")
    need_networks()
    scenario = make_system_scenario(SENTINEL, {}, 3, "service-split:for=16s", seed=1, horizon=0)
    with closing(SystemWorker(scenario)) as worker:
        worker.begin(scenario)
        measures = worker.finish().measures
    assert measures.failover_s < 16
    assert measures.overlap_s == 0
