"""`run` hides its servers in a network namespace; without one, and under `try`, Redis has a password."""

import json
import os
import socket
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest

from bench.services.harness.trial_worker import TrialRequest, TrialResult, TrialWorker
from bench.services.infra.netns import command_succeeds
from bench.trial.faults.plan import Plan
from tests import ROOT
from tests.helpers.commands import bench
from tests.helpers.needs import need_networks, need_system

# Logs in with the password of its environment, writes down its network and that password, and leads
REPLICA = """
redis-cli -h $HOST -p $PORT ping | grep PONG || exit
echo $(readlink /proc/self/ns/net) $REDIS_PASSWORD >{}
echo won; exec sleep 99
"""
AS_USER = ("unshare", "--user", "--map-user=1000", "--map-group=1000")
# The limit holds only within this new user namespace
FORBID = ("unshare", "--map-root-user", "sh", "-c", 'echo 0 >/proc/sys/user/max_net_namespaces && exec "$@"', "sh")


def run_service(folder: Path, script: str, keys: str) -> TrialResult:
    """Run one replica of a shell script, with these further keys in its `service.toml`."""
    need_system("redis-lock")
    need_networks()
    file = folder / "mine.toml"
    file.write_text(f"command = {json.dumps(['sh', '-c', script])}\nleads = 'won'\n{keys}")
    with closing(TrialWorker(str(file), {})) as worker:
        worker.submit(TrialRequest(n=1, plan=Plan(), settle_time=0.1, horizon=60, interactive=True))
        while not isinstance(got := worker.finish(), TrialResult):
            if got:  # it leads. Unlike a planned trial, this one has not first measured an idle backend
                worker.pipe.send(None)
        return got


@pytest.mark.parametrize(
    ("keys", "is_private", "has_password"),
    [
        ("through = 'HOST:PORT=redis'", True, False),
        ("through = 'HOST:PORT=redis'\nnetwork = 'host'", False, True),
        ("through = 'HOST:PORT=redis,OWN'", False, True),
        ("through = 'HOST:PORT=redis-noauth'\nnetwork = 'host'", False, False),
    ],
    ids=["private", "host", "own-server", "noauth"],
)
def test_a_backend_has_a_private_network_or_a_password(
    keys: str, is_private: bool, has_password: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with socket.create_server(("127.0.0.1", 0)) as own:
        monkeypatch.setenv("OWN", f"127.0.0.1:{own.getsockname()[1]}")
        assert not run_service(tmp_path, REPLICA.format(tmp_path / "seen"), keys).failed_start
    network, *password = (tmp_path / "seen").read_text().split()
    assert (network != os.readlink("/proc/self/ns/net")) == is_private
    assert bool(password) == has_password


def test_a_program_that_misses_the_machines_network_is_told_how_to_get_it(tmp_path: Path) -> None:
    with socket.create_server(("127.0.0.1", 0)) as own:
        result = run_service(tmp_path, f"redis-cli -p {own.getsockname()[1]} ping", "through = 'URL=redis'")
    assert result.failed_start.endswith('add network = "host"')


ENTER = """
import os, socket
from bench.services.infra.netns import enter_private_network
before = os.readlink("/proc/self/ns/net")
entered = enter_private_network()
with socket.create_server(("127.0.0.1", 0)) as server:
    socket.create_connection(server.getsockname())
print(entered, os.readlink("/proc/self/ns/net") != before, os.geteuid())
"""


@pytest.mark.parametrize(
    ("machine", "expected"), [((), "True True 1000\n"), (FORBID, "False False 1000\n")], ids=["allowed", "forbidden"]
)
def test_a_user_keeps_the_account_and_a_loopback(machine: tuple[str, ...], expected: str) -> None:
    """PostgreSQL refuses to run as root."""
    need_networks()
    if not command_succeeds(*FORBID, *AS_USER, "true"):
        pytest.skip("this machine forbids user namespaces")
    command = [*machine, *AS_USER, sys.executable, "-c", ENTER]
    assert subprocess.check_output(command, cwd=ROOT, text=True) == expected


@pytest.mark.nightly
@pytest.mark.parametrize("client", ["redis-cli", "redis-py"])
def test_try_tells_a_program_without_the_password_what_to_do(client: str) -> None:
    need_system("redis-lock")
    script = "env -u REDISCLI_AUTH redis-cli -h $HOST -p $PORT ping; exit 1"
    if client == "redis-py":
        script = f"{sys.executable} -c \"import redis; redis.Redis('$HOST', $PORT).ping()\""
    done = bench("try", "--through", "HOST:PORT=redis", "--leads", "won", "-n", "2", "--", "sh", "-c", script, code=2)
    assert "REDIS_PASSWORD" in done.stderr
    assert "redis-noauth" in done.stderr
