"""Commands as users type them, each in a process of its own.

The processes are forked from one that has loaded the suite already: loading it took most of the time of the tests.
"""

import os
import re
import runpy
import subprocess
import sys
from collections.abc import Mapping
from multiprocessing import get_context
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest.mock import patch

from bench.__main__ import main
from bench._support import import_path, progress_clock
from bench.engines.processes import scheduler
from tests import ROOT

COMMAND = (sys.executable, "-m", "bench")  # for tests that need the interpreter's own start
TIMEOUT = 900  # seconds after which a command hangs; on a busy machine, `regress --history` needs over 300
CONTEXT = get_context("forkserver")
PRELOADED = [
    "bench.cli",
    "bench.commands.run",
    "bench.engines.processes.engine",
    "bench.engines.simulate.engine",
    "bench.report.page.html_report",
    "bench.services.harness.systems_engine",
    "bench.verify.conformance.main",
    "tests.helpers.commands",
]
CONTEXT.set_forkserver_preload(PRELOADED)


def become(command: tuple[str, ...], folder: Path, environment: dict[str, str], outputs: tuple[Path, Path]) -> None:
    """Turn this process into a command: `election-bench ...` or `python -m module ...`."""
    os.chdir(folder)
    os.environ.clear()
    os.environ.update(environment | {"PYTHONHASHSEED": "0"})  # or it would start again, as an interpreter of its own
    scheduler.HOP_RING_NODES = 4  # to start 64 nodes, for one line of the report, cost half of the time of a small run
    progress_clock.PROGRESS_INTERVAL = 2 * TIMEOUT  # so that a busy machine prints the same
    for descriptor, output in enumerate(outputs, start=1):
        file = os.open(output, os.O_WRONLY | os.O_CREAT | os.O_APPEND)
        os.dup2(file, descriptor)
        os.close(file)
    if command[0] == "election-bench":
        sys.argv = [*command]
        main()
    else:
        sys.argv = [*command[2:]]
        runpy.run_module(command[2], run_name="__main__", alter_sys=True)


def run_command(
    *command: str, cwd: Path = ROOT, together: bool = False, environment: Mapping[str, str] = {}
) -> subprocess.CompletedProcess[str]:
    """Run a command as `become` knows it; `together` puts errors where they come in the output."""
    with TemporaryDirectory() as name:
        out, err = Path(name, "out"), Path(name, "out" if together else "err")
        process = CONTEXT.Process(target=become, args=(command, cwd, {**os.environ, **environment}, (out, err)))
        # The child gets this `sys.path`, in which an earlier test's `mine.py` would hide that of `cwd`
        with patch.object(sys, "path", [it for it in sys.path if it not in import_path.folders]):
            process.start()
        process.join(TIMEOUT)
        if process.exitcode is None:
            process.kill()
            raise subprocess.TimeoutExpired(command, TIMEOUT, out.read_text(), err.read_text())
        return subprocess.CompletedProcess(command, process.exitcode, out.read_text(), err.read_text())


def bench(*words: str, cwd: Path = ROOT, code: int = 0) -> subprocess.CompletedProcess[str]:
    """Run `election-bench` with these words, and check its exit code."""
    done = run_command("election-bench", *words, cwd=cwd)
    assert done.returncode == code, f"exit code {done.returncode}\n{done.stdout}{done.stderr}"
    assert not re.search(r"(?<!replica \d: )Traceback", done.stderr), done.stderr  # `try` quotes its replicas
    return done
