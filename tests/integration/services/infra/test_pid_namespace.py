"""Programs as process 1: what Linux treats unlike others, and what a program sees there."""

import os
import signal
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from bench.services.infra.pid_namespace import spawn_as_init
from bench.services.infra.process_groups import reserve_ports, spawn
from bench.services.model import wait_until
from bench.services.probe.fault_names import UPDATE
from bench.services.probe.leader_faults import ProbeControl, run_fault_on
from bench.services.probe.main import fall_back_to_service
from bench.services.workload.program_replicas import Replicas
from bench.services.workload.program_spec import Program
from bench.trial.faults.plan import NodeAt
from tests.helpers.needs import need_containers

ALARM = "import signal, time; signal.setitimer(signal.ITIMER_REAL, 0.01); time.sleep(0.2)"


@pytest.fixture(autouse=True)
def _needs_containers() -> None:
    need_containers()


def wait_for_end(pid: int) -> int:
    """The exit code of a child, or minus the signal that ended it."""
    return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])


def test_linux_drops_an_alarm_without_a_handler_to_process_1(tmp_path: Path) -> None:
    command = [sys.executable, "-c", ALARM]
    assert wait_for_end(spawn(command)) == -signal.SIGALRM
    assert wait_for_end(spawn_as_init(command, "copy-1", tmp_path, lambda: None)) == 0


def test_a_program_sees_a_machine_of_its_own(tmp_path: Path) -> None:
    seen = tmp_path / "seen"
    look = "import os, socket, sys; ids = [name for name in os.listdir('/proc') if name.isdigit()]\n"
    look += "name = socket.gethostname(); print(os.getpid(), ids, name, socket.gethostbyname(name), os.geteuid())"
    with seen.open("w") as file:
        assert (
            wait_for_end(spawn_as_init([sys.executable, "-c", look], "copy-7", tmp_path, lambda: None, stdout=file))
            == 0
        )
    assert seen.read_text() == f"1 ['1'] copy-7 127.0.0.1 {os.geteuid()}\n"


def test_a_program_that_does_not_start_says_why(tmp_path: Path) -> None:
    with pytest.raises(FileNotFoundError):
        spawn_as_init(["./nothing"], "copy-1", tmp_path, lambda: None)


@contextmanager
def run_copy(folder: Path, contained: bool, *command: str, leads: str = "ready", n: int = 1) -> Iterator[Replicas]:
    """One copy of a program, or more."""
    program = Program(command=command, leads=leads, environment=dict(os.environ), contained=contained)
    copies = Replicas(program, n, (), folder)
    try:
        yield copies
    finally:
        copies.close()


@pytest.mark.parametrize("contained", [True, False])
def test_a_container_gets_sigterm_for_process_1_alone_and_ends_with_it(contained: bool, tmp_path: Path) -> None:
    heard = tmp_path / "heard"
    script = f"""
        (trap 'touch {heard}; exit' TERM; while :; do sleep 0.02; done) &
        trap 'sleep 0.2; exit' TERM
        echo ready
        wait"""
    with run_copy(tmp_path, contained, "sh", "-c", script) as copies:
        assert wait_until(lambda: bool(copies.poll_leaders()), 10)
        copies.leave(0)
        assert wait_until(lambda: copies.has_exited(0), 10)
        assert copies.leftover_processes(0) == set()
        assert heard.exists() != contained


def test_killed_replicas_leave_only_the_shared_memory_that_was_there(tmp_path: Path) -> None:
    old, new = (Path(f"/dev/shm/election-bench-{os.getpid()}-{age}") for age in ("old", "new"))
    old.touch()
    maps = """
import mmap, sys, time
files = [open(name, "w+b") for name in sys.argv[1:]]
kept = [mmap.mmap(file.fileno(), file.truncate(1)) for file in files]
print("ready")
time.sleep(99)"""
    with run_copy(tmp_path, True, sys.executable, "-c", maps, str(old), str(new)) as copies:
        assert wait_until(lambda: bool(copies.poll_leaders()), 10)
    assert not new.exists()
    old.unlink()


def test_a_program_that_does_not_handle_sigterm_is_killed_at_once(tmp_path: Path) -> None:
    with run_copy(tmp_path, True, "sh", "-c", "echo ready; sleep 9") as copies:
        assert wait_until(lambda: bool(copies.poll_leaders()), 10)
        copies.leave(0)
        assert copies.ignores_sigterm
        assert copies.pids == {}


def test_a_program_that_blocks_all_signals_while_it_forks_has_no_handler(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("bench.services.workload.program_replicas.SIGTERM_REACTION_TIME", 60)
    forks = """
import signal, sys, time
signal.pthread_sigmask(signal.SIG_SETMASK, signal.valid_signals())
print("ready", flush=True)
time.sleep(0.3)
signal.pthread_sigmask(signal.SIG_SETMASK, [])
time.sleep(99)"""
    with run_copy(tmp_path, True, sys.executable, "-c", forks) as copies:
        assert wait_until(lambda: bool(copies.poll_leaders()), 10)
        assert copies.drops_sigterm(0)


def test_a_copy_that_has_just_started_may_still_come_to_handle_sigterm(tmp_path: Path) -> None:
    with run_copy(tmp_path, True, "sh", "-c", "sleep 0.2; trap exit TERM; sleep 9 & wait") as copies:
        copies.leave(0)
        assert not copies.ignores_sigterm
        assert wait_until(lambda: copies.has_exited(0), 10)


def test_where_containers_are_forbidden_copies_run_as_services_and_one_line_says_so(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr("bench.services.infra.pid_namespace.is_allowed", lambda: False)
    assert not fall_back_to_service(Program(command=["true"], contained=True)).contained
    (line,) = capsys.readouterr().out.splitlines()
    assert line.startswith("This machine forbids containers")
    assert line.endswith("or write --as service")


@pytest.mark.parametrize("chosen", [True, False])
def test_a_copy_that_chose_its_port_leaves_none_to_others(chosen: bool, tmp_path: Path) -> None:
    (holder,) = reserve_ports(1)
    port = holder.getsockname()[1] if chosen else 0  # the kernel chooses one
    listen = f"import socket, time; it = socket.create_server(('127.0.0.1', {port})); print('ready'); time.sleep(99)"
    holder.close()
    with run_copy(tmp_path, True, sys.executable, "-c", listen) as copies:
        assert wait_until(lambda: bool(copies.poll_leaders()), 30)
        assert copies.listens_on_fixed_port() == chosen


def test_no_thread_or_socket_outlives_the_copies(tmp_path: Path) -> None:
    before = {*threading.enumerate()}
    send = "import os, socket, time; host, port = os.environ['ELECTION_BENCH_ACT'].split(':')\n"
    send += "while True: socket.socket(type=socket.SOCK_DGRAM).sendto(b'', (host, int(port))); time.sleep(0.02)"
    with run_copy(tmp_path, True, sys.executable, "-c", send, leads="", n=2) as copies:
        assert wait_until(lambda: len(copies.poll_leaders()) == 2, 30)
    assert wait_until(lambda: {*threading.enumerate()} <= before, 30)
    assert [here.fileno() for here in copies.act_sockets] == [-1, -1]
    copies.close()  # once more does no harm


def test_a_copy_that_ends_just_before_an_update_reaches_it_is_replaced_all_the_same(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    begin = ProbeControl.begin

    def begin_late(stage: ProbeControl) -> int:
        """Let the copy end by itself once the stage has seen that it runs."""
        began = begin(stage)
        if not stage.replicas.exits:
            os.kill(stage.replicas.pids[1], signal.SIGKILL)
            assert wait_until(lambda: stage.replicas.has_exited(1), 30)
        return began

    monkeypatch.setattr(ProbeControl, "begin", begin_late)
    script = "trap exit TERM; [ {id} = 1 ] && echo ready; while :; do sleep 0.02; done"
    with run_copy(tmp_path, True, "sh", "-c", script, n=2) as copies:
        finding = run_fault_on(copies, UPDATE, NodeAt(1), timeout=20)
        assert finding is not None
        assert finding.victim == 1
        assert [end.who for end in copies.exits] == [1]
