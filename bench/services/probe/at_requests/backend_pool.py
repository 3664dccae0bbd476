"""Reuse backend servers across injections, wiping them in between."""

from collections.abc import Mapping
from contextlib import suppress
from functools import partial
from importlib import import_module
from multiprocessing import Pipe
from multiprocessing.connection import Connection
from pathlib import Path

from bench._support.host.fork import adopt_orphans, fork
from bench.services.catalogue import get_backend
from bench.services.infra.process_groups import Servers, SetupError
from bench.services.probe.leader_faults import start_backends
from bench.services.workload.program_spec import Program


class ServerPool:
    """A process that keeps a program's backends running until the search ends.

    It serves one injection at a time, and resets the servers while other injections run.
    """

    def __init__(self, program: Program, through: Mapping[str, str], folder: Path) -> None:
        self.folder = folder
        self.pipe, there = Pipe()
        work = partial(serve_pool, program, through, folder, there)
        self.pid = fork(work, folder.with_suffix(".log"))
        there.close()

    def is_ready(self) -> bool:
        """Return whether the servers are ready, so that `acquire` would not block."""
        return self.pipe.poll()

    def acquire(self) -> Program:
        """Wait until the servers are ready, and return the program with their addresses.

        Raises:
            SetupError: if they do not start.
        """
        found: Program | str = self.pipe.recv()
        if isinstance(found, str):
            raise SetupError(found)
        return found

    def release(self) -> str | None:
        """Let the pool reset its servers for the next injection.

        Return a description of the servers that exited unprovoked, or None if none did.

        Raises:
            OSError, EOFError: if the pool's process was killed.
        """
        self.pipe.send(None)
        deaths: str | None = self.pipe.recv()
        return deaths

    def measure_size(self) -> int:
        """Return the disk space that its servers use, in bytes."""
        size = 0
        for path in self.folder.rglob("*"):
            with suppress(OSError):  # it may be deleted meanwhile
                size += path.lstat().st_blocks * 512
        return size

    def measure_cost(self) -> float:
        """Return the CPU time that its servers have used so far, in seconds."""
        import psutil

        cost = 0.0
        with suppress(psutil.Error):  # some may exit meanwhile
            for process in psutil.Process(self.pid).children(recursive=True):
                # Includes the time of its exited children
                cost += sum(process.cpu_times()[:4])
        return cost


def preload_clients(through: Mapping[str, str]) -> None:
    """Import the client libraries that wipe servers once, before the pools fork."""
    for name in filter(None, through.values()):
        if client := get_backend(name).client:
            with suppress(ImportError):
                import_module(client)


def serve_pool(
    program: Program, through: Mapping[str, str], folder: Path, pipe: Connection
) -> None:
    """Run the process of a `ServerPool` until it is killed."""
    adopt_orphans()
    folder.mkdir(mode=0o711)
    services: list[Servers] = []
    found: Program | str = program
    while True:
        can_wipe = bool(services) and not program.prepare  # a wipe would undo that step
        is_clean = can_wipe and all(servers.wipe() for servers in services)
        if not is_clean:
            while services:
                services.pop().close()
            try:
                found = start_backends(program, through, folder, services, few=True)
            except SetupError as error:
                found = str(error)
        pipe.send(found)
        pipe.recv()
        deaths = [servers.format_deaths() for servers in services]
        pipe.send("; ".join(filter(None, deaths)) or None)
