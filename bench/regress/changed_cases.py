"""List the sampled cases whose trials the suite has changed since a baseline was written.

The gate still runs such a case and checks its elections, but does not compare its counts with those
of an older baseline. So an entry should select no more cases than have changed. Its schema is that
of the first release with the change: see `trial/corrections.py`. Entries stay, because a baseline
cannot be repeated without the code that it was recorded for.
"""

from collections.abc import Callable
from typing import NamedTuple

from bench.regress.sampled.cases import HEARTBEATS, SampledCase
from bench.runs.code_version import list_built_in_files
from bench.trial.faults.spec import read_fault


class ChangedCases(NamedTuple):
    since: int  # the first schema that has the change
    reason: str
    applies: Callable[[SampledCase], bool]


def runs_file(case: SampledCase, file: str) -> bool:
    """Return whether a case runs a file below `algorithms/`, as its algorithm or a base of it."""
    return file in list_built_in_files(case.algorithm)


def has_fault(case: SampledCase, name: str) -> bool:
    return name in read_fault(case.fault).names


CHANGED_CASES = (
    ChangedCases(
        8,
        "it now counts its quorums as ZooKeeper does",
        lambda it: runs_file(it, "quorum/zookeeper_fle.py"),
    ),
    ChangedCases(
        8, "reorder now has the rate that was asked for", lambda it: has_fault(it, "reorder")
    ),
    ChangedCases(
        9,
        "a restarted node now learns which nodes are down",
        lambda it: it.detector == HEARTBEATS and has_fault(it, "churn"),
    ),
    ChangedCases(
        10,
        "a node that missed an election no longer deposes the leader",
        lambda it: runs_file(it, "quorum/paxos.py") and read_fault(it.fault).undelayed != "none",
    ),
)


def explain_change(case: SampledCase, schema: int) -> str | None:
    """Say why today's code does not repeat the trials that a baseline has of a case, if so."""
    return next((it.reason for it in CHANGED_CASES if schema < it.since and it.applies(case)), None)
