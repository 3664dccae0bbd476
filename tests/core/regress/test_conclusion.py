"""The gate passes only what it has compared, and every output gives the same verdict and warnings."""

import json
from pathlib import Path
from typing import NamedTuple
from xml.etree import ElementTree

import pytest

from bench._support.escaping import escape_markdown
from bench.errors import BadInputError
from bench.regress import complexity_limits, worst_cases
from bench.regress.main import run_and_judge
from bench.trial.resolve import refresh
from tests.helpers.gate import LCR, SmallGate
from tests.helpers.in_process import capture, succeed

BID = "self.send(NEXT, Token(self.id))"
TWICE = LCR.replace(BID, f"{BID}; {BID}")
BASELINE = Path("results/baseline.json")


class Outputs(NamedTuple):
    code: int
    terminal: str
    errors: str
    markdown: str
    junit: ElementTree.Element


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch, capsys):
    """Record `mine.py`, which bids twice, and write `other.py`, which the baseline lacks."""
    SmallGate(tmp_path, monkeypatch, capsys, ["under none n=5"])
    monkeypatch.delenv("CI", raising=False)
    Path("other.py").write_text(LCR.replace("LCR", "Other"))
    edit(TWICE)
    succeed("regress", "-a", "mine.py", "--update")


def edit(source):
    Path("mine.py").write_text(source)
    refresh()


def regress(*words):
    code, terminal, errors = capture("regress", "--markdown", "gate.md", "--junit", "gate.xml", *words)
    markdown = Path("gate.md").read_text(encoding="utf-8")
    return Outputs(code, terminal, errors, markdown, ElementTree.parse("gate.xml").getroot())


def assert_all_say(outputs, line):
    assert line in outputs.terminal.splitlines()
    assert escape_markdown(line) in outputs.markdown
    assert line in outputs.junit.findtext("system-out").splitlines()


@pytest.mark.parametrize(("words", "ci"), [((), ""), (("--baseline", str(BASELINE)), ""), ((), "true")])
def test_an_algorithm_that_the_baseline_lacks_does_not_pass(words, ci, monkeypatch):
    monkeypatch.setenv("CI", ci)
    outputs = regress("-a", "other.py,mine.py", *words)
    assert_all_say(outputs, "INCONCLUSIVE: 2 cases: 1 unchanged, 1 new; no count of other.py:Other was compared")
    (refusal,) = outputs.errors.splitlines()
    assert (outputs.code, refusal.endswith(" regress -a other.py:Other --update")) == (2, True)
    assert "record its counts with" in outputs.markdown
    assert outputs.junit.get("failures") == "1"


def test_the_reason_of_an_update_is_no_count():
    BASELINE.write_text('{"mine.py:LCR rose because": "so"}')
    assert regress("-a", "mine.py").code == 2


@pytest.mark.parametrize(
    ("source", "words"), [(LCR.replace(BID, f"{BID}; {BID}; {BID}"), ()), (TWICE, ("--max-messages", "n"))]
)
def test_a_failure_outweighs_an_algorithm_that_the_baseline_lacks(source, words, monkeypatch):
    for module in (complexity_limits, worst_cases):
        monkeypatch.setattr(module, "SCALING_SIZES", (4,))  # which exceeds the budget already
    edit(source)
    outputs = regress("-a", "other.py,mine.py", *words)
    assert (outputs.code, "record its counts with" in outputs.terminal) == (1, True)


def test_a_new_case_of_a_recorded_algorithm_passes(tmp_path, monkeypatch, capsys):
    SmallGate(tmp_path, monkeypatch, capsys, ["under none n=5", "under none n=6"])
    outputs = regress("-a", "mine.py")
    assert (outputs.code, outputs.terminal.splitlines()[-1]) == (0, "PASS: 2 cases: 1 unchanged, 1 new")
    assert "that accepts any count of a new case" in outputs.terminal


def test_without_a_file_the_last_line_says_that_no_count_was_compared():
    BASELINE.unlink()
    outputs = regress("-a", "mine.py")
    absent = f"there is no baseline {BASELINE}, and --update writes one"
    assert_all_say(outputs, f"PASS: 1 case: 1 new; no count was compared: {absent}")
    assert outputs.code == 0


def test_every_output_warns_of_an_outdated_baseline():
    edit(LCR)
    risk = "that could hide a regression, and --update rewrites it"
    warning = f"{BASELINE} is out of date in 1 case: 1 better; {risk}"
    assert_all_say(regress("-a", "mine.py"), warning)


def test_the_files_of_a_refused_update_have_its_verdict():
    edit(LCR.replace(BID, f"{BID}; {BID}; {BID}"))
    outputs = regress("-a", "mine.py", "--update")
    verdict = outputs.terminal.splitlines()[-1]
    assert verdict.startswith(f"FAIL: {BASELINE}: not rewritten")
    assert_all_say(outputs, verdict)


def test_json_has_the_verdict_and_the_warnings_of_the_terminal(tmp_path):
    edit(LCR)
    with (tmp_path / "gate.json").open("w") as file, pytest.raises(BadInputError):
        run_and_judge("other.py,mine.py", None, False, None, None, None, True, False, as_json=file)
    written = json.loads((tmp_path / "gate.json").read_text())
    lacks, outdated = written["warnings"]
    assert written["verdict"] == "INCONCLUSIVE"
    assert ("has no case of 'other.py:Other'" in lacks, "could hide a regression" in outdated) == (True, True)
