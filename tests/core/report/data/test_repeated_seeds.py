"""In the interval of a count, a seed counts once; times on real processes are separate measurements."""

import math
import random

import pytest

from bench.report.data.measures import ELECTED, LATENCY, MESSAGES, REQUESTS, SPURIOUS
from bench.report.data.statistic import MEAN, MEDIAN, parse_statistic
from tests.helpers.written_reports import best, sheet_of
from tests.helpers.written_runs import SIMULATED, run_of, system_trials, trials

SEEDS = [*range(40)]
VALUES = random.Random(1).sample(range(10, 200), len(SEEDS))


def estimate(folder, rows, measure, statistic=MEDIAN):
    cell = run_of(folder, rows).tabulate(measure, statistic).iloc[0]
    return cell["value"], cell["low"], cell["high"]


def repeat(copies, **columns):
    counts = {"messages": VALUES * copies, "spurious_elections": VALUES * copies, "observed_s": 1.0}
    return trials(seed=SEEDS * copies, elect_s=VALUES * copies, **counts, **columns)


@pytest.mark.parametrize(
    ("measure", "statistic", "columns"),
    [
        (MESSAGES, "mean", {}),
        (MESSAGES, "median", {}),
        (MESSAGES, "p75", {}),
        (ELECTED, "median", {}),
        (SPURIOUS, "median", {}),
        (LATENCY, "median", SIMULATED),
    ],
)
def test_further_runs_of_the_same_seeds_leave_an_interval_as_it_is(tmp_path, measure, statistic, columns):
    once, thrice = (
        estimate(tmp_path / str(copies), repeat(copies, **columns), measure, parse_statistic(statistic))
        for copies in (1, 3)
    )
    assert thrice[1:] == pytest.approx(once[1:])


def test_times_on_real_processes_and_the_counts_of_real_systems_are_new_measurements(tmp_path):
    cells = {LATENCY: trials(elect_s=VALUES, seed=7), REQUESTS: system_trials(idle_requests_s=VALUES, seed=7)}
    for measure, rows in cells.items():
        _, low, high = estimate(tmp_path / measure.key, rows, measure)
        assert (low, high) == (sorted(VALUES)[13], sorted(VALUES)[-14])


def test_the_value_is_that_of_all_trials_and_lies_in_the_interval(tmp_path):
    rows = trials(seed=SEEDS * 2, messages=VALUES + [1000] * len(SEEDS))
    value, low, high = estimate(tmp_path / "run", rows, MESSAGES, MEAN)
    assert low < value == high == (sum(VALUES) + 1000 * len(SEEDS)) / len(rows)


def test_a_repeated_seed_does_not_show_that_only_the_rank_of_the_initiator_matters(tmp_path):
    rows = trials(n=5, seed=SEEDS[:5] * 2, initiators=[*"01234"] * 2, messages=[5, 6, 7, 8, 9] * 2)
    assert estimate(tmp_path / "run", rows, MESSAGES) == (7, 5, 9)


def test_two_seeds_rank_no_algorithm_however_often_they_ran(tmp_path):
    groups = (trials(name, seed=[2, 3] * 5, messages=count) for name, count in (("bully", 5), ("ring", 50)))
    section = sheet_of(tmp_path, *groups).sections[0]
    assert math.isnan(section.show(MESSAGES)["bully"].low)
    assert best(section, MESSAGES) == []


def test_compare_gets_one_sample_of_a_count_for_each_seed(tmp_path):
    sample = run_of(tmp_path / "run", repeat(3)).tabulate(MESSAGES).iloc[0]["sample"]
    assert sample.select_independent().tolist() == VALUES
