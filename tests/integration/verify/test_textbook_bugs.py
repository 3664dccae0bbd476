"""`verify` combines the faults that textbook bugs need, and gives no PASS for a fault that never happened."""

import json
import shlex
from pathlib import Path

import pytest

from bench.verify.explorer.search import explore
from bench.verify.main import examine_size
from bench.verify.model_variations import list_mixed_faults, list_samples, list_variations
from bench.verify.options import VerifyOptions, make_system
from tests import ROOT
from tests.helpers.commands import bench

RAFT = "tests.faulty_algorithms.quorum_bugs"
KNOWN = "tests/faulty_algorithms/known_bugs"
TWO_LEADERS = "is already elected"


BUGS = {
    f"{RAFT}:SavesNothing --recoveries 1": TWO_LEADERS,
    f"{RAFT}:VotesInMemory": TWO_LEADERS,
    f"{RAFT}:VotesInMemory --recoveries 1": TWO_LEADERS,
    f"{RAFT}:VotesInMemory --losses 1": TWO_LEADERS,  # asking for more never finds less
    f"{RAFT}:VotesTwice": TWO_LEADERS,
    f"{RAFT}:VotesTwice --early-timers 1": TWO_LEADERS,
    f"{RAFT}:CountsRefusals": TWO_LEADERS,
    f"{RAFT}:ForgetsOnRepeat --duplicates 1": TWO_LEADERS,
    f"{KNOWN}/raft.py:RepliesBeforePersisting --recoveries 1": TWO_LEADERS,
    f"{KNOWN}/raft.py:CandidateDoesNotPersist --recoveries 1": TWO_LEADERS,
    f"{KNOWN}/raft.py:CountsStaleVotes": TWO_LEADERS,
    f"{KNOWN}/raft.py:HalfIsAQuorum -n 2": TWO_LEADERS,
    f"{KNOWN}/bully.py:RestartsAsLeader --recoveries 1": "not all have the same live leader",
}


def verify(*words: str, out: Path, code: int = 0) -> str:
    """Run `verify` with only the model checker, and return its output."""
    return bench("verify", *words, "--timelines", "0", "-o", str(out), code=code).stdout


@pytest.mark.parametrize("budget", ["recoveries", "losses", "duplicates"])
def test_early_timers_are_searched_with_what_was_asked_for(budget: str) -> None:
    options = VerifyOptions(algorithms=("raft",), nodes=(3,), **{budget: 2})
    system = make_system(options, "raft", (1, 2, 3))
    explore(system, 100)
    needed = [it.options for it in list_variations(options, system) if it.is_needed]
    assert any(it.late and it.crashes == 1 and getattr(it, budget) == 2 for it in needed)


@pytest.mark.parametrize("is_typed", [False, True])
@pytest.mark.parametrize("budget", ["recoveries", "losses", "duplicates", "isolations", "early_timers"])
def test_only_a_typed_limit_holds_in_the_further_steps(budget: str, is_typed: bool) -> None:
    options = VerifyOptions(algorithms=("raft",), nodes=(3,), typed=frozenset([budget] if is_typed else []))
    system = make_system(options, "raft", (1, 2, 3))
    explore(system, 100)
    steps = [it.options for it in (*list_variations(options, system), *list_samples(options, system))]
    steps += list_mixed_faults(options, system)
    assert any(getattr(it, budget) for it in steps) != is_typed
    assert any(it.late for it in steps) != ("early_timers" in options.typed)


def test_no_variation_has_options_that_its_replay_would_refuse() -> None:
    options = VerifyOptions(algorithms=("raft",), nodes=(3,), early_timers=1)
    system = make_system(options, "raft", (1, 2, 3))
    explore(system, 100)
    late = [it.options for it in (*list_variations(options, system), *list_samples(options, system)) if it.options.late]
    assert {it.early_timers for it in late} == {0}


@pytest.mark.parametrize(
    ("recoveries", "outcome", "says"),
    [(0, "PASS", "no violation"), (1, "INCONCLUSIVE", "no node crashed")],
)
def test_a_fault_that_could_not_happen_is_not_passed(recoveries: int, outcome: str, says: str) -> None:
    options = VerifyOptions(algorithms=("raft",), nodes=(2,), recoveries=recoveries, walks=1, ids="random")
    finding = examine_size(options, "raft", 2, print)
    assert finding.outcome == outcome
    assert says in finding.reason
    assert any("tolerates 0 crashed nodes" in limit for limit in finding.limits)


@pytest.mark.nightly
def test_a_handler_that_no_engine_calls_is_not_passed(tmp_path: Path) -> None:
    source = (ROOT / "bench/docs/programs/rollcall.py").read_text()
    (tmp_path / "usurp.py").write_text(f"{source}\n    def on_recover(self, record):\n        self.elect(self.id)\n")
    name = f"{tmp_path}/usurp.py:RollCall"
    finding = examine_size(VerifyOptions(algorithms=(name,), nodes=(2,), recoveries=1), name, 2, print)
    assert finding.outcome == "INCONCLUSIVE"
    assert 'never reached: on_recover; with failures="none"' in finding.reason


@pytest.mark.nightly
@pytest.mark.parametrize(("command", "says"), BUGS.items())
def test_a_textbook_bug_fails_and_is_replayed(command: str, says: str, tmp_path: Path) -> None:
    found = json.loads(verify("-a", *command.split(), "--json", out=tmp_path, code=1))
    assert says in found["reason"]
    replay = shlex.split(found["systems"][0]["replay"])
    assert says in bench(*replay[replay.index("verify") :], "-o", str(tmp_path), code=1).stdout


@pytest.mark.nightly
def test_a_counterexample_outside_the_model_hides_none_within_it(tmp_path: Path) -> None:
    wrong = f"{KNOWN}/bully.py:RestartsAsLeader"
    said = verify("-a", wrong, "--recoveries", "1", "--late-timers", out=tmp_path, code=1)
    assert "this is outside the model" in said


@pytest.mark.nightly
def test_the_limits_say_what_was_not_combined(tmp_path: Path) -> None:
    lines = verify("-a", "raft", "--limit", "5000", out=tmp_path).splitlines()
    assert "limit: the model checker added further faults one kind at a time" in lines
    assert "limit: only sampled: timers at any time in 1 election (--crashes 1)" in lines


@pytest.mark.nightly
def test_the_correct_raft_passes_with_a_recovery(tmp_path: Path) -> None:
    said = verify("-a", "raft", "--recoveries", "1", out=tmp_path)
    assert "timers at any time in 1 election (--crashes 1 --recoveries 1)" in " ".join(said.split())
    assert said.count("only sampled") == 1
    assert said.splitlines()[-2] == "limit: only sampled: other ids"
