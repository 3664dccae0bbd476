"""`verify` isolates a node on lossy channels, and keeps the timers of a lease exact."""

import json
import shlex
from pathlib import Path
from typing import Any

import election_bench as eb
import pytest

from bench._support.verdict import Decision
from bench.play.game import Game
from bench.trial.execution_record import EventKind
from bench.verify.conformance.model_checks import search_bounded
from bench.verify.counterexample import format_counterexample, make_counterexample_log
from bench.verify.explorer.enumerate_moves import StateSpace
from bench.verify.explorer.model.isolation import Isolation
from bench.verify.explorer.search import search
from bench.verify.main import examine_size
from bench.verify.model_variations import list_variations
from bench.verify.options import VerifyOptions, make_system
from bench.verify.replay_walk_shrink import follow_schedule
from bench.verify.simulation_checks import find_failed_lease
from bench.verify.size_result import SizeResult
from tests.helpers.commands import bench
from tests.helpers.process_trials import LEASE

BUGS = "tests.faulty_algorithms.timer_bugs"
STORE = f"{BUGS}:StoreLease"
IDS = (1, 2, 3)
TWO_LEADERS = "two leaders at the same time"


def make_options(algorithm: str, hold: float | None = None, **given: Any) -> VerifyOptions:
    parameters = {algorithm: {"hold": str(hold)}} if hold else {}
    return VerifyOptions(algorithms=(algorithm,), nodes=(3,), parameters=parameters, **({"crashes": 0} | given))


def make(algorithm: str, hold: float | None = None, **given: Any) -> StateSpace:
    return make_system(make_options(algorithm, hold, **given), algorithm, IDS)


def examine(algorithm: str, out: Path, hold: float | None = None, **given: Any) -> tuple[SizeResult, str]:
    """Return the result of `verify`, and its output as one line."""
    lines = list[str]()
    found = examine_size(make_options(algorithm, hold, out=out, **given), algorithm, 3, lines.append)
    return found, " ".join(" ".join(lines).split())


# -- an isolated node ----------------------------------------------------------------------------


def test_a_holder_that_outstays_its_lease_fails_and_replays(tmp_path: Path) -> None:
    words = ["-a", STORE, "--crashes", "0", "--param", f"{STORE}.hold=100", "--timelines", "0"]
    found = json.loads(bench("verify", *words, "--json", "-o", str(tmp_path), code=1).stdout)
    _, _, again = found["systems"][0]["replay"].partition(" verify ")
    assert "--isolations 1" in again
    replayed = bench("verify", *shlex.split(again), "-o", str(tmp_path), code=1).stdout
    assert "is isolated from now on" in replayed
    assert replayed.splitlines()[-1] == f"FAIL: {found['reason']}"


@pytest.mark.nightly
def test_a_pass_says_that_a_node_was_isolated(tmp_path: Path) -> None:
    found, said = examine(STORE, tmp_path)
    assert found.outcome == Decision.PASS
    assert "searched separately: a lost or duplicated message, an isolated node" in said
    found, said = examine(STORE, tmp_path, isolations=1)
    assert (found.outcome, "liveness was not model-checked" in found.limits) == (Decision.PASS, True)
    assert "up to 1 node isolated from any step on" in said


@pytest.mark.parametrize(("hold", "is_safe"), [(15, True), (15.01, False)])
@pytest.mark.parametrize("algorithm", [STORE, f"{BUGS}:LeaseWithTerms"])
def test_the_search_finds_the_exact_limit(algorithm: str, hold: float, is_safe: bool) -> None:
    found = search(make(algorithm, hold, isolations=1, delays=((0,),)), 20_000)
    assert (found.violation is None, found.is_complete) == (is_safe, is_safe)


@pytest.mark.parametrize("hold", [15, 18])
def test_forgetting_an_isolated_node_keeps_the_verdict(hold: int, monkeypatch: pytest.MonkeyPatch) -> None:
    reduced = search(make(STORE, hold, isolations=1), 20_000)
    monkeypatch.setattr(Isolation, "may_matter", lambda *_: True)
    whole = search(make(STORE, hold, isolations=1), 20_000)
    assert (whole.violation is None, whole.is_complete) == (reduced.violation is None, reduced.is_complete)
    assert whole.violation or reduced.states < whole.states


def test_an_isolated_node_that_will_elect_itself_is_not_forgotten() -> None:
    # Its watchdog makes node 2 the leader
    walk = follow_schedule(
        make(f"{BUGS}:Replaces", isolations=1), ["0!", "1!", "2!", "1|", "1@beat"], lenient=True, max_steps=60
    )
    assert any((it.node, it.what, it.leader) == (1, EventKind.ELECT, 2) for step in walk.steps for it in step.events)


def test_an_isolation_loses_what_is_in_flight_and_all_that_follows() -> None:
    schedule = "0! 1!=0 2!=0 1@poll 0<1 1<0 2@poll 0<2 2<0 1@poll 1| 2@poll 0<2 2<0 1@poll"
    system = make(STORE, isolations=1, schedule=schedule)
    walk = follow_schedule(system, schedule.split())
    lines = format_counterexample(walk, IDS).splitlines()
    assert lines[10].endswith("node 2 is isolated from now on; lost: Acquire(round=1) from 2 to 1")
    assert lines[14].endswith("sends Acquire(round=1) to 1; lost on the way to 1")
    drops = [it.message for it in make_counterexample_log(walk, system).events if it.what == EventKind.DROP]
    assert drops == [(1, 2), (1, 3)]
    game = Game(system)
    before = game.follow(schedule.split())[10]
    assert [it.label for it in game.describe_position(before).choices if it.what == "isolate"] == ["0|", "1|", "2|"]


@pytest.mark.parametrize(("algorithm", "is_isolated"), [("raft", True), ("omega", False), ("bully", False)])
def test_only_safety_on_lossy_channels_is_checked_with_an_isolated_node(algorithm: str, is_isolated: bool) -> None:
    variations = list_variations(make_options(algorithm), make(algorithm))
    assert any(variation.options.isolations for variation in variations) == is_isolated
    if not is_isolated:
        assert "--isolations: " in bench("verify", "-a", algorithm, "--isolations", "1", code=2).stderr


# -- leases --------------------------------------------------------------------------------------


@pytest.mark.nightly
def test_terms_excuse_two_leaders_unless_they_hold_a_lease(tmp_path: Path) -> None:
    assert examine(f"{BUGS}:WithTerms", tmp_path, 100)[0].outcome == Decision.PASS
    assert examine(f"{BUGS}:LeaseWithTerms", tmp_path, 100)[0].reason.startswith(TWO_LEADERS)


@pytest.mark.nightly
def test_a_late_reply_breaks_a_lease_that_reuses_its_round_numbers(tmp_path: Path) -> None:
    found, said = examine(f"{BUGS}:TakesLateReplies", tmp_path)
    assert (found.outcome, found.reason.startswith(TWO_LEADERS)) == (Decision.FAIL, True)
    assert "with late messages" in said


@pytest.mark.nightly
@pytest.mark.parametrize("name", ["CountsRounds", "DrawsNonces"])
def test_a_safe_lease_whose_states_never_recur_is_inconclusive(name: str, tmp_path: Path) -> None:
    found, _ = examine(f"{BUGS}:{name}", tmp_path, limit=5_000)
    assert (found.outcome, "keeps growing" in found.reason) == (Decision.INCONCLUSIVE, True)
    assert examine(f"{BUGS}:{name}", tmp_path, 100)[0].outcome == Decision.FAIL


@pytest.mark.parametrize("untimely", [{"late": True}, {"early_timers": 3}])
def test_the_timers_of_a_lease_fire_in_the_order_in_which_they_are_due(untimely: dict[str, Any]) -> None:
    system = make(f"{BUGS}:CountsRounds", schedule="", **untimely)
    with pytest.raises(ValueError, match=r"cannot be '1@end1'; possible there: 0<1, 1@poll, 2@poll$"):
        follow_schedule(system, ["0!", "1!=0", f"2!={2**53 - 1}", "1@poll", "1@end1"])


def test_conformance_searches_a_synchronous_lease_within_its_model() -> None:
    assert search_bounded(STORE) is None


@pytest.mark.nightly
def test_the_example_fails_if_its_holder_stays_a_little_too_long(tmp_path: Path) -> None:
    assert examine(LEASE, tmp_path, 10.1, crashes=1)[0].reason.startswith(TWO_LEADERS)


@pytest.mark.parametrize(("hold", "is_safe"), [(10, True), (10.01, False)])
def test_a_grant_that_arrives_as_the_lease_ends_makes_no_second_leader(
    hold: float, is_safe: bool, tmp_path: Path
) -> None:
    # Node 1 asks at 0. At 10, it grants the lease to node 2, and only then hears from node 3
    longest = 2**53 - 1
    schedule = f"0!=0 1!={longest} 2!={longest} 0@try 2<0 1@try 0@promise 0<1 1<0:2 0<2"
    _, said = examine(LEASE, tmp_path, hold, late=True, schedule=schedule)
    assert (TWO_LEADERS not in said, said.count("; elects ")) == (is_safe, 2)


@pytest.fixture
def forgetful(tmp_path: Path) -> str:
    source = Path(LEASE.removesuffix(":MajorityLease")).read_text()
    (tmp_path / "forgetful.py").write_text(source.replace("self.promise(FORGOTTEN)", "self.on_start()"))
    return f"{tmp_path}/forgetful.py:MajorityLease"


@pytest.mark.parametrize("limit", ["crashes", "recoveries", "isolations", "losses"])
def test_a_typed_limit_holds_in_the_simulations_of_a_lease(limit: str, forgetful: str) -> None:
    system = make(forgetful, crashes=1)
    assert find_failed_lease(make_options(forgetful, crashes=1), system)
    assert not find_failed_lease(make_options(forgetful, crashes=1, typed=frozenset([limit])), system)


@pytest.mark.nightly
def test_a_grantor_that_forgets_its_promise_fails_and_replays(forgetful: str, tmp_path: Path) -> None:
    found, _ = examine(forgetful, tmp_path, crashes=1)
    assert (found.outcome, found.reason.endswith("its grantors restart")) == (Decision.FAIL, True)
    words = shlex.split(found.replay)
    again = bench(*words[words.index("run") :], "-o", str(tmp_path / "again"), code=1)
    assert TWO_LEADERS in again.stderr


@pytest.mark.nightly
def test_a_restart_of_a_follower_does_not_make_a_cut_too_short(tmp_path: Path) -> None:
    fault = "cut:leader-f1,for=60ms+crash:f2,at=20ms,for=1ms"
    run = eb.run(
        profile="pipes", algorithms=LEASE, engine="simulate", nodes=3, trials=4, faults=fault, out=tmp_path / "run"
    )
    assert "not tested" not in set(run.trials["outcome"])


@pytest.mark.nightly
@pytest.mark.parametrize("hold", [None, 10])
def test_the_example_is_safe_up_to_its_lease(hold: int | None, tmp_path: Path) -> None:
    found, said = examine(LEASE, tmp_path, hold, crashes=1)
    assert found.outcome == Decision.PASS
    assert "an isolated node with the shortest random delays" in said
    assert not any("isolated" in limit for limit in found.limits)  # so none of that was only sampled


@pytest.mark.nightly
@pytest.mark.parametrize("seed", range(1, 6))
def test_no_seed_hides_a_holder_that_stays_too_long(seed: int, tmp_path: Path) -> None:
    assert examine(LEASE, tmp_path, 10.01, crashes=1, seed=seed)[0].reason.startswith(TWO_LEADERS)


@pytest.mark.nightly
def test_the_example_conforms() -> None:
    bench("verify", "--conformance", LEASE)
