"""Ask a launcher process to run trials, on nodes that are reused from one to the next."""

from contextlib import suppress
from multiprocessing.connection import Connection
from typing import Any, Self

import msgspec

from bench._support.host.children import await_child, kill_child
from bench._support.host.guard import start_guard
from bench._support.host.other_load import note_orphans
from bench.engines.processes.control.nodes import ACK_TIMEOUT
from bench.engines.processes.control.start_launcher import launch
from bench.engines.processes.ipc.launcher_protocol import (
    SHUTDOWN,
    Failure,
    LauncherReply,
    Observation,
    Observe,
    Open,
    Opened,
)
from bench.engines.processes.ipc.message_kinds import check_message_types
from bench.engines.processes.testbed import Testbed, choose_warm_up, observe_undisturbed
from bench.errors import HarnessError
from bench.trial.resolve import list_origins
from bench.trial.scenario import Scenario

# Larger fault-free rings get pipes only between neighbours
MAX_FULL_MESH = 1024
LAUNCHER_ENDED = "the launcher of the node processes ended: it was killed or crashed"


def stays_on_ring(scenario: Scenario) -> bool:
    """Return whether every node will send only to its two neighbours."""
    is_ring = scenario.node_class.model.topology.endswith("ring")
    is_fault_free = scenario.fault == "none" and not scenario.dead
    return is_ring and is_fault_free and scenario.detector_timing is None


def needs_ring_cluster(scenario: Scenario) -> bool:
    """Return whether a trial's cluster gets pipes only between neighbours."""
    return scenario.n > MAX_FULL_MESH and stays_on_ring(scenario)


class LauncherClient(Testbed):
    """Runs trials on real processes, on one cluster at a time that is reused.

    All algorithms must be named at the start, because they are loaded before the nodes are forked.
    Use it as a context manager: leaving it terminates every process.

    With a `fixed_cost_ns` for each step in place of its CPU time, virtual trials repeat exactly.
    """

    name = "processes"
    deterministic = False

    def __init__(
        self,
        algorithms: tuple[str, ...],
        fixed_cost_ns: int | None = None,
        is_detached: bool = False,
    ) -> None:
        self.fixed_cost_ns = fixed_cost_ns
        self.algorithms = algorithms
        self.origins = list_origins(algorithms)
        self.ring = False
        self.is_virtual = False
        self.prepared: Open | None = None
        self.guard = start_guard()
        descriptor, self.launcher = launch(self.guard, is_detached=is_detached)
        self.pipe = Connection(descriptor)
        self.decode = msgspec.msgpack.Decoder(LauncherReply).decode

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        self.close(graceful=kind is None)

    def close(self, graceful: bool = True) -> None:
        """Stop the launcher and its descendants; if `graceful`, let it exit by itself first."""
        hangs = not graceful
        if graceful:
            with suppress(OSError):  # it may have ended before
                self.pipe.send_bytes(SHUTDOWN)
                hangs = not self.pipe.poll(ACK_TIMEOUT)  # until the end of the file
        if hangs:
            note_orphans(self.launcher)
            kill_child(self.launcher)
        else:
            await_child(self.launcher)
        self.pipe.close()
        self.guard.close()

    # -- requests ----------------------------------------------------------------------------------

    def send(self, request: Open | Observe) -> None:
        """Send a request to the launcher, unless it is the one that is `prepared`."""
        prepared = self.prepared
        self.prepared = None
        if request == prepared:
            return
        if prepared is not None:
            self.receive()  # this answer is no longer needed
        try:
            self.pipe.send_bytes(msgspec.msgpack.encode(request))
        except OSError:
            raise HarnessError(LAUNCHER_ENDED) from None

    def receive(self) -> Any:
        """Wait for the launcher's answer; a failure is raised as a `HarnessError`."""
        try:
            reply: LauncherReply = self.decode(self.pipe.recv_bytes())
        except (EOFError, OSError):
            raise HarnessError(LAUNCHER_ENDED) from None
        if isinstance(reply, Failure):
            raise HarnessError(reply.reason)
        return reply

    def describe_cluster(self, n: int, ring: bool, is_virtual: bool) -> Open:
        return Open(
            n,
            self.algorithms,
            ring,
            origins=self.origins,
            is_virtual=is_virtual,
            fixed_cost_ns=self.fixed_cost_ns,
        )

    def prepare(self, n: int, ring: bool = False, is_virtual: bool = False) -> None:
        """Ask for a cluster of n nodes without waiting; the next request waits for it."""
        request = self.describe_cluster(n, ring, is_virtual)
        self.send(request)
        self.prepared = request

    def open(
        self,
        n: int,
        ring: bool = False,
        logging: bool = True,
        lasting: bool = False,
        is_virtual: bool = False,
    ) -> Opened:
        """Replace the current cluster, if any, by a new one of n nodes.

        On a `ring`, nodes have pipes only to their neighbours. With `logging` they keep event logs,
        which have room for hours if `lasting`.
        """
        self.n = 0  # no cluster is open if the new one cannot start
        request = self.describe_cluster(n, ring, is_virtual)
        self.send(msgspec.structs.replace(request, logging=logging, lasting=lasting))
        opened: Opened = self.receive()
        self.n = n
        self.ring = ring
        self.is_virtual = is_virtual
        return opened

    # -- trials: the worker interface of `run_concurrently` -----------------------------------

    def fits(self, scenario: Scenario) -> bool:
        """Accept any trial as the next one."""
        return True

    def begin(
        self, scenario: Scenario, warm_up: Scenario | None = None, renewed: tuple[int, ...] = ()
    ) -> None:
        """Begin a trial, on a new cluster if the one that is open does not suit it."""
        check_message_types(scenario.algorithm)
        is_virtual = bool(scenario.virtual_clock)
        lacks_pipes = self.ring and not stays_on_ring(scenario)
        if (self.n, self.is_virtual) != (scenario.n, is_virtual) or lacks_pipes:
            self.open(scenario.n, needs_ring_cluster(scenario), is_virtual=is_virtual)
        self.request = Observe(scenario, warm_up, renewed)
        self.send(self.request)

    def finish(self) -> Observation:
        """Wait for the trial to end and return its observation."""
        return observe_undisturbed(self.receive(), self.repeat)

    def repeat(self) -> Observation:
        """Run the last trial again."""
        self.send(self.request)
        observation: Observation = self.receive()
        return observation

    def observe(self, scenario: Scenario) -> Observation:
        self.begin(scenario)
        return self.finish()

    def observe_warm(self, scenario: Scenario) -> Observation:
        self.begin(scenario, choose_warm_up(scenario))
        return self.finish()
