"""Real processes without the calls of Linux and with the limits of macOS, which `tests/helpers/macos` imitates."""

import csv
import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import psutil
import pytest

from bench._support.host.platforms import IS_LINUX
from bench.runs.options.settings import choose_settings
from tests import ROOT
from tests.helpers.nightly import parametrize
from tests.helpers.waiting import is_running, list_launchers, wait_until

ENVIRONMENT = os.environ | {"PYTHONPATH": str(ROOT / "tests" / "helpers" / "macos") if IS_LINUX else ""}
POOL = """
import sys
from bench.engines.processes.launcher_client import LauncherClient
from tests.helpers.process_trials import scene, trial
"""


def run(*words: str, code: int = 0) -> str:
    """Run Python, and return all that it prints."""
    done = subprocess.run([sys.executable, *words], cwd=ROOT, env=ENVIRONMENT, capture_output=True, text=True)
    assert done.returncode == code, done.stderr
    return done.stdout + done.stderr


def sweep(out: Path, options: str) -> list[dict[str, str]]:
    run("-m", "bench", "run", "--profile", "pipes", *options.split(), "-t", "1", "--no-report", "-o", str(out))
    return list(csv.DictReader((out / "trials.csv").read_text().splitlines()))


@contextmanager
def started(script: str, *words: str) -> Iterator[tuple[psutil.Process, list[psutil.Process]]]:
    """Yield a script that has printed a line, and its descendants; then check that those end."""
    command = [sys.executable, "-c", script, *words]
    with subprocess.Popen(command, cwd=ROOT, env=ENVIRONMENT, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as it:
        assert it.stdout.readline()
        harness = psutil.Process(it.pid)
        family = harness.children(recursive=True)
        try:
            yield harness, family
            wait_until(lambda: not any(map(is_running, family)), "all processes to end", timeout=30)
        finally:
            for process in filter(is_running, [harness, *family]):
                process.kill()


@pytest.mark.nightly
def test_counts_are_exact_with_more_pipes_than_the_default_limit_allows(tmp_path: Path) -> None:
    n = 140
    (row,) = sweep(tmp_path, f"-a chang_roberts -n {n} --ids worst -f none --delta 1s")
    assert (row["engine"], row["verdict"], int(row["messages"])) == ("processes", "elected", n * (n + 1) // 2 + n)
    assert 1_000 < int(row["max_rss_kb"]) < 1_000_000


def test_messages_above_pipe_buf_arrive_whole() -> None:
    script = """
name = "tests.helpers.nodes:Bulky"
with LauncherClient((name,)) as pool:
    row = trial(pool, scene(name, "none", n=8, delta=0.5))
print(row.verdict, row.received)
"""
    assert run("-c", POOL + script) == "elected 56\n"


def test_a_run_replaces_a_crashed_leader(tmp_path: Path) -> None:
    (row,) = sweep(tmp_path, "-a chang_roberts -n 3 -f leader-crash --delta 1s")
    assert (row["engine"], row["verdict"], row["faults_fired"]) == ("processes", "elected", "1")
    assert 1_000 < int(row["max_rss_kb"]) < 1_000_000


@pytest.mark.nightly
def test_every_fault_of_the_default_profile_is_injected(tmp_path: Path) -> None:
    faults = {fault for grid in choose_settings({}, "default").grids for fault in grid.faults}
    faults = {fault.replace("cut:every", "cut:leader-f1") for fault in faults}  # one of its shapes
    rows = sweep(tmp_path, f"-a bully -n 8 --detector heartbeat --delta 50ms -f {','.join(sorted(faults))}")
    assert len({row["fault"] for row in rows}) == len(faults) > 8
    for row in rows:
        assert (row["faults_fired"], row["error"]) == (row["faults_planned"], ""), row
        ended = sum(int(row[column]) for column in ("received", "dropped", "lost", "in_flight"))
        assert int(row["sent"]) + int(row["duplicated"]) == ended, row


def test_the_kernel_tells_neither_a_sleep_nor_the_wait_for_a_core() -> None:
    script = (
        "from unittest.mock import Mock; from bench._support.host.work_meter import *;"
        " print(can_measure_blocking(), WorkMeter(Mock()).statistics)"
    )
    assert run("-c", script) == "False None\n"


@pytest.mark.nightly
def test_the_virtual_clock_counts_only_cpu_time_and_says_so(tmp_path: Path) -> None:
    names = ",".join(f"tests.user_algorithms.costly:{name}" for name in ("Working", "Sleeping"))
    words = f"run --profile default -a {names} -n 3 -f none -t 1 --no-report"
    said = run("-m", "bench", *words.split(), "-o", str(tmp_path))
    assert said.count("sleep or I/O") == 1
    rows = list(csv.DictReader((tmp_path / "trials.csv").read_text().splitlines()))
    assert {row["option_clock"] for row in rows} == {"virtual"}
    latencies = {row["algorithm"].rpartition(":")[2]: float(row["elect_s"]) for row in rows}
    assert latencies["Working"] > 1.5 * latencies["Sleeping"]


@pytest.mark.nightly
def test_a_node_that_resumes_takes_no_turn_out_of_order() -> None:
    script = """
from tests.helpers.virtual_trials import STEP_NS, plan, run_real, run_simulated
with LauncherClient(("raft",), fixed_cost_ns=STEP_NS) as pool:
    for scenario in plan("raft", faults="pause:leader,for=710ms", trials=5):
        print(run_real(pool, scenario)[0].messages == run_simulated(scenario)[0].messages)
"""
    assert run("-c", POOL + script).count("True") == 5


@parametrize("victim", ["harness"], nightly=["launcher"])
def test_no_node_outlives_a_sigkill_even_if_it_is_paused(victim: str) -> None:
    script = """
import signal
signal.signal(signal.SIGHUP, signal.SIG_IGN)  # as under nohup; the kernel's SIGHUP must not do the work
with LauncherClient(("raft",)) as pool:
    pool.begin(scene("raft", "none:for=600s"))
    print(flush=True)
    pool.finish()
"""
    with started(POOL + script) as (harness, family):
        (launcher,) = list_launchers(harness)
        assert len(family) == 7  # the guard, the launcher and five nodes
        node = launcher.children()[0]
        node.send_signal(signal.SIGSTOP)
        wait_until(lambda: node.status() == psutil.STATUS_STOPPED)
        (harness if victim == "harness" else launcher).kill()


def test_a_busy_worker_does_not_outlive_a_sigkill() -> None:
    script = """
import os
from bench._support.host.fresh_interpreter import SpawnedProcess
from bench._support.host.worker_pool import worker_main
worker = SpawnedProcess(worker_main, exec, ["print(flush=True)\\nwhile True: pass"], os.getpid())
worker.wait()
"""
    with started(script) as (harness, family):
        assert len(family) == 2  # the guard and the worker
        harness.kill()


def test_a_program_and_its_children_do_not_outlive_a_sigkill(tmp_path: Path) -> None:
    program = tmp_path / "program"
    program.write_text("#!/bin/sh\nsleep 600 &\necho started\nwait\n")
    program.chmod(0o755)
    script = """
import sys
from bench.trial.external.process import Process
print(Process(sys.argv[1]).read(), flush=True)
input()
"""
    with started(script, str(program)) as (harness, family):
        assert len(family) == 3  # the reaper, the shell and its child
        harness.kill()


@parametrize("words", ["try -- true"], nightly=["run -a etcd", "run -e hosts -a ring"])
def test_what_needs_linux_is_refused_in_one_line(words: str) -> None:
    (line,) = run("-m", "bench", *words.split(), code=2).splitlines()
    assert "need Linux" in line
