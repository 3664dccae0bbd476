"""The real API server of Kubernetes, against which real client-go elects."""

from pathlib import Path

import pytest

from bench.services.adapters.servers.kubernetes import has_real_server
from bench.services.harness.options_and_rows import SystemWorker, make_system_scenario
from tests.helpers.commands import bench
from tests.helpers.needs import need_containers, need_networks, need_system
from tests.integration.services import test_kubernetes as sample


def test_client_go_leads_on_after_a_pause() -> None:
    need_system("kube-scheduler")
    assert has_real_server()
    settings = {"ttl": "3", "renew": "2", "retry": "0.5"}
    scenario = make_system_scenario("kube-scheduler", settings, 3, "pause:leader,for=8s", 1, 0)
    worker = SystemWorker(scenario)
    try:
        worker.begin(scenario)
        seen = worker.finish()
    finally:
        worker.close()
    assert "kube-apiserver" in seen.version
    assert seen.fired[0].position not in seen.leaders
    assert seen.measures.failover_s < 8, "the pause reached the program, not only the process that started it"
    assert seen.measures.overlap_s > 0


def test_try_gives_a_controller_the_configuration_of_a_pod(tmp_path: Path) -> None:
    need_system("kube-scheduler")
    need_containers()
    need_networks()
    options = ("--through", "KUBECONFIG=kubernetes", "--prepare", f"cp $KUBECONFIG {tmp_path}/seen", "-n", "2")
    scheduler = ("env", "-u", "KUBECONFIG", "SELF={address}", "kube-scheduler", "--secure-port=0")
    bench("try", *options, "--leads", "(?i)successfully acquired lease", "-f", "shutdown", "--", *scheduler)
    assert "server: https://" in (tmp_path / "seen").read_text()


@pytest.mark.parametrize("server", ["real"])
def test_both_api_servers_answer_alike(server, tmp_path):
    sample.test_both_api_servers_answer_alike(server, tmp_path)
