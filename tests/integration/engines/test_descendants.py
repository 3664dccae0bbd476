"""What a handler starts ends with its node and with the run, however they end. Nothing else does."""

import os
import pty
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path
from unittest.mock import Mock

import psutil
import pytest

from bench._support.host import marks
from bench._support.host.worker_pool import map_in_order
from bench.engines.processes.launcher_client import LauncherClient
from bench.errors import HarnessError
from tests import ROOT
from tests.helpers import parents
from tests.helpers.commands import COMMAND
from tests.helpers.dask_cluster import AS_HOST, Machines, await_workers
from tests.helpers.host_trials import open_pool
from tests.helpers.needs import need_linux
from tests.helpers.nightly import parametrize
from tests.helpers.process_trials import scene
from tests.helpers.virtual_trials import STEP_NS, plan
from tests.helpers.waiting import is_running, wait_until

PARENTS = "tests.helpers.parents"
RUN = "run -n 3 -f none -t 1 --no-report -o run"
# Programs that hang once children were started, by the process that starts them
HANGING = {
    "node": (
        *(sys.executable, "-c"),
        f"""
from bench.engines.processes.launcher_client import LauncherClient
from tests.helpers.process_trials import scene
with LauncherClient(("{PARENTS}:Hanging",)) as client:
    client.run(scene("{PARENTS}:Hanging", "none", n=2))
""",
    ),
    "worker": (
        *(sys.executable, "-c"),
        f"""
from bench._support.host.worker_pool import map_in_order
list(map_in_order(exec, ["import time, {PARENTS} as it; it.start_children(); time.sleep(1000)"]))
""",
    ),
    "command": (*COMMAND, *["trace", "-e", "simulate", "-n", "2", "-a", "parents.py:Hanging"]),
}
ENDINGS = {
    "Ctrl-C": lambda pid: os.killpg(pid, signal.SIGINT),
    "SIGTERM": lambda pid: os.kill(pid, signal.SIGTERM),
    "SIGKILL": lambda pid: os.kill(pid, signal.SIGKILL),
    "SIGKILL of the group": lambda pid: os.killpg(pid, signal.SIGKILL),
}


class Family:
    """The processes that a test has started, which all inherit its variable `FAMILY`."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        folder.mkdir()

    def list_all(self) -> list[psutil.Process]:
        found = psutil.process_iter(["environ"])
        return [it for it in found if (it.info["environ"] or {}).get("FAMILY") == str(self.folder)]

    def list_parents(self) -> list[int]:
        """Return the pids of the processes whose handlers have started their children."""
        return [int(note.parent.name) for note in self.folder.glob("*/started")]

    def list_descendants(self, parent: int) -> list[psutil.Process]:
        return [it for it in psutil.process_iter(["cwd"]) if it.info["cwd"] == str(self.folder / str(parent))]

    def await_end(self) -> None:
        assert self.list_parents()
        wait_until(lambda: not self.list_all(), "the end of all processes")

    def close(self) -> None:
        for process in self.list_all():
            with suppress(psutil.NoSuchProcess):
                process.kill()


@pytest.fixture
def family(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Family]:
    need_linux()
    with closing(Family(tmp_path / "family")) as family:
        monkeypatch.setenv("FAMILY", str(family.folder))
        monkeypatch.setenv("WAYS", "child orphan session daemon executor-fork pool-fork")
        yield family


@contextmanager
def started(folder: Path, *command: str, **variables: str) -> Iterator[subprocess.Popen[str]]:
    """Start a command in its own process group, with its output in a pipe."""
    shutil.copy(parents.__file__, folder)
    with subprocess.Popen(
        command,
        cwd=folder,
        env=os.environ | {"PYTHONPATH": str(ROOT)} | variables,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        process_group=0,
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),
    ) as process:
        try:
            yield process
        finally:
            process.kill()


def read_to_end(process: subprocess.Popen[str]) -> str:
    """Return the output, which ends only when no descendant holds the pipe, as for `run | tee`."""
    output, _ = process.communicate(timeout=300)
    return output


def run_python(folder: Path, script: str, **variables: str) -> None:
    with started(folder, sys.executable, "-c", script, **variables) as process:
        output = read_to_end(process)
    assert process.returncode == 0, output


# -- the end of a run ----------------------------------------------------------------------------------------------


@parametrize(
    "words",
    [f"{RUN} -e processes"],
    nightly=[
        f"{RUN} -e simulate",
        "verify -n 2 --timelines 0",
        "trace -n 3 -e simulate",
        "trace -n 3 -e processes",
        "regress --update",
    ],
)
def test_nothing_outlives_a_command(family: Family, tmp_path: Path, words: str) -> None:
    with started(tmp_path, *COMMAND, *words.split(), "-a", "parents.py:Parent") as process:
        output = read_to_end(process)
    assert (process.returncode, "Traceback" in output) == (0, False), output
    family.await_end()


@parametrize(
    ("place", "ending"),
    [(place, "SIGKILL of the group") for place in HANGING] + [("command", "Ctrl-C")],
    nightly=[(place, ending) for place in HANGING for ending in ENDINGS],
)
def test_nothing_outlives_a_signal(family: Family, tmp_path: Path, place: str, ending: str) -> None:
    with started(tmp_path, *HANGING[place]) as process:
        wait_until(family.list_parents, "the children")
        ENDINGS[ending](process.pid)
        read_to_end(process)
    family.await_end()


def test_nothing_outlives_a_killed_launcher(family: Family) -> None:
    name = f"{PARENTS}:Parent"
    with LauncherClient((name,), STEP_NS) as client:
        client.run(plan(name)[0])
        os.kill(client.launcher, signal.SIGKILL)
    family.await_end()


@pytest.mark.nightly
@pytest.mark.parametrize("victim", ["controller", "agent", "Dask worker"])
def test_nothing_outlives_a_run_on_hosts(family: Family, tmp_path: Path, victim: str) -> None:
    pytest.importorskip("distributed", reason="pip install 'election-bench[cluster]'")
    hosts = ("127.0.0.1", "127.0.0.2")
    name = f"{PARENTS}:Parent"
    with ExitStack() as stack:
        machines = Machines(stack, tmp_path)
        for host in hosts:
            machines.add_worker(host, "--host", host, *AS_HOST)
        await_workers(tmp_path, hosts)
        with open_pool(machines.address, name) as pool:
            pool.observe(scene(name, "none", 3))
            node = family.list_parents()[0]
            if victim != "controller":
                (agent, worker, *_) = psutil.Process(node).parents()
                (agent if victim == "agent" else worker).kill()
        wait_until(lambda: not family.list_descendants(node), "the end of the descendants")


def start_children_and_die(_task: int) -> None:
    parents.start_children()
    os.kill(os.getpid(), signal.SIGKILL)


def test_the_children_of_a_killed_worker_neither_hide_its_death_nor_outlive_it(
    family: Family, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("bench._support.host.worker_pool.MAX_BATCH_ATTEMPTS", 1)
    with pytest.raises(HarnessError, match="killed again and again"):
        list(map_in_order(start_children_and_die, [0]))
    family.await_end()


def test_without_linux_nothing_outlives_that_stays_in_its_process_group(family: Family, tmp_path: Path) -> None:
    path = os.pathsep.join([str(ROOT / "tests" / "helpers" / "macos"), str(ROOT)])
    with started(tmp_path, *HANGING["worker"], PYTHONPATH=path, WAYS="child orphan pool-fork") as process:
        wait_until(family.list_parents, "the children")
        process.kill()
        read_to_end(process)
    family.await_end()


# -- the end of a node ---------------------------------------------------------------------------------------------


@parametrize(
    ("fault", "ways"),
    [("leader-crash", "child orphan session daemon")],
    nightly=[("leader-crash", " ".join(parents.STARTS)), ("winner-crash", "child daemon")],
)
def test_a_crash_kills_the_descendants_of_that_node_alone(
    family: Family, monkeypatch: pytest.MonkeyPatch, fault: str, ways: str
) -> None:
    monkeypatch.setenv("WAYS", ways)
    name = f"{PARENTS}:ParentBully"
    with LauncherClient((name,), STEP_NS) as client:
        client.run(plan(name, nodes=3)[0])
        descendants = {node: family.list_descendants(node) for node in family.list_parents()}
        assert [len(it) >= len(ways.split()) for it in descendants.values()] == [True] * 3

        client.run(plan(name, faults=fault, nodes=3)[0])
        (crashed,) = [node for node in descendants if not psutil.pid_exists(node)]
        killed = descendants.pop(crashed)
        wait_until(lambda: not any(map(is_running, killed)), "the end of the crashed node's descendants")
        assert all(is_running(it) for kept in descendants.values() for it in kept)

        def are_reaped() -> bool:
            client.run(plan(name, nodes=3)[0])
            return not any(it.is_running() for it in killed)

        wait_until(are_reaped, "a trial that leaves no zombie")
    family.await_end()


@parametrize(("kind", "error"), [("Raising", "planted")], nightly=[("Hanging", "has been handling")])
def test_a_handler_that_fails_loses_its_descendants(family: Family, kind: str, error: str) -> None:
    name = f"{PARENTS}:{kind}"
    with LauncherClient((name,), STEP_NS) as client:
        client.begin(plan(name)[0])
        assert error in client.receive().error
        (node,) = family.list_parents()
        wait_until(lambda: not family.list_descendants(node), "the end of the descendants")


def test_a_new_cluster_ends_the_descendants_of_the_last(family: Family) -> None:
    name = f"{PARENTS}:Parent"
    with LauncherClient((name,), STEP_NS) as client:
        client.run(plan(name)[0])
        (node,) = family.list_parents()
        assert family.list_descendants(node)
        client.open(2)
        wait_until(lambda: not family.list_descendants(node), "the end of the descendants")


# -- what must stay ------------------------------------------------------------------------------------------------

CALLER = """
import os, subprocess, threading, time
from unittest.mock import MagicMock
import election_bench, psutil

own = [subprocess.Popen(["sleep", "1000"])]
def start_meanwhile():
    while not os.listdir(os.environ["FAMILY"]):
        time.sleep(0.01)
    own.append(subprocess.Popen(["sleep", "1000"]))
thread = threading.Thread(target=start_meanwhile, daemon=True)
thread.start()
election_bench.{call}
thread.join()
assert str(os.getpid()) not in os.listdir(os.environ["FAMILY"]), "a handler ran in this process"
assert set(it.pid for it in psutil.Process().children()) == set(it.pid for it in own)
assert [it.poll() for it in own] == [None, None]
for it in own:
    it.kill()
"""
CELL = "nodes=3, faults='none', trials=1"


@parametrize(
    "call",
    [f"run(algorithms='parents.py:Parent', out='run', ids='worst', {CELL})"],
    nightly=[
        f"run(algorithms='parents.py:Parent', out='run', engine='simulate', {CELL})",
        f"run(algorithms='parents.py:Parent', out='run', profile='pipes', project=True, {CELL})",
        f"benchmark_election(MagicMock(), 'parents.py:Parent', {CELL})",
    ],
)
def test_a_call_from_python_spares_the_callers_own_children(family: Family, tmp_path: Path, call: str) -> None:
    run_python(tmp_path, CALLER.format(call=call))
    family.await_end()


def test_no_limit_is_set_to_a_negative_number(monkeypatch: pytest.MonkeyPatch) -> None:
    """Python 3.15 deprecates that, and reports no limit as a positive number."""
    need_linux()
    unlimited = 2**64 - 1
    prlimit = Mock(return_value=(marks.make_family(), unlimited))
    monkeypatch.setattr("resource.prlimit", prlimit)
    marks.set_mark(marks.UNMARKED)
    prlimit.assert_called_with(0, marks.RLIMIT_LOCKS, (unlimited, unlimited))


@parametrize(
    ("limit", "algorithm", "warnings"), [("100", "lcr.py", 1)], nightly=[("100", "ring", 0), ("unlimited", "lcr.py", 0)]
)
def test_a_limit_that_turns_the_guard_off_is_named(tmp_path: Path, limit: str, algorithm: str, warnings: int) -> None:
    need_linux()
    shutil.copy(ROOT / "bench/docs/programs/lcr.py", tmp_path)
    limited = ("bash", "-c", f'ulimit -x {limit}; exec "$@"', "bash")
    with started(tmp_path, *limited, *COMMAND, *RUN.split(), "-a", algorithm) as process:
        output = read_to_end(process)
    assert process.returncode == 0, output
    assert output.count("(ulimit -Hx) is") == warnings


def test_the_browser_outlives_the_command(family: Family, tmp_path: Path) -> None:
    script = """
import sys
from unittest.mock import Mock
from bench._support.host.guard import guard_command
from bench.live.main import open_page
with guard_command():
    open_page(Mock(single_use_address=str))
    sys.exit(0)
"""
    run_python(tmp_path, script, DISPLAY="", BROWSER="sh -c 'sleep 1000 >/dev/null 2>&1 &' %s")
    wait_until(lambda: [it.name() for it in family.list_all()] == ["sleep"], "the browser alone")


def test_ctrl_z_suspends_the_nodes_and_their_children(family: Family, tmp_path: Path) -> None:
    script = tmp_path / "idle.py"
    script.write_text(f"""
from bench.engines.processes.launcher_client import LauncherClient
from tests.helpers.virtual_trials import STEP_NS, plan
with LauncherClient(("{PARENTS}:Parent",), STEP_NS) as client:
    client.run(plan("{PARENTS}:Parent")[0])
    input()
""")
    terminal, its_end = pty.openpty()
    with subprocess.Popen(
        ["sh", "-i"],
        cwd=tmp_path,
        env=os.environ | {"PYTHONPATH": str(ROOT), "WAYS": "child"},
        preexec_fn=lambda: os.login_tty(its_end),
    ) as shell:
        try:
            os.write(terminal, f"'{sys.executable}' idle.py\n".encode())
            (node,) = wait_until(family.list_parents, "the children")
            processes = [*psutil.Process(node).parent().children(), *family.list_descendants(node)]

            def list_stopped() -> list[bool]:
                return [it.status() == psutil.STATUS_STOPPED for it in processes]

            os.write(terminal, b"\x1a")
            wait_until(lambda: all(list_stopped()), "the suspension")
            os.write(terminal, b"fg\n")
            wait_until(lambda: not any(list_stopped()), "the resumption")
            os.write(terminal, b"\nexit\n")
            family.await_end()
        finally:
            shell.kill()
            os.close(terminal)
            os.close(its_end)


def test_a_killed_pool_leaves_no_semaphore(family: Family, tmp_path: Path) -> None:
    with started(tmp_path, *COMMAND, *RUN.split(), "-a", "parents.py:Parent", WAYS="semaphore") as process:
        read_to_end(process)
    family.await_end()
    names = [note.read_text() for note in family.folder.glob("*/semaphore")]
    assert names
    assert not [name for name in names if Path("/dev/shm", f"sem.{name}").exists()]
