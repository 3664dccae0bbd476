"""When a copy did something, as the kernel knows it, and what follows from that."""

import subprocess
import sys
import time
from pathlib import Path
from threading import Event, Thread

import pytest

from bench.services.model import wait_until
from bench.services.workload.cpu_activity import SAMPLE_INTERVAL, CpuBurst, CpuMonitor, find_gaps
from bench.trial.execution_record import FOREVER, LeadershipInterval

S = 1_000_000_000  # ns in a second


def make(*stretches: tuple[str, float, float]) -> CpuMonitor:
    """What was seen of one copy, in seconds."""
    still = CpuMonitor(1, lambda who: [])
    for thread, begin, end in stretches:
        looks = round((end - begin) / SAMPLE_INTERVAL)  # it ran in each
        still.bursts[0].append(CpuBurst(thread, round(begin * S), round(end * S), looks))
    return still


def reign(begin: float, end: float = FOREVER) -> LeadershipInterval:
    return LeadershipInterval(0, (0, ""), round(begin * S), FOREVER if end == FOREVER else round(end * S))


def test_gaps_are_what_no_span_covers() -> None:
    assert find_gaps([(4, 6), (1, 2), (5, 7)], 0, 9) == [(0, 1), (2, 4), (7, 9)]
    assert find_gaps([(0, 9)], 2, 5) == find_gaps([], 3, 3) == []


def test_a_leader_that_wakes_only_to_say_that_it_stops_has_waited() -> None:
    wait = make(("main", 0, 3), ("main", 8, 8.02)).final_blocked_interval(reign(1, 8.01))
    assert wait is not None
    assert (wait.begin, wait.end) == (3 * S, 8.01 * S)


@pytest.mark.parametrize(
    ("stretches", "end"),
    [
        ([("main", 0, 3), ("main", 7, 8)], 8),  # it worked when it woke
        ([("main", 0, 8)], 8),  # it never stood still
        ([("main", 0, 3)], FOREVER),  # it still leads
        ([], 8),  # nobody looked
    ],
)
def test_other_leaders_have_not_waited(stretches: list, end: float) -> None:
    assert make(*stretches).final_blocked_interval(reign(1, end)) is None


def test_a_client_that_tries_again_cannot_be_told_from_one_that_works() -> None:
    tries = [("main", second / 2, second / 2 + 0.02) for second in range(20)]
    assert not make(*tries).work_intervals(0, 0, 10 * S, set())
    assert make(*tries, ("main", 5, 5.3)).work_intervals(0, 0, 10 * S, set())


def test_what_lies_between_two_looks_is_not_known() -> None:
    still = make(("main", 5, 5.3))
    still.bursts[0][0].samples = 1
    assert not still.work_intervals(0, 0, 10 * S, set())


def crowd(still: CpuMonitor, begin: int, end: int) -> None:
    """Let other programs have the processors for nine tenths of some seconds, again and again."""
    still.bursts[0][0].queued = [(at * S // 100, at * S // 100 + S // 111) for at in range(begin * 100, end * 100)]


def test_a_thread_that_waits_for_a_processor_does_nothing() -> None:
    still = make(("main", 5, 6))
    assert still.work_intervals(0, 0, 10 * S, set())
    crowd(still, 5, 6)
    assert not still.work_intervals(0, 0, 10 * S, set())


@pytest.mark.parametrize(("queued", "stretches"), [(90, 1), (10, 2)])
def test_a_thread_that_had_to_wait_for_a_processor_did_not_stand_still(
    queued: int, stretches: int, tmp_path: Path
) -> None:
    still = CpuMonitor(1, lambda who: [])
    (tmp_path / "comm").write_text("main")
    still.record(0, str(tmp_path), 0, S // 50, S // 50, 0)
    still.record(0, str(tmp_path), S // 50 + S // 10, S // 25 + S // 10, 0, queued * S // 1000)
    assert len(still.bursts[0]) == stretches


def test_a_leader_that_nobody_saw_wake_up_has_waited(tmp_path: Path) -> None:
    still = CpuMonitor(1, lambda who: [])
    (tmp_path / "comm").write_text("main")
    still.record(0, str(tmp_path), 0, 2 * S, 2 * S, 0)
    still.record(0, str(tmp_path), 7 * S, 8 * S, S // 100, 0)  # a busy machine let nobody look for a second
    wait = still.final_blocked_interval(reign(1, 8))
    assert wait is not None
    assert wait.begin == 2 * S


def test_a_program_that_ends_slowly_because_others_run_has_waited() -> None:
    still = make(("main", 0, 7.95))
    assert still.final_blocked_interval(reign(1, 8)) is None
    crowd(still, 7, 8)
    wait = still.final_blocked_interval(reign(1, 8))
    assert wait is not None
    assert 6.8 * S < wait.begin < 7.3 * S
    crowd(still, 5, 6)  # after that it worked as it liked
    assert still.final_blocked_interval(reign(1, 8)) is None


def test_threads_that_also_run_in_copies_that_do_not_lead_say_nothing() -> None:
    still = make(("timer", 0, 10), ("main", 5, 10))
    assert still.background_threads([reign(5)], 10 * S) == {"timer"}
    # A program that asks so often whether it may lead has no other thread
    assert make(("main", 0, 10)).background_threads([reign(5)], 10 * S) == set()


def test_the_suite_knows_for_how_long_it_did_not_run() -> None:
    still, over = CpuMonitor(1, lambda who: []), Event()
    still.sample = lambda *_: over.wait(0.2)  # type: ignore[method-assign]
    still.process_trees = [[0]]
    began = time.monotonic_ns()
    Thread(target=still.run, args=(over,), daemon=True).start()
    assert wait_until(lambda: len(still.stalls) > 1, 30)
    over.set()
    assert still.longest_stall(began, time.monotonic_ns()) >= S // 5
    assert still.longest_stall(began - S, began) == 0


def stands_still(still: CpuMonitor) -> bool:
    """Whether a copy has done nothing for most of the last second."""
    now = time.monotonic_ns()
    return any(end - begin > S // 2 for begin, end in find_gaps(still.busy_intervals(0), now - S, now))


def test_the_kernel_knows_when_a_process_stood_still() -> None:
    code = "import sys\nsys.stdin.readline()\nwhile True: pass"
    over = Event()
    with subprocess.Popen([sys.executable, "-c", code], stdin=subprocess.PIPE, text=True, bufsize=1) as process:
        assert process.stdin is not None
        still = CpuMonitor(1, lambda who: [process.pid])
        Thread(target=still.run, args=(over,), daemon=True).start()
        assert wait_until(lambda: bool(still.bursts[0]) and stands_still(still), 30)
        asked = time.monotonic_ns()
        process.stdin.write("go\n")
        assert wait_until(lambda: bool(still.work_intervals(0, asked, time.monotonic_ns(), set())), 30)
        over.set()
        process.kill()
    assert Path(sys.executable).name.startswith(still.bursts[0][0].thread[:6])
