"""The process engine under strain: many nodes, halts and kills, and nothing left behind."""

import os
import signal
import time
from collections.abc import Iterator, Sequence
from contextlib import suppress
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Any

import msgspec
import psutil
import pytest

from bench._support.host.guard import Guard
from bench.cli import cli
from bench.engines.processes.control.start_launcher import launch
from bench.engines.processes.ipc.launcher_protocol import Open
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.processes.launcher_pool import LauncherPool
from bench.errors import HarnessError
from bench.oracle.theorem_check import compare_with_theory
from bench.trial.faults.parser import parse_joined
from bench.trial.measure_row import make_row
from bench.trial.scenario import Scenario
from tests.helpers.nightly import parametrize
from tests.helpers.process_trials import run_election
from tests.helpers.waiting import wait_until


@parametrize("n", [32], nightly=[128])
def test_everybody_broadcasting_at_once_does_not_deadlock(engine: LauncherClient, n: int) -> None:
    for algorithm in ("bully", "lamport", "randomized"):
        scenario = Scenario(algorithm=algorithm, ids=tuple(range(1, n + 1)), seed=1, delta=2.0, horizon=60)
        execution = engine.run(scenario)
        row, kinds = make_row(execution, scenario, "test", 0, 0, engine.name)
        assert not compare_with_theory(row, kinds, execution, scenario)


def test_a_cluster_leaves_no_process_and_no_descriptor() -> None:
    me = psutil.Process()
    before = me.num_fds(), {child.pid for child in me.children(recursive=True)}
    with LauncherClient(("ring",)) as engine:
        pids = engine.open(16).pids
        assert all(psutil.pid_exists(pid) for pid in pids)
        run_election(engine, "ring", 16)
    wait_until(lambda: not any(map(psutil.pid_exists, pids)), "the nodes to exit")
    assert (me.num_fds(), {child.pid for child in me.children(recursive=True)}) == before


def test_a_launcher_whose_parent_hangs_up_ends_without_a_word(capfd: pytest.CaptureFixture[str]) -> None:
    for read in (False, True):
        descriptor, pid = launch(Guard())
        connection = Connection(descriptor)
        connection.send_bytes(msgspec.msgpack.encode(Open(16, ("ring",))))
        if read:
            connection.recv_bytes()
            connection.send_bytes(msgspec.msgpack.encode(Open(16, ("ring",))))
            # Its answer stays unread, so it gets an error for a connection that it did not close
            assert connection.poll(60)
        connection.close()
        assert os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]) == 0
    assert capfd.readouterr().err == ""


def test_a_launcher_that_is_killed_before_its_answer_gives_a_reason() -> None:
    with LauncherClient(("raft",)) as engine:
        engine.open(4)
        os.kill(engine.launcher, signal.SIGKILL)
        with pytest.raises(HarnessError, match=r"launcher of the node processes ended: \w"):
            engine.receive()


def test_an_engine_whose_launcher_is_killed_says_so() -> None:
    with LauncherClient(("ring",)) as engine:
        pids = engine.open(4).pids
        os.kill(engine.launcher, signal.SIGKILL)
        with pytest.raises(HarnessError, match=r"launcher of the node processes ended: \w"):
            engine.open(4)
    wait_until(lambda: not any(map(psutil.pid_exists, pids)), "the nodes to exit")


def test_what_getrusage_says_of_the_nodes_agrees_with_psutil(engine: LauncherClient) -> None:
    opened = engine.open(4)
    for _ in range(20):
        row = run_election(engine, "lamport", 4)
    assert row.cpu_s is not None
    assert row.ctx_switches is not None
    assert row.max_rss_kb is not None
    assert 0 < row.cpu_s < 1
    nodes = [psutil.Process(pid) for pid in opened.pids]
    assert row.ctx_switches < sum(sum(node.num_ctx_switches()) for node in nodes)
    assert row.max_rss_kb * 1024 == pytest.approx(max(node.memory_info().rss for node in nodes), rel=0.2)


def test_a_trial_during_which_the_run_was_halted_runs_again() -> None:
    """As by Ctrl-Z: all its processes stop and go on later."""
    scenario = Scenario(
        algorithm="bully", ids=(3, 1, 2), seed=1, delta=0.3, horizon=20, faults=parse_joined("leader-crash")
    )
    with LauncherClient(("bully",)) as engine:
        group = [engine.launcher, *engine.open(3).pids]
        engine.begin(scenario)
        wait_until(lambda: not all(map(psutil.pid_exists, group)), "the leader's crash")
        for name in (signal.SIGSTOP, signal.SIGCONT):
            for pid in group:
                with suppress(ProcessLookupError):  # the leader was killed
                    os.kill(pid, name)
            if name == signal.SIGSTOP:
                time.sleep(1.5)
                still_halted = time.monotonic()
        execution = engine.finish()
        since = time.monotonic() - still_halted
    assert (execution.stop, engine.request.scenario) == ("quiescent", scenario)
    assert execution.wall < max(since, 1.5), "it began after the halt, or had ended before"


@pytest.mark.nightly
def test_trials_that_wait_share_their_workers(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    together = list[int]()
    run_concurrently = LauncherPool.run

    def run(pool: LauncherPool, things: Sequence[Scenario], *rest: Any) -> Iterator[Any]:
        together.append(len(things))
        return run_concurrently(pool, things, *rest)

    monkeypatch.setattr(LauncherPool, "run", run)
    words = "run --profile pipes -a bully,raft -n 3 -f none -t 3 --no-report -o"
    with suppress(SystemExit):
        cli.main([*words.split(), str(tmp_path / "run")], standalone_mode=False)
    assert together == [3]


@pytest.mark.nightly
def test_a_log_that_overflows_says_so(engine: LauncherClient) -> None:
    # Its own limit replaces the guard against a storm
    scenario = Scenario(algorithm="tests.helpers.nodes:Pours", ids=(1, 2), seed=1, delta=0.05, horizon=20, limit=10**6)
    row, _ = make_row(engine.run(scenario), scenario, "test", 0, 0, engine.name)
    assert (row.stop, row.log_lost > 0) == ("quiescent", True)
