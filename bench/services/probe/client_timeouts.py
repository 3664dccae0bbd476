"""Decide when replicas that a fault leaves waiting have shown what they do after their timeout.

A replica that waits for a reply or for the lock looks correct until its client times out. Nothing
reveals that timeout in advance, so the callers wait for these conditions, up to `--timeout`.
"""

import time
from collections.abc import Collection

from bench.services.probe.failover_measurements import (
    blocked_intervals,
    find_isolated_work,
    measure_overlap,
)
from bench.services.workload.program_replicas import Replicas

CHECK_INTERVAL = 0.5  # seconds; each check reads the whole history
# seconds for which a violation is watched, so that it is well above the resolution
EVIDENCE_TIME = 1.0


def has_given_up(replicas: Replicas, who: int, began: int) -> bool:
    """Return whether a replica has exited or stepped down since its isolation at `began` (ns).

    A closed connection does not count, because the client may retry.
    """
    detector = replicas.detector
    exits = sum(end.who == who and end.time > began for end in replicas.exits)
    if detector.pace.takes_turns:
        # The first exit may come from releasing the lock, which says nothing about acquiring it
        return exits > 1
    if exits:
        return True
    if detector.operations:  # they also cease while it is blocked
        return False
    return detector.was_in_turn(who, began) and who not in detector.open_intervals


def have_reacted(replicas: Replicas, isolated: Collection[int], began: int) -> bool:
    """Return whether one of the replicas isolated at `began` (ns) has worked, or all gave up."""
    until = time.monotonic_ns() - round(EVIDENCE_TIME * 1e9)
    if find_isolated_work(replicas, isolated, began, until):
        return True
    return all(has_given_up(replicas, who, began) for who in isolated)


def have_overlapped(replicas: Replicas, began: int) -> bool:
    """Return whether turns have overlapped since `began` (ns) for longer than is tolerated."""
    now = time.monotonic_ns()
    turns = replicas.detector.list_turns()
    overlap = measure_overlap(turns, blocked_intervals(replicas, turns), began, now)
    return overlap / 1e9 > replicas.tolerated_overlap + EVIDENCE_TIME
