"""Nodes with heartbeats have settled only one timeout after their last change of leader."""

from unittest.mock import MagicMock

from bench.engines.processes.control.quiescence import QuiescenceWait
from tests.helpers.deadlocks import LAST_BEAT


def test_a_leader_that_wins_during_a_reading_has_not_settled():
    detector = MagicMock(scenario=LAST_BEAT, now=lambda: 1.0)
    wait = QuiescenceWait(detector, until=0, for_quiet=True)
    detector.leader_ids.return_value = [0]
    wait.note_change([0])

    detector.leader_ids.return_value = [1]
    detector.agreed_leader.return_value = 0
    assert not wait.has_settled(wait.changed + 2 * wait.settle_time)
    wait.note_change([0])
    assert wait.has_settled(wait.changed + 2 * wait.settle_time)
