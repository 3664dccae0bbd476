"""Run `recipes/kubernetes_leader.py` in trials; it finds its server through a file, not an address."""

from collections.abc import Mapping
from pathlib import Path

from bench.services.adapters.servers.kubernetes import Kubernetes, has_real_server
from bench.services.infra.process_groups import Servers
from bench.services.workload.example_program_recipe import example_program
from bench.services.workload.program_replicas import Replicas
from bench.services.workload.service_toml import Service

# The real server's certificate is self-signed
KUBECONFIG = """
current-context: here
contexts: [{{name: here, context: {{cluster: here, user: me}}}}]
users: [{{name: me, user: {{token: {token}}}}}]
clusters:
- name: here
  cluster:
    insecure-skip-tls-verify: true
    server: {url}
"""


class KubernetesLeader(Service):
    """The Lease expires 15 s after its last renewal; a leader that shuts down releases it."""

    packages = ("kubernetes",)
    through = {"KUBECONFIG": ""}
    program = example_program("kubernetes_leader.py")
    ttl = 15

    @classmethod
    def start(
        cls, n: int, servers: Servers | None, environment: Mapping[str, str], folder: Path, contained: bool = False
    ) -> Replicas:
        assert servers is not None
        scheme = "https" if has_real_server() else "http"
        config = servers.all[0].folder / "kubeconfig"
        config.write_text(KUBECONFIG.format(token=servers.system.password, url=f"{scheme}://{servers.url}"))
        return super().start(n, servers, {**environment, "KUBECONFIG": str(config)}, folder, contained)

    @classmethod
    def skip_reason(cls) -> str | None:
        """Return None: `start` sets the variable that a `Service` requires."""
        return None


KubernetesLeader.service = Kubernetes  # `Service` derives it from `through`, which cannot name this backend
