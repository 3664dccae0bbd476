"""Planted defects of contenders and services that a trial must survive or see."""

from pathlib import Path

from tests.integration.services.harness.test_planted import play


def test_a_contender_that_ends_its_process_comes_back(tmp_path: Path) -> None:
    assert play("EndsItself", tmp_path, "crash")[::3] == ["settled", ""]


def test_a_clock_that_jumps_is_seen_by_the_leader_alone(tmp_path: Path) -> None:
    stop, leaderless, elections, _ = play("ByTheClock", tmp_path, "clock")
    assert (stop, elections) == ("settled", 1)
    assert leaderless < 1
