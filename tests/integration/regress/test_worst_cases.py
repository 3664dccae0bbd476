"""The worst election found is stored, and held against the baseline, the claims and the budget."""

import re

import pytest

from bench.regress import worst_cases
from bench.regress.complexity_limits import parse_budget
from bench.regress.election_table import list_rows
from bench.regress.gate import compare_case
from bench.regress.judge import judge_case
from bench.regress.stored_cases import read_cases
from bench.regress.worst_cases import WorstCaseJob, check_worst_case, check_worst_cases
from tests import ROOT

FRANKLIN = (ROOT / "algorithms/ring/franklin.py").read_text()
LCR = (ROOT / "bench/docs/programs/lcr.py").read_text()
LOCAL_MAXIMA = """
class Hello(Message, frozen=True):
    id: int

class LocalMaxima(LCR):
    messages = (Hello, Token, Leader)

    def on_start(self):
        if not self.started:
            self.started = True
            self.send(NEXT, Hello(self.id))

    def on_hello(self, port, msg):
        self.on_start()
        if msg.id <= self.id:
            self.send(NEXT, Token(self.id))
"""


@pytest.fixture(autouse=True)
def few_sizes(monkeypatch):
    monkeypatch.setattr(worst_cases, "WORST_SIZES", (4, 5, 6, 8, 11))
    monkeypatch.setattr(worst_cases, "SCALING_SIZES", (4, 8, 16))
    monkeypatch.setattr(worst_cases, "list_initiators", lambda _: ("all",))


def check(algorithm, before=(), budget=None, search=False):
    stored = {result.name: result.worst for result in before}
    return list(check_worst_cases(WorstCaseJob(algorithm, stored, search), budget))


@pytest.mark.nightly
def test_a_budget_fails_on_ids_that_are_neither_sorted_nor_random():
    *_, result = check("franklin", budget=parse_budget("1.25 n log n + 6n - 1"))
    assert (result.n, result.messages, bool(result.wrong)) == (16, 176, True)
    assert re.search(r"--ids (\d+,){15}\d+ ", result.rerun)


def test_the_quadratic_case_is_found_if_only_local_maxima_are_candidates(tmp_path, monkeypatch):
    monkeypatch.setattr("bench.engines.extremes.search.MAX_WORK", 6000)
    (tmp_path / "maxima.py").write_text(LCR + LOCAL_MAXIMA)
    n = 32
    searched, patterned = (worst_cases.make_search(f"{tmp_path}/maxima.py:LocalMaxima", "all", n) for _ in range(2))
    searched.run()
    patterned.try_patterns()
    tokens = sum(range(2, n + 1, 2))
    assert searched.messages == patterned.messages == tokens + 2 * n


def test_a_claim_is_held_against_the_worst_case(tmp_path):
    (tmp_path / "bold.py").write_text(FRANKLIN.replace('"2n⌊lg n⌋ + 3n"', '"≤ 9n"'))
    result = check_worst_case(WorstCaseJob(f"{tmp_path}/bold.py:Franklin", {}, True), "all", 16)
    assert result.wrong == ["176 messages, at most 144 are declared (≤ 9n)"]


def test_a_regression_is_told_as_two_formulas(tmp_path):
    (tmp_path / "lcr.py").write_text(LCR)
    (tmp_path / "loud.py").write_text(re.sub(r"( +self.send\(NEXT, Token\(self.id\)\)\n)", r"\1\1", LCR))
    before = check(f"{tmp_path}/lcr.py:LCR")
    name = f"{tmp_path}/loud.py:LCR"
    (row,) = list_rows(name, [compare_case(result, read_cases(name, "lcr", {})) for result in check(name, before)])
    assert (row.election, row.case.n, row.before, row.now) == ("worst first election found", 11, "77", "154")
    assert row.formula == "(n² + 3n)/2 -> n² + 3n"


@pytest.mark.nightly
def test_another_search_or_another_schedule_changes_nothing():
    before = check("echo_extinction")
    again = check("echo_extinction", before, search=True)
    assert [result.worst for result in again] == [result.worst for result in before]
    reordered = check("tests.tools.mutants.orders:Reversed_echo_extinction", before)
    assert {judge_case(result).status for result in again} == {"unchanged"}
    assert {judge_case(result).status for result in reordered} <= {"unchanged", "not compared"}
