"""Control an interactive trial on real processes from the parent process."""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from multiprocessing.connection import Connection
from queue import SimpleQueue
from threading import Lock

import msgspec

from bench.engines.base.interactive import LiveTrialClient, to_replayable_faults
from bench.engines.processes.collect.build_execution import read_observation
from bench.engines.processes.collect.event_causes import add_causes
from bench.engines.processes.collect.merge_logs import merge_events
from bench.engines.processes.ipc.launcher_protocol import (
    EndLive,
    InjectLive,
    LiveUpdate,
    Observation,
    ObserveLive,
    Request,
    ShowLive,
    Snapshot,
)
from bench.engines.processes.launcher_client import LauncherClient
from bench.trial.availability import elects_by_majority
from bench.trial.events import MESSAGE_EVENTS, Event, Log, make_log
from bench.trial.execution_record import EventKind
from bench.trial.failure_detector import Heartbeat
from bench.trial.faults.catalogue import INTERACTIVE_FAULTS
from bench.trial.faults.plan import Injection
from bench.trial.measure_row import make_row
from bench.trial.row import KindCount, Trial
from bench.trial.scenario import Scenario

SNAPSHOT_TIMEOUT = 30.0  # seconds to wait for a snapshot of the trial


def drop_idle_heartbeats(events: Iterable[Event]) -> Iterator[Event]:
    """Filter out heartbeats that had no effect.

    Within minutes they would exceed the capacity of a log.
    """
    every = list(events)
    # A heartbeat changed nothing if its arrival is all that happened to that node at that time
    times = Counter((event.node, event.time) for event in every)
    received = [event for event in every if event.what == EventKind.RECEIVE]
    idle = {it.message for it in received if times[it.node, it.time] == 1}
    sent = [event for event in every if event.what == EventKind.SEND]
    beats = {it.message for it in sent if it.kind == Heartbeat.__name__}
    left_out = beats & idle
    return (it for it in every if it.what not in MESSAGE_EVENTS or it.message not in left_out)


class LiveProcesses(LiveTrialClient[Observation]):
    """A trial on real processes."""

    service = ""

    def __init__(self, pool: LauncherClient, scenario: Scenario) -> None:
        super().__init__()
        self.pool = pool
        self.scenario = scenario
        self.by_majority = elects_by_majority(scenario)
        self.write_lock = Lock()  # several threads may inject faults
        self.snapshots = SimpleQueue[Observation]()
        self.possible: tuple[str, ...] = INTERACTIVE_FAULTS
        if scenario.has_perfect_detector:  # it never suspects a live node
            self.possible = INTERACTIVE_FAULTS[:1]
        pool.open(scenario.n, lasting=True)
        self.send(ObserveLive(scenario))

    def send(self, request: Request) -> None:
        with self.write_lock:
            self.pool.pipe.send_bytes(msgspec.msgpack.encode(request))

    def inject(self, *injections: Injection) -> None:
        self.send(InjectLive(injections))

    @property
    def source(self) -> Connection:
        return self.pool.pipe

    def receive_events(self) -> Sequence[Event]:
        match self.pool.receive():
            case LiveUpdate() as glimpse:
                return list(merge_events(glimpse, self.scenario))
            case Snapshot(seen):
                self.snapshots.put(seen)
            case Observation() as seen:
                self.result = seen
                self.snapshots.put(seen)  # `record` may wait for one
        return ()

    def request_stop(self) -> None:
        self.send(EndLive())

    def record(self) -> Log:
        seen = self.result
        if seen is None:
            self.send(ShowLive())
            seen = self.snapshots.get(timeout=SNAPSHOT_TIMEOUT)
        _, _, log = self.report(seen)
        return log

    def report(self, result: Observation) -> tuple[Trial, list[KindCount], Log]:
        """Build the trial's row, its message counts by kind and its event log."""
        link_faults = [fault for fault in self.scenario.faults if fault.name != "none"]
        faults = (*link_faults, *to_replayable_faults(result.fired, result.counted_from))
        scenario = self.scenario
        if faults:
            scenario = msgspec.structs.replace(scenario, faults=faults)
        execution, events = read_observation(result, scenario)
        row, kinds = make_row(execution, scenario, "", 0, 0, "processes")
        if scenario.detector_timing is not None:
            # A timer names its cause by an index, which has moved
            events = add_causes(drop_idle_heartbeats(events), has_pipes=True)
        return row, kinds, make_log(events, execution, row, scenario)
