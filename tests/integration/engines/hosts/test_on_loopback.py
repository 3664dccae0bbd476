"""Elections across two Dask workers on loopback, and what the engine `hosts` refuses."""

import json
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from unittest.mock import Mock, PropertyMock, patch

import psutil
import pytest
from msgspec.structs import replace

from bench.engines.base.run_on_dask import Cluster
from bench.engines.hosts.remote_host import AGENT
from bench.errors import HarnessError
from bench.runs.storage.reader import read_events, read_rows, stored_events
from bench.trial.critical_path.find_path import find_critical_path
from bench.trial.execution_record import StopReason
from tests import ROOT
from tests.helpers.asyncio_programs import BALLOT
from tests.helpers.commands import COMMAND, bench
from tests.helpers.critical_paths import get_explained_seconds
from tests.helpers.dask_cluster import AS_HOST, Machines, await_workers
from tests.helpers.deadlocks import DEADLOCKS, LAST_BEAT, check_deadlock, check_last_heartbeat
from tests.helpers.host_trials import open_pool, run_trial
from tests.helpers.process_trials import LEASE, check_drift, scene
from tests.helpers.run_rows import rows
from tests.helpers.timelines import MISSED_CHANGES, check_links, observe_timeline
from tests.helpers.waiting import wait_until

pytest.importorskip("distributed", reason="pip install 'election-bench[cluster]'")
HOSTS = ("127.0.0.1", "127.0.0.2")
NODES = "tests.helpers.nodes"
RUN = ("run", "--profile", "pipes")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    """The scheduler's address, and the workers' processes."""
    folder = tmp_path_factory.mktemp("cluster")
    with ExitStack() as stack:
        machines = Machines(stack, folder)
        workers = [machines.add_worker(host, "--host", host, *AS_HOST) for host in HOSTS]
        await_workers(folder, HOSTS)
        yield machines.address, [psutil.Process(worker.pid) for worker in workers]


def await_no_nodes(workers):
    wait_until(lambda: not any(worker.children() for worker in workers), "the agents to end")


@contextmanager
def begun(*words):
    """Start a run, and yield it once it has stored a row."""
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
    with subprocess.Popen([*COMMAND, *words, "--json"], cwd=ROOT, text=True, **pipes) as run:
        try:
            assert run.stdout.readline(), run.stderr.read()
            yield run
        finally:
            run.kill()


def test_elections_span_two_hosts(cluster):
    address, _ = cluster
    with open_pool(address, "bully", "chang_roberts", f"{NODES}:Raises", f"{NODES}:Bulky") as pool:
        for fault in ("none", "leader-crash", "crash-recover:after=10ms", "crash:rank=2", "crash:leader,followers=2"):
            run_trial(pool, scene("chang_roberts", fault, 5))
        run_trial(pool, scene(f"{NODES}:Bulky", "none", 5))
        failed = pool.observe(scene(f"{NODES}:Raises", "none", 5))
        assert failed.stop == StopReason.ERROR
        assert "planted" in failed.error
        faults = "pause:leader,for=30ms+partition:halves,for=30ms"
        run_trial(pool, scene("chang_roberts", faults, 5, detector="heartbeat"))


@pytest.mark.nightly
def test_a_deadlock_ends_the_trial(cluster):
    address, _ = cluster
    with open_pool(address, DEADLOCKS.algorithm, LAST_BEAT.algorithm) as pool:
        check_deadlock(pool)
        check_last_heartbeat(pool)


@pytest.mark.nightly
@pytest.mark.timing(reason="the program's timeouts are real seconds")
def test_an_asyncio_program_replaces_its_leader(cluster, tmp_path):
    address, _ = cluster
    grid = ("-e", "hosts", "-a", BALLOT, "-n", "3", "-f", "leader-crash", "-t", "1")
    bench("run", "--cluster", address, *grid, "--no-report", "-o", str(tmp_path / "run"))
    (row,) = rows(tmp_path / "run")
    assert (row["verdict"], row["faults_fired"], row["notes"]) == ("elected", "1", "")
    assert int(row["messages"]) >= 3


@pytest.mark.nightly
@pytest.mark.timing(reason="a successor must win before the horizon")
def test_a_paused_leader_stays_paused_at_the_horizon_and_the_next_trial_runs(cluster):
    address, _ = cluster
    with open_pool(address, "bully") as pool:
        execution = pool.run(replace(scene("bully", "pause:leader,for=9s", 3, "heartbeat"), horizon=2))
        assert (execution.stop, len(execution.fired), execution.monitor.count_acting()) == (StopReason.HORIZON, 1, 1)
        run_trial(pool, scene("bully", "leader-crash", 3))


def test_links_go_down_as_a_timeline_says(cluster):
    address, _ = cluster
    with open_pool(address, "bully") as pool:
        played = observe_timeline(pool, f"{MISSED_CHANGES}+loss:0.3,on=2-3,at=0s,for=300ms", "bully")
    assert check_links(played)["down"]
    assert played.row.faults_fired == 6


@pytest.mark.nightly
def test_on_the_virtual_clock_each_host_runs_whole_trials(cluster, tmp_path):
    """Their links are so slow that only a virtual clock gets to the end."""
    address, _ = cluster
    out = tmp_path / "run"
    grid = ("-a", "bully", "-n", "3", "-f", "none,leader-crash", "-t", "1", "--latency", "1h", "--clock", "virtual")
    bench(*RUN, "--cluster", address, *grid, "--no-report", "-o", str(out))
    assert [(row["option_clock"], row["verdict"]) for row in rows(out)] == [("virtual", "elected")] * 2


def check_lost_host(address, workers, out):
    words = (*RUN, "--cluster", address, "--no-report", "-o", str(out))
    grid = ("-e", "hosts", "-a", "chang_roberts", "-n", "3", "-f", "none", "-t", "40")
    with begun(*words, *grid) as run:
        run_process = psutil.Process(run.pid)
        run_process.suspend()  # or it might finish first
        (agent,) = [it for it in workers[1].children() if AGENT in it.cmdline()]
        listening = [it.laddr.ip for it in agent.net_connections() if it.status == psutil.CONN_LISTEN]
        assert listening == [HOSTS[1]]
        agent.kill()
        run_process.resume()
        _, said = run.communicate(timeout=120)
    assert run.returncode == 3
    assert f"the host {HOSTS[1]} is gone" in said.splitlines()[-1]
    await_no_nodes(workers)
    kept = rows(out)
    assert 0 < len(kept) < 40
    assert f"2 hosts: {', '.join(HOSTS)}" in said
    subprocess.run(f"{said.rpartition('resume with: ')[2].strip()} --no-report", shell=True, cwd=ROOT, check=True)
    found = rows(out)
    assert len(found) == 40
    assert all(row in found for row in kept)
    assert {row["host"] for row in found} == {",".join(HOSTS)}
    assert all(float(row["clock_error_s"]) > 0 for row in found)
    hosts = json.loads((out / "manifest.json").read_text())["hosts"]
    assert hosts[HOSTS[0]]["round_trips_s"][HOSTS[1]] > 0


@pytest.mark.nightly
def test_a_run_survives_the_loss_of_a_host_and_gives_cpu_costs(cluster, tmp_path):
    address, workers = cluster
    await_no_nodes(workers)
    check_lost_host(address, workers, tmp_path / "run")

    projected = ("-e", "simulate", "--cores", "each", "--costs", str(tmp_path / "run"), "-n", "50", "-t", "1")
    bench(*RUN, "-a", "chang_roberts", "-f", "none", *projected, "--no-report", "-o", str(tmp_path / "fifty"))
    (fitted,) = json.loads((tmp_path / "fifty" / "manifest.json").read_text())["cpu_costs"]
    assert sum(fitted["costs"].values()) > 0
    assert fitted["costs"]["tcp_send_s"] == 0, "the measured costs include TCP"


@pytest.mark.parametrize(
    ("words", "reason"),
    [
        (("-n", "3"), "hosts needs the machines of a Dask cluster"),
        (("-n", "200", "--cluster", "unused"), "hosts runs at most 128"),
        (("-n", "3", "-f", "winner-crash", "--cluster", "unused"), "winner-crash does not run on hosts"),
    ],
)
def test_what_hosts_cannot_do_is_refused_in_one_line(words, reason, tmp_path):
    (line,) = bench(
        "run", "-e", "hosts", "-a", "bully", *words, "-o", str(tmp_path / "run"), code=2
    ).stderr.splitlines()
    assert reason in line
    assert not (tmp_path / "run").exists()


@pytest.mark.nightly
@pytest.mark.timing(reason="a rival must win while the holder's slow timer runs")
def test_clocks_drift_across_hosts(cluster):
    address, _ = cluster
    with open_pool(address, LEASE) as pool:
        check_drift(lambda scenario: run_trial(pool, scenario))


@pytest.mark.nightly
@pytest.mark.timing(reason="the nodes must agree on a leader before the horizon")
def test_nodes_on_hosts_have_clocks_and_segments(cluster):
    address, _ = cluster
    algorithms = [f"tests.user_algorithms.timed:{name}" for name in ("PunctualLease", "Acknowledging")]
    with open_pool(address, *algorithms) as pool:
        for algorithm in algorithms:
            row = run_trial(pool, scene(algorithm, "crash-recover:after=30ms+drift:0.1", 3, latency="10ms"))
            assert row.error == ""


@pytest.mark.nightly
def test_hosts_serve_one_run_and_end_their_nodes_when_it_is_killed(cluster, tmp_path):
    address, workers = cluster
    words = (*RUN, "-e", "hosts", "--cluster", address, "-a", "raft", "-n", "3", "-t", "500")
    with begun(*words, "-o", str(tmp_path / "first")):
        assert "in use by another run" in bench(*words, "-o", str(tmp_path / "second"), code=3).stderr
        nodes = [node for worker in workers for node in worker.children(recursive=True)]
    assert len(nodes) > len(workers)
    await_no_nodes(workers)
    wait_until(lambda: not any(node.is_running() for node in nodes), "the nodes to end")


@pytest.mark.nightly
def test_a_users_file_runs_and_a_handler_that_hangs_is_named(cluster, tmp_path):
    address, _ = cluster
    (tmp_path / "mine.py").write_text((ROOT / "algorithms" / "ring" / "chang_roberts.py").read_text())
    words = (*RUN, "-e", "hosts", "--cluster", address, "-n", "3", "-f", "none", "-t", "1", "--no-report")
    bench(*words, "-a", "mine.py", "-o", "run", cwd=tmp_path)
    assert [row["verdict"] for row in rows(tmp_path / "run")] == ["elected"]
    said = bench(*words, "-a", f"{NODES}:Hangs", "-o", str(tmp_path / "hangs"), code=2).stderr
    assert "has been handling Ping" in said


@pytest.mark.nightly
def test_a_library_that_the_hosts_lack_is_named_before_anything_is_written(cluster, tmp_path):
    (tmp_path / "site-packages").mkdir()
    (tmp_path / "site-packages" / "only_here.py").touch()
    home = tmp_path / "home"
    home.mkdir()
    source = (ROOT / "algorithms" / "ring" / "chang_roberts.py").read_text()
    (home / "mine.py").write_text(f"import only_here\n{source}")
    words = (*RUN, "-e", "hosts", "--cluster", cluster[0], "-a", "mine.py", "-n", "3", "-o", "run")
    environment = os.environ | {"PYTHONPATH": f"{ROOT}:{tmp_path / 'site-packages'}"}
    done = subprocess.run([*COMMAND, *words], cwd=home, env=environment, capture_output=True, text=True)
    assert (done.returncode, "only_here" in done.stderr, (home / "run").exists()) == (2, True, False)


@pytest.mark.nightly
def test_a_late_host_is_used_and_a_dead_scheduler_is_named(tmp_path):
    with ExitStack() as stack:
        machines = Machines(stack, tmp_path)
        for host in HOSTS:
            machines.add_worker(host, "--host", host, *AS_HOST)
        await_workers(tmp_path, HOSTS)
        joined = Cluster(machines.address, ())
        with joined.client, ThreadPoolExecutor() as pool:
            with patch("bench.engines.base.run_on_dask.JOIN_TIMEOUT", 1000):
                waiting = pool.submit(joined.await_hosts, 2)
                machines.add_worker("late", "--host", "127.0.0.3", *AS_HOST)
                await_workers(tmp_path, ["late"])
                assert not waiting.done()
            waiting.result(60)
        words = (*RUN, "-e", "hosts", "--cluster", machines.address, "-a", "bully", "-n", "3", "-t", "9000")
        with begun(*words, "-o", str(tmp_path / "run")) as run:
            machines.scheduler.kill()
            _, said = run.communicate(timeout=120)
    assert "3 hosts: " in said
    assert "the Dask scheduler is gone" in said.splitlines()[-1]


@pytest.mark.nightly
@pytest.mark.parametrize("engine", ["simulate", "hosts"])
def test_a_graph_reaches_other_machines_without_its_file(cluster, tmp_path, engine):
    address, _ = cluster
    (tmp_path / "line.csv").write_text("source,target,delay_ms\na,b,10\nb,c,30\n")
    words = ["-a", "flood_max,bully", "--topology", "line.csv", "--ids", "ascending", "-f", "none", "-t", "1"]
    words += ["-e", engine, "--delta", "500ms", "--cluster", address, "--no-report", "-o", "run", "--json"]
    flood_max, bully = sorted(
        map(json.loads, bench(*RUN, *words, cwd=tmp_path).stdout.splitlines()), key=lambda it: it["trial"]
    )
    assert flood_max["leader_distance_s"] == bully["leader_distance_s"] == pytest.approx(0.035)
    assert bully["max_hop_s"] > 0.035  # only the path from a to c takes more


@pytest.mark.nightly
@pytest.mark.parametrize("engine", ["simulate", "hosts"])
def test_node_properties_reach_other_machines(cluster, tmp_path, engine):
    address, _ = cluster
    words = ["-a", "tests.helpers.fittest:Informed,bully", "-n", "3", "--ids", "ascending", "-f", "none", "-t", "1"]
    words += ["-e", engine, "--delta", "200ms", "--cluster", address, "--no-report", "-o", str(tmp_path / "run")]
    printed = bench(*RUN, *words, "--property", "battery=20/90/50", "--json").stdout
    assert sorted(json.loads(line)["leader_battery"] for line in printed.splitlines()) == [50, 90]


@pytest.mark.nightly
def test_the_median_trials_have_critical_paths(cluster, tmp_path):
    address, _ = cluster
    cells = ("-a", "raft", "-n", "3,4", "-f", "none,leader-crash", "-t", "2", "--delta", "100ms")
    bench(*RUN, "-e", "hosts", "--cluster", address, *cells, "--no-report", "-o", str(tmp_path / "run"))
    stored = {row.trial: row for row in read_rows(tmp_path / "run")}
    logs = [read_events(tmp_path / "run", trial) for trial in stored_events(tmp_path / "run")]
    assert sum(log.scenario.n == 4 for log in logs) == 2
    for log in logs:
        path = find_critical_path(log)
        assert path.seconds == pytest.approx(get_explained_seconds(stored[log.trial], path), rel=0.05)
    # Hosts cannot repeat a trial, so one with stored events stands in for the median
    assert "Critical path" in bench("trace", str(tmp_path / "run"), "-a", "raft", "-n", "3", "-f", "none").stdout


def test_a_lost_scheduler_is_named_although_the_client_notices_it_late():
    cluster = Cluster.__new__(Cluster)
    cluster.client = Mock()
    type(cluster.client).status = PropertyMock(side_effect=["running"] * 3 + ["connecting"] * 2)
    with pytest.raises(HarnessError, match="the Dask scheduler is gone"):
        cluster.check_scheduler(timeout=60)
