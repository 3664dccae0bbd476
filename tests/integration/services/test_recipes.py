"""Two faults that the programs to copy once had."""

import runpy
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from tests import ROOT
from tests.helpers.needs import need_system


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
