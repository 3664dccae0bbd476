"""The page sorts the texts of a column from best to worst."""

import json

import pytest

from bench.report.page.sort_ranks import rank_entries
from bench.report.table.grids import Entry


@pytest.mark.parametrize(
    "texts",
    [
        ["0", "<1", "1", "9.5", "1,024", "≥ 40", "to the end"],
        ["900 µs", "840 ms", "1.2 s", "fails", "no leader in 3 of 5", "no leader in 5 of 5"],
        ["9/100", "3/5", "35/35"],
        ["40–50", "120–140", "100–∞"],
        [
            "one leader",
            "stale leader, 720 ms",
            "disagreement in 9 of 100",
            "disagreement in 1 of 5",
            "no leader",
            "split brain, 840 ms",
            "split brain, 1.2 s",
            "split brain, to the end",
        ],
        ["no leader in 4 of 5", "disagreement in 4 of 5, split brain in 1 of 5", "split brain in 2 of 5"],
        ["crash, 5% loss", "crash, 10% loss", "Leader crash"],
    ],
)
def test_worse_values_rank_later(texts: list[str]) -> None:
    assert json.loads(rank_entries([Entry(text) for text in texts])) == list(range(len(texts)))


def test_equal_values_share_a_rank_and_empty_cells_have_none() -> None:
    entries = [Entry(text) for text in ("5", "—", "5.0", "not run", "not tested", "2")]
    assert json.loads(rank_entries(entries)) == [1, None, 1, None, None, 0]
