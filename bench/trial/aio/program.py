"""Run one incarnation of a program: turn its node's events into steps, and steps into effects."""

import asyncio
import ctypes
import gc
import io
import logging
import warnings
from collections import defaultdict, deque
from collections.abc import Callable, Hashable, Iterator, Sequence
from contextlib import contextmanager, redirect_stderr, redirect_stdout, suppress
from functools import partial
from operator import attrgetter
from random import Random
from types import FrameType
from typing import Any, NamedTuple

from algorithms.effects import MAX_NOTES, NOTE_SEPARATOR, STATUS_TIMER, Note
from algorithms.model import Id, Message, Node
from algorithms.parameter import declared_properties
from bench.errors import UnsupportedProgramError
from bench.trial.aio.adapter import AsyncioNode
from bench.trial.aio.files import Files, Use
from bench.trial.aio.machine import UPTIME_S, Machine
from bench.trial.aio.network import EventLoop
from bench.trial.aio.packets import NO_REQUEST, OTHER, Header, Kinds, Packet, What, name_kind
from bench.trial.aio.scheduler import UNCATCHABLE
from bench.trial.aio.sockets import OWN_NAMES, name_host
from bench.trial.loader.io_guard import Refusal
from bench.trial.loader.tracebacks import find_user_line, name_error
from bench.trial.loader.user_modules import package_of

SLEEP_TIMER = "time.sleep"
POLLS_PER_HEARTBEAT = 10  # of the holder of a lease, whose status changes without an event
MAX_CANCELLATIONS = 10  # of a task at the end of a trial; it may catch them
MAX_DELAY_S = 1e9  # which stands for a timer that is set to infinity
LACKS_TERM = (
    "status names a leader of term 0; return its term, or declare a program without terms: "
    'model = replace(AsyncioNode.model, failures="crash", safety="eventual")'
)


class Disk(Message, frozen=True):
    """Where the files of a node are. Saving it makes later messages wait for a slow disk."""

    path: str


class Description(NamedTuple):
    """What all nodes of a program share."""

    adapter: type[AsyncioNode]
    kinds: Kinds
    packages: frozenset[str]  # see `Machine`
    file_uses: defaultdict[str, Use]  # see `Files`
    prepare: Callable[[type], None]  # is called with each node's instance of the adapter's class


class Program:
    """The program of one node, until its crash or the end of the trial.

    Attributes:
        ids: the id of each node, by address.
        now_s: the time of the node's event, as the loop counts it.
        awake_s: when the program's last `time.sleep` ends. Until then, its loop is ahead of the
            node's clock.
        outputs: what the node will do for the program, and when.
        said: the leader and the term of the last status; None before the first.
    """

    def __init__(self, node: Node, description: Description) -> None:
        self.node = node
        self.delta_s = node._delta_s
        self.kinds = description.kinds
        self.packages = description.packages
        self.ids = {name_host(rank): it for rank, it in enumerate(sorted((node.id, *node.ports)))}
        self.hosts = {number: host for host, number in self.ids.items()}
        self.host = self.hosts[node.id]
        self.peers = [host for host in self.ids if host != self.host]
        self.files = Files(description.file_uses)
        self.awake_s = 0.0
        self.outputs = deque[tuple[float, Callable[[], None]]]()
        self.packets = list[tuple[Id, Message]]()
        self.said: tuple[Id | None, int] | None = None
        self.has_had_leader = False
        self.notes = set[str]()
        self.indexes = dict[Hashable, int]()  # of the types that `kind` has returned
        self.main: asyncio.Task[None] | None = None

        # A restarted node must not take the segments of its old connections for new ones
        first_connection = Random(f"{node.view.seed}/connections").getrandbits(15)
        self.loop = EventLoop(self, first_connection)  # type: ignore[abstract]  # see `REAL_IO`
        self.machine = Machine(self, self.loop, node.rng)
        self.read_clock()
        with self.machine.stepping():
            module = self.machine.load(description.adapter.__module__)
            self.adapter_class = attrgetter(description.adapter.__qualname__)(module)
            description.prepare(self.adapter_class)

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
        self.adapter: AsyncioNode = self.adapter_class(
            node.view, self.host, list(self.peers), self.files.open_directory, **values
        )
        self.started_s = self.loop.seconds
        self.main = self.loop.create_task(self.adapter.main())

    def receive(self, source: Id, packet: Packet) -> None:
        self.start()
        self.step(partial(self.loop.receive, self.hosts[source], packet.header, packet.data))

    def fire(self, name: str) -> None:
        self.start()
        if name == SLEEP_TIMER:
            self.read_clock()
            self.release_outputs(max(self.now_s, self.outputs[0][0]))
        else:
            self.step(lambda: self.loop.fire(name, self.now_s))

    def step(self, event: Callable[[], None]) -> None:
        """Handle an event, and run the program until all of its tasks wait."""
        loop = self.loop
        self.read_clock()
        with self.machine.stepping():
            event()
            loop.run_ready()
            loop.flush()
            while loop.ready:  # it has sent to itself
                loop.run_ready()
                loop.flush()
            self.check_main()
            loop.note_failed_tasks(loop.seconds - self.adapter.heartbeat_s)
            self.collect_outputs()
        self.release_outputs(self.now_s)
        self.poll_lease()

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
            self.awake_s = self.loop.seconds = self.loop.seconds + seconds

    def poll_lease(self) -> None:
        node = self.node
        holds_lease = node.model.safety == "lease" and node.leader == node.id
        if holds_lease and STATUS_TIMER not in node.armed:
            period_s = self.adapter.heartbeat_s / POLLS_PER_HEARTBEAT
            node.set_timer(STATUS_TIMER, period_s / self.delta_s)

    # -- effects -----------------------------------------------------------------------------------

    def collect_outputs(self) -> None:
        """Queue what the program has done: its writes, then its status, then its messages."""
        node = self.node
        outputs = list[Callable[[], None]]()
        if self.files.has_written and self.files.directory:
            outputs.append(partial(node.save, Disk(self.files.directory)))
        self.files.has_written = False
        said = self.ask_status()
        if said != self.said and said is not None:
            self.said = said
            outputs.append(partial(self.report, *said))
        outputs += [partial(node.send, port, packet) for port, packet in self.packets]
        self.packets.clear()
        self.outputs += [(self.awake_s, output) for output in outputs]

    def release_outputs(self, now_s: float) -> None:
        """Carry out the outputs that do not follow a sleep which lasts beyond `now_s`."""
        while self.outputs and self.outputs[0][0] <= now_s:
            _, output = self.outputs.popleft()
            output()
        if self.outputs:
            self.arm(SLEEP_TIMER, self.outputs[0][0])
        else:
            self.disarm(SLEEP_TIMER)

    def report(self, leader: Id | None, term: int) -> None:
        node = self.node
        if term != node.term:
            node.term = term
            node.leader = None
        if leader is not None:
            self.has_had_leader = True
            node.elect(leader, term)
        elif node.model.election == "implicit":
            node.decline()
        else:
            node.doubt()

    def ask_status(self) -> tuple[Id | None, int] | None:
        """Return the id of the leader and the term, or None if the program has not started yet."""
        try:
            status: Any = self.adapter.status()
        except AttributeError as error:
            if self.said is not None:
                raise
            if self.loop.seconds > self.started_s + 2 * self.adapter.heartbeat_s:
                self.note(f"status has not answered yet: it {describe_raised(error)}")
            return None
        match status:
            case [None, int() | None as term]:
                return None, term or 0
            case [leader, int() | None as term]:
                if not term and self.node.model.safety == "ever":
                    raise UnsupportedProgramError(LACKS_TERM)
                return self.find_id(leader), term or 0
        right = "return the leader, and its term or 0"
        raise UnsupportedProgramError(f"status returns {status!r}; {right}")

    def find_id(self, leader: Any) -> Id:
        """Return the id of a host, of `host:port` or of an address pair."""
        is_pair = isinstance(leader, tuple | list) and leader
        host = str(leader[0] if is_pair else leader).partition(":")[0]
        if host and host in OWN_NAMES:
            return self.node.id
        if host not in self.ids:
            right = "return self.host or one of self.peers, with or without a port, or None"
            raise UnsupportedProgramError(f"status names the leader {leader!r}; {right}")
        return self.ids[host]

    # -- what the loop calls -----------------------------------------------------------------------

    def arm(self, name: str, due_s: float) -> None:
        if not self.machine.guard.is_sealed:
            delay_s = min(due_s - self.now_s, MAX_DELAY_S)
            self.node.set_timer(name, delay_s / self.delta_s)

    def disarm(self, name: str) -> None:
        self.node.cancel_timer(name)

    def is_own(self, frame: FrameType) -> bool:
        return package_of(frame.f_globals.get("__name__", "")) in self.packages

    def emit(self, peer: str, header: Header, data: bytes, kinds: Sequence[Any]) -> None:
        """Send a packet as a message of its first kind, and an empty one of each further kind."""
        first, *further = kinds or [self.kinds.segment]
        port = self.ids[peer]
        self.packets.append((port, first(data, header)))
        self.packets += [(port, kind(b"", Header(What.COUNTED))) for kind in further]

    def classify(self, data: bytes, answered: int) -> tuple[list[type[Message]], int]:
        """Return the kinds of the messages in some bytes, and the last request among them.

        A reply is named after the request `answered`.
        """
        kinds = self.kinds
        request = NO_REQUEST
        if not kinds.index:
            return kinds.declared, request
        said = self.adapter.kind(data)
        found = []
        for declared in (said or [None]) if isinstance(said, list) else [said]:
            if declared is None and answered != NO_REQUEST:
                found.append(kinds.replies[answered])
            else:
                request = self.find_index(declared)
                found.append(kinds.declared[request])
        return found, request

    def find_index(self, declared: Hashable) -> int:
        """Return the place of a type in `Kinds.declared`."""
        if declared not in self.indexes:
            index = self.kinds.index
            self.indexes[declared] = index.get(name_kind(declared), len(index))
            if name_kind(declared) not in index:
                counted = f"kind returns a type that counts as {OTHER}"
                self.note(f"{counted}; name it in kinds or periodic: {declared!r}")
        return self.indexes[declared]

    def note_exception(self, error: BaseException) -> None:
        if self.main is None or not self.main.done() or error is not self.main._exception:
            self.note(f"a task {describe_raised(find_first_cause(error))}")

    def note_closed_port(self, port: int) -> None:
        """Say that a packet found its port closed, if that may be why there is no leader yet."""
        has_had_time = self.loop.seconds > self.started_s + self.adapter.heartbeat_s
        if has_had_time and not self.has_had_leader:
            self.note(f"it sends to port {port}, on which the receiving node does not listen")

    def note(self, text: str) -> None:
        if text not in self.notes and len(self.notes) < MAX_NOTES:
            self.notes.add(text)
            self.node.effects.append(Note(text.replace(NOTE_SEPARATOR, ", ")))

    # -- the end of the trial ----------------------------------------------------------------------

    def end(self) -> None:
        """Cancel all tasks, and remove the directory.

        Python cannot discard a coroutine without running its `finally`. So that runs only now, and
        without files, output or messages: a crashed process would have done none of it.
        """
        loop = self.loop
        self.machine.guard.is_sealed = True
        with discarding_output(), self.machine.stepping():
            for stream in list(loop.streams.values()):
                stream.fail(None)
            for _ in range(MAX_CANCELLATIONS):
                for task in list(loop.tasks):
                    task.cancel()
                with suppress(Refusal, SystemExit, *UNCATCHABLE):
                    loop.run_ready()
        loop.is_over = True
        for task in loop.tasks:
            # It catches everything. If Python ever closed it, it might run on without a loop
            ctypes.pythonapi.Py_IncRef(ctypes.py_object(task))
        for token in loop.tokens:
            token.close()
        self.node.effects.clear()
        self.machine.remove_log_handlers()
        self.files.remove_directory()
        vars(self).clear()  # so that the program becomes garbage


def collect_programs() -> None:
    """Collect the programs that have ended, and hide what they say of unclosed resources."""
    # A simulation turns the collector off, so all of its objects are in the youngest generation
    generation = 2 if gc.isenabled() else 0
    with discarding_output(), warnings.catch_warnings(action="ignore"):
        gc.collect(generation)


@contextmanager
def discarding_output() -> Iterator[None]:
    disabled = logging.root.manager.disable
    logging.disable()
    try:
        with redirect_stdout(io.StringIO()), redirect_stderr(io.StringIO()):
            yield
    finally:
        logging.disable(disabled)


def find_first_cause(error: BaseException) -> BaseException:
    """Return the first exception of a task group, or any other exception itself."""
    while isinstance(error, BaseExceptionGroup):
        error = error.exceptions[0]
    return error


def describe_raised(error: BaseException) -> str:
    line = find_user_line(error)
    return f"raised {name_error(error)}" + (f" ({line})" if line else "")
