"""A control plane of Kubernetes on one machine: etcd and an API server.

The API server is `kube-apiserver` if that is on the PATH, and otherwise a stand-in that supports
only Leases. The version in each row says which one it was.
"""

import secrets
import ssl
from collections.abc import Mapping
from contextlib import closing
from copy import copy
from http.client import HTTPConnection, HTTPSConnection
from shlex import join
from shutil import copyfile, which
from typing import Any

from bench._support.host.python_command import python_command
from bench.services import STAND_IN
from bench.services.adapters.servers.etcd import Etcd
from bench.services.model import Server, System, View, first_line

API = "bench.services.infra.fake_kube_apiserver"
INSTALL = "micromamba install -c conda-forge kubernetes-server"
TOKEN_VARIABLE = "KUBERNETES_TOKEN"
# Set to the directory that replicas see as the service account of a pod
ACCOUNT_VARIABLE = "ELECTION_BENCH_SERVICE_ACCOUNT"
PROXY_HOST = "10.78.0.1"  # for replicas that have their own network; the certificate must name it
KUBECONFIG = """\
apiVersion: v1
kind: Config
current-context: bench
contexts: [{{name: bench, context: {{cluster: bench, user: bench, namespace: default}}}}]
users: [{{name: bench, user: {{token: {token}}}}}]
clusters:
- name: bench
  cluster:
    certificate-authority: {account}/ca.crt
    server: https://{address}
"""


def has_real_server() -> bool:
    """Return whether the real API server is installed."""
    return which("kube-apiserver") is not None


def kubernetes_version(program: str) -> str:
    """Return the name and version of one of Kubernetes' programs."""
    _, _, number = first_line(program, "--version").rpartition(" v")
    return f"{program} {number}"


class Kubernetes(System):
    """Nothing is elected: one server answers all requests."""

    programs = Etcd.programs
    wants = 3

    def __init__(self, parameters: Mapping[str, Any]) -> None:
        super().__init__(parameters)
        self.password = secrets.token_hex(16)  # the token of the only user, in any network
        self.credentials = {TOKEN_VARIABLE: self.password}

    def prepare(self, server: Server) -> None:
        (server.folder / "tokens.csv").write_text(f"{self.password},bench,1,system:masters\n")

    def command(self, server: Server) -> list[str]:
        member = copy(server)
        member.ports = server.ports[1:]
        member.peers = [member]
        api = python_command(API, "serve", server.host, *server.ports[:2])
        etcd = join(Etcd({}).command(member))
        if has_real_server():
            api = self.real_command(server)
            # A writer to etcd would need no token, so its sockets are files in the directory
            etcd = etcd.replace("http://", "unix://")
        return ["sh", "-c", f"{etcd} 2>etcd.log & exec {join(api)}"]

    def real_command(self, server: Server) -> list[str]:
        """Return the command of `kube-apiserver`, which creates its own certificate and key."""
        return [
            "kube-apiserver",
            f"--bind-address={server.host}",
            f"--advertise-address={PROXY_HOST}",
            f"--secure-port={server.ports[0]}",
            f"--etcd-servers=unix://{server.host}:{server.ports[1]}",
            "--cert-dir=certificates",
            "--token-auth-file=tokens.csv",
            "--service-account-issuer=election-bench",
            "--service-account-key-file=certificates/apiserver.key",
            "--service-account-signing-key-file=certificates/apiserver.key",
            "--service-cluster-ip-range=10.96.0.0/24",
            "--endpoint-reconciler-type=none",  # nothing listens at the advertised address
        ]

    def view(self, server: Server) -> View:
        if has_real_server():
            paths = ("/api/v1/namespaces/default", "/readyz")
            is_ready = all(self.request_status(server, path) == 200 for path in paths)
        else:
            is_ready = self.request_status(server, "/") == 404  # the stand-in reached etcd
        return View(is_ready, is_ready)

    def request_status(self, server: Server, path: str) -> int:
        """Send a GET request to the API server, and return the HTTP status."""
        connection = HTTPConnection(server.admin, server.ports[0], timeout=1)
        if has_real_server():
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname = False
            context.verify_mode = ssl.CERT_NONE  # its certificate is self-signed
            connection = HTTPSConnection(server.admin, server.ports[0], timeout=1, context=context)
        with closing(connection):
            connection.request("GET", path, headers={"Authorization": f"Bearer {self.password}"})
            response = connection.getresponse()
            response.read()
            return response.status

    def version(self) -> str:
        api = f"a {STAND_IN} for the API server of Kubernetes"
        if has_real_server():
            api = kubernetes_version("kube-apiserver")
        return f"{api}, {Etcd({}).version()}"


class RealKubernetes(Kubernetes):
    """A user's controller needs more than Leases, so there is no stand-in."""

    name = "kubernetes"
    serves_programs = True
    elects = False
    programs = {"kube-apiserver": INSTALL, **Etcd.programs}

    def write_client_config(self, server: Server, variable: str) -> dict[str, str]:
        account = server.folder / "serviceaccount"
        account.mkdir(exist_ok=True)
        copyfile(server.folder / "certificates" / "apiserver.crt", account / "ca.crt")
        (account / "token").write_text(self.password)
        (account / "namespace").write_text("default")
        path = server.folder / "kubeconfig"
        address = f"{server.host}:{server.ports[0]}"
        path.write_text(KUBECONFIG.format(token=self.password, account=account, address=address))
        return {
            variable: str(path),
            "KUBECONFIG": str(path),  # so that no step reaches the user's own cluster
            ACCOUNT_VARIABLE: str(account),
            "KUBECACHEDIR": str(server.folder / "cache"),  # or kubectl fills the home directory
        }
