"""The stand-in for Kubernetes' API server answers as the real one."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from bench.services.adapters.servers.kubernetes import has_real_server
from bench.services.harness.options_and_rows import SystemWorker, make_system_scenario
from tests import ROOT
from tests.helpers.commands import bench
from tests.helpers.needs import need_containers, need_networks, need_system
from tests.helpers.nightly import parametrize

REQUESTS = """
import http.client, json, os, pathlib, ssl, sys
from bench.services.adapters.servers import kubernetes
from bench.services.infra.process_groups import Servers
from tests.helpers.sockets import list_listeners
is_real = sys.argv[2] == "real"
kubernetes.has_real_server = lambda: is_real
servers = Servers(kubernetes.Kubernetes({}), 1, pathlib.Path(sys.argv[1]))
def send(method, path, body=None, token=servers.system.password):
    connection = http.client.HTTPConnection(servers.url)
    if is_real:
        connection = http.client.HTTPSConnection(servers.url, context=ssl._create_unverified_context())
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
    leases = "/apis/coordination.k8s.io/v1/namespaces/default/leases"
    connection.request(method, leases + path, body and json.dumps(body), headers)
    response = connection.getresponse()
    statuses.append(response.status)
    return response.read()
try:
    servers.wait_for_leader()
    statuses = []
    send("GET", "/a")
    send("POST", "?timeout=5s", {"metadata": {"name": "a"}, "spec": {}})
    send("POST", "", {"metadata": {"name": "a"}, "spec": {}})
    lease = json.loads(send("GET", "/a?timeout=5s"))
    for holder in ("first", "second"):
        send("PUT", "/a?timeout=5s", lease | {"spec": {"holderIdentity": holder}})
    for wrong in ("election-bench", kubernetes.Kubernetes({}).password):
        send("GET", "/a", token=wrong)
    if is_real:  # its etcd has no port
        assert [port for _, port in list_listeners(os.getpid())] == servers.all[0].ports[:1]
    print(statuses)
finally:
    servers.close()
"""


@parametrize("server", ["stand-in"], nightly=["real"])
def test_both_api_servers_answer_alike(server: str, tmp_path: Path) -> None:
    need_system("kube-scheduler" if server == "real" else "kubernetes-lease")
    command = [sys.executable, "-c", REQUESTS, str(tmp_path), server]
    printed = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, cwd=ROOT).stdout
    assert json.loads(printed) == [404, 201, 409, 200, 200, 409, 401, 401]


@pytest.mark.nightly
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


@pytest.mark.nightly
def test_try_gives_a_controller_the_configuration_of_a_pod(tmp_path: Path) -> None:
    need_system("kube-scheduler")
    need_containers()
    need_networks()
    options = ("--through", "KUBECONFIG=kubernetes", "--prepare", f"cp $KUBECONFIG {tmp_path}/seen", "-n", "2")
    scheduler = ("env", "-u", "KUBECONFIG", "SELF={address}", "kube-scheduler", "--secure-port=0")
    bench("try", *options, "--leads", "(?i)successfully acquired lease", "-f", "shutdown", "--", *scheduler)
    assert "server: https://" in (tmp_path / "seen").read_text()
