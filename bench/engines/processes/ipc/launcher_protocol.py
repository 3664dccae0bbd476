"""Define the requests and replies between the parent process and the launcher."""

import msgspec

from algorithms.model import Position
from bench.trial.execution_record import FiredFault, StopReason
from bench.trial.faults.plan import Injection
from bench.trial.loader.origin import Origin
from bench.trial.scenario import Scenario

SHUTDOWN = b""  # sent instead of a request when the parent has no more

# -- requests --------------------------------------------------------------------------------------


class Open(msgspec.Struct, tag=True):
    """Start a cluster of n nodes; the algorithms are loaded before the forks.

    On a `ring` each node keeps only the pipes to its two neighbours. Without `logging` there are no
    event logs, and therefore no times; this is used to measure what logs cost. If a trial may be
    `lasting`, logs have room for hours.
    """

    n: int
    algorithms: tuple[str, ...]
    ring: bool = False
    logging: bool = True
    lasting: bool = False
    origins: tuple[Origin, ...] = ()  # of the user's algorithms
    is_virtual: bool = False  # whether its trials run on the virtual clock
    fixed_cost_ns: int | None = None  # of each step on that clock, in place of its CPU time


class Observe(msgspec.Struct, tag=True):
    """Run a trial on the cluster that is open, after a `warm_up` if some process is cold."""

    scenario: Scenario
    warm_up: Scenario | None = None
    renewed: tuple[int, ...] = ()  # positions that get new processes first


class ObserveLive(msgspec.Struct, tag=True):
    """Run a trial on the open cluster until `EndLive`.

    A `LiveUpdate` is sent whenever something has happened.
    """

    scenario: Scenario


class InjectLive(msgspec.Struct, tag=True):
    """Inject faults into the interactive trial."""

    injections: tuple[Injection, ...]


class ShowLive(msgspec.Struct, tag=True):
    """Send a `Snapshot` of the live trial."""


class EndLive(msgspec.Struct, tag=True):
    """End the live trial. Its `Observation` follows."""


Request = Open | Observe | ObserveLive | InjectLive | ShowLive | EndLive

# -- replies ---------------------------------------------------------------------------------------


class Opened(msgspec.Struct, tag=True):
    """The cluster is up; `seconds` passed until all nodes reached the barrier."""

    seconds: float
    pids: tuple[int, ...]


class Failure(msgspec.Struct, tag=True):
    """The launcher could not carry out a request."""

    reason: str


class NewRecords(msgspec.Struct):
    """The records that one node has written since the last `LiveUpdate`."""

    log: memoryview


class LiveUpdate(msgspec.Struct, tag=True):
    """The log records and injections since the previous update."""

    nodes: list[NewRecords]
    fired: list[FiredFault]


class NodeState(msgspec.Struct):
    """All that one node wrote to shared memory."""

    alive: bool  # at the end
    incarnations: int  # how often it came back from a crash
    before: tuple[int, ...]  # its counters (words) when the measured interval began
    after: tuple[int, ...]  # and at the end
    log: memoryview  # its events; in the launcher a view of the memory, valid until the next trial
    pid: int = 0  # of its process, while that lives


class Observation(msgspec.Struct, tag=True):
    """The raw data of one trial; `Execution` documents the fields that they share."""

    initiators: tuple[Position, ...]
    began: int
    counted_from: int
    wall: float  # duration of the whole trial, including set-up, in seconds
    # One of `COMPLETE`, horizon, error, hangs (a handler did not return) or killed (something
    # outside the suite disturbed the trial)
    stop: StopReason
    error: str
    fired: list[FiredFault]
    nodes: list[NodeState]
    settled: int  # time of the last change before the trial settled (ns); later events are ignored
    columns: dict[str, str | float] = {}  # of the row, if the trial ran on several hosts
    guard: str = ""
    counted_until: int = 0


class Snapshot(msgspec.Struct, tag=True):
    """The current state of the interactive trial."""

    seen: Observation


LauncherReply = Opened | Failure | Observation | LiveUpdate | Snapshot
