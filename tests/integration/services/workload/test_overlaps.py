"""Who led at the same time, from what was seen of the copies."""

from collections.abc import Sequence
from types import SimpleNamespace
from typing import Any

import pytest

from bench.services.probe.failover_measurements import (
    ReusedToken,
    blocked_intervals,
    find_outdated_token,
    find_reused_token,
    find_split_brain,
    find_stale_leader,
    measure_overlap,
    measure_pause,
)
from bench.services.workload.cpu_activity import SAMPLE_INTERVAL, CpuBurst, CpuMonitor
from bench.services.workload.leader_operations import Operation
from bench.services.workload.program_spec import Program
from bench.trial.execution_record import FOREVER, FiredFault, LeadershipInterval

S = 1_000_000_000  # ns in a second
OVER = 30 * S


def reign(who: int, begin: float, end: float = 0) -> LeadershipInterval:
    return LeadershipInterval(who, (0, ""), round(begin * S), round(end * S) if end else FOREVER)


def look(
    reigns: list[LeadershipInterval],
    ran: Sequence[tuple] = (),
    acts: Sequence[Operation] = (),
    sure: float = 10,
    pause: bool = False,
    started: float = 0,
    fault: str = "hang",
) -> Any:
    """Who led beside whom after a fault that struck copy 0 at 10 s, and was over when that is `sure`."""
    still = CpuMonitor(3, lambda who: [])
    for who, begin, end in ran:
        still.bursts[who].append(
            CpuBurst("main", round(begin * S), round(end * S), round((end - begin) / SAMPLE_INTERVAL))
        )
    sight = SimpleNamespace(intervals=reigns, operations=acts)
    copies: Any = SimpleNamespace(program=Program(command=["x"], leads="x" * bool(ran)), detector=sight, cpu=still)
    copies.starts = [started * S, 0, 0]
    fired = [
        FiredFault(fault, "pause", 0, 10 * S, confirmed=10 * S),
        FiredFault(fault, "resume", 0, round(sure * S), confirmed=round(sure * S)),
    ]
    if pause:
        return measure_pause(copies, reigns, fired, OVER) / S
    return find_split_brain(copies, reigns, blocked_intervals(copies, reigns), fired, OVER)


@pytest.mark.parametrize(
    ("acts", "found"),
    [
        ([(0, 1), (1, 2), (0, 3)], None),
        ([(0, 1), (1, 2), (0, 1), (1, 2)], None),  # the former leader acts on, and a store refuses that
        ([(0, 0), (1, 0)], None),  # they send no tokens
        ([(0, 5), (1, 3)], ReusedToken(1, 3, 0, 5)),
        ([(0, 5), (0, 5), (1, 5)], ReusedToken(1, 5, 0, 5)),
        ([(0, 1), (1, 1), (2, 1)], ReusedToken(1, 1, 0, 1)),
    ],
)
def test_the_token_of_a_new_leader_must_be_higher(acts: list, found: ReusedToken | None) -> None:
    sent = [Operation(time, who, 0, token) for time, (who, token) in enumerate(acts)]
    assert find_reused_token(sent, 0) == found
    assert find_reused_token(sent, len(sent)) is None  # an earlier fault has shown it


def test_the_copy_that_was_struck_and_led_on_should_have_stopped() -> None:
    found = look([reign(0, 1), reign(1, 13, 20)])
    assert (found.old, found.new, found.victim_kept_leading) == (0, 1, True)
    assert (found.since, found.until, found.claimed) == (3, None, 7)


def test_a_copy_that_leads_again_after_its_start_is_the_new_one() -> None:
    found = look([reign(0, 1, 10), reign(1, 12, 17), reign(0, 15)], sure=14)
    assert (found.old, found.new, found.victim_kept_leading, found.until) == (1, 0, False, 7)


@pytest.mark.parametrize(("started", "old"), [(0, 0), (19, 0), (14, 1)], ids=["resumed", "exits-later", "restarted"])
@pytest.mark.parametrize("fault", ["hang", "cut off"])
def test_a_leader_that_returns_is_the_old_one_even_if_it_works_longer(started: int, old: int, fault: str) -> None:
    acts = [Operation(15 * S, 0, 0, 0)]
    assert look([reign(1, 12, 17), reign(0, 15, 18)], acts=acts, sure=14, started=started, fault=fault).old == old


@pytest.mark.parametrize(
    ("fault", "back", "in_partition"), [("cut off", 14, True), ("cut off", 11, False), ("hang", 14, False)]
)
def test_an_overlap_may_begin_after_the_partition(fault: str, back: float, in_partition: bool) -> None:
    assert look([reign(0, 1), reign(1, 12)], sure=back, fault=fault).in_partition == in_partition


def test_two_that_worked_are_named_before_two_that_said_so_for_longer() -> None:
    ran = [(0, 1, 11), (0, 19.98, 20), (1, 12, 25), (2, 23, 29)]
    found = look([reign(0, 1, 20), reign(1, 12, 25), reign(2, 23)], ran)
    assert (found.old, found.new, found.worked) == (1, 2, True)
    found = look([reign(0, 1, 20), reign(1, 12, 25)], ran)
    assert (found.old, found.new, found.worked, found.claimed) == (0, 1, False, 8)


def test_stillness_says_nothing_of_a_leader_that_mostly_sleeps() -> None:
    reigns = [reign(0, 1, 20), reign(1, 12, 25)]
    idle = [(0, 8 + second, 8.02 + second) for second in range(3)]  # it renews its lock
    assert look(reigns, [(0, 1, 11)]).idle_means_blocked
    assert not look(reigns, idle).idle_means_blocked


@pytest.mark.parametrize("end", [20, 0], ids=["steps-down", "outlasts-the-observation"])
def test_a_sleeping_leader_does_not_work_however_long_it_claims_to_lead(end: float) -> None:
    assert not look([reign(0, 1, end), reign(1, 12)], [(0, 8, 8.02)]).worked


def test_acts_are_counted_from_the_first_one_of_the_next_leader() -> None:
    acts = [
        Operation(second * S, who, 0, token) for second, who, token in [(11, 0, 5), (13, 1, 6), (14, 0, 5), (15, 0, 7)]
    ]
    found = look([reign(0, 1), reign(1, 13, 20)], acts=acts)
    assert (found.stale, found.accepted) == (2, 1)
    without = [act._replace(token=0) for act in acts]
    assert look([reign(0, 1), reign(1, 13, 20)], acts=without).accepted is None


def test_leaders_one_after_the_other_are_no_rivals() -> None:
    assert look([reign(0, 1, 12), reign(1, 12)]) is None


def test_a_leader_that_tries_again_may_do_nothing_for_a_while() -> None:
    reigns = [reign(0, 1, 15), reign(1, 16)]
    tries = [(0, 11 + second, 11.02 + second) for second in range(4)]
    assert look(reigns, [(0, 1, 11), *tries], pause=True) == 5
    assert look(reigns, [(0, 1, 14.9), *tries], pause=True) == pytest.approx(1.1)
    assert look(reigns, [(0, 5, 5.02), *tries], pause=True) == 0  # it did little before, too


@pytest.mark.parametrize(("terms", "split_brain", "stale"), [((2, 3), 0, 2), ((3, 3), 2, None), ((0, 3), 2, None)])
def test_only_an_older_term_makes_a_stale_leader(terms: tuple[int, int], split_brain: int, stale: int | None) -> None:
    old, new = reign(0, 1, 15), reign(1, 13)
    old.key, new.key = ((term, "") for term in terms)
    assert measure_overlap([old, new], [], 10 * S, OVER) == split_brain * S
    assert (look([old, new]) is None) == (not split_brain)
    found = find_stale_leader([old, new], 10 * S, OVER)
    assert (found and found.duration) == stale


def test_work_with_a_superseded_token_is_found_without_an_overlap() -> None:
    sent = [(1, 0, 5), (3, 1, 6), (7, 0, 5), (8, 0, 5), (9, 0, 7)]
    operations = [Operation(second * S, who, 0, token) for second, who, token in sent]
    found = find_outdated_token(operations, 2 * S)
    assert (found.old, found.token, found.highest, found.count, found.duration) == (0, 5, 6, 2, 1)
    assert find_outdated_token(operations, 9 * S) is None
    rare = [it._replace(time=5 * it.time) for it in operations]
    assert find_outdated_token(rare, 0).duration == 5
