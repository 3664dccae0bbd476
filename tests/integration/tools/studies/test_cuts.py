"""The study of partial partitions is complete, and its page shows what today's models do."""

from bench.tools.studies.cuts.cases import choose_cuts, list_cases, shape_of
from bench.tools.studies.cuts.page import PAGE, compare, disagreement_table
from bench.tools.studies.cuts.real import read_trials


def test_no_shape_is_chosen_twice() -> None:
    assert len({(n, shape_of(cut, n)) for n, cut in choose_cuts()}) == 5 + 21


def test_each_case_has_exactly_one_valid_trial() -> None:
    assert sorted(trial.case for trial in read_trials() if trial.is_valid) == sorted(list_cases())


def test_the_page_lists_every_disagreement() -> None:
    trials = [trial for trial in read_trials() if trial.is_valid and not trial.case.control]
    table = disagreement_table(compare(trials))
    assert f"{table}\n\n" in PAGE.read_text(encoding="utf-8"), "run: make study NAME=cuts"
