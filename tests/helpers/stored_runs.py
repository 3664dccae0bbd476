"""Provide copies of stored runs: a new one, and one of each schema."""

import json
import shutil
from pathlib import Path

import pytest

from bench.runs.storage.reader import read_manifest
from bench.trial.loader.checksums import hash_sources
from bench.trial.row import SCHEMA
from tests import ROOT
from tests.helpers.in_process import succeed

STORED = [ROOT / "tests" / "stored_runs" / f"schema-{schema}" for schema in range(1, SCHEMA + 1)]
# Simulations of 0.7.0, which left `leaders` empty, and called only a long overlap of a cut split brain
WITHOUT_LEADERS = [ROOT / "tests" / "stored_runs" / f"schema-7-{fault}" for fault in ("cuts", "loss")]


@pytest.fixture(params=STORED, ids=lambda folder: folder.name)
def old_run(request, tmp_path):
    """A copy of such a run."""
    return shutil.copytree(request.param, tmp_path / request.param.name)


def repeat_run(stored: Path, out: Path) -> Path:
    """Run the command that wrote a stored run, with today's code."""
    manifest = read_manifest(stored)
    _program, name, *words, _out = manifest.command.split()
    # Before 0.11.0, a command without a profile had the conditions of `pipes`
    profile = ("--profile", "pipes") if manifest.schema < 11 and "--profile" not in words else ()
    succeed(name, *profile, *words, str(out))
    return out


def copy_as_unedited(stored: Path, out: Path) -> Path:
    """Copy a run with today's checksums of its algorithms, whose edits only a release records."""
    path = shutil.copytree(stored, out) / "manifest.json"
    manifest = json.loads(path.read_text())
    for name in manifest.get("sources", ()):
        manifest["sources"][name] = hash_sources(name)
        manifest.get("bases", {}).pop(name, None)
    path.write_text(json.dumps(manifest))
    return out


SMALL = ("run", "--profile", "pipes", "-a", "ring,bully", "-n", "3,5", "-t", "10", "-f", "none", "-e", "simulate")
SMALL += ("--no-report", "-o")


@pytest.fixture(scope="module")
def whole(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A finished run of 40 trials; not to be changed."""
    folder = tmp_path_factory.mktemp("whole") / "run"
    succeed(*SMALL, str(folder))
    return folder


@pytest.fixture
def run(whole: Path, tmp_path: Path) -> Path:
    """The same, to be changed."""
    return shutil.copytree(whole, tmp_path / "run")


def cut_off(folder: Path, lines: int) -> int:
    """Leave only so many lines of `trials.csv`, as a kill does in the middle of the next; returns the size of the file."""
    kept = (folder / "trials.csv").read_bytes().splitlines(keepends=True)[: lines + 1]
    (folder / "trials.csv").write_bytes(b"".join(kept)[:-5])
    return (folder / "trials.csv").stat().st_size
