"""Format the commands that resume a run or replay a trial, from what its manifest says."""

import re
from pathlib import Path

from bench._support.shell_commands import NAME, format_command, split_command
from bench.runs.engine_registry import get_engine
from bench.runs.storage.manifest import Manifest
from bench.runs.storage.python_call import restate_call


def format_again(stored: str) -> str:
    """Return a stored command or call so that it makes a new run; its `--out` is taken by now."""
    if not stored.startswith(f"{NAME} "):
        return restate_call(stored)
    kept = []
    words = iter(split_command(stored)[1:])
    for word in words:
        if word in ("-o", "--out"):
            next(words, None)
        elif not re.match("-o|--out=|--resume$", word):
            kept.append(word)
    return format_command(*kept)


def format_resume(folder: Path, manifest: Manifest, *options: str) -> str:
    """Return the command that finishes a run, with further `options`."""
    command = "tune" if manifest.tune else "run"
    cluster = ("--cluster", manifest.cluster) if manifest.cluster else ()
    own = manifest.settings.algorithm_arguments if manifest.settings else ()
    return format_command(command, "--resume", *options, *cluster, "--out", folder, *own)


def format_replay(folder: Path, manifest: Manifest, trial: int) -> str | None:
    """Return the command that reruns a trial, or None if it spanned hosts: none does."""
    settings = manifest.settings
    if settings is None or any(get_engine(grid.engine).spans_hosts for grid in settings.grids):
        return None
    return format_command("replay", folder, trial, *settings.algorithm_arguments)
