"""An earlier commit runs with its submodules and LFS files, or says why it cannot."""

import sys
from hashlib import sha256
from pathlib import Path

import pytest

from bench.regress import checkout
from bench.regress.checkout import CannotRunError, find_tracked, temporary_checkout
from tests.helpers.projects import CALLER, commit, count_calls, git, write_files
from tests.integration.regress.test_checkout import ONCE, PROJECT, TWICE, show


def count_at(file: Path, revision: str) -> int | None:
    tracked = find_tracked(f"{file}:Caller")
    assert tracked is not None
    with temporary_checkout(tracked) as old:
        return old.run(revision, tracked.location, count_calls)


def test_only_a_whole_clone_can_say_that_an_election_is_the_same(tmp_path: Path) -> None:
    commit(tmp_path / "whole", "first", PROJECT)
    assert "the same" in show(tmp_path / "whole")[0]
    commit(tmp_path / "whole", "twice", {"proj/common.py": TWICE})
    git(tmp_path, "clone", "--depth", "1", (tmp_path / "whole").as_uri(), "shallow")
    assert "git fetch --unshallow" in show(tmp_path / "shallow")[0]


def test_a_submodule_on_the_import_path_is_old_too(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    commit(tmp_path / "lib", "once", {"old_rules.py": ONCE})
    first = commit(tmp_path, "first", {"call.py": CALLER.format("from old_rules import copies")})
    commit(tmp_path / "lib", "twice", {"old_rules.py": TWICE})
    monkeypatch.setattr(sys, "path", [str(tmp_path / "lib"), *sys.path])
    assert count_at(tmp_path / "call.py", first) == 2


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
