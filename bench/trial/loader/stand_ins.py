"""Stand in for the functions that audit events cannot keep from the user's files.

Some raise no such event, and others must do nothing instead of being refused. Outside a guard,
each stand-in behaves like the real function.
"""

import atexit
import logging
import os
import signal
import sys
import tempfile
import threading
import weakref
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import wraps
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from typing import Any

from bench.trial.loader.file_changes import File, make_change
from bench.trial.loader.io_guard import IoGuard, find_guard, refuse
from bench.trial.loader.node_disk import TEMPORARY, NodeDisk

Function = Callable[..., Any]
Attributes = dict[tuple[object, str], Any]  # values by module or class, and name


@contextmanager
def guarding_import(package: str) -> Iterator[None]:
    """Guard the first import of a program in `package`, which no node makes."""
    silence_loguru()
    guard = IoGuard(package)
    real_functions = swap_attributes(STAND_INS | AT_FIRST_IMPORT)
    guard.enter()
    try:
        yield
    finally:
        swap_attributes(real_functions)
        if guard.disk.root:
            atexit.register(remove_at_exit, guard.disk)
        guard.leave(sys.exception())


def remove_at_exit(disk: NodeDisk) -> None:
    """Remove the disk of a first import, and silence the finalizers that then miss their files."""
    disk.remove()
    sys.unraisablehook = lambda _: None


def swap_attributes(new: Attributes) -> Attributes:
    """Set some attributes, and return their previous values."""
    old = {place: getattr(*place) for place in new}
    for (owner, name), value in new.items():
        setattr(owner, name, value)
    return old


def stand_in(owner: object, **own: Function) -> Attributes:
    """Return stand-ins for those of some functions that `owner` has on this platform.

    Each of `own` gets the guard and the real function before the arguments of the call.
    """

    def wrap(real: Function, guarded: Function) -> Function:
        @wraps(real)
        def call(*arguments: Any, **named: Any) -> Any:
            guard = find_guard()
            if guard is None:
                return real(*arguments, **named)
            return guarded(guard, real, *arguments, **named)

        return call

    present = [name for name in own if hasattr(owner, name)]
    return {(owner, name): wrap(getattr(owner, name), own[name]) for name in present}


# -- files ---------------------------------------------------------------------------------------


def get_temporary_directory(guard: IoGuard, real: Function) -> Any:
    if guard.is_suspended or guard.is_library_loading():
        return real()
    return guard.open_disk(TEMPORARY)


def make_directories(
    guard: IoGuard, real: Function, name: File, mode: int = 0o777, exist_ok: bool = False
) -> None:
    """Skip what only ensures that a directory exists, as many programs do for their log."""
    if not exist_ok or guard.allows(make_change("creates", name)):
        real(name, mode, exist_ok)


def make_path(guard: IoGuard, real: Function, path: Path, *rest: Any, **named: Any) -> None:
    exist_ok = named.get("exist_ok") or any(rest[2:])
    if not exist_ok or guard.allows(make_change("creates", path)):
        real(path, *rest, **named)


def open_descriptor(
    _guard: IoGuard,
    real: Function,
    path: File,
    *rest: Any,
    dir_fd: int | None = None,
    **named: Any,
) -> Any:
    """Open a file by its whole path, since the audit event lacks `dir_fd`."""
    if dir_fd is not None:
        path = make_change("writes", path, dir_fd).path
    return real(path, *rest, **named)


def make_special_file(guard: IoGuard, real: Function, path: File, *rest: Any, **named: Any) -> None:
    guard.check(make_change("creates", path, named.get("dir_fd")))
    real(path, *rest, **named)


def open_dbm(guard: IoGuard, real: Function, path: File, flags: str = "r", *rest: Any) -> Any:
    if not flags.startswith("r"):
        guard.check(make_change("writes", path, follows_link=True))
    return real(path, flags, *rest)


def stand_in_for_dbm() -> Attributes:
    """Return stand-ins for the kinds of dbm that are written in C, and that this Python has."""
    found: Attributes = {}
    for name in ("dbm.gnu", "dbm.ndbm"):
        with suppress(ImportError):
            found |= stand_in(import_module(name), open=open_dbm)
    return found


# -- logs ----------------------------------------------------------------------------------------


def init_file_handler(
    _guard: IoGuard,
    real: Function,
    handler: logging.FileHandler,
    filename: File,
    *rest: Any,
    **named: Any,
) -> None:
    """Give a handler the null device as its file, and nothing to rotate."""
    vars(handler)["doRollover"] = lambda: None
    real(handler, os.devnull, *rest, **named)


def emit_loguru(guard: IoGuard, _real: Function, _handler: object, record: Any, *_: Any) -> None:
    is_error = record["exception"] is not None and record["level"].no >= logging.ERROR
    guard.log(record["message"], record["exception"].value if is_error else None)


def ignore_sink(*_arguments: Any, **_named: Any) -> int:
    return 0  # the id of a sink


def silence_loguru() -> None:
    """Let the current instance of loguru, if it is installed, log only to a program's guard."""
    if find_spec("loguru") is None:
        return
    logger = type(import_module("loguru").logger)
    if not hasattr(logger.add, "__wrapped__"):
        swap_attributes(stand_in(logger, add=ignore_sink, remove=ignore_sink))
        swap_attributes(stand_in(import_module("loguru._handler").Handler, emit=emit_loguru))


# -- code that would run outside the guard -------------------------------------------------------


def start_thread(guard: IoGuard, real: Function, thread: threading.Thread) -> None:
    """Refuse a thread, for which Python 3.11 has no audit event."""
    if not guard.is_library_loading():
        refuse("calls threading.Thread.start")
    real(thread)


def register_exit(
    guard: IoGuard, real: Function, function: Function, /, *rest: Any, **named: Any
) -> Any:
    return real(function, *rest, **named) if guard.is_library_loading() else function


def init_finalizer(
    guard: IoGuard, real: Function, finalizer: Any, /, *rest: Any, **named: Any
) -> None:
    """Disarm a program's `weakref.finalize`, whose callback may be a bare `os.remove`."""
    real(finalizer, *rest, **named)
    if not guard.is_library_loading():
        finalizer.detach()


def set_signal_handler(guard: IoGuard, real: Function, number: int, handler: object) -> Any:
    return real(number, handler) if guard.is_library_loading() else signal.SIG_DFL


STAND_INS: Attributes = {
    **stand_in(tempfile, _gettempdir=get_temporary_directory),
    **stand_in(os, makedirs=make_directories, open=open_descriptor),
    **stand_in(os, mkfifo=make_special_file, mknod=make_special_file),
    **stand_in(Path, mkdir=make_path),
    **stand_in_for_dbm(),
    **stand_in(logging.FileHandler, __init__=init_file_handler),
    **stand_in(threading.Thread, start=start_thread),
}
# Nodes have their own rules for these, in `aio/machine.py` and `aio/teardown.py`
AT_FIRST_IMPORT: Attributes = {
    **stand_in(atexit, register=register_exit),
    **stand_in(signal, signal=set_signal_handler),
    **stand_in(weakref.finalize, __init__=init_finalizer),
}
