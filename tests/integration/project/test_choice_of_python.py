"""The Makefile finds a Python that is new enough, or says how to get one."""

import shutil
import subprocess
from pathlib import Path

import pytest

from tests import ROOT
from tests.helpers.needs import need

OLD = "exit 1"
# Passes the version check, tells its path, and stops make by reporting any other call
NEW = 'case "$2" in *executable*) echo /path/to/${0##*/};; esac; test "$1" = -c && exit; echo "called ${0##*/} $*"; exit 1'
UV_VENV = "uv venv --quiet --seed --allow-existing --python"


def make_bench(folder: Path, programs: dict[str, str], *words: str) -> str:
    """Return the output of `make bench` on a machine that has only these shell scripts."""
    need("make")
    for name in ("Makefile", "pyproject.toml", "tests"):
        (folder / name).symlink_to(ROOT / name)
    for name in ("make", "echo"):
        (folder / name).symlink_to(shutil.which(name))
    for name, script in programs.items():
        (folder / name).write_text(f"#!/bin/sh\n{script}\n")
        (folder / name).chmod(0o755)
    command = ["make", "bench", *words]
    done = subprocess.run(command, cwd=folder, env={"PATH": str(folder)}, capture_output=True, text=True)
    return done.stdout + done.stderr


@pytest.mark.parametrize(
    ("programs", "words", "called"),
    [
        ({"python3": NEW, "python3.14": NEW}, [], "python3 -m venv"),
        ({"python3": OLD, "python3.11": NEW, "python3.13": NEW, "python3.14": OLD}, [], "python3.13 -m venv"),
        ({"python3": NEW, "python3.12": NEW}, ["PYTHON=python3.12"], "python3.12 -m venv"),
        ({"python3": NEW, "uv": NEW}, [], f"{UV_VENV} /path/to/python3"),
        ({"python3": OLD, "uv": NEW}, [], f"{UV_VENV} >=3.11"),
        ({"uv": NEW}, ["PYTHON=python3.12"], f"{UV_VENV} python3.12"),
    ],
)
def test_which_python_creates_the_venv(tmp_path: Path, programs: dict[str, str], words: list[str], called: str) -> None:
    assert f"called {called} .venv" in make_bench(tmp_path, programs, *words)


@pytest.mark.parametrize("programs", [{}, {"python3": OLD}])
def test_without_one_it_says_where_to_get_it(tmp_path: Path, programs: dict[str, str]) -> None:
    assert "https://www.python.org/downloads/" in make_bench(tmp_path, programs)
    assert not (tmp_path / ".venv").exists()
