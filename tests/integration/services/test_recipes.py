"""The programs to copy: two faults that they once had, and Redis with sentinels in a real partition."""

import runpy
from contextlib import closing
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from bench.services.harness.options_and_rows import SystemWorker, make_system_scenario
from bench.tools.studies.libraries import SENTINEL
from tests import ROOT
from tests.helpers.needs import need_networks, need_system


@pytest.mark.parametrize(("duration", "waited"), [(137, 138), (3, 4), (None, 16)])
def test_a_lease_is_taken_only_after_the_duration_that_its_holder_wrote(duration: int | None, waited: int) -> None:
    need_system("kubernetes-lease")
    take = runpy.run_path(str(ROOT / "bench" / "docs" / "recipes" / "kubernetes_leader.py"))["take"]
    sleeps = list[float]()
    take.__globals__["time"] = SimpleNamespace(monotonic=lambda: sum(sleeps), sleep=sleeps.append)
    stored = SimpleNamespace(spec=SimpleNamespace(lease_duration_seconds=duration, lease_transitions=1))
    take(SimpleNamespace(lease=stored, version="1", holder="other", read=lambda: None, write=lambda _: None))
    assert sum(sleeps) == waited


@pytest.mark.parametrize(("variable", "steps"), [("REDIS_URL", ["work"]), ("REDIS_SENTINELS", [3, "work"])])
def test_with_sentinels_a_new_leader_waits_a_ttl_before_it_works(variable, steps, monkeypatch) -> None:
    need_system("redis-lock")
    monkeypatch.setenv(variable, "unused")
    main = runpy.run_path(str(ROOT / "bench" / "docs" / "recipes" / "redis_leader.py"))["main"]
    done = []
    main.__globals__.update({name: Mock() for name in ("signal", "connect", "take", "renew")})
    main.__globals__.update(time=SimpleNamespace(sleep=done.append), work=lambda _: done.append("work"))
    main()
    assert done == steps


@pytest.mark.nightly
def test_a_leader_that_is_isolated_with_the_primary_exits_before_sentinel_replaces_it() -> None:
    need_system("redis-sentinel-lock")
    need_networks()
    scenario = make_system_scenario(SENTINEL, {}, 3, "service-split:for=16s", seed=1, horizon=0)
    with closing(SystemWorker(scenario)) as worker:
        worker.begin(scenario)
        measures = worker.finish().measures
    assert measures.failover_s < 16
    assert measures.overlap_s == 0
