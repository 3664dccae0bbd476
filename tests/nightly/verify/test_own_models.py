"""`verify` passes users' algorithms of any style, and still fails wrong ones."""

from pathlib import Path

import pytest

from tests.helpers.user_algorithms import USER_ALGORITHMS
from tests.integration.verify import test_own_models as sample


@pytest.mark.parametrize("name", [name for name in USER_ALGORITHMS if name not in sample.SAMPLE])
def test_a_correct_algorithm_passes_verify(name: str, tmp_path: Path) -> None:
    sample.test_a_correct_algorithm_passes_verify(name, tmp_path)


def test_no_node_retransmits_to_a_dead_one_forever(tmp_path: Path) -> None:
    assert sample.verify(USER_ALGORITHMS["ack_ring"], tmp_path, "-n", "2")["rerun"] is None


def test_a_search_reports_a_failed_rerun_beside_the_verdict(tmp_path: Path) -> None:
    sample.test_a_failed_rerun_is_reported_beside_the_verdict((), tmp_path)


@pytest.mark.parametrize("name", ["ScoreWithoutTieBreak", "RareDraw"])
def test_a_bug_is_shown_without_a_crash(name: str, tmp_path: Path) -> None:
    sample.test_a_bug_is_shown_without_a_crash(name, tmp_path)
