"""Runs on a Dask cluster: the same bytes as on one machine, whatever dies; and what is refused in one line."""

import ctypes
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
from collections import defaultdict
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from itertools import pairwise
from multiprocessing import get_context
from pathlib import Path

import psutil
import pytest

from bench.engines.base.run_on_dask import Cluster
from bench.errors import BadInputError, HarnessError
from bench.services.infra.netns import OUTSIDE, VirtualNetwork
from tests import ROOT
from tests.helpers.commands import COMMAND, bench
from tests.helpers.dask_cluster import AS_HOST, Machines, start
from tests.helpers.projects import CALLER, write_files
from tests.helpers.run_rows import rows
from tests.helpers.waiting import wait_until

distributed = pytest.importorskip("distributed", reason="pip install 'election-bench[cluster]'")
CLONE_NEWUTS = 0x04000000  # a host name of its own
libc = ctypes.CDLL(None)
RUN = ("run", "--profile", "pipes")
GRID = (*RUN, "-a", "chang_roberts,bully", "-n", "8,24", "-t", "150", "-e", "simulate", "--no-report", "--json")
ROWS = 1200
RESULTS = ("trials.csv", "kinds.csv")


@pytest.fixture
def machines(tmp_path: Path) -> Iterator[Machines]:
    with ExitStack() as stack:
        yield Machines(stack, tmp_path)


@pytest.fixture(scope="module")
def alone(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The run without a cluster."""
    folder = tmp_path_factory.mktemp("alone") / "run"
    bench(*GRID, "-o", str(folder))
    return folder


def read(folder: Path) -> list[bytes]:
    """The rows of a run, and the events that it kept."""
    return [(folder / name).read_bytes() for name in RESULTS] + [
        path.read_bytes() for path in sorted((folder / "events").iterdir())
    ]


def kill_during(process: subprocess.Popen[bytes], out: Path, address: str) -> subprocess.Popen[str]:
    """Begin a run on a cluster, and kill a process of it after some rows; returns the run."""
    words = (*COMMAND, *GRID, "-o", str(out), "--cluster", address)
    run = subprocess.Popen(words, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    assert run.stdout is not None
    for _ in range(200):
        assert run.stdout.readline()
    process.send_signal(signal.SIGKILL)
    assert process.wait() == -signal.SIGKILL
    return run


def test_a_killed_worker_changes_no_byte(machines: Machines, alone: Path, tmp_path: Path) -> None:
    first = machines.add_worker("first")
    machines.add_worker("second")
    run = kill_during(first, tmp_path / "run", machines.address)
    _, said = run.communicate(timeout=60)
    assert run.returncode == 0, said
    assert read(tmp_path / "run") == read(alone)


def test_without_its_scheduler_a_run_keeps_its_rows_and_can_be_finished_here(
    machines: Machines, alone: Path, tmp_path: Path
) -> None:
    machines.add_worker("worker")
    out = tmp_path / "run"
    run = kill_during(machines.scheduler, out, machines.address)
    _, said = run.communicate(timeout=60)
    assert run.returncode == 3
    assert "the Dask scheduler is gone" in said.splitlines()[-1]
    kept = (out / "trials.csv").read_bytes()
    assert 200 < kept.count(b"\n") < ROWS
    assert (alone / "trials.csv").read_bytes().startswith(kept)
    bench("run", "--resume", "--no-report", "-o", str(out))
    assert read(out) == read(alone)


def test_what_a_cluster_cannot_do_is_refused_in_one_line(machines: Machines, tmp_path: Path) -> None:
    out = tmp_path / "run"

    def refuse(*words: str) -> str:
        done = bench(*(words or GRID), "--cluster", machines.address, "-o", str(out), code=2)
        assert not out.exists()
        (line,) = done.stderr.splitlines()
        return line

    with ExitStack() as stack:
        stack.enter_context(start(tmp_path / "threads", "worker", machines.address, "--no-nanny", "--nthreads", "2"))
        assert "has several threads, which share the GIL" in refuse()
    other = tmp_path / "other"
    for part in ("algorithms", "bench"):
        shutil.copytree(ROOT / part, other / part, ignore=shutil.ignore_patterns("__pycache__"))
    (other / "bench" / "_support" / "host" / "info.py").write_text(
        "# changed\n" + (ROOT / "bench" / "_support" / "host" / "info.py").read_text()
    )
    machines.add_worker("old", source=other / "bench" / "package")
    assert "has another version; install the same version there" in refuse()
    assert "etcd runs on this machine alone" in refuse("run", "-a", "etcd", "-n", "3", "-f", "none")


def test_a_file_of_the_user_reaches_the_workers_and_so_does_its_next_version(
    machines: Machines, tmp_path: Path
) -> None:
    machines.add_worker("worker")
    home = tmp_path / "home"
    home.mkdir()
    text, warned = (ROOT / "algorithms" / "ring" / "chang_roberts.py").read_text(), list[bool]()

    def count(name: str) -> int:
        words = (*RUN, "-a", "mine.py:ChangRoberts", "-n", "5", "-f", "none", "-t", "1", "-e", "simulate", "--json")
        done = bench(*words, "--no-report", "-o", name, "--cluster", machines.address, cwd=home)
        warned.append("sets of strings in another order" in done.stderr)
        return int(json.loads(done.stdout)["messages"])

    (home / "helper.py").write_text("TIMES = 1")
    sends = "            self.send(NEXT, Election(self.id))\n"
    twice = f"            for _ in range(helper.TIMES):\n    {sends}"
    (home / "mine.py").write_text(f"import helper\n{text.replace(sends, twice)}")
    before = count("first")
    (home / "helper.py").write_text("TIMES = 2")
    assert count("second") > before
    machines.add_worker("other", hashes="1")
    while not warned[-1]:  # until the scheduler knows it
        count(f"run-{len(warned)}")
    assert not any(warned[:2])


def test_a_package_and_another_checkout_of_it_reach_the_workers(machines: Machines, tmp_path: Path) -> None:
    machines.add_worker("worker")
    caller = CALLER.format("from proj.common import copies")
    words = (*RUN, "-a", "../old/proj/call.py,proj.call:Caller", "-n", "2", "-f", "none", "-t", "1", "-e", "simulate")
    for now in (2, 30):
        for checkout, copies in (("old", 1), ("new", now)):
            common = f"def copies(): return {copies}"
            write_files(tmp_path / checkout, {"proj/call.py": caller, "proj/common.py": common})
        done = bench(*words, "--json", "--no-report", "--cluster", machines.address, cwd=tmp_path / "new")
        assert [json.loads(line)["messages"] for line in done.stdout.splitlines()] == [2, 2 * now]


def test_the_printed_command_starts_workers_with_our_hash_seed_and_no_open_port(
    machines: Machines, tmp_path: Path
) -> None:
    (tmp_path / "mine.py").write_text((ROOT / "algorithms" / "ring" / "chang_roberts.py").read_text())
    words = (*RUN, "-a", "mine.py", "-n", "3", "-f", "none", "-t", "1", "-e", "simulate", "--no-report")
    wrong = machines.add_worker("wrong", hashes="1")
    said = bench(*words, "--cluster", machines.address, cwd=tmp_path).stderr
    (command,) = re.findall(r"every interface\): (.*)", said)
    command += " --host 127.0.0.1"
    wrong.kill()
    # The files of a wheel, which has the other packages below `election_bench`
    site = tmp_path / "site"
    package = shutil.copytree(ROOT / "bench" / "package" / "election_bench", site / "election_bench")
    for part in ("algorithms", "bench"):
        shutil.copytree(ROOT / part, package / part, ignore=shutil.ignore_patterns("__pycache__", "package"))
    path = f"{Path(sys.executable).parent}:{os.environ['PATH']}"
    environment = os.environ | {"PATH": path, "PYTHONPATH": str(site)}
    nannies = subprocess.Popen(
        command, shell=True, cwd=site, env=environment, stdout=subprocess.PIPE, start_new_session=True
    )
    try:
        assert "another order" not in bench(*words, "--cluster", machines.address, cwd=tmp_path).stderr
        with distributed.Client(machines.address) as client:
            assert set(client.run(eval, "__import__('sys').flags.hash_randomization").values()) == {0}
        family = [psutil.Process(nannies.pid), *psutil.Process(nannies.pid).children(recursive=True)]
        sockets = [one for process in family for one in process.net_connections()]
        assert {one.laddr.ip for one in sockets if one.status == psutil.CONN_LISTEN} == {"127.0.0.1"}
    finally:
        # SIGKILL would also end the resource tracker, which removes the semaphores of the nannies
        os.killpg(nannies.pid, signal.SIGTERM)
        nannies.communicate(timeout=300)  # the pipe closes when the last process of the group has ended


NOTING = """
import os, sys, time
from algorithms.ring.chang_roberts import ChangRoberts

class Noting(ChangRoberts):
    def on_start(self):
        with open({path!r}, "a") as file:
            if "start_launcher" in str(sys.orig_argv):  # and not where a trial is simulated again
                print(os.uname().nodename, os.getppid(), time.monotonic_ns(), file=file)
        super().on_start()
"""  # the parent of a node is the launcher, and each group of trials has its own


def run_on_two_hosts(folder: Path) -> None:
    """A run on real processes, on two machines made of namespaces."""
    switch, port = VirtualNetwork(2), 8786
    (folder / "noting.py").write_text(NOTING.format(path=str(folder / "notes")))
    with ExitStack() as stack:
        stack.enter_context(start(folder / "scheduler", "scheduler", "--port", str(port)))
        address = f"tcp://{switch.host(OUTSIDE)}:{port}"
        for host in range(2):

            def enter(host: int = host) -> None:
                switch.enter(host)
                assert libc.unshare(CLONE_NEWUTS) == 0
                socket.sethostname(f"host{host}")

            words = ("worker", address, "--no-nanny", "--nthreads", "1", "--resources", "host=1")
            stack.enter_context(start(folder / f"host{host}", *words, before=enter))
        with distributed.Client(address) as client:
            client.wait_for_workers(2, timeout=60)
        grid = ("-a", "noting.py:Noting", "-n", "4,6,8,10", "-f", "none,leader-crash", "-t", "40", "--no-report")
        bench(*RUN, *grid, "-o", "run", "--cluster", address, cwd=folder)


def call_home(port: int) -> int:
    """Say that this worker has begun, and end if it is told to."""
    with socket.create_connection(("127.0.0.1", port)) as caller:
        return int(caller.recv(9))


def test_a_machine_that_is_lost_while_all_are_asked_has_no_result(
    machines: Machines, monkeypatch: pytest.MonkeyPatch
) -> None:
    from bench.engines.base.run_on_dask import Cluster

    find_hosts = Cluster.list_hosts
    monkeypatch.setattr(Cluster, "list_hosts", lambda cluster: list(cluster.list_workers()))  # both are on this machine
    lost, _ = (machines.add_worker(name, "--resources", "host=1") for name in ("lost", "kept"))
    with socket.create_server(("127.0.0.1", 0)) as home, ThreadPoolExecutor() as pool:
        cluster = Cluster(machines.address, ())
        cluster.client.wait_for_workers(2)
        with pytest.raises(BadInputError, match="one worker on each machine"):
            find_hosts(cluster)
        asked = pool.submit(cluster.run_on_each_host, call_home, home.getsockname()[1])
        calls = [home.accept()[0] for _ in range(2)]
        lost.kill()
        for call in calls:
            with call, suppress(OSError):
                call.sendall(b"1")
        assert asked.result(60) == [1]


def test_real_processes_run_on_two_hosts_one_trial_at_a_time_on_each(tmp_path: Path) -> None:
    if not VirtualNetwork.is_allowed() or os.geteuid():
        pytest.skip("needs root and network namespaces")
    process = get_context("spawn").Process(target=run_on_two_hosts, args=(tmp_path,))
    process.start()
    process.join()
    assert process.exitcode == 0
    found = rows(tmp_path / "run")
    assert [int(row["trial"]) for row in found] == list(range(320))
    homes = defaultdict(set)
    for row in found:
        homes[row["n"], row["fault"]].add(row["host"])
    assert all(len(hosts) == 1 for hosts in homes.values()), "what is compared runs on one host"
    assert set().union(*homes.values()) == {"host0", "host1"}
    manifest = json.loads((tmp_path / "run" / "manifest.json").read_text())
    assert all({"4", "6", "8", "10"} == host["calibration"].keys() for host in manifest["hosts"].values())
    notes = defaultdict[tuple[str, str], list[int]](list)
    for line in (tmp_path / "notes").read_text().splitlines():
        host, parent, at = line.split()
        notes[host, parent].append(int(at))
    spans = sorted((host, min(times), max(times)) for (host, _), times in notes.items())
    assert all(a[2] < b[1] for a, b in pairwise(spans) if a[0] == b[0]), "never two groups at once on one host"
    assert any(a[1] < b[2] and b[1] < a[2] for a in spans for b in spans if a[0] < b[0]), "but both hosts at once"


def test_the_error_of_a_task_is_not_called_a_lost_scheduler(machines: Machines) -> None:
    machines.add_worker("worker")
    cluster = Cluster(machines.address, ())
    with cluster.client, pytest.raises(HarnessError, match=r"a task on the cluster failed: .*gone.csv"):
        list(cluster.map_in_order(os.stat, ["gone.csv"]))


@pytest.mark.parametrize("is_replaced", [True, False], ids=["replaced", "resumed"])
@pytest.mark.parametrize("engine", ["simulate", "processes"])
def test_a_run_says_that_its_last_worker_is_lost(machines: Machines, tmp_path: Path, engine, is_replaced) -> None:
    worker = machines.add_worker("lost", "--host", "127.0.0.1", *AS_HOST)
    if engine == "processes":
        machines.add_worker("no host", "--host", "127.0.0.1")
    out = tmp_path / "run"
    said = tmp_path / "said"
    grid = ("-a", "chang_roberts", "-n", "2,3,4,5,6,7,8,9", "-f", "none,leader-crash", "-t", "25", "-e", engine)
    words = (*COMMAND, *RUN, *grid, "--no-report", "--json", "-o", str(out), "--cluster", machines.address)
    # The rows do not fit into the pipe, so the run cannot finish before they are read
    with said.open("w") as errors, ThreadPoolExecutor() as pool:
        run = subprocess.Popen(words, cwd=ROOT, stdout=subprocess.PIPE, stderr=errors)
        try:
            assert run.stdout.readline()
            worker.kill()
            ended = pool.submit(run.communicate)
            wait_until(lambda: "no worker is left" in said.read_text(), "the warning")
            kept = rows(out)
            if is_replaced:
                machines.add_worker("new", "--host", "127.0.0.1", *AS_HOST)
            else:
                run.terminate()
            wait_until(ended.done, "the run", 300)
        finally:
            run.kill()
    assert run.returncode == (0 if is_replaced else 130), said.read_text()
    if not is_replaced:
        assert "resume with" in said.read_text()
        bench("run", "--resume", "--no-report", "-o", str(out))
    assert 0 < len(kept) < len(rows(out)) == 400
    assert rows(out)[: len(kept)] == kept
