"""A case counts as run by a baseline's release only if that release's gate had it."""

import json
from pathlib import Path

import pytest
from msgspec.structs import replace

from bench.regress.added_cases import ADDED_CASES
from bench.regress.baseline import Identity, algorithm_label, read_baseline
from bench.regress.baseline_identity import identify
from bench.regress.exact_cases import make_cases
from bench.regress.exact_checks import check_idle
from bench.regress.sampled.grid import list_cases
from bench.regress.stored_cases import read_cases
from tests import ROOT

STORED = ROOT / "tests/stored_runs"
# The names that `list_cases` and `make_cases` of 0.9.0 gave, for algorithms of each kind of model
CASES_OF_0_9 = json.loads((STORED / "gate-0.9.0/cases.json").read_text())
WRITTEN_BY_0_9 = {"mine is": Identity((), schema=9)}


def would_have_run(known, case):
    label = algorithm_label(case)
    # The answer does not depend on the algorithm's code
    return read_cases("ring", label, known).would_have_run(case.removeprefix(label))


@pytest.mark.parametrize("algorithm", CASES_OF_0_9)
def test_every_case_since_0_9_is_listed_as_added(algorithm, monkeypatch):
    monkeypatch.chdir(ROOT)
    today = {case.name for case in list_cases(algorithm)} | dict(make_cases(algorithm)).keys()
    today |= {case.name for case in check_idle(algorithm)}
    excused = {name for name in today if not would_have_run(WRITTEN_BY_0_9, f"mine{name}")}
    hint = "append a new case to ADDED_CASES in bench/regress/added_cases.py"
    assert excused == today - set(CASES_OF_0_9[algorithm]), hint


def test_a_release_before_0_9_ran_only_the_sampled_cases_that_it_had_stored():
    known = read_baseline(STORED / "gate-0.6.0/baseline.json").entries
    assert would_have_run(known, "stoller.py:Stoller under leader-crash n=6")
    # 0.6.0 left this case out of the baseline, because none of its elections succeeded
    assert not would_have_run(known, "stoller.py:Stoller under false-suspicion:for=9ms n=6")


@pytest.mark.parametrize("name", ["within bounds all n=5", "all n=4", "worst found one n=8"])
def test_other_kinds_of_case_ran_without_an_entry(name):
    known = read_baseline(STORED / "gate-0.8.0/baseline.json").entries
    assert would_have_run(known, f"mine.py:LCR {name}")


def test_a_release_before_0_5_had_no_worst_cases():
    known = {"ring all n=4": 8}
    assert not would_have_run(known, "ring worst found n=8")
    assert would_have_run(known, "ring all n=8")


@pytest.mark.parametrize("name", ["[timeout=100] under none n=5", " under loss:0.3 n=7"])
def test_a_case_that_an_edit_of_the_algorithm_adds_is_not_excused(name):
    assert would_have_run(WRITTEN_BY_0_9, f"mine{name}")


def test_each_algorithm_has_the_release_that_last_updated_it():
    today = identify("ring", Path("baseline.json"))
    earlier = replace(today, added_cases=today.added_cases - 1)
    known = WRITTEN_BY_0_9 | {"ring is": today, "bully is": earlier}

    def list_excused(label):
        return tuple(name for name in ADDED_CASES if not would_have_run(known, label + name))

    assert list_excused("mine") == ADDED_CASES
    assert list_excused("bully") == ADDED_CASES[-1:]
    assert list_excused("ring") == ()
    assert list_excused("raft") == (), "it has no entries"
