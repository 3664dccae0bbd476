"""Outside a network namespace, what the suite starts listens only on loopback."""

import json
import subprocess
import sys
from contextlib import closing
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from bench.services.catalogue import RECIPES, SERVERS, format_missing
from bench.services.harness.trial_worker import TrialRequest, TrialWorker
from bench.trial.faults.plan import Plan
from tests import ROOT
from tests.helpers.needs import need_containers, need_system
from tests.helpers.nightly import parametrize
from tests.helpers.sockets import list_listeners
from tests.helpers.waiting import wait_until

ALL_SYSTEMS = dict.fromkeys((*SERVERS.values(), *(recipe.service for recipe in RECIPES.values())))
# Without those that always have network namespaces, and those that are started like their base class
SYSTEMS = {it.__name__: it for it in ALL_SYSTEMS if not it.outside and vars(it).keys() & {"prepare", "command"}}
# Prints the ports for clients, and all sockets. It needs a process of its own: importing PySyncObj replaces
# `socket.inet_ntop`, which psutil calls, by a function that works only on Windows
LIST_SOCKETS = """
import json, os, pathlib, pkgutil, socket, sys
from unittest.mock import patch
from bench.services.infra.process_groups import Servers
from tests.helpers.sockets import list_listeners
system, n, folder = sys.argv[1:]
with patch("socket.inet_ntop", socket.inet_ntop):
    servers = Servers(pkgutil.resolve_name(system)({}), int(n), pathlib.Path(folder))
    servers.wait_for_leader()
print(json.dumps([[it.ports[0] for it in servers.all], [*list_listeners(os.getpid())]]))
servers.close()
"""


@parametrize("name", ["Etcd", "Postgres", "Redis"], nightly=SYSTEMS)
def test_a_server_listens_only_on_loopback(name: str) -> None:
    system = SYSTEMS[name]
    if missing := format_missing(system):
        pytest.skip(missing)
    if system.detaches:
        need_containers()
    n = 3 if system.name and system.elects else 1  # a cluster opens more ports
    with TemporaryDirectory() as folder:
        Path(folder).chmod(0o711)  # servers may run under another account
        command = [sys.executable, "-c", LIST_SOCKETS, f"{system.__module__}:{system.__name__}", str(n), folder]
        client_ports, listeners = json.loads(subprocess.check_output(command, cwd=ROOT))
    assert {host for host, _ in listeners} == {"127.0.0.1"}, listeners
    assert {*client_ports} <= {port for _, port in listeners}


def test_the_proxies_of_a_trial_listen_only_on_loopback(tmp_path: Path) -> None:
    need_system("redis-leader")
    (tmp_path / "mine.toml").write_text("command = 'sleep 600'\nthrough = 'URL=redis'\nnetwork = 'host'")
    with closing(TrialWorker(str(tmp_path / "mine.toml"), {})) as worker:
        worker.submit(TrialRequest(n=2, plan=Plan(), settle_time=300, horizon=600))
        # Redis, and for each replica a proxy and a socket for its operations
        wait_until(lambda: len(list_listeners(worker.process.pid)) >= 5, "the replicas")
        assert {host for host, _ in list_listeners(worker.process.pid)} == {"127.0.0.1"}
