"""The contenders of each further recipe, struck for real; and nothing remains, whatever dies."""

import subprocess
import sys
from collections.abc import Iterator
from itertools import product
from pathlib import Path

import pytest

from bench.services.catalogue import RECIPES
from bench.services.harness.trial_worker import TrialWorker
from bench.trial.faults.plan import Cut, Leader, Pause
from tests import ROOT
from tests.helpers.needs import need_system
from tests.integration.services.harness import test_trial_worker as sample


# kube-scheduler rejects so short a TTL with its other defaults; `test_kubernetes.py` has it
@pytest.fixture(scope="module", params=[name for name in RECIPES if name not in ("redis-lock", "kube-scheduler")])
def lane(request: pytest.FixtureRequest) -> Iterator[TrialWorker]:
    yield from sample.open_lane(request.param)


def test_a_follower_in_etcd_notices_a_leader_that_goes_before_it_watches(tmp_path: Path) -> None:
    need_system("etcd-lease")
    code = """
import pathlib, sys, threading
from etcd3gw import Etcd3Client, Lease
from bench.services.adapters.servers.etcd import Etcd
from bench.services.adapters.recipes.etcd_lease import EtcdLease
from bench.services.infra.process_groups import Servers
servers = Servers(Etcd({}), 1, pathlib.Path(sys.argv[1]))
try:
    servers.wait_for_leader()
    port, give_up = servers.all[0].ports[0], Lease.revoke
    leader, follower = Etcd3Client("127.0.0.1", port).lock("key", ttl=60), EtcdLease(0, [port], "key", {"ttl": 60.0})
    leader.acquire()
    Lease.revoke = lambda lease: give_up(lease) and leader.release()  # between the follower's attempt and its watch
    threading.Thread(target=follower.contend, daemon=True).start()
    print(follower.leading.wait(30))
finally:
    servers.close()
"""
    command = [sys.executable, "-c", code, str(tmp_path)]
    assert subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, cwd=ROOT).stdout == "True\n"


def test_a_contender_in_zookeeper_does_not_lead_with_the_node_of_a_lost_session(tmp_path: Path) -> None:
    need_system("zookeeper-election")
    code = """
import pathlib, sys, threading
from kazoo.client import KazooClient
from bench.services.infra.process_groups import Servers, wait_until
from bench.services.adapters.servers.zookeeper import ZooKeeper
from bench.services.adapters.recipes.zookeeper_election import ZooKeeperElection
servers, clients, start = Servers(ZooKeeper({}), 3, pathlib.Path(sys.argv[1])), [], KazooClient.start
KazooClient.start = lambda client: (clients.append(client), start(client))
try:
    servers.wait_for_leader()
    port = servers.all[0].ports[0]
    other = KazooClient(f"127.0.0.1:{port}")
    other.start()
    lock = other.Lock("/key")
    lock.acquire()
    contender = ZooKeeperElection(0, [port], "key", {"ttl": 20.0})
    threading.Thread(target=contender.contend, daemon=True).start()
    wait_until(lambda: len(other.get_children("/key")) == 2, 30)
    client, session = clients[-1], clients[-1].client_id[0]
    client._session_id = 1  # the server does not know it, and says that it has expired; the node stays for 20 s
    client._connection._socket.shutdown(2)
    wait_until(lambda: client.connected and client.client_id[0] not in (1, session), 30)
    lock.release()
    contender.leading.wait(30)
    print([other.exists(f"/key/{node}").owner_session_id for node in other.get_children("/key")] == [client.client_id[0]])
finally:
    servers.close()
"""
    command = [sys.executable, "-c", code, str(tmp_path)]
    assert subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, cwd=ROOT).stdout == "True\n"


def test_a_killed_leader_is_replaced(lane):
    sample.test_a_killed_leader_is_replaced(lane)


@pytest.mark.timing(reason="a handover must be faster than the TTL")
def test_a_leader_that_leaves_hands_over_at_once(lane):
    sample.test_a_leader_that_leaves_hands_over_at_once(lane)


def test_the_leader_of_the_service_crashes(lane):
    sample.test_the_leader_of_the_service_crashes(lane)


@pytest.mark.parametrize("action", [Pause(Leader()), Cut(Leader(), "leader-alone")], ids=["pause", "cut"])
def test_a_silent_leader_is_replaced_and_steps_down(lane, action):
    sample.test_a_silent_leader_is_replaced_and_steps_down(lane, action)


@pytest.mark.parametrize(
    ("name", "victim"), [it for it in product(sample.STARTED, sample.VICTIMS) if it not in sample.KILLS]
)
def test_nothing_remains_after_a_kill_in_the_middle_of_a_trial(name, victim, tmp_path):
    sample.test_nothing_remains_after_a_kill_in_the_middle_of_a_trial(name, victim, tmp_path)
