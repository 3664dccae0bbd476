"""Trials that cannot go on: each ends with a line that says why, and nothing remains of it."""

import os
import shlex
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import psutil

from bench.services.infra.process_groups import wait_until
from tests import ROOT
from tests.helpers.needs import need, need_containers, need_system
from tests.helpers.try_commands import PROGRAMS, SIGNS, find_marked

WORDS = [sys.executable, "-m", "bench", "try", "--through", "REDIS_URL=redis", *SIGNS]
LOCKS = ["--", sys.executable, str(PROGRAMS / "locks.py")]


def test_a_full_disk_is_named_with_another_one(tmp_path: Path) -> None:
    need("unshare")
    need_containers()
    need_system("redis-lock")
    own = f"mount -t tmpfs -o size=4k none {tmp_path} && TMPDIR={tmp_path} exec {shlex.join(WORDS + LOCKS)}"
    command = ["unshare", "--user", "--map-root-user", "--mount", "sh", "-c", own]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 2
    assert done.stderr.startswith("election-bench: ")
    assert all(part in done.stderr for part in ("No space left on device", str(tmp_path), "TMPDIR"))
    assert done.stderr.count("\n") == 1


def test_a_server_that_ends_by_itself_ends_the_trial(tmp_path: Path) -> None:
    need_system("redis-lock")
    given = os.environ | {"HERE": str(tmp_path)}
    with subprocess.Popen(
        WORDS + LOCKS, cwd=ROOT, env=given, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True
    ) as harness:
        assert wait_until(lambda: bool(find_marked(str(tmp_path))), 60)  # the server is ready
        servers = []
        for process in psutil.Process(harness.pid).children(recursive=True):
            with suppress(psutil.NoSuchProcess):  # some end at any time
                servers += [process] * (process.name() == "redis-server")
        (server,) = servers
        server.kill()
        _, told = harness.communicate(timeout=60)
    assert harness.returncode == 2
    assert told.startswith("election-bench: redis-0 ended by itself by SIGKILL")
    assert told.count("\n") == 1
    assert find_marked(str(tmp_path)) == []
