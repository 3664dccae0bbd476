"""Which cells are best."""

import re

import pytest

from algorithms import ALGORITHMS
from bench.report.data.measures import MESSAGES
from bench.report.table.ideas import IDEAS
from bench.report.table.warnings import list_warnings
from tests import ROOT
from tests.helpers.written_reports import HIGH, LOW, NEAR, best, sheet_of
from tests.helpers.written_runs import FAILED, run_of, trials


@pytest.mark.parametrize(
    ("groups", "bold"),
    [
        ({"ring": HIGH, "bully": LOW}, ["bully"]),
        ({"bully": LOW, "ring": NEAR[::-1], "lamport": HIGH}, ["bully", "ring"]),
        ({"bully": LOW, "ring": NEAR[::-1]}, []),
        ({"bully": [1, 2, 99, 99, 99], "ring": [7] * 5, "lamport": [8] * 5}, ["ring"]),
        ({"bully": LOW, "ring": LOW, "paxos": HIGH}, ["bully", "ring"]),
        ({"bully": [7], "ring": [52]}, []),
    ],
)
def test_the_smallest_number_is_bold_and_those_not_clearly_larger(tmp_path, groups, bold):
    sheet = sheet_of(tmp_path, *(trials(name, messages=counts) for name, counts in groups.items()))
    assert best(sheet.sections[0], MESSAGES) == bold


@pytest.mark.parametrize("flaw", [FAILED, {"violations": 1}, {"overlap_s": 0.1}])
def test_a_cell_with_a_failed_trial_is_never_best(tmp_path, flaw):
    cheap = [*trials("lamport", 5, messages=1), *trials("lamport", messages=1, **flaw)]
    sheet = sheet_of(tmp_path, trials("bully", messages=LOW), trials("ring", messages=HIGH), cheap)
    assert best(sheet.sections[0], MESSAGES) == ["bully"]


def test_the_warning_counts_split_brain_although_its_trials_ended_with_one_leader(tmp_path):
    groups = trials(overlap_s=[0.1, 0.0]), trials("raft", overlap_s=0.1), trials(fault="loss:0.1", **FAILED)
    (warning,) = list_warnings(run_of(tmp_path / "run", *groups))
    assert re.findall(r"(\d) (?:trials|had no leader|had split)", warning.text) == ["4", "1", "1"]


def test_the_only_cell_that_succeeded_is_not_bold(tmp_path):
    sheet = sheet_of(tmp_path, trials("bully", messages=HIGH), trials("ring", 5, overlap_s=0.1))
    assert best(sheet.sections[0], MESSAGES) == []


def test_every_algorithm_says_how_it_works():
    assert IDEAS.keys() == ALGORITHMS.keys()


def test_the_page_of_make_bench_can_be_mailed():
    assert (ROOT / "results" / "reference" / "report.html").stat().st_size <= 1_500_000
