"""What faults at injection points find in real programs; and nothing remains of them."""

import os
import re
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from bench.services.infra.process_groups import wait_until
from bench.services.infra.supervisor import TRIAL_VARIABLE
from tests import ROOT
from tests.helpers.commands import bench
from tests.helpers.needs import need_networks, need_system
from tests.helpers.try_commands import find_marked

PROGRAMS = ROOT / "tests" / "service_programs"
LOCKS = PROGRAMS / "locks.py"
# One line of a careful program, and what careless people write there
CARELESS = {
    "deletes a lock that may not be its own": (
        'return client.eval(RELEASE, 1, "lock", me)',
        'return client.get("lock") == me.encode() and client.delete("lock")',
        "the ending leader hangs before DEL",
    ),
    "looks whether the lock is free, and then takes it": (
        'return client.set("lock", me, nx=True, px=px)',
        'return client.get("lock") is None and client.set("lock", me, px=px)',
        "the candidate hangs before the answer to GET",
    ),
    "counts from the answer, and not from the request": (
        "until = began + TTL - MARGIN if has_lock else 0.0",
        "until = time.monotonic() + TTL - MARGIN if has_lock else 0.0",
        "the leader hangs before the answer to EVAL GET PEXPIRE",
    ),
    "lets the lock expire in a second request": (
        'return client.set("lock", me, nx=True, px=px)',
        'return client.setnx("lock", me) and client.pexpire("lock", px)',
        "the answer to SETNX never reaches the candidate",
    ),
}


@pytest.mark.parametrize("flaw", ["", *CARELESS])
def test_one_careless_line_is_found_at_its_moment(flaw: str, tmp_path: Path) -> None:
    need_system("redis-lock")
    text = LOCKS.read_text()
    line, careless, moment = CARELESS[flaw or next(iter(CARELESS))]
    assert text.count(line) == 1
    program = tmp_path / "worker.py"
    program.write_text(text.replace(line, careless) if flaw else text)
    signs = ("--leads", "became leader", "--stops", "stopped leading", "--through", "REDIS_URL=redis")
    words = (
        "try",
        *signs,
        "--max-overlap",
        "0.2s",
        "--at",
        moment if flaw else "the ending leader hangs before EVAL GET DEL",
    )
    told = bench(*words, "--", sys.executable, str(program), code=int(bool(flaw))).stdout
    assert bool(re.search(r"Reproduced [23]/3", told)) == bool(flaw)


def test_a_program_to_copy_does_not_wait_for_its_own_lock() -> None:
    need_system("zookeeper-leader")
    signs = ("--leads", "became leader", "--stops", "stopped leading", "--through", "ZOOKEEPER=zookeeper")
    # By then it has the lock, but does not know it
    at = ("--at", "the answer to sync never reaches the candidate")
    program = ROOT / "bench" / "docs" / "recipes" / "zookeeper_leader.py"
    bench("try", *signs, *at, "--", sys.executable, str(program))


def test_a_moment_that_never_comes_proves_nothing() -> None:
    need_system("redis-lock")
    signs = ("--leads", "became leader", "--through", "REDIS_URL=redis", "--at", "the leader is killed before DEL")
    told = bench("try", *signs, "--", sys.executable, str(LOCKS), code=2).stderr
    assert "--at: no leader sends 'DEL'; it sends 'EVAL GET PEXPIRE'" in told


@pytest.mark.parametrize("any_server", [False, True])
def test_a_leader_that_asks_a_separated_server_is_found(any_server: bool, tmp_path: Path) -> None:
    need_system("etcd-lease")
    need_networks()
    program = tmp_path / "worker.py"
    text = (PROGRAMS / "stale.py").read_text()
    program.write_text(text.replace("ANY_SERVER = False", f"ANY_SERVER = {any_server}"))
    signs = ("--leads", "became leader", "--stops", "stopped leading", "--through", "ETCD_URL=etcd")
    at = "the leader and its server are separated from the other servers at POST /v3/kv/range"
    bench("try", *signs, "--max-overlap", "0.2s", "--at", at, "--", sys.executable, str(program), code=int(any_server))


@pytest.mark.parametrize("how", [signal.SIGINT, signal.SIGKILL])
def test_nothing_remains_of_strikes_that_are_interrupted(how: signal.Signals, tmp_path: Path) -> None:
    need_system("redis-lock")
    signs = ("--leads", "became leader", "--through", "REDIS_URL=redis")
    at = ("--at", "the leader hangs before EVAL GET PEXPIRE")
    command = [sys.executable, "-m", "bench", "try", *signs, *at, "--", sys.executable, str(LOCKS)]
    given = os.environ | {"HERE": str(tmp_path)}
    with subprocess.Popen(command, cwd=ROOT, env=given, stdout=subprocess.PIPE, text=True) as harness:
        assert harness.stdout is not None
        assert any("at 1 injection point" in line for line in harness.stdout)
        assert wait_until(lambda: bool(find_marked(str(tmp_path))), 30)
        folder = Path(find_marked(str(tmp_path))[0].environ()[TRIAL_VARIABLE])
        harness.send_signal(how)
        harness.wait(30)
    assert wait_until(lambda: not find_marked(str(tmp_path)) and not folder.exists(), 10)
