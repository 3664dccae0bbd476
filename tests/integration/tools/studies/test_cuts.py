"""The study of partial partitions is complete, and its page shows what today's models do."""

import pytest

from bench.tools.studies.cuts.cases import choose_cuts, list_cases, shape_of
from bench.tools.studies.cuts.page import PAGE, compare, disagreement_table
from bench.tools.studies.cuts.real import read_trials


def test_no_shape_is_chosen_twice() -> None:
    assert len({(n, shape_of(cut, n)) for n, cut in choose_cuts()}) == 5 + 21


def test_each_case_has_exactly_one_valid_trial() -> None:
    assert sorted(trial.case for trial in read_trials() if trial.is_valid) == sorted(list_cases())


def test_the_page_lists_the_disagreement_under_one_cut() -> None:
    trials = [it for it in read_trials() if it.is_valid and not it.case.control and it.case.shape == "howard-abraham-2"]
    _head, _rule, *rows = disagreement_table(compare(trials)).splitlines()
    assert rows
    assert set(rows) <= set(PAGE.read_text(encoding="utf-8").splitlines()), "run: make study NAME=cuts"


@pytest.mark.nightly
def test_the_page_lists_every_disagreement() -> None:
    trials = [trial for trial in read_trials() if trial.is_valid and not trial.case.control]
    table = disagreement_table(compare(trials))
    assert f"{table}\n\n" in PAGE.read_text(encoding="utf-8"), "run: make study NAME=cuts"
