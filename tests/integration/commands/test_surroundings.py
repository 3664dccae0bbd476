"""The program prints to a terminal that lacks some characters, and says so if its output cannot be written."""

import os
import subprocess

import pytest

from tests.helpers.commands import COMMAND
from tests.helpers.needs import need_linux


def start(folder, *words, **environment):
    """A command in an interpreter of its own; what it prints stays bytes."""
    return subprocess.run(
        [*COMMAND, *words], capture_output=True, cwd=folder, env=os.environ | environment, check=False
    )


@pytest.mark.parametrize(("encoding", "square"), [("ascii", b"n^2"), ("latin-1", b"n\xb2")])
def test_a_terminal_without_some_signs_gets_others(tmp_path, encoding, square):
    done = start(tmp_path, "list", "algorithms", PYTHONIOENCODING=encoding, PYTHONUTF8="0")
    assert done.returncode == 0, done.stderr
    assert square in done.stdout


@pytest.mark.parametrize("words", [("list",), ("trace", "-a", "bully", "-n", "3", "-e", "simulate"), ("--help",)])
def test_output_that_cannot_be_written_is_said_to_be_that(words):
    need_linux()
    with open("/dev/full", "w") as full:
        done = subprocess.run([*COMMAND, *words], stdout=full, stderr=subprocess.PIPE, text=True, check=False)
    assert done.stderr == "election-bench: cannot write the output: No space left on device\n"
    assert done.returncode == 3
