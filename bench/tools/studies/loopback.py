"""Measure failovers of an asyncio program on real loopback sockets, with none of the suite's engines.

    python -m bench.tools.studies.loopback FILE:CLASS SEED...

Each seed gives one trial, and one line of JSON. A node is a process with asyncio's own loop and the real clock.
It writes what it sends and whom it follows to a pipe, and all figures come from those events. It needs Linux.
"""

import asyncio
import json
import os
import random
import select
import selectors
import signal
import sys
import time
from contextlib import ExitStack
from functools import partial
from importlib import import_module
from ipaddress import IPv4Address
from pathlib import Path
from tempfile import TemporaryDirectory
from types import SimpleNamespace
from typing import NamedTuple

from bench._support.host.fork import die_with_parent, fork

NODES = 5
DELAY_S = 0.02  # of a link, in one direction
# From the first agreement to the fault. Its range holds whole heartbeat periods of 50 ms and of 80 ms
STEADY_S = (0.1, 0.5)
TRAILING_S = 0.1  # after the last agreement, for answers that the winner did not wait for
AGREEMENT_LIMIT_S = 20


class Event(NamedTuple):
    """A node has sent a message of the election to `peer`, or now follows it."""

    time: float
    host: str
    is_message: bool
    peer: str | None


class Failover(NamedTuple):
    failover_s: float
    downtime_s: float
    messages: int
    to_stopped: int  # how many of them were written to the stopped leader


# -- a node ----------------------------------------------------------------------------------------


class DelayingLoop(asyncio.SelectorEventLoop):
    """Asyncio's loop, on which all that arrives is handed to the program one link delay later.

    The receiver holds a message back, so that one in flight still arrives after its sender is stopped.
    """

    def __init__(self, adapter, pipe):
        super().__init__(WatchingSelector(self.report_leader))
        self.adapter = adapter
        self.pipe = pipe
        self.leader = None

    def report(self, is_message, peer):
        event = Event(time.monotonic(), self.adapter.host, is_message, peer)
        os.write(self.pipe, json.dumps(event).encode() + b"\n")

    def report_leader(self):
        leader, _ = self.adapter.status()
        if leader != self.leader:
            self.leader = leader
            self.report(False, leader)

    async def sock_connect(self, sock, address):
        await asyncio.sleep(2 * DELAY_S)  # the handshake, which the kernel completes at once on loopback
        await super().sock_connect(sock, address)

    async def create_connection(self, factory, *more, **options):
        return await super().create_connection(lambda: self.tap_stream(factory()), *more, **options)

    async def create_server(self, factory, *more, **options):
        return await super().create_server(lambda: self.tap_stream(factory()), *more, **options)

    async def create_datagram_endpoint(self, factory, *more, **options):
        transport, protocol = await super().create_datagram_endpoint(factory, *more, **options)
        protocol.datagram_received = partial(self.call_later, DELAY_S, protocol.datagram_received)
        send = transport.sendto

        def sendto(data, address):
            self.count(self.adapter.kind(data), address)
            send(data, address)

        transport.sendto = sendto
        return transport, protocol

    def tap_stream(self, protocol):
        """Delay what the protocol of a stream receives, and count what it writes."""
        on_open, on_data, on_end = protocol.connection_made, protocol.data_received, protocol.eof_received
        request = None

        def connection_made(transport):
            transport.write = partial(write, transport.write, transport.get_extra_info("peername"))
            on_open(transport)

        def write(send, address, data):
            self.count(self.adapter.kind(data) or request, address)
            send(data)

        def data_received(data):
            nonlocal request
            request = self.adapter.kind(data)
            self.call_later(DELAY_S, on_data, data)

        def eof_received():
            self.call_later(DELAY_S, on_end)
            return True  # the stream stays open, as for every `StreamReader`

        vars(protocol).update(connection_made=connection_made, data_received=data_received, eof_received=eof_received)
        return protocol

    def count(self, kind, address):
        if kind in self.adapter.kinds:
            self.report(True, address[0])


class WatchingSelector(selectors.DefaultSelector):
    """Calls `watch` whenever the loop is about to wait."""

    def __init__(self, watch):
        super().__init__()
        self.watch = watch

    def select(self, timeout=None):
        if timeout != 0:
            self.watch()
        return super().select(timeout)


def run_node(adapter_class, host, hosts, folder, pipe, seed, start):
    adapter = adapter_class()
    adapter.host = host
    adapter.peers = [it for it in hosts if it != host]
    adapter.n = len(hosts)
    adapter.directory = folder / host
    adapter.directory.mkdir()
    random.seed(f"{seed}/{hosts.index(host)}")
    time.sleep(max(0, start - time.monotonic()))
    DelayingLoop(adapter, pipe).run_until_complete(adapter.main())


# -- a trial ---------------------------------------------------------------------------------------


class Observer:
    """Reads the events of a cluster. `late_s` is how late its last sleep ended, a sign of a busy machine."""

    def __init__(self, pipe):
        self.pipe = pipe
        self.events = []
        self.leaders = {}
        self.late_s = 0.0

    def read(self, timeout_s):
        """Read the events that have come, or wait for the next."""
        if not select.select([self.pipe], [], [], timeout_s)[0]:
            return
        for line in os.read(self.pipe, 1 << 16).splitlines():  # all that a pipe holds, so only whole lines
            event = Event(*json.loads(line))
            self.events.append(event)
            if not event.is_message:
                self.leaders[event.host] = event.peer

    def find_leader(self, hosts):
        """Return the one among these nodes that all of them follow, or None."""
        leader, *others = {self.leaders.get(it) for it in hosts}
        return leader if leader in hosts and not others else None

    def await_stable_leader(self, hosts, stable_s):
        """Wait until these nodes follow one of them, and still do so many seconds later."""
        deadline = time.monotonic() + AGREEMENT_LIMIT_S
        while time.monotonic() < deadline:
            self.read(1)
            if self.find_leader(hosts):
                due = time.monotonic() + stable_s
                time.sleep(stable_s)
                self.late_s = time.monotonic() - due
                self.read(0)
            if leader := self.find_leader(hosts):
                return leader
        raise TimeoutError(f"the nodes follow {self.leaders}")


def measure(events, stopped, stop_time):
    """Return the figures of a failover, as metrics.md defines them."""
    after = sorted(it for it in events if it.time >= stop_time and it.host != stopped)
    receivers = [it.peer for it in after if it.is_message]
    changes = [it for it in after if not it.is_message]
    failover_s = next(it.time for it in changes if it.peer == it.host) - stop_time

    leaders = {}
    downtime_s = 0.0
    last = stop_time
    for change in changes:
        followed = list(leaders.values())
        if not any(leader == host and 2 * followed.count(host) > NODES for host, leader in leaders.items()):
            downtime_s += change.time - last
        last = change.time
        leaders[change.host] = change.peer
    return Failover(failover_s, downtime_s, len(receivers), receivers.count(stopped))


def end_node(pid):
    os.kill(pid, signal.SIGKILL)
    os.waitpid(pid, 0)


def print_logs(folder):
    for log in folder.glob("*.log"):
        sys.stderr.write(log.read_text())


def run_trial(adapter_class, seed):
    """Start a cluster, stop its leader once it is established, and measure the failover."""
    # Clusters that run at the same time have the same ports, so each process has its own addresses
    first = 127 << 24 | os.getpid() % (1 << 20) << 3
    hosts = [str(IPv4Address(first + number)) for number in range(1, NODES + 1)]
    with ExitStack() as stack:
        folder = Path(stack.enter_context(TemporaryDirectory(dir="/dev/shm")))  # the suite has no disk time either
        reader, writer = os.pipe()
        stack.callback(os.close, reader)
        stack.callback(os.close, writer)
        stack.callback(print_logs, folder)
        start = time.monotonic() + 0.05
        pids = {}
        for host in hosts:
            node = partial(run_node, adapter_class, host, hosts, folder, writer, seed, start)
            pids[host] = fork(node, folder / f"{host}.log")
            stack.callback(end_node, pids[host])

        observer = Observer(reader)
        leader = observer.await_stable_leader(hosts, random.Random(seed).uniform(*STEADY_S))
        stop_time = time.monotonic()
        os.kill(pids[leader], signal.SIGSTOP)
        observer.await_stable_leader([it for it in hosts if it != leader], TRAILING_S)
    return measure(observer.events, leader, stop_time)._asdict() | {"late_s": observer.late_s}


def load_adapter(algorithm):
    """Import an adapter as a plain class, so that nothing of the suite runs with it."""
    file, _, name = algorithm.rpartition(":")
    sys.modules["election_bench"] = SimpleNamespace(AsyncioNode=object)
    sys.path.insert(0, str(Path(file).parent))
    return getattr(import_module(Path(file).stem), name)


def main(algorithm, *seeds):
    die_with_parent(os.getppid())
    adapter_class = load_adapter(algorithm)
    for seed in seeds:
        print(json.dumps(run_trial(adapter_class, int(seed))), flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
