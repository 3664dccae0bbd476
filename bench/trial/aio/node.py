"""Make the `Node` that engines run for an `AsyncioNode`."""

import inspect
from collections.abc import Callable, Iterator, Mapping
from datetime import datetime
from functools import partial
from itertools import islice
from math import inf
from typing import Any, ClassVar
from weakref import WeakSet

from msgspec.structs import replace

from algorithms.effects import STATUS_TIMER
from algorithms.model import Claims, Message, Model, Node, Parameter, Port
from algorithms.parameter import declared_properties
from algorithms.theorem import PulseInSeconds
from bench.errors import LoadError
from bench.trial.aio.adapter import AsyncioNode, as_tuple
from bench.trial.aio.packets import Kinds
from bench.trial.aio.program import Description, Disk, Program
from bench.trial.aio.teardown import collect_programs
from bench.trial.guards.detect_nondeterminism import is_hashable_function
from bench.trial.guards.reachable_values import list_reachable
from bench.trial.loader.given_class import set_constants
from bench.trial.loader.import_graph import OURS
from bench.trial.loader.io_guard import program_packages
from bench.trial.loader.node_disk import release_files
from bench.trial.loader.origin import Origin, origins
from bench.trial.loader.user_classes import find_modules
from bench.trial.loader.user_code import find_names
from bench.trial.loader.user_modules import UserModuleFinder, package_of

EXAMPLES = {
    "heartbeat_s": "heartbeat_s = 0.05",
    "timeout_s": "timeout_s = (0.25, 0.5), or one number",
    "main": "async def main(self), which starts the program",
    "status": "def status(self), which returns the leader and its term",
}
REAL_CLOCKS = {datetime.now, datetime.utcnow, datetime.today}
_running = WeakSet[Program]()  # the programs of this process that have not ended


class ProgramHost(Node):
    """A node whose events an asyncio program handles. Each program has a subclass."""

    __slots__ = ("_program",)
    _description: ClassVar[Description]
    _timer_after_pause = STATUS_TIMER
    record = Disk

    def __init_subclass__(cls) -> None:
        """Collect no messages or parameters, since the adapter declares them."""

    def init(self) -> None:
        self.term = 0
        self._load_program()

    def _load_program(self, disk_root: str = "") -> None:
        self._program = Program(self, self._description, disk_root)
        _running.add(self._program)

    def on_start(self) -> None:
        self._program.start()

    def on_recover(self, record: Message | None) -> None:
        if isinstance(record, Disk):
            # A simulated crash cannot close the program's files, since that would run its code
            if any(it.disk.root == record.path for it in _running):
                release_files(record.path)
            if self._program.disk.root:  # its import has used `tempfile`, and got a new disk
                self._release_program()
                self._load_program(record.path)
            self._program.disk.root = record.path
        self._program.start()

    def on_timeout(self, name: str) -> None:
        self._program.fire(name)

    def _receive(self, port: Port, msg: Any) -> None:
        self._program.receive(port, msg)

    def _release_program(self) -> None:
        self._program.end()
        _running.remove(self._program)
        del self._program
        if not _running:
            collect_programs()


def make_node_class(name: str, adapter: type[AsyncioNode]) -> type[Node]:
    """Create the node class of the adapter with that name, or raise a LoadError."""
    try:
        body = describe_class(adapter, origins.get(name))
    except ValueError as error:
        raise LoadError(f"cannot load {name!r}: {error}") from None
    return type(adapter.__name__, (ProgramHost,), body)


def describe_class(adapter: type[AsyncioNode], origin: Origin | None) -> dict[str, Any]:
    """Return the attributes of the node class, or raise a ValueError that says what is missing."""
    for name, example in EXAMPLES.items():
        if getattr(adapter, name, None) is getattr(AsyncioNode, name, None):
            raise ValueError(f"it lacks {name}; write {example}")
    kinds = collect_kinds(adapter)
    packages = {package_of(name) for name in (adapter.__module__, *as_tuple(adapter.own_modules))}
    if origin is not None:
        packages.update(map(package_of, find_modules(origin)))
    parameters = {name: in_seconds(it) for name, it in adapter.parameters.items()}
    own = frozenset(packages - OURS)
    program_packages.update(own.intersection(UserModuleFinder.packages))
    notes = tuple(islice(describe_real_clocks(adapter), 1))
    description = Description(adapter, kinds, own, partial(set_given, origin), notes)
    return {
        "__module__": __name__,
        "__doc__": adapter.__doc__,
        "_description": description,
        "_uses_directory": uses_directory(adapter),
        "_handlers": dict.fromkeys(kinds.messages, ProgramHost._receive),
        "label": adapter.label,
        "model": complete_model(adapter),
        "messages": kinds.messages,
        "claims": getattr(adapter, "claims", Claims()),
        "parameters": parameters,
        **{name: getattr(adapter, name) for name in parameters},
        **declared_properties(adapter),
    }


def collect_kinds(adapter: type[AsyncioNode]) -> Kinds:
    kinds = as_tuple(adapter.kinds)
    periodic = as_tuple(adapter.periodic)
    has_method = adapter.kind is not AsyncioNode.kind
    if has_method and not periodic:
        raise ValueError('it has kind, but no heartbeats; name them: periodic = ("heartbeat",)')
    if not has_method and (kinds or periodic):
        raise ValueError("it names types of messages, but cannot tell them; write kind(self, data)")
    return Kinds(kinds, periodic)


def uses_directory(adapter: type[AsyncioNode]) -> bool:
    """Return whether a method of the adapter mentions `directory`."""
    methods = inspect.getmembers_static(adapter, inspect.isfunction)
    return any("directory" in find_names(method.__code__) for _, method in methods)


def describe_real_clocks(adapter: type[AsyncioNode]) -> Iterator[str]:
    """Say where a program can reach a clock that no step replaces."""
    for value, name, place in list_reachable(adapter):
        if is_hashable_function(value) and value in REAL_CLOCKS:
            wrong = "so any timeout that it measures is wrong, except with --clock wall"
            yield f"it reads {name} ({place}), which stays real, {wrong}; use time.monotonic"


def in_seconds(parameter: Parameter) -> Parameter:
    """Let a number take a duration as seconds, and not as a multiple of delta."""
    is_number = type(parameter.parse(parameter.default)) is float
    return replace(parameter, unit_s=1.0) if is_number else parameter


def complete_model(adapter: type[AsyncioNode]) -> Model:
    """Return the adapter's model with its heartbeats, and with what holds for every service."""
    model = adapter.model
    if model.topology != "complete" or model.identity != "unique" or model.failures == "none":
        needs = "a program reaches all peers by address, and handles failures itself"
        raise ValueError(f"its model does not fit: {needs}; start from AsyncioNode.model")
    heartbeat_s = adapter.heartbeat_s
    times = (heartbeat_s, *as_tuple(adapter.timeout_s))
    if not all(isinstance(it, int | float) and 0 < it < inf for it in times) or len(times) == 1:
        right = ", and ".join((EXAMPLES["heartbeat_s"], EXAMPLES["timeout_s"]))
        raise ValueError(f"its times are not seconds; write for example {right}")
    if heartbeat_s >= max(times[1:]):
        raise ValueError("heartbeat_s must be shorter than timeout_s")

    def read(name: str, choose: Callable[[Any], float]) -> Callable[[Mapping[str, Any]], float]:
        # Either time may be a parameter
        return lambda values: choose(as_tuple(values.get(name, getattr(adapter, name))))

    shortest = read("timeout_s", min)
    pulse = PulseInSeconds(read("heartbeat_s", max), read("timeout_s", max), shortest=shortest)
    knows = tuple(dict.fromkeys((*model.knows, "n", "neighbours")))
    return replace(model, pulse=pulse, start="all", knows=knows)


def set_given(origin: Origin | None, adapter: type) -> None:
    """Give a node's instance of the modules the constants that a caller has set in Python."""
    if origin is not None and origin.constants:
        set_constants(adapter, origin.files, origin.constants)
