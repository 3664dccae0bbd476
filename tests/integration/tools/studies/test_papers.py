"""The published results that `make study NAME=papers` repeats, and the page that it writes."""

from statistics import mean

import pytest

from bench.tools.studies import papers
from bench.tools.studies.papers import PAXOS, RAFT, VR, ZAB, Case, Progress

CASES = [*papers.OMNI_PAXOS, *papers.CONTROLS, *papers.HOWARD_ABRAHAM]
# The page explains these
DIFFERENT = [
    Case(RAFT, "quorum-loss", 5, False),
    Case(VR, "chained", 3, False),
    Case(VR, "chained", 5, False),
    Case(PAXOS, "quorum-loss", 5, False),
    Case(PAXOS, "chained", 3, False),
    Case(ZAB, "chained", 3, False),
]


def name(case: Case) -> str:
    return f"{case.protocol.label} {case.pattern} {case.n}"


@pytest.mark.parametrize("case", CASES, ids=name)
def test_a_protocol_does_as_published_or_differs_as_explained(case: Case) -> None:
    assert papers.agreement(case, papers.run_case(case, 2)) == ("no" if case in DIFFERENT else "yes")


def test_the_two_counterexamples_of_howard_and_abraham_fail_in_different_ways() -> None:
    failing = [case for case in papers.HOWARD_ABRAHAM if not case.is_stable]
    outcomes = [papers.classify(*papers.run_case(case, 1)) for case in failing]
    assert outcomes == [Progress.LIVELOCK, Progress.DEADLOCK]


def test_each_rule_of_the_libraries_ends_the_livelock_but_the_empty_entry_takes_a_second_change() -> None:
    textbook, entry, *others = (
        {row.leader_changes for row in papers.cut_one_link(rule, 20, 2)} for rule in papers.LIBRARY_RULES
    )
    assert min(textbook) > max(entry)
    assert min(entry) >= 2
    assert others == [{1}, {1}]


@pytest.mark.nightly
@pytest.mark.parametrize("down", papers.WAN_PUBLISHED)
def test_the_mean_election_time_in_a_wide_area_network_is_within_a_tenth(down: int) -> None:
    published, _ = papers.WAN_PUBLISHED[down]
    assert mean(papers.wan_times(down, 600)) == pytest.approx(published, rel=0.1)


@pytest.mark.nightly
def test_paxos_keeps_a_stale_leader_in_a_chain() -> None:
    rows = papers.run_case(Case(PAXOS, "chained", 3, False), 6)
    assert {row.cut_outcome for row in rows} == {"stale leader"}


@pytest.mark.nightly
def test_the_page_is_up_to_date() -> None:
    page = papers.PAGE.read_text()
    assert papers.fill_page(page) == page, "run: make study NAME=papers"
