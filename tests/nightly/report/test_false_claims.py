"""Every place in which a reader looks sees each further lie, and what a wasteful election costs."""

from collections.abc import Callable

import pytest

from bench.report.data.results import Results
from tests.integration.report import test_false_claims as sample
from tests.integration.report.test_false_claims import COSTS, compare, headline, notebook, summary, table
from tests.integration.report.test_false_claims import town as town


@pytest.mark.parametrize("place", [summary, headline, table, compare, notebook], ids=lambda place: str(place.__name__))
@pytest.mark.parametrize("lie", COSTS)
def test_every_place_shows_what_it_costs(town: Results, lie: str, place: Callable[[Results, str], str]) -> None:
    assert place(town, lie).replace(lie, "Honest").split() != place(town, "Honest").split()


@pytest.mark.parametrize("place", sample.PLACES, ids=lambda place: str(place.__name__))
@pytest.mark.parametrize("lie", [lie for lie in sample.FAILURES if lie not in sample.SAMPLE])
def test_every_place_sees_every_failure(town, lie, place):
    sample.test_every_place_sees_every_failure(town, lie, place)
