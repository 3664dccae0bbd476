"""The simulator over many more trials: exact counts, both loops, and the balance of messages."""

import pytest

from tests.conftest import SILENT
from tests.core.engines.simulate import test_simulate as sample
from tests.integration.engines.simulate.test_simulate import check_chang_roberts_mean


def test_chang_roberts_over_500_arrangements_of_1000() -> None:
    check_chang_roberts_mean(1000, 500)


@pytest.mark.parametrize("trials", [1000])
def test_counts_equal_the_theorem(trials):
    sample.test_counts_equal_the_theorem(trials)


@pytest.mark.parametrize("trials", [100])
def test_processes_and_simulation_agree_where_the_schedule_decides_nothing(engine, trials):
    sample.test_processes_and_simulation_agree_where_the_schedule_decides_nothing(engine, trials)


@pytest.mark.parametrize("trials", [1000])
def test_every_message_is_accounted_for_whatever_dies(trials):
    sample.test_every_message_is_accounted_for_whatever_dies(trials)


@pytest.mark.parametrize("algorithm", [*SILENT, "tests.faulty_algorithms.search_only_faults:Idles"])
@pytest.mark.parametrize("trials", [40])
def test_a_calm_election_comes_out_the_same_whether_anybody_watches_or_not(algorithm, trials):
    sample.test_a_calm_election_comes_out_the_same_whether_anybody_watches_or_not(algorithm, trials)
