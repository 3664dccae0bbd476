"""Serve requests in the small, single-threaded process that forks the nodes.

It creates the pipes and injects the faults, but messages between nodes do not pass through it. It
is a fresh interpreter, so that no node inherits the libraries of the command line. When its parent
dies, so do it and all nodes.
"""

import gc
import os
import resource
import signal
import sys
import time
from contextlib import suppress
from multiprocessing.connection import Connection
from typing import assert_never

import msgspec

from bench._support.host.fork import adopt_orphans, die_with_parent
from bench._support.host.helper_hooks import install_hooks
from bench._support.host.node_capacity import read_descriptor_limit
from bench.engines.processes.control.interactive_trial import InteractiveTrialRunner, decode_request
from bench.engines.processes.control.local_nodes import MAX_RSS_GROWTH_KB, LocalNodes
from bench.engines.processes.control.nodes import TrialAbortedError
from bench.engines.processes.control.trial_repeater import TrialRepeater
from bench.engines.processes.control.virtual_nodes import VirtualNodes
from bench.engines.processes.ipc import pipe_frames
from bench.engines.processes.ipc.launcher_protocol import (
    SHUTDOWN,
    EndLive,
    Failure,
    InjectLive,
    LauncherReply,
    Observe,
    ObserveLive,
    Open,
    Opened,
    Request,
    ShowLive,
)
from bench.engines.processes.ipc.message_kinds import get_codec
from bench.engines.processes.ipc.pipe_frames import NodeCommand
from bench.engines.processes.ipc.shared_memory import SharedMemory
from bench.engines.processes.node.worker import Worker
from bench.trial.guards.handler_timeout import check_main_thread
from bench.trial.loader.origin import adopt
from bench.trial.scenario import Scenario

# CPython stores what it learns about running code (specialised instructions, attribute caches) in
# the code itself. So the launcher runs elections of a small ring inside this process before it
# forks the nodes: then they share the memory with what was learnt. Otherwise each node learns it
# again. With this, each of 100 nodes had 90 memory pages less of its own, and a run of one election
# took a tenth less time [measured].


def warm_up_allocator() -> None:
    """Let the nodes reuse freed memory, as a process that has run for long does.

    glibc keeps up to twice the largest block that was ever freed (see `M_MMAP_THRESHOLD` in
    mallopt(3)). So earlier trials would decide whether each copy of a large message pays for new
    pages: the same broadcast of 500 kB to 15 nodes took either 15 or 28 ms [measured].
    """
    block = bytes(1000 * MAX_RSS_GROWTH_KB)  # a node that uses a larger one is replaced
    del block


def warm_up_interpreter(times: int = 10) -> None:
    """Warm up the interpreter with elections of three nodes that take turns in this process."""
    memory = SharedMemory(3, 1000)
    scenario = Scenario(algorithm="chang_roberts", ids=(3, 1, 2), seed=1, delta=1.0, horizon=1.0)
    memory.write_scenario(scenario)
    pipes = [os.pipe() for _ in range(3)]
    outboxes = [writer for _, writer in pipes]
    workers = []
    for position, (inbox, _) in enumerate(pipes):
        workers.append(Worker(position, inbox, outboxes, memory, claim=inbox))
    for generation in range(1, times + 1):
        flags = pipe_frames.INITIATOR | pipe_frames.BEGINS
        command_all(workers, outboxes, generation, NodeCommand.RESET, flags)
        command_all(workers, outboxes, generation, NodeCommand.WAKE)
        command_all(workers, outboxes, generation, NodeCommand.COLLECT)
    for pipe in pipes:
        for descriptor in pipe:
            os.close(descriptor)


def command_all(
    workers: list[Worker],
    outboxes: list[int],
    generation: int,
    command: NodeCommand,
    flags: int = 0,
) -> None:
    """Send a command to all in-process workers, and run them until they are idle."""
    for outbox in outboxes:
        os.write(outbox, pipe_frames.pack_command(command, generation, generation, port=flags))
    while ready := [worker for worker in workers if worker.poll.poll(0)]:
        for worker in ready:
            worker.receive(pipe_frames.read_frames(worker.inbox))


class Launcher:
    """Answers the parent's requests."""

    def __init__(self, connection: Connection) -> None:
        self.connection = connection
        self.nodes: LocalNodes | None = None
        self.repeater: TrialRepeater | None = None

    def serve(self) -> None:
        """Answer until the parent has no more requests or closes the connection."""
        with suppress(EOFError, ConnectionError):
            while (data := self.connection.recv_bytes()) != SHUTDOWN:
                try:
                    reply = self.answer(decode_request(data))
                except (OSError, ValueError, TrialAbortedError) as error:
                    reply = Failure(f"{type(error).__name__}: {error}")
                if reply is not None:
                    self.connection.send_bytes(msgspec.msgpack.encode(reply))
                # A reply holds views of shared memory, which the next request may have to release
                del reply
        self.stop()

    def answer(self, request: Request) -> LauncherReply | None:
        """Handle a request and return its reply, or None if it needs none."""
        match request:
            case Open():
                return self.open(request)
            case Observe():
                if self.repeater is None:
                    return Failure("no cluster is open")
                return self.repeater.observe(request)
            case ObserveLive(scenario):
                if self.nodes is None:
                    return Failure("no cluster is open")
                runner = InteractiveTrialRunner(self.nodes, scenario, self.connection)
                return runner.run(user=runner)
            case InjectLive() | ShowLive() | EndLive():
                return None  # the trial that it was meant for has ended by itself
            case _:
                assert_never(request)

    def open(self, request: Open) -> Opened:
        """Replace the cluster, if there is one, by another."""
        if self.nodes is not None:
            self.stop()
            # Not before the first nodes: there is no garbage then, and looking for it takes 7 ms
            gc.collect()
        if request.origins:
            install_hooks()  # before a user's module imports those functions
        adopt(request.origins)
        for name in request.algorithms:
            get_codec(name)
        began = time.monotonic()
        if request.is_virtual:
            self.nodes = VirtualNodes(request, self.connection)
        else:
            self.nodes = LocalNodes(
                request.n, self.connection, request.ring, request.logging, request.lasting
            )
        self.repeater = TrialRepeater(self.nodes)
        return Opened(time.monotonic() - began, tuple(self.nodes.pids.values()))

    def stop(self) -> None:
        """End all nodes."""
        if self.nodes is not None:
            self.nodes.stop()
            self.nodes = None
            self.repeater = None


def prepare_process() -> Connection:
    """Prepare this process to fork nodes, and return the connection to its parent.

    The arguments are the descriptor of the parent's connection and the parent's pid.
    """
    descriptor = int(sys.argv[1])
    parent = int(sys.argv[2])
    die_with_parent(parent)
    adopt_orphans()
    # The nodes inherit how signals are handled
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    signal.signal(signal.SIGALRM, check_main_thread)
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (read_descriptor_limit(), hard))
    warm_up_allocator()
    warm_up_interpreter()
    gc.enable()
    return Connection(descriptor)


def main() -> None:
    """Run the launcher."""
    Launcher(prepare_process()).serve()
    os._exit(0)  # without the interpreter's own clean-up, which takes 7 ms of each run
