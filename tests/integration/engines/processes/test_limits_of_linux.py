"""What differs between Linux machines: how much a pipe holds, the limit on open files, and who may choose a policy."""

import fcntl
import os
import random
import resource
import subprocess
import sys
from pathlib import Path

import psutil
import pytest

from bench.engines.processes.ipc import pipe_frames
from bench.engines.processes.launcher_client import LauncherClient
from bench.errors import HarnessError
from bench.trial.measure_row import make_row
from bench.trial.scenario import Scenario
from tests import ROOT
from tests.helpers.nightly import parametrize

PAGE = os.sysconf("SC_PAGE_SIZE")


def run(code: str) -> str:
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, check=False, text=True, cwd=ROOT)
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.mark.parametrize("size", [PAGE, 1 << 16, 1 << 20])
def test_a_read_ends_with_a_frame_whatever_a_pipe_holds(size: int) -> None:
    reader, writer = os.pipe()
    fcntl.fcntl(writer, fcntl.F_SETPIPE_SZ, size)
    os.set_blocking(writer, False)
    rng, written, read = random.Random(size), list[bytes](), list[bytes]()
    try:
        while True:
            length = rng.choice([40, 48, 53, 700])
            frame = pipe_frames.HEADER.pack(length, 0, *[0] * 9) + rng.randbytes(length - pipe_frames.HEADER.size)
            os.write(writer, frame)
            written.append(frame)
    except BlockingIOError:
        os.close(writer)
    while data := pipe_frames.read_frames(reader):
        while data:
            (length, *_) = pipe_frames.HEADER.unpack_from(data)
            assert pipe_frames.HEADER.size <= length <= len(data)
            read.append(data[:length])
            data = data[length:]
    os.close(reader)
    assert read == written
    assert sum(map(len, written)) > size / 2


@parametrize("size", [PAGE], nightly=[1 << 20])
def test_nodes_understand_each_other_through_pipes_of_any_size(size: int) -> None:
    scenario = Scenario(algorithm="tests.helpers.nodes:Bulky", ids=tuple(range(1, 9)), seed=1, delta=0.5, horizon=60)
    with LauncherClient((scenario.algorithm,)) as engine:
        for pid in engine.open(scenario.n).pids:
            for path in Path(f"/proc/{pid}/fd").iterdir():
                if int(path.name) > 2 and path.readlink().name.startswith("pipe:"):
                    descriptor = os.open(path, os.O_RDONLY | os.O_NONBLOCK)  # the same pipe, opened again
                    fcntl.fcntl(descriptor, fcntl.F_SETPIPE_SZ, size)
                    os.close(descriptor)
        row, _ = make_row(engine.run(scenario), scenario, "", 0, 0, engine.name)
    assert (row.error, row.verdict, row.received, row.unaccounted) == ("", "elected", 56, 0)


def test_a_node_closes_no_more_descriptors_than_are_open_however_high_the_limit() -> None:
    code = """
import os, resource
from contextlib import suppress
from multiprocessing import Pipe
from bench.engines.processes.control.local_nodes import LocalNodes
_, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
for most in (int(open("/proc/sys/fs/nr_open").read()), hard):
    with suppress(ValueError):  # not everybody may raise it
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        break
close = os.closerange
def close_few(low, high):
    assert high < 1000, high
    close(low, high)
os.closerange = close_few
nodes = LocalNodes(3, Pipe()[0], ring=True)
print([len(os.listdir(f"/proc/{pid}/fd")) for pid in nodes.pids.values()])
nodes.stop()
"""
    assert run(code) == "[7, 7, 7]\n"  # the standard ones, claim, its inbox, and those of two neighbours


def test_a_cluster_for_which_there_is_no_room_leaves_nothing_and_the_next_trial_runs() -> None:
    scenario = Scenario(algorithm="ring", ids=(3, 1, 2), seed=1, delta=0.5, horizon=60)
    with LauncherClient((scenario.algorithm,)) as engine:
        engine.run(scenario)
        launcher = psutil.Process(engine.launcher)
        before, (soft, hard) = launcher.num_fds(), resource.prlimit(launcher.pid, resource.RLIMIT_NOFILE)
        resource.prlimit(launcher.pid, resource.RLIMIT_NOFILE, (200, hard))  # enough for the first 64 nodes of a ring
        with pytest.raises(HarnessError, match="Too many open files"):
            engine.open(1000, ring=True)
        assert launcher.children() == []
        resource.prlimit(launcher.pid, resource.RLIMIT_NOFILE, (soft, hard))
        assert engine.run(scenario).stop == "quiescent"
        assert launcher.num_fds() == before


def test_nodes_do_not_keep_the_memory_of_the_cluster_before() -> None:
    with LauncherClient(("ring",)) as engine:
        for n in (3, 4):
            seen = engine.observe(Scenario(algorithm="ring", ids=tuple(range(1, n + 1)), seed=1, delta=0.5, horizon=60))
        maps = Path(f"/proc/{seen.nodes[0].pid}/maps").read_text()
    assert maps.count("/dev/zero") == 2  # so Linux calls shared memory: here the logs, and stable storage


FORBIDDEN = "def refuse(*_): raise PermissionError\nos.sched_setscheduler = refuse"
IDLE = "os.getuid() or os.setuid(65534)\nos.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))"


@pytest.mark.parametrize(
    ("before", "policy"),
    [
        pytest.param(FORBIDDEN, os.SCHED_OTHER, id="forbidden"),
        pytest.param(
            IDLE, os.SCHED_IDLE, id="idle", marks=pytest.mark.timing(reason="SCHED_IDLE starves on busy cores")
        ),
    ],
)
def test_nodes_start_where_they_may_not_choose_how_they_are_scheduled(before: str, policy: int) -> None:
    """A container may forbid it, and Linux forbids it to users without rights whose command runs under `chrt --idle`."""
    code = f"""
import os
from multiprocessing import Pipe
from functools import partialmethod
from bench.engines.processes.control.local_nodes import LocalNodes
LocalNodes.wait = partialmethod(LocalNodes.wait, timeout=300)  # an idle process may wait long on a busy machine
{before}
started = LocalNodes(1, Pipe()[0])
print(os.sched_getscheduler(started.pids[0]))
started.stop()
"""
    assert run(code) == f"{policy}\n"
