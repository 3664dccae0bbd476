"""Who leads, as seen from outside."""

import socket
import struct
import time
from threading import Thread

import pytest

from bench.services.infra.proxy import shutdown_socket
from bench.services.model import wait_until
from bench.services.workload.leader_observer import MAX_IDLE_NS, SO_TIMESTAMPNS, LeaderDetector
from bench.services.workload.leader_operations import measure
from bench.trial.execution_record import measure_leadership

MS = 1_000_000


def list_reigns(sight: LeaderDetector) -> list[tuple[int, int, int]]:
    return [(reign.position, reign.begin, reign.end) for reign in sight.intervals]


def test_a_copy_leads_if_it_believes_so_and_runs() -> None:
    sight = LeaderDetector()
    sight.on_claim(0, 10, True)
    sight.on_stop(0, 20)  # it hangs
    sight.on_claim(1, 30, True)
    sight.on_resume(0, 40)
    sight.on_claim(0, 45, False)
    sight.on_stop(1, 50, permanently=True)
    sight.on_resume(1, 60)  # its successor knows nothing of that
    assert list_reigns(sight) == [(0, 10, 20), (1, 30, 50), (0, 40, 45)]


def test_a_copy_that_ended_when_it_woke_never_led_again() -> None:
    sight = LeaderDetector()
    sight.on_claim(0, 10, True)
    sight.on_stop(0, 20)
    sight.on_resume(0, 40)
    sight.on_stop(0, 20, permanently=True)  # it was last seen to run before it hung
    assert list_reigns(sight) == [(0, 10, 20), (0, 40, 40)]


def test_an_answer_from_before_a_stop_says_nothing() -> None:
    sight = LeaderDetector()
    sight.on_http_answer(0, 10, True)
    sight.on_stop(0, 20)
    sight.on_resume(0, 40)
    sight.on_http_answer(0, 19, True)
    sight.on_http_answer(0, 45, False)
    sight.on_http_answer(0, 50, True)
    sight.on_http_answer(0, 60, False)
    assert list_reigns(sight) == [(0, 10, 20), (0, 50, 60)]


def test_a_copy_without_acts_does_not_lead_any_more() -> None:
    sight, now = LeaderDetector(), time.monotonic_ns()
    sight.on_operation(0, now - 3 * MAX_IDLE_NS, 7)
    sight.on_operation(0, now - 2 * MAX_IDLE_NS, 7)
    sight.on_operation(1, now, 8)
    assert sight.current_leaders() == {1}
    assert list_reigns(sight)[0] == (0, now - 3 * MAX_IDLE_NS, now - 2 * MAX_IDLE_NS)


def test_a_copy_that_sends_acts_led_until_the_last_one() -> None:
    sight = LeaderDetector()
    sight.on_operation(0, 10, 0)
    sight.on_operation(0, 20, 0)
    sight.on_stop(0, 60, permanently=True)  # it needed that long to end
    assert list_reigns(sight) == [(0, 10, 20)]


def test_an_act_that_comes_before_the_wake_up_is_noted_counts() -> None:
    sight = LeaderDetector()
    sight.on_operation(0, 10, 0)
    sight.on_stop(0, 20)
    sight.on_operation(0, 45, 0)
    sight.on_resume(0, 40)
    sight.on_operation(0, 65, 0)
    sight.on_stop(0, 70, permanently=True)
    assert list_reigns(sight) == [(0, 10, 10), (0, 40, 65)]


def test_a_copy_that_does_not_act_after_it_woke_does_not_lead() -> None:
    sight = LeaderDetector()
    sight.on_operation(0, 10, 0)
    sight.on_stop(0, 20)
    sight.on_resume(0, 40)
    assert sight.current_leaders() == set()


def stamps_on_arrival(receiver: socket.socket) -> bool:
    """Tell whether the kernel has begun to stamp datagrams when they arrive, and not when they are read."""
    receiver.sendto(b"", receiver.getsockname())
    arrived = time.time_ns()
    _, [(_, _, stamp)], _, _ = receiver.recvmsg(1, 64)
    seconds, nanoseconds = struct.unpack("ll", stamp)
    return seconds * 10**9 + nanoseconds <= arrived


def test_an_act_has_the_time_at_which_it_came_however_late_it_is_read() -> None:
    sight = LeaderDetector()
    with socket.socket(type=socket.SOCK_DGRAM) as here, socket.socket(type=socket.SOCK_DGRAM) as there:
        here.bind(("127.0.0.1", 0))
        here.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPNS, 1)
        assert wait_until(lambda: stamps_on_arrival(here), 30)
        there.sendto(b"7", here.getsockname())
        sent = time.monotonic_ns()
        time.sleep(0.1)
        receiver = Thread(target=sight.receive_operations, args=(0, here), daemon=True)
        receiver.start()
        assert wait_until(lambda: len(sight.operations) == 1, 30)
        there.sendto(b"8", here.getsockname())
        assert wait_until(lambda: len(sight.operations) == 2, 30)
        shutdown_socket(here)
        receiver.join(30)
        assert not receiver.is_alive()
    assert [act.token for act in sight.operations] == [7, 8]
    assert sight.operations[0].time < sent + 10_000_000
    assert sight.operations[1].time > sent + 90_000_000


def work(detector: LeaderDetector, who: int, begin: int, end: int, token: int = 0, step: int = 20) -> None:
    for when in range(begin, end + 1, step):
        detector.on_operation(who, when * MS, token)


def test_a_pause_of_the_leader_does_not_return_the_turn_to_its_predecessor(monkeypatch: pytest.MonkeyPatch) -> None:
    detector = LeaderDetector()
    work(detector, 0, 0, 400)
    work(detector, 1, 500, 600)
    detector.on_stop(1, 610 * MS)
    monkeypatch.setattr(time, "monotonic_ns", lambda: 900 * MS)
    assert (detector.current_leaders(), detector.working_leaders()) == ({0}, set())


def measure_overlap_ms(detector: LeaderDetector) -> int:
    return measure_leadership(detector.list_turns(), 0, 9000 * MS)[1] // MS


def test_replicas_that_take_the_lock_for_each_job_do_not_overlap() -> None:
    detector = LeaderDetector()
    for who in (0, 1):  # receiver threads need not record in order
        for job in range(who, 6, 2):
            work(detector, who, 310 * job, 310 * job + 300)
    assert [turn.position for turn in detector.list_turns()] == [0, 1] * 3
    assert measure_overlap_ms(detector) == 0


def test_operations_that_interleave_overlap() -> None:
    detector = LeaderDetector()
    work(detector, 0, 0, 600)
    work(detector, 1, 410, 1000)
    assert measure_overlap_ms(detector) == 190


def test_tokens_tell_single_operations_in_turn_from_split_brain() -> None:
    in_turn, at_once = LeaderDetector(), LeaderDetector()
    for job in range(6):
        in_turn.on_operation(job % 2, 100 * job * MS, job + 1)
        at_once.on_operation(job % 2, 100 * job * MS, job % 2 + 1)
    assert (measure_overlap_ms(in_turn), measure_overlap_ms(at_once)) == (0, 300)


def test_a_resumed_leader_is_stale_and_its_successor_is_not() -> None:
    detector = LeaderDetector()
    work(detector, 0, 0, 100)
    detector.on_stop(0, 110 * MS)
    work(detector, 1, 500, 2500)
    detector.on_resume(0, 2505 * MS)
    work(detector, 0, 2510, 2530)
    work(detector, 1, 2520, 4500)
    assert measure(sorted(detector.operations), 0, 4500 * MS).stale_acts == 2


def test_a_new_term_begins_a_new_interval() -> None:
    detector = LeaderDetector()
    for when, term in ((10, 2), (20, 2), (30, 4)):
        detector.on_claim(0, when, True, term)
    assert [(it.begin, it.key[0]) for it in detector.intervals] == [(10, 2), (30, 4)]
