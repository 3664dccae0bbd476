"""`verify` finds each textbook mistake under the plain command that a user would type for it.

The correct algorithms are in `test_verdict_table.py`.
"""

import json
import shlex
from pathlib import Path

import pytest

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


@pytest.mark.parametrize(("command", "says"), BUGS.items())
def test_a_textbook_bug_fails_and_is_replayed(command: str, says: str, tmp_path: Path) -> None:
    found = json.loads(bench("verify", "-a", *command.split(), "-o", str(tmp_path), "--json", code=1).stdout)
    assert says in found["reason"]
    replay = shlex.split(found["systems"][0]["replay"])
    assert says in bench(*replay[replay.index("verify") :], "-o", str(tmp_path), code=1).stdout


def test_a_counterexample_outside_the_model_hides_none_within_it(tmp_path: Path) -> None:
    wrong = f"{KNOWN}/bully.py:RestartsAsLeader"
    said = bench("verify", "-a", wrong, "--recoveries", "1", "--late-timers", "-o", str(tmp_path), code=1).stdout
    assert "this is outside the model" in said


def test_the_last_line_says_what_was_not_combined(tmp_path: Path) -> None:
    last = bench("verify", "-a", "raft", "--limit", "5000", "-o", str(tmp_path)).stdout.splitlines()[-1]
    assert "added one kind at a time" in last
    assert "only sampled: timers at any time in 1 election (--crashes 1)" in last.replace(
        "a crash and a recovery, ", ""
    )


def test_the_correct_raft_passes_with_a_recovery(tmp_path: Path) -> None:
    said = bench("verify", "-a", "raft", "--recoveries", "1", "-o", str(tmp_path)).stdout
    assert "timers at any time in 1 election (--crashes 1 --recoveries 1)" in " ".join(said.split())
    assert said.count("only sampled") == 1
    assert said.endswith("only sampled: other ids\n")
