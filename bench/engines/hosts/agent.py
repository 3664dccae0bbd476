"""Run the nodes of one host for the controller.

The agent is the launcher of its machine, and a child of the Dask worker. It ends, and its nodes
with it, when the worker ends or the connection to the controller is lost.
"""

import os
import socket
import time
import zlib
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from multiprocessing.connection import Connection
from typing import assert_never

import msgspec

from algorithms.model import Position
from bench.engines.hosts import connections
from bench.engines.hosts.connections import CONTROL
from bench.engines.hosts.protocol import (
    MAX_REQUEST_BYTES,
    Act,
    AwaitAcks,
    CheckAlive,
    Command,
    Connect,
    FlushLinks,
    HostFailure,
    KillAll,
    Load,
    ProcessAction,
    ReadClock,
    Reply,
    Request,
    Script,
    Status,
    Step,
    WriteNetwork,
    host_of,
)
from bench.engines.hosts.tcp_links import (
    CommonClock,
    FrameLock,
    NodeLinks,
    count_acknowledged,
    count_unacknowledged,
    drain_link,
    measure_transit,
)
from bench.engines.processes.control.launcher import prepare_process
from bench.engines.processes.control.local_nodes import LocalNodes
from bench.engines.processes.control.nodes import ExternalKillError, TrialAbortedError
from bench.engines.processes.ipc.message_kinds import get_codec
from bench.engines.processes.ipc.pipe_frames import FrameIO
from bench.engines.processes.node.worker import Worker
from bench.errors import ElectionBenchError, HarnessError
from bench.trial.execution_record import FOREVER
from bench.trial.loader.origin import adopt

Links = dict[tuple[Position, Position], socket.socket]  # by the node here, and the one elsewhere

CONTROLLER_TIMEOUT = 30  # seconds until it connects: it first waits for all other agents
DRAIN_INTERVAL = 0.1  # seconds
FLUSH_POLL_INTERVAL = 0.001  # seconds


@contextmanager
def reaching(name: str) -> Iterator[None]:
    """Turn a failure of the network into an error that names the other host."""
    try:
        yield
    except OSError as error:
        raise HarnessError(f"cannot reach {name}: {error.strerror or error}") from None


class HostGroup(LocalNodes):
    """The nodes of the host `index` among those with these `names`."""

    def __init__(self, request: Connect, index: int, links: Links, parent: Connection) -> None:
        self.names = request.names
        self.index = index
        self.links = links
        self.clock = CommonClock()
        self.frame_lock = FrameLock()
        self.forked: list[NodeLinks] = []  # of nodes that do not read their connections yet
        super().__init__(request.n, parent)

    @property
    def positions(self) -> range:
        return range(self.index, self.n, len(self.names))

    def start(self) -> None:
        self.memory.clock = self.clock.now
        super().start()

    def links_of(self, position: Position) -> dict[Position, socket.socket]:
        return {peer: link for (here, peer), link in self.links.items() if here == position}

    def fork(self, position: Position) -> None:
        links = self.links_of(position).values()
        unkillable = partial(self.frame_lock.hold, position)
        self.forked.append(NodeLinks(self.inboxes[position], links, self.clock, unkillable))
        super().fork(position)

    def kill(self, position: Position) -> None:
        with self.frame_lock.hold(position):
            super().kill(position)

    def kill_all(self) -> None:
        with ExitStack() as locks:
            for position in self.pids:
                locks.enter_context(self.frame_lock.hold(position))
            super().kill_all()

    def pause(self, position: Position) -> None:
        with self.frame_lock.hold(position):
            super().pause(position)

    def make_worker(self, position: Position) -> Worker:
        own = self.links_of(position)
        for link in set(self.links.values()) - set(own.values()):
            link.close()
        outboxes = self.outboxes.copy()
        for peer, link in own.items():
            outboxes[peer] = link.fileno()
        links = self.forked[-1]
        transit = {peer: measure_transit(link) for peer, link in own.items()}
        io = FrameIO(links.read, links.write, transit)
        return Worker(position, links.inbox.fileno(), outboxes, self.memory, self.claim[0], io)

    def stop(self) -> None:
        super().stop()
        os.close(self.frame_lock.file)
        for link in self.links.values():
            link.close()

    def drain(self, before: int = FOREVER) -> None:
        super().drain()
        if len(self.pids) == len(self.positions):
            return
        for (position, _), link in self.links.items():
            if position not in self.pids:
                self.count_drained(b"".join(drain_link(link, before)), position)

    def flush_links(self) -> None:
        """Wait until the other hosts have acknowledged every byte that was written so far."""
        deadline = time.monotonic() + connections.TIMEOUT
        # Heartbeats keep a slow link from ever being empty, so each link has a goal
        goals = {}
        for (_, peer), link in self.links.items():
            name = self.names[host_of(peer, len(self.names))]
            with reaching(name):
                goals[link] = (name, count_unacknowledged(link) + count_acknowledged(link))
        for link, (name, goal) in goals.items():
            with reaching(name):
                while count_acknowledged(link) < goal and count_unacknowledged(link):
                    if time.monotonic() > deadline:
                        raise TimeoutError("timed out")
                    self.drain()  # the other host may be waiting for that
                    self.stalls.sleep(FLUSH_POLL_INTERVAL)

    def run_script(self, script: Script) -> Status:
        """Run a script up to its end, or until the trial is aborted."""
        spans = []
        abort = None
        try:
            for moment in script.moments:
                if moment.time is not None:
                    self.stalls.sleep((moment.time - self.clock.now()) / 1e9)
                began = self.clock.now()
                for step in moment.steps:
                    self.run_step(step, moment.time or began)
                while self.forked:
                    self.forked.pop().attach()
                spans.append((began, self.clock.now()))
        except TrialAbortedError as error:
            abort = error
        self.drain()
        self.stalls.tick()
        logged = self.positions if script.wants_logs else ()
        return Status(
            spans,
            self.pids,
            words={it: zlib.compress(self.memory.words_of(it), 1) for it in self.positions},
            logs={it: self.memory.read_log(it).tobytes() for it in logged},
            drained=self.drained,
            load=os.getloadavg()[0],
            error=str(abort or ""),
            is_external=isinstance(abort, ExternalKillError),
            stall=self.stalls.longest,
        )

    def run_step(self, step: Step, planned: int) -> None:
        """Run one step, whose moment was `planned` for that time (ns)."""
        match step:
            case Load(scenario, generation, offsets):
                self.stalls.reset()
                self.clock.offset[0] = offsets[self.index]
                self.retire_grown()
                self.load(scenario)
                self.generation = generation  # also if this host has missed a trial
            case Act(action, position):
                self.act(action, position, planned)
            case KillAll():
                self.kill_all()
            case Command(command, to, armed, number, flags):
                own = tuple(position for position in to if position in self.pids)
                self.send_command(command, own, armed, number, flags)
            case WriteNetwork(state):
                self.write_network(state)
            case AwaitAcks(of, timeout):
                self.wait(of, timeout)
            case FlushLinks():
                self.flush_links()
            case CheckAlive():
                self.check_alive(self.pids)
            case _:
                assert_never(step)

    def act(self, action: ProcessAction, position: Position, planned: int) -> None:
        """Apply an action to a node, if it is on this host."""
        is_alive = position in self.pids
        match action:
            case ProcessAction.RESTART if position in self.positions:
                # Even if this host is late: other nodes count on this one from that time on
                self.drain(before=planned)
                self.restart(position)
            case ProcessAction.KILL if is_alive:
                self.kill(position)
            case ProcessAction.PAUSE if is_alive:
                self.pause(position)
            case ProcessAction.RESUME if is_alive:
                self.resume(position)
            case ProcessAction.TRIGGER_WATCHDOG:
                self.trigger_watchdog((position,))


class Agent:
    """Answers the controller's requests."""

    def __init__(self, secret: bytes, listener: socket.socket) -> None:
        self.secret = secret
        self.listener = listener
        self.nodes: HostGroup | None = None
        link = connections.accept(secret, listener, [CONTROL], CONTROLLER_TIMEOUT)[CONTROL]
        connections.watch_peer(link)
        self.controller = Connection(link.detach())

    def serve(self) -> None:
        """Answer until the connection is lost, which raises EOFError or OSError."""
        decode = msgspec.msgpack.Decoder(Request).decode
        while True:
            while not self.controller.poll(DRAIN_INTERVAL):
                if self.nodes is not None:
                    self.nodes.stalls.tick(DRAIN_INTERVAL)
                    self.nodes.drain()
            data = self.controller.recv_bytes(MAX_REQUEST_BYTES)
            try:
                reply = self.answer(decode(data))
            except (OSError, ValueError, ElectionBenchError) as error:
                reply = HostFailure(str(error))
            self.controller.send_bytes(msgspec.msgpack.encode(reply))

    def answer(self, request: Request) -> Reply:
        match request:
            case ReadClock():
                return time.monotonic_ns()
            case Script():
                assert self.nodes is not None
                return self.nodes.run_script(request)
            case Connect():
                self.stop()
                adopt(request.origins)
                for name in request.algorithms:
                    get_codec(name)
                index = request.addresses.index(self.listener.getsockname()[:2])
                self.nodes = HostGroup(request, index, self.link(request, index), self.controller)
                return None
            case _:
                assert_never(request)

    def link(self, request: Connect, index: int) -> Links:
        """Connect each node of this host with each node of the others.

        A host calls those before it, and then accepts those after it, so none waits in a circle.
        """
        hosts = len(request.names)
        own = range(index, request.n, hosts)
        links: Links = {}
        for other in range(index):
            theirs = range(other, request.n, hosts)
            calls = [(request.cluster, here, there) for here in own for there in theirs]
            with reaching(request.names[other]):
                made = connections.dial(self.secret, dict.fromkeys(calls, request.addresses[other]))
            links |= {(here, there): link for (_, here, there), link in made.items()}
        timeout = connections.TIMEOUT + hosts  # the last host first calls all the others in turn
        later = [it for it in range(request.n) if host_of(it, hosts) > index]
        calls = [(request.cluster, there, here) for here in own for there in later]
        with reaching(" or ".join(request.names[index + 1 :])):
            made = connections.accept(self.secret, self.listener, calls, timeout)
        return links | {(here, there): link for (_, there, here), link in made.items()}

    def stop(self) -> None:
        """End all nodes."""
        if self.nodes is not None:
            self.nodes.stop()
            self.nodes = None


def main() -> None:
    """Get an address and the secret from the Dask worker, tell it the port, and serve."""
    with prepare_process() as worker:
        ip, secret = msgspec.msgpack.decode(worker.recv_bytes(), type=tuple[str, bytes])
        listener = connections.listen(ip)
        worker.send_bytes(msgspec.msgpack.encode(listener.getsockname()[:2]))
    with suppress(EOFError, OSError):
        agent = Agent(secret, listener)
        try:
            agent.serve()
        finally:
            agent.stop()
    os._exit(0)
