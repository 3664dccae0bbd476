"""Start an agent on each Dask worker, and talk to it directly from then on."""

import os
import secrets
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from multiprocessing.connection import Connection
from threading import Thread
from typing import TYPE_CHECKING, Any, NamedTuple

import msgspec

from bench._support.host.children import await_child
from bench._support.host.guard import Guard, start_guard
from bench._support.host.info import machine
from bench.engines.hosts import connections
from bench.engines.hosts.connections import CONTROL, Address
from bench.engines.hosts.protocol import MAX_REPLY_BYTES, HostFailure, Reply, Request
from bench.engines.processes.control.start_launcher import launch
from bench.errors import HarnessError

if TYPE_CHECKING:
    from bench.engines.base.run_on_dask import Cluster

AGENT = "bench.engines.hosts.agent"
REPLY_TIMEOUT = 60  # seconds; a host whose machine is gone is noticed sooner
HANDOVER_TIMEOUT = 3  # seconds in which the agent of the run before has to end

decode_reply = msgspec.msgpack.Decoder(Reply).decode
reapers: list[Thread] = []  # in a Dask worker: each lives as long as an agent


class Listening(NamedTuple):
    """An agent that waits for the controller."""

    address: Address
    machine: dict[str, Any]


def start_agent(secret: bytes) -> Listening:
    """Start the agent of this Dask worker, which listens on the worker's address."""
    from distributed import get_worker

    name = os.uname().nodename
    while reapers:
        reapers[0].join(HANDOVER_TIMEOUT)
        if reapers[0].is_alive():
            raise HarnessError(f"the host {name} is in use by another run; wait for its end")
        reapers.pop(0)
    guard = start_guard()
    descriptor, pid = launch(guard, AGENT)
    reapers.append(Thread(target=reap_agent, args=(pid, guard), daemon=True))
    reapers[0].start()
    with Connection(descriptor) as agent:
        try:
            agent.send_bytes(msgspec.msgpack.encode((get_worker().ip, secret)))
            return Listening(msgspec.msgpack.decode(agent.recv_bytes(), type=Address), machine())
        except (EOFError, OSError):
            raise HarnessError(
                f"the host {name} cannot start nodes; see its worker's log"
            ) from None


def reap_agent(pid: int, guard: Guard) -> None:
    """Wait until an agent has exited, and kill what it has left."""
    await_child(pid)
    guard.close()


class RemoteHost:
    """The controller's connection to one agent. Each failure is a `HarnessError` with its name."""

    def __init__(self, name: str, agent: Listening, secret: bytes) -> None:
        self.name = name
        self.address, self.machine = agent
        try:
            link = connections.dial(secret, {CONTROL: self.address})[CONTROL]
        except OSError as error:
            where = f"the host {name} on port {self.address[1]}"
            advice = "it must accept TCP on any port, from here and from the other hosts"
            raise HarnessError(f"cannot reach {where} ({error}); {advice}") from None
        connections.watch_peer(link)
        connections.limit_reads(link, REPLY_TIMEOUT)
        self.connection = Connection(link.detach())

    @contextmanager
    def watching(self) -> Iterator[None]:
        try:
            yield
        except (EOFError, OSError, msgspec.DecodeError):
            raise HarnessError(f"the host {self.name} is gone") from None

    def send(self, request: Request) -> None:
        with self.watching():
            self.connection.send_bytes(msgspec.msgpack.encode(request))

    def receive(self) -> Any:
        with self.watching():
            return decode_reply(self.connection.recv_bytes(MAX_REPLY_BYTES))


def call_all(hosts: Sequence[RemoteHost], request: Request) -> list[Any]:
    """Send a request to all hosts, and return their replies."""
    for host in hosts:
        host.send(request)
    # All replies first: a host that is gone explains why the others have failed
    replies = [host.receive() for host in hosts]
    for host, reply in zip(hosts, replies, strict=True):
        if isinstance(reply, HostFailure):
            raise HarnessError(f"the host {host.name}: {reply.reason}")
    return replies


@contextmanager
def start_hosts(cluster: "Cluster") -> Iterator[list[RemoteHost]]:
    """Start the agents of a cluster, in the order of their addresses; they end with the block."""
    secret = secrets.token_bytes(32)
    agents = sorted(cluster.run_on_each_host(start_agent, secret), key=lambda it: it.address)
    names = [agent.machine["host"] for agent in agents]
    if len(set(names)) < len(names):
        names = [agent.address[0] for agent in agents]
    hosts = []
    try:
        for name, agent in zip(names, agents, strict=True):
            hosts.append(RemoteHost(name, agent, secret))
        yield hosts
    finally:
        for host in hosts:
            host.connection.close()
