"""Twenty mistakes from public bug reports: each check goes on finding those that it finds."""

from pathlib import Path

import pytest

from tests.tools.known_bugs import CHECKS, list_classes, run_check

FOUND_BY = {
    "bully.py:DropsStaleMessages": "verify regress",
    "bully.py:IgnoresLateCandidate": "regress",
    "bully.py:RestartsAsLeader": "verify regress",
    "lease.py:LeadsAfterLosingTheLease": "verify conformance regress",
    "lease.py:NeverCampaignsAgain": "verify conformance",
    "lease.py:StandbyLetsItsLeaseExpire": "",  # it raises no message count beyond chance
    "raft.py:ClearsVoteOnHeartbeat": "verify conformance",
    "raft.py:CountsStaleVotes": "verify conformance",
    "raft.py:VotesWithOldTerm": "run verify conformance regress",
    "raft.py:LeaderNeverStepsDown": "verify conformance regress",
    "raft.py:CandidateIgnoresLeader": "regress",
    "raft.py:FollowsOnlyItsChoice": "regress",
    "raft.py:CandidateDoesNotPersist": "verify conformance",
    "raft.py:RepliesBeforePersisting": "verify",
    "raft.py:HalfIsAQuorum": "run verify conformance regress",
    "raft.py:QuorumOfConnectedPeers": "run verify conformance regress",
    "raft.py:JitterDrawnOnce": "verify conformance regress",
    "raft.py:VoteKeepsTimerRunning": "regress",
    "raft.py:AloneNeverLeads": "conformance",
    "raft.py:StepsDownForOldTerm": "",
}
CORRECT = ("bully.py:Correct", "lease.py:Correct", "raft.py:Correct")


def test_every_bug_is_listed() -> None:
    assert sorted(list_classes()) == sorted([*FOUND_BY, *CORRECT])


@pytest.mark.parametrize(
    ("name", "check"),
    [(name, check) for name, checks in FOUND_BY.items() for check in checks.split()],
)
def test_a_known_bug_is_found(name: str, check: str, tmp_path: Path) -> None:
    assert run_check(check, name, tmp_path) == 1


@pytest.mark.parametrize("check", CHECKS)
@pytest.mark.parametrize("name", CORRECT)
def test_the_correct_version_passes(name: str, check: str, tmp_path: Path) -> None:
    assert run_check(check, name, tmp_path) == 0
