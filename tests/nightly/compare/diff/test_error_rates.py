"""What `compare` must find and may not claim, in seeded runs of 1 to 30 trials and 1 to 200 cells."""

from itertools import product

import pytest

from bench.report.diff.samples import compare_measure
from tests.core.report.diff import test_error_rates as sample
from tests.core.report.diff.test_error_rates import make_runs as make_runs
from tests.integration.report.diff.test_error_rates import CASES as INTEGRATION_CASES

DESIGNS = list(product(["simulate", "processes"], ["paired", "unpaired"]))
GRID = [
    *product([1, 2, 5, 12, 30], [1, 2, 12], DESIGNS),
    (8, 40, ("processes", "paired")),
    (1, 200, ("simulate", "unpaired")),
    (5, 200, ("processes", "paired")),
    (30, 200, ("processes", "unpaired")),
]
CASES = [case for case in GRID if case not in sample.CASES + INTEGRATION_CASES]


@pytest.mark.parametrize(("count", "cells", "design"), CASES, ids=str)
def test_doubled_messages_never_pass_and_fail_with_the_advised_trials(make_runs, count, cells, design) -> None:
    sample.test_doubled_messages_never_pass_and_fail_with_the_advised_trials(make_runs, count, cells, design)


@pytest.mark.parametrize(("count", "cells", "design"), CASES, ids=str)
def test_unchanged_code_passes_and_a_tenfold_time_changes_no_exit_code(make_runs, count, cells, design) -> None:
    sample.test_unchanged_code_passes_and_a_tenfold_time_changes_no_exit_code(make_runs, count, cells, design)


@pytest.mark.parametrize(("grid", "repeats"), [(list(product([1, 5, 12], [12], DESIGNS[1:])), 12), (GRID, 10)])
def test_unchanged_code_fails_at_most_once_in_100(make_runs, grid, repeats) -> None:
    failed = []
    for case, seed in product(grid, range(repeats)):
        changes = compare_measure(*make_runs(*case, seed=seed), "messages", set(), 1)
        failed.append(any(it.verdict == "worse" for it in changes))
    assert sum(failed) <= len(failed) // 100
