"""The table begins with what decided the verdict, marks each row, and pairs only what can be compared."""

from random import Random

import pytest
from msgspec.structs import replace

from bench._support.text_tables import list_rows
from bench.regress.judge import accept_failures
from bench.regress.sampled.cases import SampledCase
from bench.regress.sampled.payload import PAYLOAD
from bench.regress.sampled.samples import summarize
from bench.regress.sampled_checks import compare_samples, compare_together
from bench.regress.verdict_table import tabulate_verdict
from tests.helpers.gate_results import compare_sampled_case, judge_comparison, judge_count


def read_table(results, names=()):
    table = tabulate_verdict(results, names)
    headings = [column.header for column in table.columns]
    return [dict(zip(headings, row, strict=True)) for row in list_rows(table)]


def sample_of(asks, **counts):
    return summarize(SampledCase("ring", 4, "none"), [{"Ask": it, **counts} for it in asks])


def judge(fault, n, before, now, algorithm="ring"):
    return compare_sampled_case(algorithm, SampledCase(algorithm, n, fault), before, now, 5)


def judge_together(samples):
    """Judge first elections as the gate does, given the trials before and now by the number of nodes."""
    cases = {SampledCase("ring", n, "none", seed=100 * n): both for n, both in samples.items()}
    compared = {case: compare_samples(case, *map(sample_of, both), 50) for case, both in cases.items()}
    return [judge_comparison("ring", it) for it in compare_together(compared).values()]


TEN = sample_of([10] * 20)
NOISY = judge("none", 16, sample_of([10, 90] * 10), sample_of([120, 10] * 10))


def test_the_case_that_fails_comes_before_a_larger_rise_by_chance():
    first, second = read_table([NOISY, judge("rolling:every=3ms", 6, TEN, sample_of([11] * 20))])
    assert [*first.values()] == ["under rolling:every=3ms", "6", "10", "11", "+10.0 %", "20 up, 0 down", "worse"]
    assert [*second.values()] == ["first election", "16", "50", "65", "+30.0 %", "10 up, 10 down", "within chance"]


def test_a_pass_with_other_trials_begins_with_all_cases_together():
    first, _ = read_table([NOISY, judge("none", 4, sample_of([13] * 20), sample_of([7, 13] * 10))])
    assert (first["election"], first["nodes"]) == ("2 cases under none together", "4 to 16")
    assert (first["change"], first["trials"], first["status"]) == ("+0.0 %", "10 up, 20 down", "within chance")


def test_a_group_that_fails_shows_a_rise_although_its_largest_case_fell():
    draw = Random(1)
    samples = {n: ([10] * 20, [draw.choice([9, 12, 12, 12]) for _ in range(20)]) for n in range(4, 16)}
    samples[32] = ([1000, 3000] * 10, [2000, 1000] * 10)
    first, *_ = read_table(judge_together(samples))
    assert (first["election"], first["status"], first["change"][0]) == ("13 cases under none together", "worse", "+")


def test_the_algorithm_that_fails_comes_first_with_its_violation():
    broken = judge_count("bully within budget all n=8", 63, ["63 messages, 40 are allowed"], algorithm="bully")
    first, second = read_table([judge("none", 4, TEN, TEN), broken], ["ring", "bully"])
    assert (first["algorithm"], first["election"]) == ("bully", "within budget all")
    assert (first["status"], second["status"]) == ("broken: 63 messages, 40 are allowed", "unchanged")


def test_an_accepted_rise_is_still_called_worse():
    (row,) = read_table(accept_failures([judge("none", 4, TEN, sample_of([11] * 20))], "so"))
    assert row["status"] == "worse, accepted"


def test_a_better_row_shows_the_measure_that_fell():
    before, now = (sample_of([10] * 20, **{PAYLOAD: size}) for size in (40, 30))
    (row,) = read_table([judge("none", 4, before, now)])
    assert (row["measure"], row["before"], row["now"], row["status"]) == ("payload bytes", "40", "30", "better")


def test_counts_from_before_a_correction_are_not_shown_beside_those_of_today():
    case = replace(SampledCase("ring", 4, "none"), not_compared="the suite has changed")
    (row,) = read_table([compare_sampled_case("ring", case, TEN, sample_of([20] * 20), 5)], ["ring"])
    assert row == {"election": "first election", "nodes": "4", "messages": "20", "status": "not compared"}


@pytest.mark.parametrize(("algorithm", "before"), [("ring", "10"), ("raft", None)])
def test_a_storm_is_compared_only_if_its_count_has_no_heartbeats(algorithm, before):
    (row,) = read_table([judge("none", 4, TEN, replace(TEN, storm=900), algorithm)])
    assert (row.get("messages before"), "change" in row, row["status"]) == (before, False, "worse")


def test_unchanged_counts_need_no_marks_and_no_table_unless_asked_for():
    results = [judge("none", 4, TEN, TEN)]
    assert tabulate_verdict(results) is None
    assert read_table(results, ["ring"]) == [
        {"election": "first election", "nodes": "4", "messages before": "10", "now": "10"}
    ]
