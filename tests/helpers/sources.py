"""The project's own Python files, for the lint rules."""

from pathlib import Path

from bench.trial.loader.added_files import is_added_file
from tests import ROOT


def list_sources(*directories: str) -> list[Path]:
    """List the files below some top-level directories, without those that a user has added to `algorithms/`."""
    files = (path for directory in directories for path in (ROOT / directory).rglob("*.py"))
    return [path for path in files if not is_added_file(str(path))]
