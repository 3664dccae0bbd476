"""Grading: each file that is handed in gets one true line, whatever it does."""

from collections.abc import Callable
from pathlib import Path
from unittest.mock import patch

import pytest

import bench.verify.conformance.grade_submissions as grade
import bench.verify.conformance.main as conformance
from bench.trial.scenario import find_algorithm
from bench.verify.conformance.main import find_first_failure, run_conformance
from tests import ROOT

RIGHT = (ROOT / "bench/docs/programs/rollcall.py").read_text()
TALKS = RIGHT.replace("def on_start(self) -> None:\n", "def on_start(self) -> None:\n        print(self.id)\n")


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    here = tmp_path / "class 4:2"
    here.mkdir()
    monkeypatch.chdir(here)
    return here


def find_agreement_failure(algorithm: str, engine: str, begin: Callable[[str], None]) -> str | None:
    """Run one check of the suite, in the process that grades a file."""
    with patch.object(conformance, "list_checks", lambda _: {conformance.check_agreement: None}):
        return find_first_failure(algorithm, engine, begin)


def test_each_file_gets_its_own_line(
    folder: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(
        conformance, "grade", lambda pattern, engine, _: grade.grade(pattern, engine, find_agreement_failure)
    )
    assert TALKS != RIGHT
    texts = {
        "ann.py": TALKS,
        "ben.py": RIGHT.replace("== self.n:", "== self.n - 1:"),
        "cleo.py": "def",
        "dan.py": f"# a copy\n{TALKS}",
        "eve.py": f"print('FAILED  everything: really')\n{RIGHT}",
        "fay.txt": RIGHT,
    }
    for name, text in texts.items():
        (folder / name).write_text(text)
    (folder / "gus.py").write_bytes(f"# caf\u00e9\n{RIGHT}".encode("latin-1", "replace").replace(b"n(n?1)", b"n(n-1)"))
    (folder / "hal.py").mkdir()
    assert run_conformance(f"{folder}/*:RollCall", "simulate") == 1
    told = capsys.readouterr().out.replace(f"{folder}/", "")
    expected = [
        "ok      ann.py",
        "FAILED  ben.py: agreement: ",
        "FAILED  cleo.py: cannot load cleo.py, line 1",
        "ok      dan.py (the same program as ann.py)",
        "ok      eve.py",
        "FAILED  fay.txt: ",
        "ok      gus.py",
        "FAILED  hal.py: ",
        "FAIL: 4 of 8 files failed: ben.py, cleo.py, fay.txt, hal.py",
    ]
    assert [line[: len(start)] for line, start in zip(told.splitlines(), expected, strict=True)] == expected


def test_a_pattern_without_a_file_is_refused() -> None:
    with pytest.raises(ValueError, match="no file matches 'nowhere"):
        run_conformance("nowhere/*.py:RollCall", "simulate")


def test_all_checks_of_a_file_share_one_limit(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (folder / "ann.py").write_text(RIGHT)
    monkeypatch.setattr(grade, "GRADING_TIMEOUT", 0)
    assert grade.grade_algorithm(f"{folder}/ann.py:RollCall", "simulate", find_first_failure) == "not done after 0 s"


def test_a_file_that_computes_for_ever_is_interrupted(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (folder / "loop.py").write_text("while True:\n    pass\n")
    monkeypatch.setattr(grade, "LOAD_CPU_LIMIT", 0.1)
    with pytest.raises(ValueError, match=r"cannot load loop.py, line \d: it does not end"), grade.limit_load_time():
        find_algorithm(f"{folder}/loop.py:RollCall")
