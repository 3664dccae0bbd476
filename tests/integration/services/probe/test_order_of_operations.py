"""Whether replicas take turns is decided without faults; after that, the order of operations counts."""

from types import SimpleNamespace
from typing import Any

import pytest

from bench.services.probe.failover_measurements import (
    LateOperations,
    find_late_operations,
    join_successor,
    list_log_lines,
)
from bench.services.probe.fault_free_start import has_missed_turns, measure_pace
from bench.services.probe.leader_faults import step_down_timeout
from bench.services.workload.leader_observer import LeaderDetector, Pace
from bench.services.workload.log_capture import Line, Output
from bench.services.workload.program_spec import Program
from bench.trial.execution_record import LeadershipInterval, measure_leadership

MS = 1_000_000
STEP = 300 * MS
BEGAN = STEP // 2  # the fault comes after the first operation


def play(events: str, operation: str | None = None) -> Any:
    """Return replicas with an event each `STEP`: a digit is an operation, k kills replica 1, r restarts replica 0."""
    replicas = SimpleNamespace(program=Program(command=["x"], operation=operation), detector=LeaderDetector())
    replicas.starts = {0: 0, 1: 0}
    replicas.proxy = SimpleNamespace(requests=[0, 0])
    for index, event in enumerate(events):
        if event == "k":
            replicas.detector.on_stop(1, index * STEP, permanently=True)
        elif event == "r":
            replicas.starts[0] = index * STEP
        else:
            replicas.detector.on_operation(int(event), index * STEP, 0)
    return replicas


@pytest.mark.parametrize(
    ("events", "count"),
    [
        ("00111", 0),
        ("01011", 1),
        ("01100", 2),  # the successor may only have run out of work
        ("011k00", 0),  # as in a long pause
        ("011r00", 0),  # its next incarnation has taken over
        ("011r01", 1),
        ("0110r", 1),
    ],
)
def test_operations_after_the_successors_first_are_counted(events: str, count: int) -> None:
    late = find_late_operations(play(events), BEGAN)
    assert (late.count if late else 0) == count


@pytest.mark.parametrize(("events", "blamed"), [("111011", (0, 1)), ("111000", None), ("11r011", (1, 2))])
def test_a_victim_that_had_not_worked_yet_is_the_stale_one(events: str, blamed: tuple | None) -> None:
    late = find_late_operations(play(events), BEGAN, victim=0)
    assert (late and (late.old, late.count)) == blamed


def test_replicas_that_take_turns_have_no_late_operations() -> None:
    replicas = play("0101")
    replicas.detector.pace = Pace(takes_turns=True)
    assert find_late_operations(replicas, BEGAN) is None


@pytest.mark.parametrize(("operation", "is_late"), [(None, True), ("work", False)], ids=["datagrams", "lines"])
def test_only_datagrams_have_an_exact_order(operation: str | None, is_late: bool) -> None:
    replicas = play("01", operation)
    replicas.detector.on_operation(0, STEP + MS, 0)
    assert (find_late_operations(replicas, BEGAN) is not None) == is_late


def test_a_burst_of_the_new_leader_does_not_turn_split_brain_into_turns() -> None:
    replicas = play("0" * 10)
    detector = replicas.detector
    detector.pace = measure_pace(replicas, 0)
    for index in range(200):
        detector.on_operation(1, 10 * STEP + index, 0)
    for index in range(11, 31):
        detector.on_operation(index % 2, index * STEP, 0)
    _, overlap = measure_leadership(detector.list_turns(), 0, 31 * STEP)
    assert overlap >= 17 * STEP


@pytest.mark.parametrize(
    ("events", "since", "takes_turns", "is_ambiguous"),
    [
        ("0" * 10, 0, False, False),
        ("11" + "0" * 10, 0, False, False),  # as when a replica with a higher priority starts later
        ("000", 0, False, True),  # it may have won three races
        ("0101" + "0" * 10, 0, True, True),
        ("0101" + "0" * 10, 4 * STEP, False, False),  # after a tolerated overlap at the start
    ],
)
def test_the_pace_without_faults(events: str, since: int, takes_turns: bool, is_ambiguous: bool) -> None:
    pace = measure_pace(play(events), since)
    assert (pace.takes_turns, pace.is_ambiguous) == (takes_turns, is_ambiguous)


@pytest.mark.parametrize(("per_job", "is_ambiguous"), [(1, True), (2, False)])
def test_a_token_shows_an_overlap_only_if_it_is_used_again(per_job: int, is_ambiguous: bool) -> None:
    replicas = play("")
    for job in range(1, 9):
        for index in range(per_job):
            replicas.detector.on_operation(job % 2, job * STEP + index, job)
    assert measure_pace(replicas, 0).is_ambiguous == is_ambiguous


@pytest.mark.parametrize(
    ("turns", "overlap_ms"),
    [
        # kube-controller-manager after a pause: the old leader took most of the work
        ([(1, 7534, 7949), (0, 7968, 11827), (1, 10192, 10243), (1, 11491, 15000)], 3859),
        ([(1, 6728, 7209), (0, 7365, 10984), (1, 8508, 8583), (1, 11335, 15000)], 1218),
        ([(1, 1000, 4000), (0, 4010, 7000), (1, 7010, 9000)], 0),  # each took the lock for a long job
        ([(1, 1000, 4000), (0, 4010, 7000), (1, 6980, 9000)], 20),  # and a log line was read late
    ],
)
def test_a_successor_that_works_amid_the_old_leaders_work_has_led_throughout(turns: list, overlap_ms: int) -> None:
    intervals = [LeadershipInterval(who, (0, ""), begin * MS, end * MS) for who, begin, end in turns]
    joined = join_successor(intervals, LateOperations(old=0, new=1, count=9, duration=3))
    assert measure_leadership(joined, 0, 15000 * MS)[1] == overlap_ms * MS


@pytest.mark.parametrize(
    ("events", "are_turns"),
    [("000011110000", True), ("000011112222", True), ("00001111", False), ("000011101111", False)],
)
def test_long_turns_count_whenever_they_are_seen_without_a_fault(events: str, are_turns: bool) -> None:
    replicas = play(events)
    replicas.detector.pace = Pace(turn_gap_ns=2 * STEP)  # as a short watch of one job finds
    assert has_missed_turns(replicas) == are_turns


def test_an_old_leader_gets_eight_chances_to_work() -> None:
    assert measure_pace(play("0" * 10), 0).race_ns == 8 * STEP


def test_the_watch_outlasts_the_turn_of_a_single_rare_operation() -> None:
    replicas = play("0")
    replicas.tolerated_overlap = 0
    replicas.detector.pace = Pace(period_ns=5000 * MS)
    assert step_down_timeout(replicas, timeout=30) * 1e9 > replicas.detector.max_idle_ns


def test_the_timeline_has_the_victims_first_line_of_each_kind() -> None:
    output = Output("won", "gave up", print)
    texts = ["before", *(f"job {number}" for number in range(9)), "lost"]
    output.lines.extend(Line(number, number, text, None) for number, text in enumerate(texts))
    lines = list_log_lines(SimpleNamespace(outputs=[output, output]), 1, 99, victim=1)
    assert [(line.who, line.text) for line in lines] == [(1, "job 0"), (1, "lost")]
