"""On real processes, the critical path tells a hop from work, a write and the wait for a node."""

from itertools import product

import pytest

from bench.trial.critical_path.find_path import find_critical_path
from bench.trial.critical_path.parts import PartKind
from tests.helpers.critical_paths import get_explained_seconds, play, play_all, sum_by_kind
from tests.helpers.nightly import parametrize
from tests.user_algorithms.costly import WORK_S

COSTLY = "tests/user_algorithms/costly.py"
CLOCKS = {
    "virtual": {"engine": "processes", "clock": "virtual"},
    "wall": {"engine": "processes", "clock": "wall"},
    "bare pipes": {"engine": "processes", "clock": "wall", "latency": None},
}
FAULTS = ("none", "leader-crash", "partition:leader-alone,for=600ms")


@parametrize(("clock", "fault"), [("wall", "leader-crash")], nightly=product(CLOCKS, FAULTS))
def test_the_parts_add_up_to_the_time_of_the_row(clock, fault):
    for row, log in play_all("bully,chang_roberts,raft", faults=fault, **CLOCKS[clock]):
        path = find_critical_path(log)
        assert not path.why_unknown
        # On the wall clock, a victim may log an event between its signal and its death
        assert path.seconds == pytest.approx(get_explained_seconds(row, path), rel=0.05), row.algorithm


@parametrize("clock", ["virtual"], nightly=CLOCKS)
def test_work_is_cpu_time_and_a_wait_for_the_messages_behind_it(clock):
    _, log = play(f"{COSTLY}:Queueing", nodes=31, delta="2s", **CLOCKS[clock])
    path = find_critical_path(log)
    sums = sum_by_kind(path)
    work_ms = 1e3 * WORK_S / 3
    assert sums[PartKind.CPU] >= work_ms
    assert sums[PartKind.NODE] > 5 * sums[PartKind.LINK] or clock == "bare pipes"
    assert sums[PartKind.NODE] > 0.5 * 1e3 * path.seconds
    if clock == "virtual":
        assert sums[PartKind.NODE] >= 28 * work_ms
        assert sums[PartKind.LINK] == pytest.approx(20, abs=1e-3)


def test_a_timer_has_its_own_length_and_a_write_is_no_part_of_a_hop():
    _, log = play("bully", faults="leader-crash", **CLOCKS["virtual"])
    (timer,) = (part for part in find_critical_path(log).parts if part.kind is PartKind.TIMER)
    assert (timer.name, timer.seconds) == ("answer timer", 0.1)
    _, log = play("raft", faults="leader-crash+write:3ms", **CLOCKS["virtual"])
    parts = find_critical_path(log).parts
    assert {part.seconds for part in parts if part.kind is PartKind.DISK} == {0.003}
    assert all(part.seconds == pytest.approx(0.02, abs=1e-6) for part in parts if part.kind is PartKind.LINK)


def test_a_message_waits_for_a_paused_node():
    """The pause ends well before the others would suspect the node, which would start another path."""
    detector = "heartbeat:period=20ms,timeout=80ms"
    _, log = play("ring", faults="leader-crash+pause:f1,at=90ms,for=40ms", detector=detector, **CLOCKS["virtual"])
    assert "until the pause ends" in {part.name for part in find_critical_path(log).parts}
