"""Keep an asyncio program from real sockets, processes and files, from its first import on.

It rests on Python's audit events, so it guards against accidents and not against malice.
"""

import os
import sys
import threading
from collections.abc import Callable
from functools import cache
from pathlib import Path
from types import FrameType
from typing import Any, ClassVar, NoReturn

from bench.errors import DiskFullError, ElectionBenchError, UnsupportedProgramError
from bench.trial.loader.file_changes import FILE_EVENTS, Change, list_changes
from bench.trial.loader.node_disk import NodeDisk
from bench.trial.loader.user_code import is_users_file
from bench.trial.loader.user_modules import package_of

SERVICE_FILES = Path(__file__).parents[2] / "docs" / "try.md"
NOT_SIMULATED = f"which cannot be simulated; measure it with a service file: see {SERVICE_FILES}"
REAL_FILE = "which is not on its node's own disk; use a path in self.directory"
REFUSED = frozenset(
    {
        *("socket.bind", "socket.connect", "socket.sendto", "socket.sendmsg"),
        *("socket.getaddrinfo", "socket.gethostbyname", "socket.gethostbyaddr"),
        *("subprocess.Popen", "os.system", "os.fork", "os.posix_spawn", "os.exec", "os.kill"),
        "os.chdir",
    }
)
# Their C code opens sockets without an audit event
NATIVE_NETWORKING = {"grpc": "imports gRPC", "zmq": "imports ZeroMQ"}
WATCHED = frozenset({"import", *REFUSED, *FILE_EVENTS})

# The packages that the suite has made of programs' files. Their finalizers run outside any step
program_packages = set[str]()


class RefusedCallError(BaseException):
    """Unwinds a program at a refused call. It is no `Exception`, so that few programs catch it."""


class IoGuard:
    """Watches this thread while it runs a program. Leaving it raises what was refused meanwhile.

    Attributes:
        package: the top-level name of the adapter's module, which may be an installed one.
        log: is called with each line of the program's log, and the error that it reports, if any.
        failure: the first error that ends the command, whether the program catches it or not.
        is_sealed: whether every change of a file is refused, and nothing is raised at the end.
        is_suspended: whether the suite itself is changing files on the program's behalf.
    """

    current: ClassVar["IoGuard | None"] = None

    def __init__(self, package: str = "") -> None:
        install_audit_hook()
        self.package = package
        self.disk = NodeDisk()
        self.log: Callable[[str, BaseException | None], None] = lambda *_: None
        self.thread = 0
        self.failure: ElectionBenchError | None = None
        self.is_sealed = False
        self.is_suspended = False

    def enter(self) -> None:
        self.thread = threading.get_ident()
        IoGuard.current = self

    def leave(self, error: BaseException | None = None) -> None:
        """Stop watching a program, which may have raised an `error`."""
        IoGuard.current = None
        if self.is_sealed:
            return
        self.check_room(error)
        if self.failure is not None:
            raise self.failure from None

    def check_room(self, error: BaseException | None) -> None:
        """End the command after this step if the disk is full, as the program's `error` may say.

        A program may hide a failed write, and what it does next would count as its behaviour.
        """
        if self.disk.is_full(error):
            self.failure = self.failure or DiskFullError(self.disk.root)

    def stop(self, failure: ElectionBenchError) -> NoReturn:
        self.failure = self.failure or failure
        raise RefusedCallError(failure)

    def open_disk(self, part: str) -> str:
        """Return a directory of the node's disk. It is made when it is first asked for."""
        if self.is_sealed:
            raise RefusedCallError
        self.is_suspended = True
        try:
            return self.disk.open(part)
        except DiskFullError as error:
            self.stop(error)
        finally:
            self.is_suspended = False

    def allows(self, change: Change) -> bool:
        if self.is_suspended or self.disk.holds(change.real_path) or is_bytecode(change.real_path):
            return True
        # A relative path leads into the user's directory, and so to nothing of the library's own
        return os.path.isabs(change.path) and self.is_library_loading()

    def check(self, change: Change) -> None:
        """Refuse a change of a real file, and note one of the node's disk."""
        if self.is_sealed:
            raise RefusedCallError
        if not self.allows(change):
            refuse(f"{change.verb} {change.path!r}", REAL_FILE)
        if change.verb == "writes" and self.disk.holds(change.real_path):
            self.disk.has_written = True

    def is_library_loading(self) -> bool:
        """Return whether an installed library makes this call while it is imported.

        Some probe the machine then, as urllib3 does for IPv6, or fill a cache, as matplotlib does.
        That is no part of the program.
        """
        for frame in list_frames():
            module = get_module(frame)
            if self.is_programs_frame(frame) or module in ("bench.trial.aio.scheduler", "__main__"):
                break
            if frame.f_code.co_name == "<module>" and "<" not in frame.f_code.co_filename:
                return True
        return False

    def is_programs_frame(self, frame: FrameType) -> bool:
        file = frame.f_code.co_filename
        if "<" in file:
            return False
        return package_of(get_module(frame)) == self.package or is_users_file(os.path.abspath(file))


def find_guard() -> IoGuard | None:
    """Return the guard of this thread. The suite's other threads go on during a step."""
    guard = IoGuard.current
    return guard if guard is not None and guard.thread == threading.get_ident() else None


@cache
def install_audit_hook() -> None:
    sys.addaudithook(audit)


def audit(event: str, arguments: tuple[Any, ...]) -> None:
    if event not in WATCHED:
        return
    guard = find_guard()
    if guard is None:
        if event in FILE_EVENTS and is_program_running():
            refuse_between_steps(list_changes(event, arguments))
    elif event in FILE_EVENTS:
        for change in list_changes(event, arguments):
            guard.check(change)
    elif event == "import":
        if what := NATIVE_NETWORKING.get(package_of(arguments[0])):
            refuse(what)
    elif not guard.is_library_loading():
        refuse(f"calls {event}")


def refuse(what: str, why: str = NOT_SIMULATED) -> NoReturn:
    """Stop the program, which does `what`. Its guard raises the error even if it catches this."""
    guard = find_guard()
    if guard is None:
        raise RefusedCallError(what)
    lines = (
        f" ({os.path.basename(frame.f_code.co_filename)}, line {frame.f_lineno})"
        for frame in list_frames()
        if guard.is_programs_frame(frame)
    )
    guard.stop(UnsupportedProgramError(f"the program {what}{next(lines, '')}, {why}"))


def refuse_between_steps(changes: list[Change]) -> None:
    """Stop a finalizer of a program, which Python may run at any time, even while it exits."""
    for change in changes:
        if not is_bytecode(change.real_path):
            raise RefusedCallError(f"a finalizer of the program {change.verb} {change.path!r}")


def is_program_running() -> bool:
    """Return whether any call that is under way is in one of the `program_packages`."""
    packages = (package_of(get_module(frame)) for frame in list_frames())
    return not program_packages.isdisjoint(packages)


def is_bytecode(path: str) -> bool:
    prefix = sys.pycache_prefix
    if prefix and Path(path).is_relative_to(os.path.realpath(prefix)):
        return True
    return "__pycache__" in path.split(os.sep)


def list_frames() -> list[FrameType]:
    """List the calls that are under way, from the innermost."""
    frames = [sys._getframe(1)]
    while outer := frames[-1].f_back:
        frames.append(outer)
    return frames


def get_module(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__"))
