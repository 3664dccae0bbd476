"""The command line in rare conditions: more signals, killed children, closed streams, an odd directory."""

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
from tests.helpers.needs import need_linux
from tests.helpers.run_rows import rows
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


def test_a_trial_in_which_somebody_else_kills_a_node_runs_again(tmp_path: Path) -> None:
    need_linux()
    out = tmp_path / "run"
    words = (
        "run",
        "-a",
        "zookeeper_fle",
        "-n",
        "5",
        "-f",
        "none:for=1500ms",
        "-t",
        "1",
        "--delta",
        "50ms",
        "--no-report",
    )
    process = subprocess.Popen([*COMMAND, *words, "-o", str(out)], cwd=ROOT, stderr=subprocess.PIPE, text=True)
    (launcher,) = wait_until(psutil.Process(process.pid).children, "the launcher")
    wait_until(lambda: len(launcher.children()) == 5, "five nodes")
    # Only a trial makes a node send heartbeats
    node = launcher.children()[0]
    wait_until(lambda: node.io_counters().write_count > 8, "a trial")
    node.kill()
    _, said = process.communicate(timeout=60)
    assert process.returncode == 0, said
    assert [row["verdict"] for row in rows(out)] == ["elected"]


def test_the_command_works_whatever_its_directory_holds(tmp_path: Path) -> None:
    for name in ("random", "click", "socket", "algorithms/__init__", "bench/__init__"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / f"{name}.py").write_text("raise SystemExit('this is not the module that was meant')")
    # as in an editable installation, which finds the suite only after the directories of `sys.path`
    start = f"import sys; sys.path.insert(1, {str(ROOT)!r}); from bench.__main__ import main"
    code = f"{start}; sys.path.remove({str(ROOT)!r}); main()"
    for engine in ("processes", "simulate"):
        words = (
            "run",
            "-a",
            "ring",
            "-n",
            "3",
            "-t",
            "1",
            "-e",
            engine,
            "--delta",
            "50ms",
            "--no-report",
            "-o",
            engine,
        )
        command = [sys.executable, "-P", "-c", code, *words]
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=60)
        assert done.returncode == 0, done.stderr
        assert len(rows(tmp_path / engine)) == 2


@pytest.mark.parametrize(
    "words", ["list", "verify -a ring -n 2,3", "run -a ring -n 3 -t 99 --delta 50ms --json --no-report -o {}/run"]
)
def test_a_reader_that_goes_away_ends_the_command_by_sigpipe(tmp_path: Path, words: str) -> None:
    command = [*COMMAND, *words.format(tmp_path).split()]
    process = subprocess.Popen(command, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    assert process.stdout is not None
    process.stdout.close()
    assert process.wait(timeout=300) == -signal.SIGPIPE
