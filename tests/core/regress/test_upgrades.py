"""A violation that the baseline's release would not have found is reported, and fails only an update."""

import io
import json
from pathlib import Path
from xml.etree import ElementTree

import pytest
from msgspec.structs import replace

from bench.errors import BadInputError
from bench.regress import main, stored_cases
from bench.regress.baseline import read_baseline, write_baseline
from tests.helpers.gate import BASELINE, SmallGate

ANNOUNCE = "self.send(NEXT, Leader(self.id))"
SILENT_AMONG_SIX = (ANNOUNCE, f"self.id == 6 or {ANNOUNCE}")
OLD, ADDED = "under none n=4", "under none n=6"


@pytest.fixture
def make_gate(tmp_path, monkeypatch, capsys, shared_trials):
    return lambda *cases, worst_sizes=(): SmallGate(tmp_path, monkeypatch, capsys, cases, worst_sizes)


def date_baseline(**identity):
    entries = read_baseline(BASELINE).entries
    write_baseline(BASELINE, entries | {"mine.py:LCR is": replace(entries["mine.py:LCR is"], **identity)})


@pytest.fixture
def upgraded(make_gate, monkeypatch):
    """Return a gate with one more case than the release that wrote its baseline."""
    make_gate(OLD)(*SILENT_AMONG_SIX, update=True)
    monkeypatch.setattr(stored_cases, "ADDED_CASES", (*stored_cases.ADDED_CASES, f" {ADDED}"))
    return make_gate(OLD, ADDED)


def test_an_added_case_is_reported_and_fails_only_an_update(upgraded):
    code, said = upgraded(*SILENT_AMONG_SIX)
    assert (code, upgraded.progress) == (0, "")
    assert f"warning mine.py:LCR {ADDED}: deadlock" in said
    assert "run this election: " in said
    assert said.endswith("PASS: 2 cases: 1 unchanged, 1 new; a violation in 1 case, which fails only under --update\n")
    code, said = upgraded(*SILENT_AMONG_SIX, update=True)
    assert (code, f"FAIL mine.py:LCR {ADDED}: deadlock" in said) == (1, True)


def test_every_output_reports_it(upgraded):
    as_json = io.StringIO()
    main.run_and_judge("mine.py", str(BASELINE), False, "gate.xml", None, "gate.md", True, False, as_json=as_json)
    (case,) = (it for it in json.loads(as_json.getvalue())["cases"] if it["case"].endswith(ADDED))
    assert (case["verdict"], case["status"], case["reason"][:8]) == ("PASS", "new", "deadlock")
    (skipped,) = ElementTree.parse("gate.xml").iter("skipped")
    assert skipped.text.startswith("fails only under --update: deadlock")
    assert f"{ADDED}: deadlock" in Path("gate.md").read_text(encoding="utf-8")


@pytest.mark.parametrize(("schema", "code"), [(8, 0), (9, 1)])
def test_only_0_9_and_later_ran_the_sampled_cases_that_a_baseline_lacks(make_gate, schema, code):
    make_gate(OLD)(*SILENT_AMONG_SIX, update=True)
    date_baseline(schema=schema)
    assert make_gate(OLD, ADDED)(*SILENT_AMONG_SIX)[0] == code


def test_a_worst_case_fails_no_baseline_from_before_the_search(make_gate, capsys):
    make_gate(OLD)(*SILENT_AMONG_SIX, update=True)
    regress = make_gate(OLD, worst_sizes=(6,))
    assert regress(*SILENT_AMONG_SIX)[0] == 1
    date_baseline(schema=0)
    with pytest.raises(BadInputError, match=r"only cases from before 0\.5\.0"):
        regress(*SILENT_AMONG_SIX)
    assert "warning mine.py:LCR worst found n=6: no single leader" in capsys.readouterr().out
    assert regress(*SILENT_AMONG_SIX, update=True)[0] == 1
