"""Control an interactive trial of a real system from the viewer's process."""

from collections.abc import Sequence
from multiprocessing.connection import Connection
from threading import Lock

import msgspec

from bench.engines.base.interactive import LiveTrialClient, to_replayable_faults
from bench.errors import HarnessError
from bench.services.catalogue import SYSTEMS
from bench.services.harness.options_and_rows import SystemWorker, make_request, make_system_row
from bench.services.harness.trial_worker import TrialResult
from bench.trial.events import Event, Log
from bench.trial.execution_record import EventKind, StopReason, TrialVerdict
from bench.trial.faults.catalogue import ENDS
from bench.trial.faults.parser import parse_fault
from bench.trial.faults.plan import Injection
from bench.trial.row import KindCount, SystemTrial
from bench.trial.scenario import Scenario


class LiveSystem(LiveTrialClient[TrialResult]):
    """An interactive trial of a real system.

    Raises:
        HarnessError: if it does not start.
    """

    def __init__(
        self, worker: SystemWorker, scenario: Scenario, possible: tuple[str, ...], service: str
    ) -> None:
        super().__init__()
        self.worker = worker
        self.scenario = scenario
        # As in a report, which never loads the adapter of a user
        system = SYSTEMS.get(scenario.algorithm)
        self.by_majority = system is not None and system.needs_quorum
        self.possible = possible  # the faults that can be injected
        self.service = service  # name of the backend; empty if the servers elect among themselves
        self.send_lock = Lock()  # several threads may inject faults
        self.events: list[Event] = []  # all so far
        worker.submit(msgspec.structs.replace(make_request(scenario), interactive=True))
        # The worker sends an empty list once all processes run, or a result if they fail to start
        self.read(None)
        if self.result is not None:
            raise HarnessError(self.result.failed_start or self.result.error)

    def inject(self, *injections: Injection) -> None:
        with self.send_lock:
            self.worker.pipe.send(injections)

    @property
    def source(self) -> Connection:
        return self.worker.pipe

    def receive_events(self) -> Sequence[Event]:
        got: list[Event] | TrialResult = self.worker.finish()
        if isinstance(got, TrialResult):
            self.result = got
            return ()
        self.events += got
        return got

    def record(self) -> Log:
        began = self.events[0].time if self.events else 0
        events = [msgspec.structs.replace(it, time=it.time - began) for it in self.events]
        last = {
            event.node: event
            for event in events
            if event.what in (EventKind.ELECT, EventKind.CRASH)
        }
        leaders = [event.leader for event in last.values() if event.leader]
        verdicts = {0: TrialVerdict.NO_LEADER, 1: TrialVerdict.ELECTED}
        injected = tuple(parse_fault(event.text) for event in events if event.what in ENDS)
        faults = injected or self.scenario.faults
        return Log(
            engine="systems",
            run="",
            trial=0,
            scenario=msgspec.structs.replace(self.scenario, faults=faults),
            initiators=(),
            began=0,
            counted_from=0,
            verdict=verdicts.get(len(leaders), TrialVerdict.SPLIT),
            stop=StopReason.SETTLED,
            leader=leaders[0] if len(leaders) == 1 else None,
            violations=0,
            messages=0,
            classes={},
            left_out=0,
            by_majority=self.by_majority,
            states={},
            # A leader is seen to have stepped down only later
            events=sorted(events, key=lambda event: event.time),
        )

    def request_stop(self) -> None:
        with self.send_lock:
            self.worker.pipe.send(None)

    def report(self, result: TrialResult) -> tuple[SystemTrial, list[KindCount], None]:
        began = self.events[0].time if self.events else 0
        faults = to_replayable_faults(result.fired, began) or self.scenario.faults
        scenario = msgspec.structs.replace(self.scenario, faults=faults)
        return make_system_row(result, scenario, "", 0, 0), [], None
