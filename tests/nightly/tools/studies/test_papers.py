"""The published results that need many seeds, and the page that `make study NAME=papers` writes."""

from statistics import mean

import pytest

from tests.integration.tools.studies.test_papers import CASES, name
from tests.tools.studies import papers
from tests.tools.studies.papers import PAXOS, Case, Progress


@pytest.mark.parametrize("down", papers.WAN_PUBLISHED)
def test_the_mean_election_time_in_a_wide_area_network_is_within_a_tenth(down: int) -> None:
    published, _ = papers.WAN_PUBLISHED[down]
    assert mean(papers.wan_times(down, 600)) == pytest.approx(published, rel=0.1)


@pytest.mark.parametrize("case", [case for case in CASES if case.protocol == PAXOS], ids=name)
def test_what_paxos_does_depends_on_the_seed(case: Case) -> None:
    rows = papers.run_case(case, 6)
    failure = Progress.LIVELOCK if case.pattern == "chained" else Progress.DEADLOCK
    assert set(map(papers.classify, rows)) == {Progress.STABLE, failure}


def test_the_page_is_up_to_date() -> None:
    page = papers.PAGE.read_text()
    assert papers.fill_page(page) == page, "run: make study NAME=papers"
