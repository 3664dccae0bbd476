"""The crash of a server that is several processes."""

import pytest

from tests.integration.services.harness.test_failover import run_trial


@pytest.mark.parametrize(("kills", "leaders"), [("parent", 1), ("child", 1), ("both", 2)])
def test_keepalived_keeps_its_address_only_if_both_processes_die_at_once(kills: str, leaders: int) -> None:
    seen = run_trial("keepalived", "leader-crash", horizon=20, advert="0.2", kills=kills)
    assert [fired.role for fired in seen.fired] == ["leader"]
    assert len(seen.leaders) == leaders
