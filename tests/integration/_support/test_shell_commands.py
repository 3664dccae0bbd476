"""Printed commands: they work when they are pasted, in the way that the program was started."""

import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from bench._support.shell_commands import NAME, quote_for_windows
from tests import ROOT

PYTHON = Path(sys.executable)
PROGRAM = PYTHON.with_name(NAME)


def printed(*start: str, cwd: Path, path: str = os.environ["PATH"]) -> str:
    """The command that `trace` proposes if TRIAL is missing."""
    environment = {**os.environ, "PYTHONPATH": str(ROOT), "PATH": path}
    done = subprocess.run(
        [*start, "trace", "my run"], cwd=cwd, env=environment, capture_output=True, text=True, check=False
    )
    return done.stderr.partition("for example: ")[2].strip()


@pytest.fixture
def clone(tmp_path: Path) -> Path:
    """A folder with a blank in its name and a program inside, as in a clone."""
    folder = tmp_path / "my lab"
    (folder / ".venv").mkdir(parents=True)
    (folder / ".venv" / "bin").symlink_to(PYTHON.parent)
    return folder


def test_a_command_starts_as_the_program_was_started(clone: Path) -> None:
    other = "/usr/bin:/bin"
    assert printed(NAME, cwd=clone, path=f"{PYTHON.parent}:{other}") == f"{NAME} trace 'my run' 0"
    assert printed(f".venv/bin/{NAME}", cwd=clone, path=other) == f".venv/bin/{NAME} trace 'my run' 0"
    assert printed(str(clone / ".venv" / "bin" / NAME), cwd=clone, path=other) == f".venv/bin/{NAME} trace 'my run' 0"
    outside = printed(str(clone / ".venv" / "bin" / NAME), cwd=clone.parent.parent, path=other)
    assert shlex.split(outside)[0].endswith(f"my lab/.venv/bin/{NAME}")
    assert re.fullmatch(r"\S*python\S* -m bench trace 'my run' 0", printed(sys.executable, "-m", "bench", cwd=clone))


@pytest.mark.parametrize(
    ("word", "quoted"),
    [
        (r"C:\runs\first", r"C:\runs\first"),
        ("my run", '"my run"'),
        ("a&b", '"a&b"'),
        ("", '""'),
        ("my runs\\", r'"my runs\\"'),
        (r'say \"no"', r'"say \\""no"""'),
    ],
)
def test_windows_gets_double_quotes(word: str, quoted: str) -> None:
    assert quote_for_windows(word) == quoted
