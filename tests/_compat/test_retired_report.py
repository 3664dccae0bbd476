"""What earlier reports said can still be computed from a run, under the names that it had."""

import pytest
from bench.report.answer import find_answers
from bench.report.findings import find_fastest, find_fewest_messages, find_longest_overlap, find_noticing
from bench.report.notices import list_panels
from bench.report.paper import write_algorithms
from bench.report.ranking import rank
from bench.report.tables import list_algorithms

from tests.helpers.fake_runs import PAUSE, noticed
from tests.helpers.fake_system_runs import results_of, timed


@pytest.mark.costly
def test_the_retired_answers_rankings_and_tables(tmp_path):
    fast, slow = timed("bully", (5.0, 6, 7, 8, 9), messages=9), timed("ring", (50.0, 51, 52, 53, 54))
    book = results_of(tmp_path / "r", slow, fast, [noticed(0, fault=PAUSE, overlap_s=0.3)]).textbook
    ranking, pause = find_answers(book)
    for sentence in (ranking.sentence, find_fastest(book, "none"), find_fewest_messages(book, "none")):
        assert ("Bully" in sentence, "Ring" in sentence) == (True, False)
    assert "300 ms" in pause.sentence
    assert "300 ms" in find_longest_overlap(book.disturbed)
    assert "250 ms" in find_noticing(book.disturbed)
    assert list(rank(book.at("none")).index) == ["bully", "ring"]
    assert list_panels(book)[0].rows[0].two == 0.3
    assert "Bully & 5/5 & 9 &" in write_algorithms(list_algorithms(book))["8"]
