"""Define the requests and replies between the controller and the agent on each host.

They are typed MessagePack. Every agent gets the same script, and runs it for its own nodes. Times
are in ns of the controller's clock.
"""

from enum import Enum

import msgspec

from algorithms.model import Position
from bench._support.host.node_capacity import LOG_BYTES
from bench.engines.hosts.connections import Address
from bench.engines.processes.ipc.pipe_frames import NodeCommand
from bench.trial.faults.network_state import NetworkState
from bench.trial.loader.origin import Origin
from bench.trial.scenario import Scenario

MAX_REQUEST_BYTES = 1 << 25  # twice the largest scenario
MAX_REPLY_BYTES = LOG_BYTES + MAX_REQUEST_BYTES


def host_of(position: Position, hosts: int) -> int:
    """Return the index of a node's host: nodes take the hosts in turn."""
    return position % hosts


# -- the steps of a script -------------------------------------------------------------------------


class Load(msgspec.Struct, tag=True):
    """Prepare a trial. `offsets` lead from each host's clock to the controller's."""

    scenario: Scenario
    generation: int
    offsets: list[int]


class ProcessAction(Enum):
    KILL = "kill"
    RESTART = "restart"
    PAUSE = "pause"
    RESUME = "resume"
    TRIGGER_WATCHDOG = "trigger watchdog"


class Act(msgspec.Struct, tag=True):
    """Do something to the process of a node."""

    action: ProcessAction
    position: Position


class KillAll(msgspec.Struct, tag=True):
    """End the trial, as `Nodes.kill_all` does."""


class Command(msgspec.Struct, tag=True):
    """Send a command to nodes, as `Nodes.send_command` does."""

    command: NodeCommand
    to: tuple[Position, ...]
    armed: tuple[Position, ...] = ()
    number: int = 0
    flags: int = 0


class WriteNetwork(msgspec.Struct, tag=True):
    """Put the faults on the links where the nodes read them."""

    state: NetworkState


class AwaitAcks(msgspec.Struct, tag=True):
    """Wait until nodes have acknowledged the last command, for at most `timeout` (s)."""

    of: tuple[Position, ...]
    timeout: float


class FlushLinks(msgspec.Struct, tag=True):
    """Wait until the other hosts have received all that was written to them so far."""


class CheckAlive(msgspec.Struct, tag=True):
    """Abort the trial if a node has failed or exited."""


Step = Load | Act | KillAll | Command | WriteNetwork | AwaitAcks | FlushLinks | CheckAlive


class Moment(msgspec.Struct):
    """Steps that all hosts begin at the same time, or as soon as they can if that is None."""

    time: int | None
    steps: list[Step] = []


# -- requests --------------------------------------------------------------------------------------


class Connect(msgspec.Struct, tag=True):
    """Replace the cluster by one of n nodes, on the hosts that listen at `addresses`."""

    cluster: int  # its number
    n: int
    algorithms: tuple[str, ...]
    names: list[str]
    addresses: list[Address]
    origins: tuple[Origin, ...] = ()  # of the user's algorithms


class ReadClock(msgspec.Struct, tag=True):
    """Return the host's own monotonic clock (ns)."""


class Script(msgspec.Struct, tag=True):
    """Run these moments, and return the `Status`."""

    moments: list[Moment]
    wants_logs: bool = False


Request = Connect | ReadClock | Script

# -- replies ---------------------------------------------------------------------------------------


class Status(msgspec.Struct, tag=True):
    """The state of a host's nodes after a script."""

    spans: list[tuple[int, int]]  # when each moment began and ended
    pids: dict[Position, int]
    words: dict[Position, bytes]  # compressed, since most are 0 and they share the nodes' links
    logs: dict[Position, bytes]
    drained: int
    load: float
    error: str  # why the trial was aborted, if it was
    is_external: bool  # whether something outside the suite did that
    stall: float = 0.0  # the longest time (s) for which the host did not run during the trial


class HostFailure(msgspec.Struct, tag=True):
    """The agent cannot go on."""

    reason: str


Reply = Status | HostFailure | int | None
