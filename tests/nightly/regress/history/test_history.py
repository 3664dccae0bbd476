"""`regress --history` follows an algorithm through renames, modules, data files and submodules."""

import json
from pathlib import Path
from typing import Any

import pytest

from bench.regress.history import measure
from bench.regress.history.commits import list_commits
from bench.regress.history.main import choose_algorithm, collect_steps
from bench.regress.history.measure import Change
from tests import ROOT
from tests.helpers.commands import run_command
from tests.helpers.projects import CALLER, commit, count_calls, git, write_files

SEND = "self.send(NEXT, Token(self.id))"
LCR = (ROOT / "bench/docs/programs/lcr.py").read_text()
RING = "from ..common import COPIES\n" + LCR.replace(SEND, f"for _ in range(COPIES): {SEND}")


def test_a_regression_in_a_module_is_found_after_an_improvement_and_renames(tmp_path: Path) -> None:
    top = tmp_path / "my project"
    commit(top, "no algorithm yet", {"README": ""})
    commit(top, "first", {"proj/algos/lcr.py": RING, "proj/common.py": "COPIES = 2"})
    commit(top, "typo", {"proj/common.py": "COPIES = ("})
    commit(top, "better", {"proj/common.py": "COPIES = 1; print('loaded')"})
    (top / "proj/algos/lcr.py").unlink()
    renamed = RING.replace("LCR", "Ring").replace("Token", "Ballot").replace("on_token", "on_ballot")
    commit(top, "rename", {"proj/algos/ring.py": renamed})
    worse = commit(top, "worse", {"proj/common.py": "COPIES = 2"})
    write_files(top, {"proj/common.py": "COPIES = 9"})
    words = ("--history", "HEAD", "--json", "--plot", "../plot.png", "--markdown", "../summary.md")
    done = run_command("election-bench", "regress", "-a", "proj/algos/ring.py", *words, cwd=top)
    assert done.returncode == 1, done.stderr
    found = json.loads(done.stdout)
    assert found["first_worse"] == worse
    assert [it["status"] for it in found["commits"]] == ["first", "not run", "better", "unchanged", "worse"]
    # n(n+1)/2 + n for each copy
    assert [it["messages"].get("worst found") for it in found["commits"]] == [304, None, 152, 152, 304]
    assert "common.py, line 1" in found["commits"][1]["error"]
    assert "not committed yet" in (tmp_path / "summary.md").read_text()
    assert (tmp_path / "plot.png").read_bytes().startswith(b"\x89PNG")
    assert git(top, "status", "--porcelain", "--ignored") == "M proj/common.py"


def test_a_submodule_is_followed_even_if_it_is_ignored_or_removed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(measure, "measure_version", measure_one_election)
    top, library = tmp_path / "top", tmp_path / "library"
    commit(library, "once", {"knobs.py": "def copies(): return 1"})
    commit(top, "no algorithm yet", {"README": ""})
    git(top, "-c", "protocol.file.allow=always", "submodule", "add", str(library), "shared")
    commit(top, "first", {"call.py": CALLER.format("from shared.knobs import copies")})
    commit(top / "shared", "twice", {"knobs.py": "def copies(): return 2"})
    commit(top, "bump", {})
    git(top, "config", "diff.ignoreSubmodules", "all")
    git(top, "rm", "-rf", "shared")
    commit(top, "removed", {})
    commit(top, "inlined", {"call.py": CALLER.format("def copies(): return 3")})
    steps = collect_steps(choose_algorithm(str(top / "call.py")), list_commits(top, "HEAD"), None, False)
    assert [step.messages.get("calls") for step in steps] == [2, 4, None, 6]


def measure_one_election(algorithm: str, **given: Any) -> measure.Measured:
    return measure.Measured(Change.UNCHANGED, {"calls": count_calls(algorithm) or 0}, [], given["baseline"])


def test_only_a_commit_that_changes_nothing_read_is_skipped(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(measure, "measure_version", measure_one_election)
    monkeypatch.chdir(tmp_path)
    reading = CALLER.format("from pathlib import Path\ndef copies(): return int(Path('copies.txt').read_text())")
    commit(tmp_path, "first", {"call.py": reading, "copies.txt": "1"})
    commit(tmp_path, "words", {"README": "words"})
    commit(tmp_path, "data", {"copies.txt": "2"})
    steps = collect_steps(choose_algorithm(str(tmp_path / "call.py")), list_commits(tmp_path, "HEAD"), None, False)
    assert [(it.change, it.messages["calls"]) for it in steps] == [("unchanged", 2), ("same code", 2), ("unchanged", 4)]
