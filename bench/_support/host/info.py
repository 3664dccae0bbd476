"""Describe this machine, and the CPU and memory that this process may use."""

import os
import platform
from collections.abc import Callable
from contextlib import suppress
from math import ceil, inf
from pathlib import Path

from bench._support.host.platforms import IS_WINDOWS

CONTROL_GROUPS = Path("/sys/fs/cgroup")  # where Linux shows control groups


def machine() -> dict[str, object]:
    """Describe this machine for the manifest of a run, without the facts that it withholds."""
    readers: dict[str, Callable[[], object]] = {
        "system": platform.system,
        "release": platform.release,
        "python": platform.python_version,
        "cpu": cpu_name,
        "cores": count_cores,
        "memory_gb": lambda: round(read_memory()[0] / 1e9, 1),
        "load": read_load_averages,
        "host": platform.node,
        "marks": machine_fingerprints,
    }
    facts = {}
    for name, read in readers.items():
        # No fact is worth a run, and each system fails in its own way
        with suppress(Exception):
            facts[name] = read()
    return {name: fact for name, fact in facts.items() if fact != inf}


def machine_fingerprints() -> list[str]:
    """Return hashes of the machine id and the boot id.

    They identify a machine better than its hostname, which laptops and containers change.
    """
    from hashlib import sha256

    marks = []
    for path in ("/etc/machine-id", "/proc/sys/kernel/random/boot_id"):
        lines = read_lines(path)
        if lines and lines[0]:
            text = f"election-bench {lines[0]}"
            marks.append(sha256(text.encode()).hexdigest()[:16])
    return marks


def read_load_averages() -> list[float]:
    """Return the load averages of 1, 5 and 15 minutes, or raise OSError."""
    if IS_WINDOWS:  # psutil's imitation of them begins at 0
        raise OSError("Windows has no load average")
    return [round(load, 2) for load in os.getloadavg()]


def host_and_load() -> dict[str, str | float]:
    """Return the `host` and `load` columns of a row."""
    columns: dict[str, str | float] = {"host": platform.node()}
    with suppress(OSError):
        columns["load"] = read_load_averages()[0]
    return columns


def cpu_name() -> str:
    """Return the CPU model, or the architecture if the system does not report one."""
    for line in read_lines("/proc/cpuinfo"):
        if line.startswith("model name"):
            return line.partition(":")[2].strip()
    return platform.processor() or platform.machine()


def read_lines(path: str | Path) -> list[str]:
    """Return the lines of a file, or an empty list if it cannot be read."""
    try:
        return Path(path).read_text().splitlines()
    except OSError:
        return []


# -- what this process may use ---------------------------------------------------------------------


def read_memory() -> tuple[float, float]:
    """Return the total and the available memory for this process and its children, in bytes.

    The kernel reports those of the whole machine, but kills processes at the limit of their cgroup.
    Both are infinite if it does not tell.
    """
    import psutil

    try:
        whole = psutil.virtual_memory()
    except OSError:
        return inf, inf
    total = whole.total
    available = whole.available
    for most, current in read_cgroup_limits("memory"):
        total = min(total, most)
        available = min(available, most - current)
    return total, max(0, available)


def count_cores() -> int:
    """Return how many cores this process can use, given its affinity and cgroup quota."""
    cores: float = os.cpu_count() or 1
    if hasattr(os, "sched_getaffinity"):
        cores = len(os.sched_getaffinity(0))
    for folder in find_cgroups("cpu"):
        quota = read_quota(folder)
        if quota is not None:
            cores = min(cores, quota)
    return ceil(cores)


def read_quota(folder: Path) -> float | None:
    """Return a cgroup's CPU quota in cores, or None if it has none."""
    lines = read_lines(folder / "cpu.max")
    if lines:
        quota, period = lines[0].split()
        if quota != "max":
            return int(quota) / int(period)
    # No quota, or cgroup v1
    quotas = read_lines(folder / "cpu.cfs_quota_us")
    periods = read_lines(folder / "cpu.cfs_period_us")
    if quotas and periods and int(quotas[0]) > 0:
        return int(quotas[0]) / int(periods[0])
    return None


def read_cgroup_limits(controller: str = "pids") -> list[tuple[int, int]]:
    """Return (limit, usage) of each cgroup of this process, in processes or bytes.

    Groups without a limit are omitted. The page cache does not count as usage: the kernel reclaims
    it before it kills a process.
    """
    found = []
    for folder in find_cgroups(controller):
        cached = page_cache_bytes(folder) if controller == "memory" else 0
        # The file names of cgroup v2, then of v1
        for limit, usage in (("max", "current"), ("limit_in_bytes", "usage_in_bytes")):
            most = read_lines(folder / f"{controller}.{limit}")
            current = read_lines(folder / f"{controller}.{usage}")
            if most and current and most[0] != "max":
                found.append((int(most[0]), int(current[0]) - cached))
    return found


def page_cache_bytes(folder: Path) -> int:
    """Return the bytes of page cache charged to a cgroup, or 0 without memory accounting."""
    values = dict(line.split() for line in read_lines(folder / "memory.stat"))
    # In cgroup v1, only the `total_` counters include child groups
    prefix = "total_" if "total_inactive_file" in values else ""
    active = int(values.get(f"{prefix}active_file", 0))
    inactive = int(values.get(f"{prefix}inactive_file", 0))
    return active + inactive


def find_cgroups(controller: str) -> list[Path]:
    """Return the directories of this process's cgroups, from its own up to the root."""
    found: list[Path] = []
    for line in read_lines("/proc/self/cgroup"):
        _, controllers, path = line.split(":", 2)
        if controllers and controller not in controllers.split(","):
            continue
        root = CONTROL_GROUPS
        if controllers:  # in cgroup v1, each controller has its own tree
            root /= controller
        own = root / path.lstrip("/")
        found += [folder for folder in (own, *own.parents) if folder.is_relative_to(root)]
    return found
