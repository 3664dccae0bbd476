"""The program works wherever it is started, whatever the terminal, the environment and the folder hold."""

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


def test_a_command_works_below_a_program_that_ignores_its_children(tmp_path):
    run = (
        "run",
        "-a",
        "bully",
        "-n",
        "3",
        "-t",
        "2",
        "-f",
        "leader-crash",
        "--delta",
        "50ms",
        "--no-report",
        "-o",
        "run",
    )
    ignoring = ["env", "--ignore-signal=CHLD", *COMMAND, *run]
    done = subprocess.run(ignoring, capture_output=True, text=True, cwd=tmp_path, check=False)
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("words", [("list",), ("trace", "-a", "bully", "-n", "3", "-e", "simulate"), ("--help",)])
def test_output_that_cannot_be_written_is_said_to_be_that(words):
    need_linux()
    with open("/dev/full", "w") as full:
        done = subprocess.run([*COMMAND, *words], stdout=full, stderr=subprocess.PIPE, text=True, check=False)
    assert done.stderr == "election-bench: cannot write the output: No space left on device\n"
    assert done.returncode == 3
