"""Real contenders, struck for real; and nothing remains, whatever dies."""

import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from itertools import product
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from bench.services.catalogue import RECIPES
from bench.services.harness.options_and_rows import read_parameters
from bench.services.harness.trial_worker import Fixture, TrialRequest, TrialResult, TrialWorker
from bench.services.infra.process_groups import wait_until
from bench.services.infra.supervisor import Supervisor
from bench.trial.faults.plan import Action, Crash, Cut, Injection, Leader, Leave, Pause, Plan, Recover, SameNode, end_of
from tests import ROOT
from tests.helpers.needs import need_networks, need_system
from tests.helpers.nightly import list_cases, parametrize
from tests.helpers.system_trials import list_leaked_memory, remains

SERVICE = (Crash(Leader()), Recover(SameNode()))


# kube-scheduler rejects so short a TTL with its other defaults; `test_kubernetes.py` has it
@pytest.fixture(
    scope="module", params=list_cases(["redis-lock"], nightly=[name for name in RECIPES if name != "kube-scheduler"])
)
def lane(request: pytest.FixtureRequest) -> Iterator[TrialWorker]:
    """Yield a lane of a recipe, after which nothing remains."""
    name = request.param
    need_system(name)
    worker = TrialWorker(name, read_parameters(name, {"ttl": "2"}))
    yield worker
    worker.close()
    assert remains(worker.process.pid or 0, worker.folder) == []


def test_memory_that_nobody_has_is_noticed() -> None:
    file = Path("/dev/shm/planted.1")
    file.write_bytes(b"x")
    made = subprocess.run(["ipcmk", "--shmem", "56"], capture_output=True, text=True, check=True)
    number = made.stdout.split()[-1]
    try:
        assert {str(file), f"segment {number}"} <= set(list_leaked_memory("planted", timeout=0.1))
    finally:
        file.unlink()
        subprocess.run(["ipcrm", "--shmem-id", number], check=True)


def strike(lane: TrialWorker, *strikes: Injection) -> TrialResult:
    """A trial of three contenders at a time to live of 2 s."""
    lane.submit(TrialRequest(n=3, plan=Plan(strikes), settle_time=1, horizon=30))
    return lane.finish()


def longest(lane: TrialWorker) -> float:
    """Seconds after which the lock of a silent leader is surely free: ZooKeeper ends sessions with a tick of 2 s."""
    return 6.5 if lane.name == "zookeeper-election" else 4.5


def test_a_killed_leader_is_replaced(lane: TrialWorker) -> None:
    seen = strike(lane, Injection("leader-crash", Crash(Leader())))
    (fired,) = seen.fired
    assert (seen.stop, fired.role, len(seen.leaders)) == ("settled", "leader", 1)
    assert fired.position not in seen.leaders
    assert seen.measures.leaderless_s < longest(lane)
    assert seen.measures.stale_acts == 0
    assert (seen.measures.requests or 0) > 0 < (seen.measures.idle_requests_s or 0)


@pytest.mark.timing(reason="a handover must be faster than the TTL")
def test_a_leader_that_leaves_hands_over_at_once(lane: TrialWorker) -> None:
    seen = strike(lane, Injection("leader-leave", Leave(Leader())))
    assert seen.stop == "settled"
    assert seen.measures.leaderless_s < (4.5 if lane.name == "kubernetes-lease" else 1)  # its library keeps the Lease


def test_the_leader_of_the_service_crashes(lane: TrialWorker) -> None:
    seen = strike(lane, *(Injection("service-crash", action, on_service=True) for action in SERVICE))
    assert (seen.fired[0].what, seen.fired[0].role, seen.stop) == ("crash server", "leader", "settled")


@pytest.mark.parametrize("action", [Pause(Leader()), Cut(Leader(), "leader-alone")], ids=["pause", "cut"])
def test_a_silent_leader_is_replaced_and_steps_down(lane: TrialWorker, action: Action) -> None:
    what, end = action.word, end_of(action)
    seen = strike(lane, Injection(what, action), Injection(what, end, at=longest(lane)))
    assert [fired.what for fired in seen.fired] == [what, end.word]
    # The elector of Kubernetes waits for an answer without end. If that confirms a renewal, it leads for three more
    # retry periods of 1 s after the fault has ended, and its successor may have led since 2 s after the fault began.
    late = longest(lane) + 2 if lane.name == "kubernetes-lease" else 0.1
    assert [fired.role for fired in seen.fired] == ["leader", "leader" if what == "pause" or late > 1 else "follower"]
    assert seen.leaders.isdisjoint({seen.fired[0].position})
    assert seen.measures.overlap_s < late


STARTED = {  # files that show that a trial has come so far that its kill would leave most behind
    "redis-lock": "contender-2.log",
    "postgres-lock": "postgres-0/data/PG_VERSION",
    "redis-failover": "redisfailover-2/dump.rdb",
    "patroni": "patroni-*/postgres/postmaster.pid",
}


VICTIMS = ("harness", "group", "lane")
# PostgreSQL also has shared memory to leave behind
KILLS = [("postgres-lock", "group"), ("redis-lock", "lane")]


@parametrize(("name", "victim"), KILLS, nightly=product(STARTED, VICTIMS))
def test_nothing_remains_after_a_kill_in_the_middle_of_a_trial(name: str, victim: str, tmp_path: Path) -> None:
    need_system(name)
    code = """
import sys
from bench.services.harness.trial_worker import TrialWorker, TrialRequest
from bench.trial.faults.plan import Nobody, Plan, Rest, Injection
if __name__ == "__main__":
    lane = TrialWorker(sys.argv[1], {})
    print(lane.process.pid, lane.folder, flush=True)
    try:
        lane.submit(TrialRequest(n=3, plan=Plan((Injection("", Rest(Nobody()), at=60),)), settle_time=1, horizon=90))
        lane.finish()
    finally:
        lane.close()
"""
    (tmp_path / "harness.py").write_text(code)
    with subprocess.Popen(
        [sys.executable, str(tmp_path / "harness.py"), name],
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
        text=True,
        env=os.environ | {"PYTHONPATH": str(ROOT)},
        start_new_session=True,
    ) as harness:
        assert harness.stdout is not None
        session, folder = harness.stdout.readline().split()
        assert wait_until(lambda: any(Path(folder).glob(STARTED[name])), 90)
        time.sleep(0.5)
        kill: Callable[[], None] = {
            "harness": harness.kill,
            "group": lambda: os.killpg(harness.pid, signal.SIGKILL),
            "lane": lambda: os.kill(int(session), signal.SIGKILL),
        }[victim]
        kill()
    assert wait_until(lambda: remains(int(session), Path(folder)) == [], 10), remains(int(session), Path(folder))


@pytest.mark.nightly
def test_a_trial_says_that_the_clock_was_set(tmp_path: Path) -> None:
    need_system("redis-lock")
    code = """
import pathlib, sys, time
from bench.services.harness.trial_worker import Fixture, TrialRequest
from bench.trial.faults.plan import Plan
now, ground = time.time, Fixture("redis-lock", {}, 0, pathlib.Path(sys.argv[1]))
for speed in (0, 0.1):
    time.time = lambda: now() + speed * time.monotonic()
    print(ground.run(TrialRequest(n=2, plan=Plan(()), settle_time=0.5, horizon=30)).error[:39])
ground.close()
"""
    command = [sys.executable, "-c", code, str(tmp_path)]
    told = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, cwd=ROOT).stdout
    assert told == "\nthe clock of this machine was set by 0.\n"


def test_a_cut_between_servers_is_exact() -> None:
    need_networks()
    code = """
import os, socket
from bench.services.infra.netns import OUTSIDE, VirtualNetwork
switch = VirtualNetwork(2)
def reaches(source, sink):
    switch.enter(source)
    with socket.socket() as probe:
        probe.settimeout(0.3)
        try: probe.connect((switch.host(sink), 1))
        except ConnectionRefusedError: return 1
        except TimeoutError: return 0
def links(): return "".join(str(reaches(a, b)) for a in (OUTSIDE, 0, 1) for b in (OUTSIDE, 0, 1) if a != b)
print(links()); switch.isolate(1); print(links()); switch.heal(); print(links())
"""
    told = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True, cwd=ROOT).stdout
    assert told.split() == ["111111", "101000", "111111"]


def test_a_directory_is_removed_although_a_dying_server_wrote_to_it(tmp_path, monkeypatch) -> None:
    supervisor = Supervisor.__new__(Supervisor)
    supervisor.folder = tmp_path / "trial"
    supervisor.folder.mkdir()
    supervisor.process = SimpleNamespace(end=lambda _: None)
    attempts = iter([lambda _: None, Path.rmdir])
    with monkeypatch.context() as patch:
        patch.setattr("shutil.rmtree", lambda path, **_: next(attempts)(path))
        supervisor.close()
    assert not supervisor.folder.exists()


@pytest.mark.parametrize(("lost_s", "error"), [(3.1, "this machine stood still for 3.0 s"), (0.5, "")])
def test_a_stall_at_any_moment_of_a_trial_disturbs_it(monkeypatch, lost_s, error):
    clock = Mock(return_value=0)
    monkeypatch.setattr("bench._support.host.stalls.read_clock", clock)

    def attempt(_request):
        clock.return_value = lost_s
        return Mock(error="")

    assert Fixture.run(Mock(attempt=attempt), None).error == error


@pytest.mark.nightly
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


@pytest.mark.nightly
def test_a_leader_in_zookeeper_does_not_count_on_its_latest_renewal(tmp_path: Path) -> None:
    """It renews every 3 s of 9. A partition can hide the latest renewal, and then the session has 6 s left."""
    need_system("zookeeper-election")
    code = """
import pathlib, sys, threading, time
from bench.services.infra.process_groups import Servers
from bench.services.adapters.servers.zookeeper import ZooKeeper
from bench.services.adapters.recipes.zookeeper_election import ZooKeeperElection
servers = Servers(ZooKeeper({}), 1, pathlib.Path(sys.argv[1]))
try:
    servers.wait_for_leader()
    leader = ZooKeeperElection(0, [servers.all[0].ports[0]], "key", {"ttl": 9.0})
    threading.Thread(target=leader.contend, daemon=True).start()
    assert leader.leading.wait(30)
    print(leader.until - time.monotonic())
finally:
    servers.close()
"""
    command = [sys.executable, "-c", code, str(tmp_path)]
    lease = float(subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, cwd=ROOT).stdout)
    assert 0 < lease <= 6


@pytest.mark.nightly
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
