"""The three sentences name split brain as the rows show it."""

import pytest

from tests.helpers.written_reports import CRASH, ISOLATED, SPLIT, TEXTBOOK, say
from tests.helpers.written_runs import trials


@pytest.mark.parametrize(
    ("raft", "who", "rest"),
    [
        (ISOLATED, "all but Raft", ""),
        (CRASH, "Bully, Ring and Lamport", "; Raft was not tested in a network partition"),
        (
            ISOLATED | {"overlap_s": [0.0, 0.02]},
            "Bully, Ring and Lamport",
            "; Raft sometimes had a second, stale leader",
        ),
    ],
    ids=["survives", "was spared", "has a stale leader"],
)
def test_only_one_that_kept_one_leader_in_the_partition_is_excepted(tmp_path, raft, who, rest):
    said = say(tmp_path, trials(TEXTBOOK, **SPLIT), trials("raft", 2, **raft))
    assert said["Uniqueness"] == f"In a network partition, {who} had two leaders{rest}."


def test_split_brain_without_a_fault_is_not_hidden_by_a_partition(tmp_path):
    said = say(tmp_path, trials(TEXTBOOK, **SPLIT), trials("bully", overlap_s=[0.0, 0.1], n=4))
    assert said["Uniqueness"].startswith("Without a fault, Bully sometimes had two leaders for 100 ms; in a network")
