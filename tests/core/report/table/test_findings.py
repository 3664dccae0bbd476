"""The three sentences name split brain as the rows show it."""

import pytest

from bench.report.table.findings import list_findings
from tests.helpers.written_runs import run_of, served, trials

CRASH = {"fault": "leader-crash", "failover_s": 0.1, **served(0.2)}
ISOLATED = CRASH | {"fault": "partition:leader-alone,for=1s"}
SPLIT = ISOLATED | {"overlap_s": 0.5}
TEXTBOOK = ["bully", "ring", "lamport"]


def say(folder, *groups, **manifest):
    return dict(list_findings(run_of(folder / "run", *groups, **manifest).textbook))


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
