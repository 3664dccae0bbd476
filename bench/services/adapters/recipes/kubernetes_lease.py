"""A Kubernetes Lease, with the `leaderelection` of the official Python client, a port of
client-go's.

The client sends requests without a timeout, and retries only when the API server rejects one. A
partitioned leader therefore blocks, and stays leader until the network heals or TCP gives up after
about 15 minutes. If the connection is refused, `run` raises and the process exits. With `client=go`
a failed request is handled as in client-go: it times out at the renew deadline, and is retried
until then; it is still the Python client, and `kube-scheduler` is the real client-go.

A restarted process has a new identity, as in the client's example and in Kubernetes' own
components, so it waits for its former Lease to expire. The fencing token is the resource version of
the Lease that the leader replaced. The client counts whole seconds and rejects durations below 1 s.
"""

import math
import os
from contextlib import suppress
from typing import Any
from uuid import uuid4

from algorithms.model import choice, number
from algorithms.parameter import seconds
from bench.services.adapters.servers.kubernetes import TOKEN_VARIABLE, Kubernetes, has_real_server
from bench.services.model import Recipe


class KubernetesLease(Recipe):
    """The others wait `ttl` from the last change that they saw; even a graceful shutdown keeps the
    Lease.
    """

    name = "kubernetes-lease"
    service = Kubernetes
    packages = ("kubernetes",)
    modules = (
        "kubernetes.leaderelection.leaderelection",
        "kubernetes.leaderelection.resourcelock.leaselock",
    )
    own = {"ttl": "17", "renew": "15", "retry": "5"}  # it has no defaults; its example has these
    own_source = "`leaderelection/example.py`"
    ttl: float = seconds(3, 2, "how long a Lease that is not renewed is valid, in seconds")
    renew: float = number(
        0, 0, "how long a leader tries to renew its Lease before it steps down; 0 means 2/3 of ttl"
    )
    retry: float = number(
        0, 0, "how long a replica waits between two attempts; 0 means 2/15 of ttl, at least 1 s"
    )
    client: str = choice(
        "python", "go", meaning="`go` makes the Python client retry requests as client-go does"
    )

    def configure(self, lock: Any) -> Any:
        """Return the elector's configuration; the client exits on settings that it rejects."""
        from kubernetes.leaderelection.electionconfig import Config

        self.renew = self.renew or self.ttl * 2 / 3
        self.retry = self.retry or max(1, self.ttl * 2 / 15)
        began = lambda: self.lead(int(lock.lease_reference.metadata.resource_version))  # noqa: E731
        return Config(lock, math.ceil(self.ttl), self.renew, self.retry, began, self.lost)

    def check(self) -> None:
        self.configure(object())

    def contend(self) -> None:
        from kubernetes.client import ApiClient, ApiException, Configuration, CoordinationV1Api
        from kubernetes.leaderelection.leaderelection import LeaderElection
        from kubernetes.leaderelection.resourcelock.leaselock import LeaseLock

        lock = LeaseLock(self.key, "default", f"{self.me}-{uuid4()}")
        election = LeaderElection(self.configure(lock))
        settings = Configuration(f"http://{self.host}:{self.port}")
        if has_real_server():
            settings = Configuration(f"https://{self.host}:{self.port}")
            settings.verify_ssl = False  # its certificate is self-signed
        if self.client == "go":
            settings.retries = False
        login = f"Bearer {os.environ[TOKEN_VARIABLE]}"
        client = ApiClient(settings, header_name="Authorization", header_value=login)
        lock.api_instance = CoordinationV1Api(client)
        if self.client == "go":
            self.emulate_client_go(client.rest_client)
        with suppress(ApiException):  # it exists; a creator would have no version to replace
            lock.api_instance.create_namespaced_lease(
                "default", {"metadata": {"name": self.key}, "spec": {}}
            )
        election.run()

    def emulate_client_go(self, rest: Any) -> None:
        """Give each request a timeout, and report transport errors as retryable."""
        from kubernetes.client import ApiException
        from urllib3.exceptions import HTTPError

        send = rest.request

        def request(*words: Any, **more: Any) -> Any:
            try:
                return send(*words, **more | {"_request_timeout": self.renew})
            except HTTPError as error:
                raise ApiException(0, str(error)) from None

        rest.request = request
