"""Settings for short trials of real systems, and a check for leftover processes."""

import os
from contextlib import suppress
from pathlib import Path

import psutil

from bench.services.model import wait_until


def remains(session: int, folder: Path) -> list[str]:
    """What is left of a lane; some servers open a session of their own, but stay in their folder."""
    found = []
    for process in psutil.process_iter():
        try:
            ours = os.getsid(process.pid) == session or process.cwd().startswith(str(folder))
            if ours and process.status() != psutil.STATUS_ZOMBIE:
                found.append(str(process))
        except (ProcessLookupError, psutil.Error):
            pass
    return found + [str(folder)] * folder.exists() + list_leaked_memory()


def list_leaked_memory(name: str = "PostgreSQL", timeout: float = 30) -> list[str]:
    """Shared memory that stays orphaned. That of another test's server is so while it is created or removed."""
    suspects = set(list_orphaned_memory(name))

    def find_leaks() -> list[str]:
        return [it for it in list_orphaned_memory(name) if it in suspects] if suspects else []

    wait_until(lambda: not find_leaks(), timeout)
    return find_leaks()


def list_orphaned_memory(name: str) -> list[str]:
    """Shared memory that servers have left behind: no process has it any more."""
    mapped = set()
    for maps in Path("/proc").glob("[0-9]*/maps"):
        with suppress(OSError):
            mapped |= {line.split()[-1] for line in maps.read_text().splitlines() if "/dev/shm/" in line}
    files = [str(file) for file in Path("/dev/shm").glob(f"{name}.*") if str(file) not in mapped]

    _, *segments = map(str.split, Path("/proc/sysvipc/shm").read_text().splitlines())
    # their columns: key, number, rights, size, creator, last user, processes
    return files + [f"segment {it[1]}" for it in segments if it[6] == "0" and not Path("/proc", it[4]).exists()]
