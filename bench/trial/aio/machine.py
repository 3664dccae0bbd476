"""Give a node a machine of its own while it takes a step: modules, clocks and random numbers.

All nodes of a simulation share one interpreter. So a step replaces what a program can see of it,
and restores that afterwards. Only the functions of `REPLACED` stay in place between steps, where
they behave like the real ones.
"""

import asyncio
import atexit
import logging
import os
import random
import signal
import sys
import threading
import time
import warnings
from collections.abc import Callable, Iterable
from importlib import import_module
from importlib.machinery import ExtensionFileLoader
from types import ModuleType
from typing import Any, ClassVar, Protocol, cast

from bench.trial.aio.scheduler import Scheduler
from bench.trial.guards.redirect_rngs import RedirectedRandom, end_redirection, redirect
from bench.trial.loader.io_guard import IoGuard, find_guard
from bench.trial.loader.stand_ins import STAND_INS, Attributes, silence_loguru, swap_attributes
from bench.trial.loader.user_modules import UserModuleFinder, package_of

# A program may take a clock that shows 0 for "never", so the machine has been up for a while
UPTIME_S = 100_000.0
BOOT_TIME_S = 1_700_000_000.0  # what `time.time()` showed when the machine booted
GLOBAL_RNGS = (random._inst,)
LOG_VARIABLE = "ELECTION_BENCH_LOG"  # if it is set, what programs log is shown
Variables = tuple[Any, ...]  # see `swap_variables`
# Warnings are off as in a node process, so that a caller's filters do not change a program
IGNORE_WARNINGS = ("ignore", None, Warning, None, 0)
_one_at_a_time = threading.RLock()
_real_functions: Attributes = {}  # those that `REPLACED` hides now


class Owner(Protocol):
    """What a machine needs of its program."""

    host: str
    guard: IoGuard
    packages: frozenset[str]

    def sleep(self, seconds: float) -> None: ...

    def note_exception(self, error: BaseException) -> None: ...


class Machine:
    """What a program has to itself. Each step runs within `with machine:`.

    Attributes:
        packages: the top-level names of the modules of which this node has its own instances.
        modules: those instances, by name.
        shared: the instances that the suite has loaded, which a step hides.
        variables: its own values of those that `swap_variables` sets.
    """

    running: ClassVar["Machine"]  # the one whose guard is current

    def __init__(self, program: Owner, loop: Scheduler, rng: random.Random) -> None:
        self.program = program
        self.loop = loop
        self.rng = rng
        self.packages = program.packages
        self.guard = program.guard
        self.guard.log = self.log
        self.modules = dict[str, ModuleType]()
        self.shared = self.find_modules()
        self.variables: Variables = (
            dict(os.environ),
            sys.argv[:1],
            [IGNORE_WARNINGS],
            warnings.showwarning,
            SeededRandom,
        )
        self.log_handlers = list[tuple[logging.Logger, logging.Handler]]()

    def remove_log_handlers(self) -> None:
        """Take the program's handlers off the loggers, which outlast it."""
        for logger, handler in self.log_handlers:
            logger.removeHandler(handler)
            handler.close()

    def log(self, message: str, error: BaseException | None) -> None:
        """Discard a line of the log, since all nodes of all trials would bury the results."""
        if error is not None:
            self.program.note_exception(error)
        if os.environ.get(LOG_VARIABLE):
            ms = (self.loop.seconds - UPTIME_S) * 1e3
            print(f"{ms:10.3f} ms  {self.program.host}  {message}", file=sys.stderr)

    def find_modules(self) -> dict[str, ModuleType]:
        """Return the loaded modules of the `packages`, but for C code, which loads only once."""
        found = {}
        for name, module in list(sys.modules.items()):
            if package_of(name) not in self.packages:
                continue
            if not isinstance(getattr(module, "__loader__", None), ExtensionFileLoader):
                found[name] = module
        return found

    def load(self, module: str) -> ModuleType:
        """Import this node's instance of a module, within a step."""
        package = UserModuleFinder.packages.get(package_of(module))
        path = list(sys.path)
        try:
            if "loguru" in self.packages:
                silence_loguru()
            if package is not None:
                package.run()
            return import_module(module)
        finally:
            sys.path[:] = path  # what the files add to it is there since they were first loaded

    # This runs at each step. With a context manager for each part, a swap of `REPLACED`, a call for
    # each output and no `StatusReader`, a majority vote over streams took 1.4 times as many
    # instructions
    def __enter__(self) -> None:
        _one_at_a_time.acquire()
        if not _real_functions:
            _real_functions.update(swap_attributes(REPLACED))
        swap_modules(self.shared, self.modules)
        self.module_count = len(sys.modules)
        RedirectedRandom.running = self.rng
        redirect(GLOBAL_RNGS)
        self.outer_variables = swap_variables(self.variables)
        self.enter_loop()
        Machine.running = self
        self.guard.enter()

    def __exit__(self, _kind: object, error: BaseException | None, _traceback: object) -> None:
        try:
            self.guard.leave(error)
        finally:
            del Machine.running  # or it would keep the program beyond its trial
            self.leave_loop()
            self.variables = swap_variables(self.outer_variables)
            end_redirection(GLOBAL_RNGS)
            if len(sys.modules) != self.module_count:  # the program has imported something
                self.modules = self.find_modules()
            swap_modules(self.modules, self.shared)
            _one_at_a_time.release()

    def enter_loop(self) -> None:
        """Make the node's loop the running one, in place of any other, such as a notebook's."""
        self.outer_loop = cast(Any, asyncio._get_running_loop())
        self.outer_task = asyncio.current_task() if self.outer_loop else None
        self.outer_hooks = sys.get_asyncgen_hooks()
        if self.outer_task is not None:
            asyncio._leave_task(self.outer_loop, self.outer_task)
        asyncio._set_running_loop(self.loop)
        sys.set_asyncgen_hooks(None, self.loop.finish_generator)

    def leave_loop(self) -> None:
        sys.set_asyncgen_hooks(*self.outer_hooks)
        asyncio._set_running_loop(self.outer_loop)
        if self.outer_task is not None:
            asyncio._enter_task(self.outer_loop, self.outer_task)


def restore_functions() -> None:
    """Undo `REPLACED`, until any machine takes its next step."""
    with _one_at_a_time:
        swap_attributes(_real_functions)
        _real_functions.clear()


def swap_variables(new: Variables) -> Variables:
    """Set the variables of the standard library that each node has, and return the old values."""
    old = os.environ, sys.argv, warnings.filters, warnings.showwarning, random.Random
    os.environ, sys.argv, warnings.filters, warnings.showwarning, random.Random = new  # type: ignore[misc]
    return old


def swap_modules(old: dict[str, ModuleType], new: dict[str, ModuleType]) -> None:
    if old.keys() != new.keys():  # otherwise the update replaces them all
        for name in old:
            sys.modules.pop(name, None)
    sys.modules.update(new)


# -- what a step replaces ------------------------------------------------------------------------


def within_steps(real: Callable[..., Any], own: Callable[..., Any]) -> Callable[..., Any]:
    """Return a function that calls `own` with the running machine, and `real` outside a step.

    Another thread may call it during a step, and a library that has imported it by name keeps it.
    """

    def call(*arguments: Any, **named: Any) -> Any:
        if find_guard() is None:
            return real(*arguments, **named)
        return own(Machine.running, *arguments, **named)

    return call


def read_uptime(machine: Machine) -> float:
    return machine.loop.seconds


def read_date(machine: Machine) -> float:
    return BOOT_TIME_S + machine.loop.seconds


def in_ns(read: Callable[[Machine], float]) -> Callable[[Machine], int]:
    return lambda machine: round(read(machine) * 1e9)


def sleep(machine: Machine, seconds: float) -> None:
    machine.program.sleep(seconds)


def sync(machine: Machine, _file: Any) -> None:
    """Take the time of the fault `write`, and not that of this disk."""
    machine.guard.disk.has_written = True


def emit_log(machine: Machine, _handler: logging.Handler, record: logging.LogRecord) -> None:
    _, error, _ = record.exc_info or (None, None, None)
    # A message may fail to format, which only matters if it is shown
    message = record.getMessage() if os.environ.get(LOG_VARIABLE) else ""
    machine.log(message, error if record.levelno >= logging.ERROR else None)


REAL_HANDLE = logging.Handler.handle
REAL_ADD_HANDLER = logging.Logger.addHandler


def handle_log(machine: Machine, handler: logging.Handler, record: logging.LogRecord) -> None:
    """Treat a library's handler like a stream; that of Rich, for one, writes by itself."""
    if package_of(type(handler).__module__) in ("logging", *machine.packages):
        REAL_HANDLE(handler, record)
    elif handler.filter(record):
        emit_log(machine, handler, record)


def add_log_handler(machine: Machine, logger: logging.Logger, handler: logging.Handler) -> None:
    machine.log_handlers.append((logger, handler))
    REAL_ADD_HANDLER(logger, handler)


def ignore_signal(_machine: Machine, number: int, _handler: Any) -> Any:
    return signal.SIG_DFL


def ignore_exit(_machine: Machine, function: Any, *_arguments: Any, **_named: Any) -> Any:
    return function


def raise_exit(_machine: Machine, status: int) -> None:
    raise SystemExit(status)


REAL_AS_COMPLETED = asyncio.as_completed


def as_completed(_machine: Machine, fs: Iterable[Any], **options: Any) -> Any:
    """Start the coroutines in their order; asyncio starts them in that of their addresses."""
    return REAL_AS_COMPLETED([asyncio.ensure_future(it) for it in dict.fromkeys(fs)], **options)


class SeededRandom(random.Random):
    """Stands in for `random.Random`, and takes a missing seed from the node's own stream."""

    def seed(self, a: Any = None, version: int = 2) -> None:
        super().seed(random.getrandbits(64) if a is None else a, version)


def replace_in(owner: Any, **own: Callable[..., Any]) -> Attributes:
    return {(owner, name): within_steps(getattr(owner, name), it) for name, it in own.items()}


REPLACED: Attributes = {
    **replace_in(time, monotonic=read_uptime, monotonic_ns=in_ns(read_uptime)),
    **replace_in(time, perf_counter=read_uptime, perf_counter_ns=in_ns(read_uptime)),
    **replace_in(time, time=read_date, time_ns=in_ns(read_date), sleep=sleep),
    **replace_in(os, fsync=sync, _exit=raise_exit),
    **replace_in(signal, signal=ignore_signal),
    **replace_in(atexit, register=ignore_exit),
    **replace_in(asyncio, as_completed=as_completed),
    **replace_in(logging.Handler, handle=handle_log),
    **replace_in(logging.StreamHandler, emit=emit_log),
    **replace_in(logging.Logger, addHandler=add_log_handler),
    **STAND_INS,
}
