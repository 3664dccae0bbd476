"""On the virtual clock, a node is charged for its own work, whatever else the machine and the run do."""

import platform
import subprocess
import sys

import pytest

from bench import api
from bench._support.host.platforms import IS_LINUX
from bench.engines.processes.launcher_client import LauncherClient
from tests import ROOT
from tests.helpers.in_process import succeed
from tests.helpers.nightly import parametrize
from tests.helpers.virtual_trials import crowded_core, plan, run_real
from tests.user_algorithms.costly import LONG_WORK_S, WORK_S
from tests.user_algorithms.freezing import FREEZE_S
from tests.user_algorithms.waiting import WAIT_S, WAITS

COSTLY = "tests.user_algorithms.costly"
WAITING = "tests.user_algorithms.waiting"
LINK_S = 0.02
on_linux = pytest.mark.skipif(not IS_LINUX, reason="only Linux binds a process to a core")


def measure_work(algorithm, **options):
    """Return the latency (s) of each trial, without its one hop."""
    with LauncherClient((algorithm,)) as launcher:
        rows = [run_real(launcher, scenario)[0] for scenario in plan(algorithm, **options)]
    assert all(row.is_elected for row in rows)
    return [row.elect_s + row.agree_s - LINK_S for row in rows]


@on_linux
def test_a_helper_costs_its_cpu_time():
    assert max(measure_work(f"{COSTLY}:WorkingInThread", nodes=2, trials=2)) > 0.95 * WORK_S


@pytest.mark.nightly
@on_linux
@pytest.mark.parametrize(
    "algorithm",
    [
        *(f"{COSTLY}:{it}" for it in ("WorkingInThread", "WorkingInChild", "WorkingInGrandchild", "PollingChild")),
        f"{WAITING}:WorkingInKeptExecutor",
    ],
)
def test_a_helper_costs_its_cpu_time_although_eight_nodes_share_a_core(algorithm):
    with crowded_core():
        worked = measure_work(algorithm, nodes=8, trials=3)
    # With its wait for the core, it would take eight times as long
    assert 0.95 < min(worked) / WORK_S < 4


@pytest.mark.nightly
@on_linux
@pytest.mark.parametrize(
    ("name", "parts"), [("SleepingBesideThread", 2), ("SleepingInChild", 5), ("WaitingInThread", 5)]
)
def test_blocking_counts_beside_a_helper_and_within_one(name, parts):
    with crowded_core():
        worked = measure_work(f"{COSTLY}:{name}", nodes=3, trials=3)
    assert max(worked) / WORK_S > 0.8 * parts


@on_linux
@parametrize("wait", ["ctypes beside a command"], nightly=WAITS)
def test_no_wait_vanishes(wait, monkeypatch):
    monkeypatch.setenv("WAIT", wait)
    assert max(measure_work(f"{WAITING}:Waiting", nodes=2, trials=2)) > WAIT_S / 2


@on_linux
def test_hooked_functions_are_pickled_by_name():
    script = """
import os, pickle, subprocess, time
from bench._support.host.helper_hooks import install_hooks
install_hooks()
for function in (time.sleep, os.fsync, os.fdatasync, os.waitpid, subprocess.Popen.poll):
    assert pickle.loads(pickle.dumps(function)) is function
"""
    subprocess.run([sys.executable, "-c", script], cwd=ROOT, check=True)


@pytest.mark.nightly
@on_linux
def test_no_work_is_dropped_beside_busy_programs():
    with crowded_core(busy_programs=3):
        assert min(measure_work(f"{COSTLY}:WorkingAlone", nodes=2, trials=30)) >= WORK_S


@pytest.mark.nightly
@on_linux
@pytest.mark.parametrize("name", ["WorkingLong", "WorkingLongInThread"])
def test_handlers_that_wait_for_a_core_do_not_hang(name):
    with crowded_core():  # so the turns of eight nodes last for longer than a handler may
        assert measure_work(f"{COSTLY}:{name}", nodes=8)[0] >= LONG_WORK_S


@pytest.mark.nightly
@pytest.mark.parametrize("clock", ["virtual", "wall"])
@pytest.mark.filterwarnings("ignore::bench.errors.UnrepeatableWarning")
def test_no_trial_gets_the_cold_processes_that_another_algorithm_leaves(clock, tmp_path):
    algorithms = [f"{COSTLY}:Hungry", f"{COSTLY}:SlowAtFirst"]
    options = f"-n 3 -f none -t 6 --latency 1ms --delta 1s --clock {clock} --no-report"
    succeed("run", "--profile", "pipes", "-a", ",".join(algorithms), *options.split(), "-o", str(tmp_path / "run"))
    trials = api.read(tmp_path / "run").trials
    cpu_s = trials.groupby("algorithm")["cpu_s"].max()
    assert cpu_s[algorithms[1]] < 10 * WORK_S  # which the first use takes in each process
    rss_kb = trials.groupby("algorithm")["max_rss_kb"].max()
    assert rss_kb[algorithms[0]] - rss_kb[algorithms[1]] == pytest.approx(8000, rel=0.3)


@pytest.mark.skipif(platform.libc_ver()[0] != "glibc", reason="other allocators have other rules")
def test_freed_memory_is_reused_whatever_the_heap_held_before():
    assert measure_work(f"{COSTLY}:Reallocating", nodes=2)


@pytest.mark.skipif(not IS_LINUX, reason="only Linux samples CPU time, and so shows a freeze")
@pytest.mark.filterwarnings("ignore::bench.errors.UnrepeatableWarning")
@parametrize(("name", "is_in_row"), [("FrozenOnce", False)], nightly=[("AlwaysFrozen", True)])
def test_a_freeze_repeats_a_trial_once_on_the_same_processes(name, is_in_row, tmp_path, monkeypatch):
    monkeypatch.setenv("STARTS", str(tmp_path / "starts"))
    (worked,) = measure_work(f"tests.user_algorithms.freezing:{name}", horizon="1h")
    first, second = (tmp_path / "starts").read_text().split()
    assert first == second
    assert (worked >= FREEZE_S) == is_in_row


@parametrize("clock", ["virtual"], nightly=["wall"])
def test_each_copy_of_a_broadcast_leaves_when_it_is_written(clock):
    (scenario,) = plan(f"{COSTLY}:Announcing", nodes=16, clock=clock, delta="10s")
    with LauncherClient((scenario.algorithm,)) as launcher:
        row, events = run_real(launcher, scenario)
    left = {it.peer: it.time + it.work for it in events if it.what == "send"}
    hops = [it.time - left[it.node] for it in events if it.what == "receive"]
    assert len(set(left.values())) == len(hops) == 15
    assert min(hops) >= LINK_S * 1e9
    assert row.max_hop_s == pytest.approx(max(hops) / 1e9)


def test_a_sender_that_writes_for_longer_than_delta_is_not_timely():
    """Its timers run meanwhile, so a synchronous algorithm must not be blamed for a late answer."""
    (scenario,) = plan("bully", nodes=16)
    with LauncherClient(("bully",), fixed_cost_ns=100_000) as launcher:
        execution = launcher.run(scenario)
    assert execution.slowest_hop >= execution.max_hop + 14 * 100_000


@pytest.mark.skipif(not IS_LINUX, reason="macOS maps more than any such limit")
@parametrize(("nodes", "code"), [(800, 2)], nightly=[(128, 0)])
def test_a_limit_on_the_address_space_is_kept_or_refuses_the_run(nodes, code, tmp_path):
    words = f"run --profile default -a chang_roberts -n {nodes} -f none -t 1 --no-report -o {tmp_path}/run"
    command = f"ulimit -v 1000000 && exec {sys.executable} -m bench {words}"
    done = subprocess.run(["sh", "-c", command], cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == code, done.stderr
    assert ("ulimit -v" in done.stderr) == (code == 2)
    assert (tmp_path / "run").exists() == (code == 0)
