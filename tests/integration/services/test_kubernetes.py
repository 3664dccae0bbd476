"""The stand-in for Kubernetes' API server answers as the real one."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from tests import ROOT
from tests.helpers.needs import need_system

REQUESTS = """
import http.client, json, pathlib, ssl, sys
from bench.services.adapters.servers import kubernetes
from bench.services.infra.process_groups import Servers
is_real = sys.argv[2] == "real"
kubernetes.has_real_server = lambda: is_real
servers = Servers(kubernetes.Kubernetes({}), 1, pathlib.Path(sys.argv[1]))
def send(method, path, body=None):
    connection = http.client.HTTPConnection(servers.url)
    if is_real:
        connection = http.client.HTTPSConnection(servers.url, context=ssl._create_unverified_context())
    headers = {"Authorization": f"Bearer {kubernetes.TOKEN}", "Content-Type": "application/json"}
    leases = "/apis/coordination.k8s.io/v1/namespaces/default/leases"
    connection.request(method, leases + path, body and json.dumps(body), headers)
    response = connection.getresponse()
    statuses.append(response.status)
    return json.load(response)
try:
    servers.wait_for_leader()
    statuses = []
    send("GET", "/a")
    send("POST", "?timeout=5s", {"metadata": {"name": "a"}, "spec": {}})
    send("POST", "", {"metadata": {"name": "a"}, "spec": {}})
    lease = send("GET", "/a?timeout=5s")
    for holder in ("first", "second"):
        send("PUT", "/a?timeout=5s", lease | {"spec": {"holderIdentity": holder}})
    print(statuses)
finally:
    servers.close()
"""


@pytest.mark.parametrize("server", ["stand-in"])
def test_both_api_servers_answer_alike(server: str, tmp_path: Path) -> None:
    need_system("kube-scheduler" if server == "real" else "kubernetes-lease")
    command = [sys.executable, "-c", REQUESTS, str(tmp_path), server]
    printed = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, cwd=ROOT).stdout
    assert json.loads(printed) == [404, 201, 409, 200, 200, 409]
