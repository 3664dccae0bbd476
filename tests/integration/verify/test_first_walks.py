"""`verify` walks before it searches, says how far a PASS reaches, and does not linger over a counterexample."""

import json
import re
import shlex
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from bench._support import progress_clock
from bench._support.verdict import Decision
from bench.play.game import Game
from bench.verify import first_walks, model_check
from bench.verify.explorer import search
from bench.verify.explorer.enumerate_moves import StateSpace
from bench.verify.main import examine_size, run_verify
from bench.verify.options import VerifyOptions, make_system
from bench.verify.replay_walk_shrink import Walk, find_by_random_walks, follow_schedule, shrink
from bench.verify.size_result import SizeResult
from bench.verify.violation import Violation
from tests import ROOT
from tests.helpers.commands import bench

BUGS = "tests.faulty_algorithms.late_bugs"
OLD_GRANTS = f"{BUGS}:CountsOldGrants"
SLEEPS = f"{BUGS}:SleepsUntilWoken"


def make_options(algorithm: str, n: int = 3, **given: Any) -> VerifyOptions:
    return VerifyOptions(algorithms=(algorithm,), nodes=(n,), **given)


def make(algorithm: str, n: int = 3, **given: Any) -> StateSpace:
    return make_system(make_options(algorithm, n, **given), algorithm, tuple(range(1, n + 1)))


def walk(algorithm: str, n: int = 3, **given: Any) -> Violation | int:
    options = make_options(algorithm, n, **given)
    return first_walks.walk_first(options, algorithm, ["grid"], [tuple(range(1, n + 1))])


def examine(algorithm: str, n: int, out: Path, **given: Any) -> SizeResult:
    return examine_size(make_options(algorithm, n, out=out, **given), algorithm, n, lambda _: None)


def verify(words: str, out: Path, code: int) -> dict[str, Any]:
    """Run `verify`, and return its JSON object for the only system."""
    done = bench("verify", *shlex.split(words), "--timelines", "0", "--json", "-o", str(out), code=code)
    (system,) = json.loads(done.stdout)["systems"]
    return dict(system)


def test_a_vote_of_an_earlier_term_fails_and_replays(tmp_path: Path) -> None:
    found = verify(f"-a {OLD_GRANTS}", tmp_path, code=1)
    assert "is already elected" in found["reason"]
    _, _, again = found["replay"].partition(" verify ")
    assert "--late-timers --epochs 3 --replay" in again
    assert not re.search("--losses|--duplicates", again)  # which the walks had, and it does not need
    assert verify(again, tmp_path, code=1)["reason"] == found["reason"]


def test_walks_in_which_nobody_leads_do_not_pass(tmp_path: Path) -> None:
    source = (ROOT / "bench/docs/programs/vote.py").read_text()
    (tmp_path / "never.py").write_text(source.replace("2 * len(self.votes) > self.n", "len(self.votes) > self.n"))
    found = examine(f"{tmp_path}/never.py:MajorityVote", 3, tmp_path, walks=2, late=True, epochs=2)
    assert (found.outcome, found.reason.endswith("none of them elected a leader")) == (Decision.INCONCLUSIVE, True)


def test_no_search_begins_if_a_walk_finds_a_violation(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(model_check, "explore")
    raises = "tests.helpers.nodes:Raises"
    found = model_check.model_check(make_options(raises), raises, [(1, 2, 3)])
    assert isinstance(found, Violation)


@pytest.mark.parametrize(("algorithm", "n", "given"), [("chang_roberts", 2, {}), ("raft", 3, {"limit": 200})])
def test_a_small_system_or_limit_gets_few_steps(
    algorithm: str, n: int, given: dict[str, int], monkeypatch: pytest.MonkeyPatch
) -> None:
    walks = list[Walk]()
    take_steps = vars(first_walks)["take_steps"]

    def record(*arguments: Any) -> Walk:
        walks.append(take_steps(*arguments))
        return walks[-1]

    monkeypatch.setattr(first_walks, "take_steps", record)
    walk(algorithm, n, **given)
    assert 0 < sum(len(it.steps) for it in walks) <= 200


def test_a_pass_without_a_bound_names_no_term(tmp_path: Path) -> None:
    found = examine("chang_roberts", 2, tmp_path)
    assert (found.outcome, found.last_term) == (Decision.PASS, None)
    assert not any("term" in text for text in (found.reason, *found.limits))


@pytest.mark.nightly
def test_a_pass_of_several_systems_names_their_last_terms() -> None:
    said = list[str]()
    options = VerifyOptions(algorithms=(f"{BUGS}:Claims", "ring"), nodes=(2,), crashes=0)
    assert run_verify(options, said.append) == 0
    claims, ring = "\n".join(said).split("\nring  n=2", maxsplit=1)
    assert "\nlimit: exhaustive up to term 2" in claims
    assert "up to term" not in ring


def read_progress() -> str:
    return str(progress_clock._latest)


def test_the_search_for_a_shortest_counterexample_stops_early() -> None:
    system = make(f"{BUGS}:Claims", late=True)
    assert search.find_shortest(system, 100_000) == ()
    assert re.search(r"shortening a counterexample, 10,0\d\d states so far$", read_progress())


def test_shrinking_stops_at_its_budget(monkeypatch: pytest.MonkeyPatch) -> None:
    system = make(OLD_GRANTS, crashes=0, late=True, epochs=3)
    schedule = "0! 1! 2! 2<0 0@silence 1@silence 0<2 1<2 1@silence 2<0 0@silence 2<1:3 0<2 1<2"
    long = follow_schedule(system, schedule.split())
    assert len(shrink(system, long).steps) == 11  # although the places of messages on their links change
    monkeypatch.setattr("bench.verify.replay_walk_shrink.MAX_SHRINK_STEPS", 1)
    assert shrink(system, long) is long


@pytest.mark.parametrize("name", ["CountsToN", "OnlyOneStarts"])  # their searches drop a message of a past election
def test_a_violation_of_a_reduced_search_needs_no_second_search(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    algorithm = f"tests.faulty_algorithms.verdicts:{name}"
    monkeypatch.setattr(search, "MAX_BFS_STATES", 0)
    searches = Mock(wraps=search.search)
    monkeypatch.setattr(search, "search", searches)
    system = make(algorithm)
    found = search.explore(system, 1_000)
    assert searches.call_count == 1
    schedule = follow_schedule(system, found.counterexample).schedule
    assert follow_schedule(make(algorithm), schedule.split()).violation


def test_a_spurious_violation_of_a_reduced_search_is_not_confirmed() -> None:
    system = make("tests.faulty_algorithms.verdicts:ChangesItsMind")
    found = search.search(system, 1_000)
    system.transitions.stop_reducing()
    assert found.violation
    assert search.undo_reduction(system, found.counterexample) == ()


def test_progress_counts_the_states_of_a_short_search_and_of_walks() -> None:
    system = make("chang_roberts", 2)
    found = search.explore(system, 1_000)
    assert read_progress() == f"chang_roberts  n=2  ids 1,2: searching, {found.states} states so far"
    find_by_random_walks(system, 2, seed=1)
    assert re.search(r"ids 1,2: random walk 2 of 2, [1-9]\d* states so far$", read_progress())


@pytest.mark.parametrize("initiators", ["any", "one"])
def test_some_node_starts_in_every_execution(initiators: str) -> None:
    found = search.explore(make(SLEEPS, initiators=initiators), 10_000)
    assert (found.violation, found.is_complete) == (None, True)


def test_a_handler_that_one_initiator_rarely_reaches_is_still_reached(tmp_path: Path) -> None:
    assert examine("afek_gafni", 2, tmp_path, initiators="one").outcome == Decision.PASS


@pytest.mark.nightly
@pytest.mark.parametrize("seed", [1, 2, 3])
def test_the_counterexample_of_a_walk_is_short_and_can_be_played(seed: int) -> None:
    violation = walk(OLD_GRANTS, seed=seed)
    assert isinstance(violation, Violation)
    assert len(violation.walk.steps) <= 11
    assert violation.variation.words == "timers at any time in 3 elections"
    Game(make_system(violation.variation.options, OLD_GRANTS, (1, 2, 3))).follow(violation.walk.schedule.split())


@pytest.mark.nightly
def test_walks_keep_to_the_terms_that_the_user_gave(tmp_path: Path) -> None:
    found = verify(f"-a {OLD_GRANTS} --crashes 0 --epochs 1", tmp_path, code=0)
    assert found["limits"][-1] == "exhaustive up to term 1"


@pytest.mark.nightly
def test_a_pass_says_where_it_has_not_checked_liveness(tmp_path: Path) -> None:
    assert "liveness was model-checked only without early timers" in examine("raft", 2, tmp_path).limits
    assert "liveness was not model-checked" in examine("raft", 2, tmp_path, late=True, epochs=1).limits
    assert "liveness only where a walk returned to an earlier state" in examine("raft", 2, tmp_path, walks=1).limits
    checked = examine("bully", 2, tmp_path)
    assert not any("liveness" in text for text in (checked.reason, *checked.limits))


@pytest.mark.nightly
def test_walks_go_beyond_the_default_of_late_timers(tmp_path: Path) -> None:
    assert "--epochs 3" in verify(f"-a {OLD_GRANTS} --late-timers", tmp_path, code=1)["replay"]


@pytest.mark.nightly
def test_walks_mix_early_timers_with_heartbeats() -> None:
    violation = walk(f"{BUGS}:HeartbeatFreesVote")
    assert isinstance(violation, Violation)
    assert violation.variation.words == "early timers"


@pytest.mark.nightly
@pytest.mark.parametrize(("n", "term"), [(2, 2), (3, 1)])
def test_a_pass_names_its_last_term(n: int, term: int, tmp_path: Path) -> None:
    found = verify(f"-a {BUGS}:Claims -n {n}", tmp_path, code=0)
    assert f"exhaustive up to term {term}, random walks up to term 3" in found["limits"]
    assert found["last_term"] == term
