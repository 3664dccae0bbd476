"""Run one incarnation of a program: turn its node's events into steps, and steps into effects."""

import asyncio
from collections import deque
from collections.abc import Callable
from functools import partial
from operator import attrgetter
from random import Random
from typing import Any, NamedTuple

import msgspec

from algorithms.effects import MAX_NOTES, NOTE_SEPARATOR, STATUS_TIMER, Note
from algorithms.model import Id, Message, Node, Send
from algorithms.parameter import declared_properties
from bench.trial.aio.adapter import AsyncioNode, as_tuple
from bench.trial.aio.machine import UPTIME_S, Machine, restore_functions
from bench.trial.aio.network import EventLoop
from bench.trial.aio.packets import (
    Counted,
    Header,
    Kinds,
    Packet,
    What,
)
from bench.trial.aio.scheduler import LATENESS_S
from bench.trial.aio.sockets import name_host
from bench.trial.aio.status import Status, StatusReader, report_status
from bench.trial.aio.teardown import shut_down
from bench.trial.loader.io_guard import IoGuard
from bench.trial.loader.node_disk import DIRECTORY
from bench.trial.loader.tracebacks import find_user_line, name_error
from bench.trial.loader.user_modules import package_of

SLEEP_TIMER = "time.sleep"
POLLS_PER_HEARTBEAT = 10  # of the holder of a lease, whose status changes without an event
MAX_DELAY_S = 1e9  # which stands for a timer that is set to infinity
SLOW_CONNECT = (
    "a node without a leader has waited 15 s to connect to a silent peer; "
    "give connects a timeout, or they take 127 s to fail"
)


class Disk(Message, frozen=True):
    """Where the files of a node are. Saving it makes later messages wait for a slow disk."""

    path: str


class Output(msgspec.Struct, gc=False):
    """What a program has done in a step, up to its end or a `time.sleep`, and when that counts."""

    due_s: float
    has_written: bool
    status: Status | None  # None if it has not changed
    sends: list[Send]


class Description(NamedTuple):
    """What all nodes of a program share."""

    adapter: type[AsyncioNode]
    kinds: Kinds
    packages: frozenset[str]  # see `Machine`
    prepare: Callable[[type], None]  # is called with each node's instance of the adapter's class
    notes: tuple[str, ...]  # for every trial


class Program:
    """The program of one node, until its crash or the end of the trial.

    Attributes:
        ids: the id of each node, by address.
        now_s: the time of the node's event, as the loop counts it.
        awake_s: when the program's last `time.sleep` ends. Until then, its loop is ahead of the
            node's clock.
        outputs: what the node has yet to do for the program.
        sends: the packets of this step.
        status: the last one; None before the first.
    """

    def __init__(self, node: Node, description: Description, disk_root: str = "") -> None:
        self.node = node
        self.delta_s = node.view.clock.delta_ns / 1e9
        self.kinds = description.kinds
        self.packages = description.packages
        self.ids = {name_host(rank): it for rank, it in enumerate(sorted((node.id, *node.ports)))}
        self.hosts = {number: host for host, number in self.ids.items()}
        self.host = self.hosts[node.id]
        self.peers = [host for host in self.ids if host != self.host]
        self.guard = IoGuard(package_of(description.adapter.__module__))
        self.disk = self.guard.disk
        self.disk.root = disk_root
        self.lateness_s = Random(f"{node.view.seed}/lateness").uniform(*LATENESS_S)
        self.awake_s = 0.0
        self.outputs = deque[Output]()
        self.sends = list[Send]()
        self.reader = StatusReader(node, self.ids)
        self.status: Status | None = None
        self.has_had_leader = False
        self.usual_notes = description.notes
        self.notes = set[str]()
        self.main: asyncio.Task[None] | None = None

        # A restarted node must not take the segments of its old connections for new ones
        first_connection = Random(f"{node.view.seed}/connections").getrandbits(15)
        self.loop = EventLoop(self, first_connection)  # type: ignore[abstract]  # see `REAL_IO`
        self.machine = Machine(self, self.loop, node.rng)
        self.read_clock()
        try:
            with self.machine:
                module = self.machine.load(description.adapter.__module__)
                self.adapter_class = attrgetter(description.adapter.__qualname__)(module)
                description.prepare(self.adapter_class)
        except BaseException:
            self.disk.remove()
            raise
        finally:
            restore_functions()  # no `end` follows a failed import

    def read_clock(self) -> None:
        """Take the time of the node's event, and advance the loop to it."""
        self.now_s = UPTIME_S + self.node.now * self.delta_s
        self.loop.seconds = max(self.loop.seconds, self.now_s)

    # -- events ------------------------------------------------------------------------------------

    def start(self) -> None:
        if self.main is None:
            self.step(self.start_main)

    def start_main(self) -> None:
        node = self.node
        names = (*node.parameters, *declared_properties(type(node)))
        values = {name: getattr(node, name) for name in names}
        open_directory = partial(self.guard.open_disk, DIRECTORY)
        self.adapter: AsyncioNode = self.adapter_class(
            node.view, self.host, list(self.peers), open_directory, **values
        )
        self.started_s = self.loop.seconds
        self.main = self.loop.create_task(self.adapter.main())
        for text in self.usual_notes:
            self.note(text)

    def receive(self, source: Id, packet: Packet) -> None:
        self.start()
        self.step(self.loop.receive, self.hosts[source], packet.header, packet.data)

    def fire(self, name: str) -> None:
        self.start()
        if name == SLEEP_TIMER:
            self.read_clock()
            self.release_outputs(max(self.now_s, self.outputs[0].due_s))
        else:
            self.step(lambda: self.loop.fire(name, self.now_s))

    def end(self) -> None:
        """Release all that the program holds, when the trial is over."""
        shut_down(self.machine, self.loop)
        self.disk.remove()
        self.node.effects.clear()

    def step(self, event: Callable[..., None], *arguments: Any) -> None:
        """Handle an event, and run the program until all of its tasks wait."""
        loop = self.loop
        self.read_clock()
        with self.machine:
            event(*arguments)
            loop.run_ready()
            loop.flush()
            while loop.ready:  # it has sent to itself
                loop.run_ready()
                loop.flush()
            self.check_main()
            if loop.failed:
                loop.note_failed_tasks(loop.seconds - self.adapter.heartbeat_s)
            self.collect_outputs()
        if self.outputs:
            self.release_outputs(self.now_s)
        self.poll()

    def check_main(self) -> None:
        """Raise the exception that has ended `main`, if one has."""
        if self.main is None or not self.main.done():
            return
        if self.main.cancelled():
            raise SystemExit("main was cancelled")
        if error := self.main.exception():
            raise find_first_cause(error)

    def sleep(self, seconds: float) -> None:
        """Pause the node within a step. What it does afterwards takes effect that much later."""
        if seconds < 0:
            raise ValueError("sleep length must be non-negative")
        if self.main is not None and seconds > 0:
            self.loop.flush()
            self.collect_outputs()
            asleep_s = self.awake_s
            self.awake_s = self.loop.seconds = self.loop.seconds + seconds
            if self.awake_s - self.now_s >= min(as_tuple(self.adapter.timeout_s)):
                self.leave_office(asleep_s)

    def leave_office(self, asleep_s: float) -> None:
        """Let a leader not count as one during a sleep, in which it cannot act or step down."""
        if self.status is not None and self.status.leader == self.node.id:
            self.status = self.status._replace(leader=None)
            self.outputs.append(Output(asleep_s, False, self.status, []))

    def poll(self) -> None:
        """Take another step soon if a lease may end, or a failed task may remain unseen."""
        node = self.node
        holds_lease = node.model.safety == "lease" and node.leader == node.id
        if (holds_lease or self.loop.failed) and STATUS_TIMER not in node.armed:
            self.arm(STATUS_TIMER, self.now_s + self.adapter.heartbeat_s / POLLS_PER_HEARTBEAT)

    # -- effects -----------------------------------------------------------------------------------

    def collect_outputs(self) -> None:
        """Queue what the program has done."""
        has_written = self.disk.has_written and bool(self.disk.root)
        self.disk.has_written = False
        status = self.ask_status()
        if status is None or status == self.status:
            status = None
        else:
            self.status = status
            self.has_had_leader |= status.leader is not None
        if has_written or status or self.sends:
            self.outputs.append(Output(self.awake_s, has_written, status, self.sends))
            self.sends = []

    def release_outputs(self, now_s: float) -> None:
        """Carry out the outputs that do not follow a sleep which lasts beyond `now_s`."""
        node = self.node
        due = []
        # What it believed before it had read all that came during a sleep does not count
        last_status = None
        while self.outputs and self.outputs[0].due_s <= now_s:
            due.append(self.outputs.popleft())
            last_status = due[-1].status or last_status
        for output in due:
            if output.has_written:
                node.save(Disk(self.disk.root))
            if last_status and output.status is last_status:
                report_status(node, last_status)
            node.effects += output.sends
        if self.outputs:
            self.arm(SLEEP_TIMER, self.outputs[0].due_s)
        else:
            self.disarm(SLEEP_TIMER)

    def ask_status(self) -> Status | None:
        """Return the program's status, or None if it has not started yet."""
        try:
            said = self.adapter.status()
        except AttributeError as error:
            if self.status is not None:
                raise
            if self.is_past_start():
                self.note(f"status has not answered yet: it {describe_raised(error)}")
            return None
        return self.reader.read(said)

    def is_past_start(self) -> bool:
        """Return whether the program has had the time to set itself up."""
        return self.loop.seconds > self.started_s + self.adapter.heartbeat_s

    # -- what the loop calls -----------------------------------------------------------------------

    def arm(self, name: str, due_s: float) -> None:
        delay_s = min(due_s - self.now_s, MAX_DELAY_S)
        self.node.set_timer(name, delay_s / self.delta_s)

    def disarm(self, name: str) -> None:
        self.node.cancel_timer(name)

    def emit(self, peer: str, header: Header, data: bytes, kinds: Counted) -> None:
        """Send a packet as a message of its first kind, and an empty one of each further kind."""
        port = self.ids[peer]
        first: Any = kinds[0] if kinds else self.kinds.segment
        self.sends.append(Send(port, first(data, header)))
        kind: Any
        for kind in kinds[1:]:
            self.sends.append(Send(port, kind(b"", Header(What.COUNTED))))

    def classify(self, data: bytes, answered: int) -> tuple[Counted, int]:
        return self.kinds.classify(self.adapter.kind(data), answered, self.note)

    def note_exception(self, error: BaseException) -> None:
        self.guard.check_room(error)
        if self.main is None or not self.main.done() or error is not self.main._exception:
            self.note(f"a task {describe_raised(find_first_cause(error))}")

    def note_closed_port(self, port: int) -> None:
        """Say that a packet found its port closed, if that may be why there is no leader yet."""
        if self.is_past_start() and not self.has_had_leader:
            self.note(f"it sends to port {port}, on which the receiving node does not listen")

    def note_slow_connect(self) -> None:
        """Say that a connect has had no answer for long, if that may be why there is no leader."""
        if self.status is not None and self.status.leader is None:
            self.note(SLOW_CONNECT)

    def note(self, text: str) -> None:
        if text not in self.notes and len(self.notes) < MAX_NOTES:
            self.notes.add(text)
            self.node.effects.append(Note(text.replace(NOTE_SEPARATOR, ", ")))


def find_first_cause(error: BaseException) -> BaseException:
    """Return the first exception of a task group, or any other exception itself."""
    while isinstance(error, BaseExceptionGroup):
        error = error.exceptions[0]
    return error


def describe_raised(error: BaseException) -> str:
    line = find_user_line(error)
    return f"raised {name_error(error)}" + (f" ({line})" if line else "")
