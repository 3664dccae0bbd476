"""The first walks of `verify` find bugs of later terms, and a PASS says how far it reaches."""

from pathlib import Path

import pytest

from bench.play.game import Game
from bench.verify.options import make_system
from bench.verify.violation import Violation
from tests.integration.verify.test_first_walks import BUGS, OLD_GRANTS, examine, verify, walk


@pytest.mark.parametrize("seed", [1, 2, 3])
def test_the_counterexample_of_a_walk_is_short_and_can_be_played(seed: int) -> None:
    violation = walk(OLD_GRANTS, seed=seed)
    assert isinstance(violation, Violation)
    assert len(violation.walk.steps) <= 11
    assert violation.variation.words == "timers at any time in 3 elections"
    Game(make_system(violation.variation.options, OLD_GRANTS, (1, 2, 3))).follow(violation.walk.schedule.split())


def test_walks_keep_to_the_terms_that_the_user_gave(tmp_path: Path) -> None:
    found = verify(f"-a {OLD_GRANTS} --crashes 0 --epochs 1", tmp_path, code=0)
    assert found["reason"].endswith("; exhaustive up to term 1")


def test_a_pass_says_where_it_has_not_checked_liveness(tmp_path: Path) -> None:
    assert "liveness only without early timers" in examine("raft", 2, tmp_path).reason
    assert "liveness was not checked" in examine("raft", 2, tmp_path, late=True, epochs=1).reason
    assert "liveness only where a walk returned" in examine("raft", 2, tmp_path, walks=1).reason
    assert "liveness" not in examine("bully", 2, tmp_path).reason


def test_walks_go_beyond_the_default_of_late_timers(tmp_path: Path) -> None:
    assert "--epochs 3" in verify(f"-a {OLD_GRANTS} --late-timers", tmp_path, code=1)["replay"]


def test_walks_mix_early_timers_with_heartbeats() -> None:
    violation = walk(f"{BUGS}:HeartbeatFreesVote")
    assert isinstance(violation, Violation)
    assert violation.variation.words == "early timers"


@pytest.mark.parametrize(("n", "term"), [(2, 2), (3, 1)])
def test_a_pass_names_its_last_term(n: int, term: int, tmp_path: Path) -> None:
    found = verify(f"-a {BUGS}:Claims -n {n}", tmp_path, code=0)
    assert f"; exhaustive up to term {term}, random walks up to term 3" in found["reason"]
    assert found["last_term"] == term
