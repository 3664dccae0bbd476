"""Directories, files, steps, polls and signals of running replicas."""

import os
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from bench.services.probe.leader_faults import explain_no_leader
from bench.services.workload.program_replicas import Replicas
from bench.services.workload.program_spec import Program
from tests.helpers.needs import need_containers
from tests.helpers.waiting import wait_until

Start = Callable[..., Replicas]


@pytest.fixture
def start(tmp_path: Path) -> Iterator[Start]:
    started: list[Replicas] = []

    def run(*command: str, n: int = 2, **keys: Any) -> Replicas:
        program = Program(command=command, environment=dict(os.environ), **keys)
        started.append(Replicas(program, n, (), tmp_path))
        return started[-1]

    yield run
    for replicas in started:
        replicas.close()
        assert not replicas.setup.root.exists()


def test_a_directory_survives_a_restart_and_only_one_step_runs_again(start: Start) -> None:
    replicas = start(
        "sleep",
        "99",
        leads="x",
        files={"conf": "I am {id}"},
        init="test -e {dir}/tried && echo {id} >>{shared}/init || ! touch {dir}/tried",  # fails at first
        after_start="echo started >>{dir}/starts",
    )
    first, second = replicas.setup.directories
    starts = first / "starts"
    wait_until(lambda: starts.exists() and starts.read_text(), "the first start")
    replicas.recover(0)
    wait_until(lambda: starts.read_text().count("started") == 2, "the second start")
    assert (replicas.setup.shared / "init").read_text() == "1\n"
    assert (second / "conf").read_text() == "I am 2"


def test_a_failing_step_is_named(start: Start) -> None:
    replicas = start("sh", "-c", "echo x; exec sleep 99", leads="x", init="echo refused; false")
    wait_until(lambda: replicas.detector.intervals, "a claim")
    assert replicas.poll_leaders() == set()  # so no fault is injected
    wait_until(lambda: replicas.setup.failing, "the first attempt")
    assert explain_no_leader(replicas, 1).startswith("--init: ")
    assert "refused" in explain_no_leader(replicas, 1)


def test_a_line_that_matches_both_patterns_is_named(start: Start) -> None:
    replicas = start("sh", "-c", "echo new leader; exec sleep 99", leads="new leader", stops="leader")
    wait_until(lambda: replicas.outputs[0].ambiguous, "the line")
    assert explain_no_leader(replicas, 1).endswith("narrow --stops: new leader")


def test_a_command_can_be_asked_for_the_term(start: Start) -> None:
    replicas = start("sleep", "99", ask="echo id={id} term=7", leads=r"id=2 term=(?P<term>\d+)")
    assert wait_until(replicas.poll_leaders, "a leader") == {1}
    assert replicas.detector.intervals[0].key == (7, "")


@pytest.mark.parametrize("wait", ["wait()", "it = threading.Thread(target=wait); it.start(); it.join()"])
def test_a_program_may_block_sigterm_and_wait_for_it(start: Start, wait: str) -> None:
    need_containers()
    code = "import signal, threading; signal.pthread_sigmask(signal.SIG_BLOCK, {15})\n"
    code += f"def wait(): print('ready'); signal.sigwait({{15}}); print('got it')\n{wait}"
    replicas = start(sys.executable, "-S", "-c", code, n=1, leads="ready", contained=True)
    wait_until(replicas.poll_leaders, "a leader")
    replicas.leave(0)
    assert not replicas.ignores_sigterm
    wait_until(lambda: replicas.outputs[0].tail() == "got it", "the shutdown")
