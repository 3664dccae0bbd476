"""What the marks of leaders say."""

from bench.services.workload.leader_operations import Operation, measure

MS = 1_000_000


def acts(who: int, first: int, last: int, token: int = 0, reign: int = 1) -> list[Operation]:
    """One act every 2 ms, both ends included."""
    return [Operation(time * MS, who, reign, token) for time in range(first, last + 1, 2)]


def test_time_without_a_leader_is_that_between_two_reigns() -> None:
    found = measure([*acts(0, 0, 100), *acts(1, 600, 1000)], 100 * MS, 1000 * MS)
    assert found[:6] == (0.5, 0, 0, 0, 0, 0)


def test_a_short_silence_is_the_machine_and_a_long_one_is_not() -> None:
    assert measure([*acts(0, 0, 100), *acts(0, 240, 300)], 0, 300 * MS).leaderless_s == 0
    assert measure([*acts(0, 0, 100), *acts(0, 260, 300)], 0, 300 * MS).leaderless_s == 0.16


def test_acts_after_the_successor_are_stale_and_a_token_refuses_them() -> None:
    both = sorted([*acts(0, 0, 300, token=7), *acts(1, 200, 400, token=9)])
    assert measure(both, 100 * MS, 400 * MS)[:6] == (0, 0.1, 0.1, 50, 0, 0)


def test_without_tokens_every_stale_act_is_accepted() -> None:
    both = sorted([*acts(0, 0, 300), *acts(1, 201, 401)])
    assert measure(both, 100 * MS, 400 * MS)[2:6] == (0.099, 50, 50, 1)


def test_a_leader_that_comes_back_is_not_stale() -> None:
    found = measure([*acts(0, 0, 100, 1), *acts(1, 200, 300, 2), *acts(0, 400, 500, 3, reign=2)], 0, 500 * MS)
    assert found.stale_acts == 0


def test_a_short_gap_between_two_reigns_counts() -> None:
    found = measure([*acts(0, 0, 100), *acts(0, 150, 300, reign=2)], 0, 300 * MS)
    assert (found.leaderless_s, found.elections) == (0.05, 1)


def test_two_that_take_turns_never_lead_at_once_although_their_tokens_are_equal() -> None:
    turns = [act for turn in range(6) for act in acts(turn % 2, 100 * turn, 100 * turn + 90, reign=turn)]
    found = measure(turns, 0, 590 * MS)
    assert (found.leaderless_s, found.overlap_s, found.violations) == (0.05, 0, 0)


def test_a_resource_refuses_a_new_leader_whose_token_is_lower() -> None:
    assert measure([*acts(0, 0, 100, token=9), *acts(1, 200, 300, token=8)], 50 * MS, 300 * MS).refused_acts == 51
    assert measure([*acts(0, 0, 100, token=9), *acts(1, 200, 300, token=9)], 50 * MS, 300 * MS).refused_acts == 0


def test_failover_lasts_until_the_successor_leads_although_the_isolated_leader_goes_on() -> None:
    operations = sorted([*acts(0, 0, 700), *acts(1, 600, 1000)], key=lambda operation: operation.time)
    found = measure(operations, 100 * MS, 1000 * MS)
    assert (found.leaderless_s, found.failover_s) == (0, 0.5)


def test_a_leader_that_resumes_is_no_failover() -> None:
    assert measure([*acts(0, 0, 100), *acts(0, 600, 1000)], 100 * MS, 1000 * MS).failover_s is None
