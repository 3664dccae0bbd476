"""Dask workers on loopback: what reaches them, and runs that are killed or lose their scheduler."""

import json
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from unittest.mock import patch

import pytest

from bench.engines.base.run_on_dask import Cluster
from tests import ROOT
from tests.helpers.commands import COMMAND, bench
from tests.helpers.dask_cluster import AS_HOST, Machines, await_workers
from tests.helpers.run_rows import rows
from tests.helpers.waiting import wait_until
from tests.integration.engines.hosts.test_on_loopback import HOSTS, NODES, await_no_nodes, begun
from tests.integration.engines.hosts.test_on_loopback import cluster as cluster


def test_hosts_serve_one_run_and_end_their_nodes_when_it_is_killed(cluster, tmp_path):
    address, workers = cluster
    words = ("run", "-e", "hosts", "--cluster", address, "-a", "raft", "-n", "3", "-t", "500")
    with begun(*words, "-o", str(tmp_path / "first")):
        assert "in use by another run" in bench(*words, "-o", str(tmp_path / "second"), code=3).stderr
        nodes = [node for worker in workers for node in worker.children(recursive=True)]
    assert len(nodes) > len(workers)
    await_no_nodes(workers)
    wait_until(lambda: not any(node.is_running() for node in nodes), "the nodes to end")


def test_a_users_file_runs_and_a_handler_that_hangs_is_named(cluster, tmp_path):
    address, _ = cluster
    (tmp_path / "mine.py").write_text((ROOT / "algorithms" / "ring" / "chang_roberts.py").read_text())
    words = ("run", "-e", "hosts", "--cluster", address, "-n", "3", "-f", "none", "-t", "1", "--no-report")
    bench(*words, "-a", "mine.py", "-o", "run", cwd=tmp_path)
    assert [row["verdict"] for row in rows(tmp_path / "run")] == ["elected"]
    said = bench(*words, "-a", f"{NODES}:Hangs", "-o", str(tmp_path / "hangs"), code=2).stderr
    assert "has been handling Ping" in said


def test_a_library_that_the_hosts_lack_is_named_before_anything_is_written(cluster, tmp_path):
    (tmp_path / "site-packages").mkdir()
    (tmp_path / "site-packages" / "only_here.py").touch()
    home = tmp_path / "home"
    home.mkdir()
    source = (ROOT / "algorithms" / "ring" / "chang_roberts.py").read_text()
    (home / "mine.py").write_text(f"import only_here\n{source}")
    words = ("run", "-e", "hosts", "--cluster", cluster[0], "-a", "mine.py", "-n", "3", "-o", "run")
    environment = os.environ | {"PYTHONPATH": f"{ROOT}:{tmp_path / 'site-packages'}"}
    done = subprocess.run([*COMMAND, *words], cwd=home, env=environment, capture_output=True, text=True)
    assert (done.returncode, "only_here" in done.stderr, (home / "run").exists()) == (2, True, False)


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
        words = ("run", "-e", "hosts", "--cluster", machines.address, "-a", "bully", "-n", "3", "-t", "9000")
        with begun(*words, "-o", str(tmp_path / "run")) as run:
            machines.scheduler.kill()
            _, said = run.communicate(timeout=120)
    assert "3 hosts: " in said
    assert "the Dask scheduler is gone" in said.splitlines()[-1]


@pytest.mark.parametrize("engine", ["simulate", "hosts"])
def test_a_graph_reaches_other_machines_without_its_file(cluster, tmp_path, engine):
    address, _ = cluster
    (tmp_path / "line.csv").write_text("source,target,delay_ms\na,b,10\nb,c,30\n")
    words = ["-a", "flood_max,bully", "--topology", "line.csv", "--ids", "ascending", "-f", "none", "-t", "1"]
    words += ["-e", engine, "--delta", "500ms", "--cluster", address, "--no-report", "-o", "run", "--json"]
    flood_max, bully = sorted(
        map(json.loads, bench("run", *words, cwd=tmp_path).stdout.splitlines()), key=lambda it: it["trial"]
    )
    assert flood_max["leader_distance_s"] == bully["leader_distance_s"] == pytest.approx(0.035)
    assert bully["max_hop_s"] > 0.035  # only the path from a to c takes more


@pytest.mark.parametrize("engine", ["simulate", "hosts"])
def test_node_properties_reach_other_machines(cluster, tmp_path, engine):
    address, _ = cluster
    words = ["-a", "tests.helpers.fittest:Informed,bully", "-n", "3", "--ids", "ascending", "-f", "none", "-t", "1"]
    words += ["-e", engine, "--delta", "200ms", "--cluster", address, "--no-report", "-o", str(tmp_path / "run")]
    printed = bench("run", *words, "--property", "battery=20/90/50", "--json").stdout
    assert sorted(json.loads(line)["leader_battery"] for line in printed.splitlines()) == [50, 90]
