"""Elections across network namespaces, each with a clock of its own."""

import os
from concurrent.futures import ProcessPoolExecutor
from itertools import product
from multiprocessing import get_context

import psutil
import pytest
from msgspec.structs import replace

from bench.errors import HarnessError
from bench.services.infra.wan_delay import delay_skip_reason
from tests.helpers.dask_cluster import CLOCK_STEP, namespace_hosts
from tests.helpers.host_trials import open_pool, run_trial
from tests.helpers.needs import need, need_networks
from tests.helpers.process_trials import scene
from tests.helpers.waiting import wait_until

pytest.importorskip("distributed", reason="pip install 'election-bench[cluster]'")
ALGORITHMS = ("bully", "ring", "lamport", "chang_roberts", "randomized", "raft")
DETECTED = ("leader-crash", "pause:leader,for=600ms", "partition:leader-alone,for=600ms", "crash-recover:after=400ms")


def in_own_process(check, *arguments):
    need("unshare")
    need_networks()
    if not os.path.exists("/proc/self/ns/time") or delay_skip_reason():
        pytest.skip("needs time namespaces and /dev/net/tun")
    with ProcessPoolExecutor(1, get_context("spawn")) as process:
        process.submit(check, *arguments).result()


def check_counts_and_clocks(folder, hosts):
    with namespace_hosts(folder, hosts) as (address, _), open_pool(address, *ALGORITHMS) as pool:
        plain = product(ALGORITHMS, ("none", "leader-crash"), ["perfect"], range(3))
        detected = product(ALGORITHMS, DETECTED, ["heartbeat"], [0])
        for algorithm, fault, detector, seed in (*plain, *detected):
            row = run_trial(pool, scene(algorithm, fault, hosts, seed=seed, detector=detector))
            errors = [it.estimate / 1e9 + CLOCK_STEP * index for index, it in enumerate(pool.nodes.offsets, 1)]
            assert max(errors) - min(errors) <= row.clock_error_s


@pytest.mark.parametrize("hosts", [3, 5])
def test_counts_are_exact_faults_balance_and_the_clock_error_is_a_bound(tmp_path, hosts):
    in_own_process(check_counts_and_clocks, tmp_path, hosts)


def check_slow_links(folder):
    hop = 0.1
    with (
        namespace_hosts(folder, 3, f"{hop}s") as (address, network),
        network.inside(0),
        open_pool(address, "chang_roberts") as pool,
    ):
        crashed = run_trial(pool, scene("chang_roberts", "leader-crash", 3, delta=1.0))
        assert crashed.detect_s < hop, "the controller needs that long to reach a host"
        assert crashed.elect_s > hop
        recovered = run_trial(pool, scene("chang_roberts", "crash-recover:after=20ms", 3, delta=1.0))
        times = [float(entry.split()[-1].removesuffix("s")) for entry in recovered.fault_log.split(";")]
        assert times[1] - times[0] == pytest.approx(0.02, abs=1e-5)


@pytest.mark.timing(reason="a host must act within 100 ms of its time")
def test_no_time_includes_the_round_trips_of_the_controller(tmp_path):
    in_own_process(check_slow_links, tmp_path)


def check_broken_network(folder):
    with namespace_hosts(folder, 3) as (address, network):
        scenario = replace(scene("ring", "none", 3), horizon=1)
        with open_pool(address, "ring") as pool:
            run_trial(pool, scenario)
            network.set_links({(1, 2), (2, 1)}, up=False)
            with pytest.raises(HarnessError, match=f"the host {network.host(1)}: cannot reach {network.host(2)}"):
                pool.run(scenario)
        network.heal()
        with open_pool(address, "ring") as pool:
            run_trial(pool, scenario)
            node = psutil.Process(pool.nodes.pids[2])
            network.isolate(2)
            with pytest.raises(HarnessError, match=f"the host {network.host(2)} is gone"):
                pool.run(scenario)
            wait_until(lambda: not node.is_running(), "the isolated host to end its node")


def test_a_broken_network_is_named_and_an_isolated_host_ends_its_nodes(tmp_path):
    in_own_process(check_broken_network, tmp_path)
