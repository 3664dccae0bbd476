"""The command line in rare conditions: more signals, a killed worker, closed streams, a reader that leaves."""

import os
import shlex
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import psutil
import pytest

from bench._support.host import fresh_interpreter
from tests import ROOT
from tests.helpers.commands import COMMAND, bench
from tests.helpers.waiting import wait_until
from tests.integration.commands import test_cli as sample
from tests.integration.commands.test_cli import RUNS


def test_a_simulation_goes_on_if_the_system_kills_a_worker(tmp_path: Path) -> None:
    words = ("run", *RUNS["simulate"], "--no-report", "-o")
    bench(*words, str(tmp_path / "undisturbed"))
    process = subprocess.Popen([*COMMAND, *words, str(tmp_path / "run")], cwd=ROOT, stderr=subprocess.DEVNULL)

    def find_worker() -> psutil.Process | None:
        assert process.poll() is None, "the run has ended without a worker"
        for child in psutil.Process(process.pid).children():
            with suppress(psutil.NoSuchProcess):  # a child may end meanwhile
                if fresh_interpreter.__name__ in " ".join(child.cmdline()):
                    return child
        return None

    wait_until(find_worker, "a worker").kill()
    assert process.wait(timeout=60) == 0
    undisturbed, run = ((tmp_path / name / "trials.csv").read_text() for name in ("undisturbed", "run"))
    assert undisturbed.replace(",undisturbed,", ",run,") == run


def test_a_deleted_directory_is_named(tmp_path: Path) -> None:
    command = f"mkdir -p {tmp_path}; cd {tmp_path}; rmdir {tmp_path}; {shlex.quote(sys.executable)} -P -m bench"
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    for words, code, says in (("list engines", 0, ""), ("run -a ring -n 3", 2, "directory was deleted")):
        done = subprocess.run(f"{command} {words}", shell=True, env=environment, capture_output=True, text=True)
        assert (done.returncode, says in done.stderr) == (code, True), done.stderr


def test_a_counterexample_is_drawn_although_nobody_reads_to_the_end(tmp_path: Path) -> None:
    words = ("verify", "-a", "bully", "-n", "2", "--late-timers", "-o", str(tmp_path))
    with subprocess.Popen([*COMMAND, *words], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, cwd=ROOT) as done:
        assert done.stdout is not None
        assert b"two leaders" in done.stdout.readline()
        done.stdout.close()
    assert {path.suffix for path in tmp_path.iterdir()} == {".html", ".svg", ".txt"}


@pytest.mark.parametrize(
    ("engine", "ending"),
    [
        ("processes", signal.SIGINT),
        ("simulate", signal.SIGINT),
        ("simulate", signal.SIGHUP),
        ("simulate", signal.SIGQUIT),
    ],
)
def test_a_run_ends_cleanly_on_a_signal_and_can_be_finished(tmp_path, engine, ending):
    sample.test_a_run_ends_cleanly_on_a_signal_and_can_be_finished(tmp_path, engine, ending)


@pytest.mark.parametrize("closed", ["<&-", ">&-", "2>&-"])
def test_the_command_works_with_closed_streams(tmp_path, closed):
    sample.test_the_command_works_with_closed_streams(tmp_path, closed)
