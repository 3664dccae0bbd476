"""The conformance suite finds what `verify` finds by default, and what needs five nodes."""

import shlex
from pathlib import Path

import pytest

from bench.oracle.checked_simulation import CheckedSimulator, NonconformingError
from bench.verify.conformance.model_checks import check_interleavings, sample_quorums
from tests.helpers.commands import bench


def replay(command: str, out: Path) -> str:
    """Run the command of a failure, which must fail too; return its output."""
    words = shlex.split(command)
    return bench(*words[words.index("verify") :], "-o", str(out), code=1).stdout


def test_a_duplicated_vote_that_counts_twice_is_found_and_replayed(tmp_path: Path) -> None:
    violation = sample_quorums("tests.faulty_algorithms.quorum_bugs:CountsAnswers")
    assert violation is not None
    assert violation.system.n == 5
    assert any(step.again for step in violation.walk.steps)
    assert "is already elected" in replay(violation.again, tmp_path)


def test_a_hunt_finds_the_duplicated_vote(tmp_path: Path) -> None:
    options = "-n 5 --crashes 0 --duplicates 3 --late-timers --epochs 1 --initiators all --hunt 300"
    hunted = bench(
        "verify",
        "-a",
        "tests.faulty_algorithms.quorum_bugs:CountsAnswers",
        *options.split(),
        "-o",
        str(tmp_path),
        code=1,
    )
    assert "is already elected" in hunted.stdout


@pytest.mark.parametrize(
    ("algorithm", "says"),
    [
        ("tests.faulty_algorithms.quorum_bugs:VotesInMemory", "--recoveries 1"),  # one of the model's variations
        ("tests.faulty_algorithms.identity_bugs:RingWithIs", "--ids 5040,"),  # other ids
        ("tests.faulty_algorithms.search_only_faults:Declines", "no execution elects"),
        ("tests.helpers.nodes:Stubborn", "without a leader that all nodes agree on"),  # liveness with eventual safety
        ("tests/faulty_algorithms/known_bugs/raft.py:VotesWithOldTerm", "still do not agree"),  # infinitely many states
    ],
)
def test_conformance_finds_what_verify_finds(algorithm: str, says: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("bench.verify.conformance.model_checks.search_bounded", lambda _: None)
    monkeypatch.setattr("bench.verify.conformance.model_checks.QUORUM_WALKS", 0)
    with pytest.raises(NonconformingError, match=says):
        check_interleavings(algorithm, CheckedSimulator())
