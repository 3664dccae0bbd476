"""An earlier commit runs with its own files, under its own names, and the repository stays as it is."""

from pathlib import Path

import pytest

from bench.regress.follow_renames import Location, follow_back
from bench.regress.show_side_by_side import format_side_by_side, list_changes
from tests.helpers.projects import CALLER, commit, write_files

ONCE = "def copies(): return 1"
TWICE = "def copies(): return 2"
PROJECT = {"proj/algos/call.py": CALLER.format("from proj.common import copies"), "proj/common.py": ONCE, "b.json": ""}


def show(top: Path) -> list[str]:
    return list(format_side_by_side(f"{top}/proj/algos/call.py:Caller", " under none n=2", top / "b.json"))


def read_all(folder: Path) -> dict[Path, bytes]:
    return {file: file.read_bytes() for file in folder.rglob("*") if file.is_file()}


def test_show_runs_the_old_modules_and_changes_nothing(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    commit(tmp_path, "first", PROJECT | {".gitattributes": "proj export-ignore"})
    commit(tmp_path, "twice", {"proj/common.py": TWICE})
    before = read_all(tmp_path)
    monkeypatch.setenv("GIT_DIR", ".git")  # as in a hook
    assert show(tmp_path)[1].split() == ["2", "Call", "4", "Call"]
    assert list_changes(f"{tmp_path}/proj/algos/call.py:Caller", tmp_path / "b.json")[0].endswith(" twice")
    assert read_all(tmp_path) == before


def test_renames_are_followed_but_not_copies(tmp_path: Path) -> None:
    revisions = [commit(tmp_path, "another algorithm", {"other/a.py": CALLER})]
    places = [Location("a.py", "Caller"), Location("b é.py", "Caller"), Location("b é.py", "B"), Location("c.py", "C")]
    for path, name in places:
        revisions.append(commit(tmp_path, "rename", {path: CALLER.replace("Caller", name)}))
        (tmp_path / path).unlink()
    write_files(tmp_path, {"untracked.py": CALLER.replace("Caller", "C")})
    now = Location("untracked.py", "C")
    assert list(map(follow_back(tmp_path, now, revisions).get, revisions)) == [None, *places]
    assert follow_back(tmp_path, now, revisions[1:2])[revisions[1]] == places[0]
