"""What a run keeps about the code that made it."""

import subprocess
from pathlib import Path

import pytest

from bench.runs import start_or_resume
from tests.helpers.needs import need


def test_damaged_index_hides_no_commit(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    need("git")

    def git(*words: str) -> str:
        names = ("-c", "user.name=a", "-c", "user.email=a@example.org")
        return subprocess.run(["git", *names, *words], cwd=tmp_path, capture_output=True, text=True, check=True).stdout

    monkeypatch.setattr(start_or_resume, "__file__", str(tmp_path / "bench" / "runs" / "start_or_resume.py"))
    git("init")
    assert start_or_resume.git_revision() == ""
    git("commit", "--allow-empty", "-m", "first")
    head = git("rev-parse", "--short=12", "HEAD").strip()
    assert start_or_resume.git_revision() == head
    (tmp_path / "new").touch()
    assert start_or_resume.git_revision() == f"{head}+"
    (tmp_path / ".git" / "index").write_text("damaged")
    assert start_or_resume.git_revision() == head
