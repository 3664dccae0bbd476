"""What `compare` must find and may not claim, in seeded runs of 1 to 12 cells."""

import pytest

from tests.core.report.diff import test_error_rates as sample
from tests.core.report.diff.test_error_rates import make_runs as make_runs

CASES = [(1, 1, ("processes", "paired")), (5, 2, ("processes", "unpaired")), (5, 12, ("simulate", "paired"))]


@pytest.mark.parametrize(("count", "cells", "design"), CASES, ids=str)
def test_doubled_messages_never_pass_and_fail_with_the_advised_trials(make_runs, count, cells, design) -> None:
    sample.test_doubled_messages_never_pass_and_fail_with_the_advised_trials(make_runs, count, cells, design)


@pytest.mark.parametrize(("count", "cells", "design"), CASES, ids=str)
def test_unchanged_code_passes_and_a_tenfold_time_changes_no_exit_code(make_runs, count, cells, design) -> None:
    sample.test_unchanged_code_passes_and_a_tenfold_time_changes_no_exit_code(make_runs, count, cells, design)


@pytest.mark.parametrize(("engine", "faults"), [("processes", 12), ("simulate", 1), ("simulate", 12)])
def test_sixty_paired_trials_that_all_got_worse_fail(make_runs, engine, faults) -> None:
    sample.test_sixty_paired_trials_that_all_got_worse_fail(make_runs, engine, faults)
