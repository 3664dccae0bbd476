"""An earlier commit runs with its own files, under its own names, and the repository stays as it is."""

import sys
from hashlib import sha256
from pathlib import Path

import pytest

from bench.regress import checkout
from bench.regress.checkout import CannotRunError, find_tracked, temporary_checkout
from bench.regress.follow_renames import Location, follow_back
from bench.regress.show_side_by_side import format_side_by_side, list_changes
from tests.helpers.projects import CALLER, commit, count_calls, git, write_files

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


def count_at(file: Path, revision: str) -> int | None:
    tracked = find_tracked(f"{file}:Caller")
    assert tracked is not None
    with temporary_checkout(tracked) as old:
        return old.run(revision, tracked.location, count_calls)


@pytest.mark.nightly
def test_only_a_whole_clone_can_say_that_an_election_is_the_same(tmp_path: Path) -> None:
    commit(tmp_path / "whole", "first", PROJECT)
    assert "the same" in show(tmp_path / "whole")[0]
    commit(tmp_path / "whole", "twice", {"proj/common.py": TWICE})
    git(tmp_path, "clone", "--depth", "1", (tmp_path / "whole").as_uri(), "shallow")
    assert "git fetch --unshallow" in show(tmp_path / "shallow")[0]


@pytest.mark.nightly
def test_a_submodule_on_the_import_path_is_old_too(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    commit(tmp_path / "lib", "once", {"old_rules.py": ONCE})
    first = commit(tmp_path, "first", {"call.py": CALLER.format("from old_rules import copies")})
    commit(tmp_path / "lib", "twice", {"old_rules.py": TWICE})
    monkeypatch.setattr(sys, "path", [str(tmp_path / "lib"), *sys.path])
    assert count_at(tmp_path / "call.py", first) == 2


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("line", "says"),
    [
        ("import rules", "call.py, line 2: No module named 'rules'"),
        ("import sys; sys.path.append({top!r}); import rules", "imports rules.py from the working tree"),
        ("import os; os.kill(os.getpid(), 9)", "ended without a result"),
        ("import time; time.sleep(1000)", "is still loading"),
    ],
)
def test_a_commit_that_cannot_run_says_why(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, line: str, says: str
) -> None:
    first = commit(tmp_path, "first", {"call.py": CALLER.format(line.format(top=str(tmp_path)))})
    write_files(tmp_path, {"rules.py": ONCE})
    monkeypatch.setattr(sys, "path", [*sys.path, str(tmp_path)])
    if "sleep" in line:
        monkeypatch.setattr(checkout, "LOAD_TIMEOUT", 0.1)
    with pytest.raises(CannotRunError, match=says):
        count_at(tmp_path / "call.py", first)


@pytest.mark.nightly
def test_a_file_in_git_lfs_has_its_content_or_is_named(tmp_path: Path) -> None:
    oid = sha256(b"3").hexdigest()
    pointer = f"version https://git-lfs.github.com/spec/v1\noid sha256:{oid}\nsize 1\n"
    reading = "from pathlib import Path\ndef copies(): return int(Path(__file__).with_name('copies.txt').read_text())"
    unread = pointer.replace(oid, "0" * 64)
    first = commit(tmp_path, "first", {"call.py": CALLER.format(reading), "copies.txt": pointer, "a.bin": unread})
    with pytest.raises(CannotRunError, match=r"^copies\.txt is in Git LFS, .*git lfs fetch"):
        count_at(tmp_path / "call.py", first)
    write_files(tmp_path, {f".git/lfs/objects/{oid[:2]}/{oid[2:4]}/{oid}": "3"})
    assert count_at(tmp_path / "call.py", first) == 6
