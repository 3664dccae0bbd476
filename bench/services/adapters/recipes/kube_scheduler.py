"""kube-scheduler: replicas of the real program, which elect through a Lease with client-go.

A replica leads from its log line on acquiring the Lease until it exits, which it does when it
cannot renew the Lease. It has no fencing token.
"""

import json
import os
import subprocess
from functools import partial
from tempfile import TemporaryFile

from algorithms.parameter import seconds
from bench._support.host.fork import die_with_parent
from bench.services.adapters.servers.kubernetes import (
    INSTALL,
    TOKEN_VARIABLE,
    Kubernetes,
    kubernetes_version,
)
from bench.services.model import Recipe

ACQUIRED = "successfully acquired lease"


class KubeScheduler(Recipe):
    """The others wait `ttl` from the last renewal that they saw; a leader that cannot renew for
    `renew` seconds exits.
    """

    name = "kube-scheduler"
    service = Kubernetes
    programs = {"kube-scheduler": INSTALL, "kube-apiserver": INSTALL}
    tuned = False
    spawns = True
    ttl: float = seconds(15, 2, "how long a Lease that is not renewed is valid, in seconds")
    renew: float = seconds(10, 1, "how long a leader tries to renew its Lease, in seconds")
    retry: float = seconds(2, 0.1, "how long a replica waits between two attempts, in seconds")

    @classmethod
    def release_version(cls) -> str:
        return kubernetes_version("kube-scheduler")

    @classmethod
    def unsupported_reason(cls, fault: str) -> str:
        if fault in ("clock", "starve"):
            return "the fault does not reach the program that a replica starts"
        return super().unsupported_reason(fault)

    def format_kubeconfig(self) -> str:
        """Return a configuration that reaches the API server through this replica's proxy."""
        cluster = {"server": f"https://{self.host}:{self.port}", "insecure-skip-tls-verify": True}
        configuration = {
            "clusters": [{"name": "bench", "cluster": cluster}],
            "users": [{"name": "bench", "user": {"token": os.environ[TOKEN_VARIABLE]}}],
            "contexts": [{"name": "bench", "context": {"cluster": "bench", "user": "bench"}}],
            "current-context": "bench",
        }
        return json.dumps(configuration)

    def contend(self) -> None:
        # A file without a name leaves nothing behind when the replica is killed
        with TemporaryFile("w") as kubeconfig:
            kubeconfig.write(self.format_kubeconfig())
            kubeconfig.flush()
            command = [
                "kube-scheduler",
                f"--kubeconfig=/proc/self/fd/{kubeconfig.fileno()}",
                "--secure-port=0",
                f"--leader-elect-resource-name={self.key}",
                "--leader-elect-resource-namespace=default",
                f"--leader-elect-lease-duration={self.ttl:g}s",
                f"--leader-elect-renew-deadline={self.renew:g}s",
                f"--leader-elect-retry-period={self.retry:g}s",
            ]
            with subprocess.Popen(
                command,
                stderr=subprocess.PIPE,
                text=True,
                pass_fds=[kubeconfig.fileno()],
                preexec_fn=partial(die_with_parent, os.getpid()),
            ) as scheduler:
                assert scheduler.stderr is not None
                for line in scheduler.stderr:
                    print(line, end="", flush=True)
                    if ACQUIRED in line.lower():
                        self.lead()
