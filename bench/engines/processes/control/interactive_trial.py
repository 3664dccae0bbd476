"""Run the launcher's side of an interactive trial, in which a user injects faults."""

from collections.abc import Sequence
from contextlib import suppress
from multiprocessing.connection import Connection
from typing import assert_never

import msgspec

from bench.engines.processes.collect.pause_ends import find_pause_end
from bench.engines.processes.control.local_nodes import LocalNodes
from bench.engines.processes.control.nodes import SuspendedError
from bench.engines.processes.control.trial_runner import TrialRunner
from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.ipc.launcher_protocol import (
    SHUTDOWN,
    EndLive,
    InjectLive,
    LiveUpdate,
    NewRecords,
    Observe,
    ObserveLive,
    Open,
    Request,
    ShowLive,
    Snapshot,
)
from bench.trial.execution_record import EventKind, FiredFault, StopReason
from bench.trial.faults.plan import Injection
from bench.trial.scenario import Scenario

decode_request = msgspec.msgpack.Decoder(Request).decode


class InteractiveTrialRunner(TrialRunner):
    """A trial runner that takes its injections from the parent process."""

    def __init__(self, nodes: LocalNodes, scenario: Scenario, pipe: Connection) -> None:
        super().__init__(nodes, scenario)
        self.pipe = pipe
        self.quiescence.check_interval = 0.005
        self.sent_bytes = [0] * nodes.n  # bytes of each log already sent to the parent
        self.reported = 0  # injections already sent to the parent

    def choose(self) -> Sequence[Injection] | None:
        """Send an update, then return the requested injections, or None to end the trial."""
        self.send_update()
        if any(self.memory.column(shm.LOG_LOST)):
            return None  # a log is full
        if not self.pipe.poll():
            return ()
        data = self.pipe.recv_bytes()
        if data == SHUTDOWN:
            raise EOFError  # the parent has gone
        request: Request = decode_request(data)
        match request:
            case InjectLive():
                return request.injections
            case ShowLive():
                stop = StopReason.HORIZON if self.agreed_leader() is None else StopReason.SETTLED
                seen = self.observe(stop, "", self.live)
                self.pipe.send_bytes(msgspec.msgpack.encode(Snapshot(seen)))
                return ()
            case EndLive() | Open() | Observe() | ObserveLive():
                return None
            case _:
                assert_never(request)

    def send_update(self) -> None:
        """Send the records and injections since the last update."""
        logs = [self.memory.read_log(position) for position in range(self.nodes.n)]
        news = [NewRecords(log[shown:]) for log, shown in zip(logs, self.sent_bytes, strict=True)]
        fired = self.injector.fired[self.reported :]
        # The event of a resume says when its node had caught up, so the update waits for that
        if any(self.is_catching_up(it, news) for it in fired):
            return
        self.sent_bytes = [len(log) for log in logs]
        self.reported += len(fired)
        if fired or any(len(it.log) for it in news):
            self.pipe.send_bytes(msgspec.msgpack.encode(LiveUpdate(news, fired)))

    def is_catching_up(self, fired: FiredFault, news: Sequence[NewRecords]) -> bool:
        """Return whether an injection resumed a node that still handles what waited for it."""
        node = fired.position
        if fired.what != EventKind.RESUME or node not in self.unpaused(self.live):
            return False
        return find_pause_end(news[node].log, self.scenario.ids[node], fired.time) is None

    def wait(self, until: int | None, for_quiet: bool) -> StopReason:
        """Wait as in any trial, but carry on if the machine was suspended meanwhile."""
        while True:
            with suppress(SuspendedError):
                return super().wait(until, for_quiet)
