"""Check whether this machine can hold a given number of node processes."""

import os
from collections.abc import Iterator
from math import inf
from typing import NamedTuple

import msgspec

from bench._support.host.info import read_cgroup_limits, read_lines, read_memory
from bench._support.host.platforms import IS_LINUX

NODE_BYTES = 1_600_000  # memory of a node process after an election, including the kernel's part
TABLE_BYTES = 14  # n² times in all: each node has a kernel table with the descriptors of all nodes
SPARE_DESCRIPTORS = 64
OPEN_MAX = 10_240  # macOS reports no hard limit on open files, but may refuse a higher soft one
MAX_NODES = 65_535  # a frame has 16 bits for a position
LOG_BYTES = 5 << 29  # of all event logs together; the system gives memory only to what is written
RECORD_BYTES = 80  # of one event in a log
# Address space of a launcher or node, apart from the logs
STORAGE_BYTES = 1_000_000  # for the stable storage of each node
PROCESS_BYTES = 100_000_000  # for the interpreter, the scenario and the network state


class SystemLimits(msgspec.Struct, frozen=True):
    """The resource limits of the system, infinite where there is none.

    Limits on processes are pairs of (limit, current count).
    """

    descriptors: float = inf  # the hard limit per process
    user: tuple[float, int] = (inf, 0)  # processes of this user
    kernel: tuple[float, int] = (inf, 0)  # kernel.pid_max
    group: tuple[float, int] = (inf, 0)  # of the cgroup with the least headroom
    memory: float = inf  # available, in bytes
    address_space: float = inf  # of each process, in bytes


class ResourceNeed(NamedTuple):
    """How much of one limited resource n nodes need."""

    own: float  # for the nodes
    others: float  # already in use
    limit: float
    what: str
    remedy: str  # how to raise the limit to `{}`


def list_needs(n: int, limits: SystemLimits) -> Iterator[ResourceNeed]:
    """Yield the resources that `n` nodes need, in the order in which they are checked."""
    descriptors = 2 * n + SPARE_DESCRIPTORS
    what = "open files (hard limit)"
    yield ResourceNeed(descriptors, 0, limits.descriptors, what, "`ulimit -n {}` as root")

    # The launcher copies the logs into its reply
    address_kb = (PROCESS_BYTES + n * STORAGE_BYTES + 2 * count_written_bytes(n)) // 1024
    what = "kB of address space"
    yield ResourceNeed(address_kb, 0, limits.address_space / 1024, what, "`ulimit -v {}`")

    processes = n + 2  # with the launcher and the command
    most, others = limits.user
    yield ResourceNeed(processes, others, most, "processes of this user", "`ulimit -u {}`")
    most, others = limits.kernel
    what = "process ids (kernel.pid_max)"
    yield ResourceNeed(processes, others, most, what, "`sysctl kernel.pid_max={}`")
    most, others = limits.group
    what = "processes in this control group (pids.max)"
    yield ResourceNeed(processes, others, most, what, "pids.max = {}")

    memory = n * (NODE_BYTES + n * TABLE_BYTES) + count_written_bytes(n)
    remedy = "freeing some, or use fewer nodes"
    yield ResourceNeed(memory / 1e6, 0, limits.memory / 1e6, "MB of memory", remedy)


def count_written_bytes(n: int) -> int:
    """Return how much an election with n² messages writes to the logs."""
    return min(LOG_BYTES, 4 * n * n * RECORD_BYTES)


def count_log_bytes(n: int) -> int:
    """Return the most that the logs of n nodes may map, although they seldom fill it."""
    free = read_address_limit() - PROCESS_BYTES - n * STORAGE_BYTES
    # Linux refuses a single mapping that exceeds the memory and the swap
    installed = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    return int(max(count_written_bytes(n), min(LOG_BYTES, free / 2, installed)))


def check_limits(n: int, limits: SystemLimits | None = None) -> None:
    """Check that `n` nodes fit into `limits`, by default this machine's current ones.

    Raises:
        ValueError: with the limit that is too low, its value, and how to raise it.
    """
    if n > MAX_NODES:
        raise ValueError(f"{n:,} nodes are too many; a frame has room for {MAX_NODES:,} positions")
    for need in list_needs(n, limits or read_limits()):
        total = need.own + need.others
        if total > need.limit:
            hint = f"the limit is {need.limit:,.0f}; raise it by {need.remedy.format(total)}"
            raise ValueError(f"{n:,} nodes need {total:,.0f} {need.what}, {hint}")


def count_fitting_clusters(n: int, most: int) -> int:
    """Return how many clusters of n nodes fit into half of what is free: from 1 to `most`."""
    # Each launcher has descriptors and an address space of its own
    _, _, *shared = list_needs(n, read_limits())
    fitting = min((need.limit - need.others) / 2 / need.own for need in shared)
    return max(1, int(min(most, fitting)))


def read_limits() -> SystemLimits:
    """Return the current limits of this machine."""
    _, available = read_memory()
    groups = read_cgroup_limits("pids")
    return SystemLimits(
        descriptors=read_descriptor_limit(),
        user=read_user_limit(),
        kernel=read_kernel_limit(),
        group=min(groups, key=lambda group: group[0] - group[1], default=(inf, 0)),
        memory=available,
        address_space=read_address_limit(),
    )


def read_descriptor_limit() -> int:
    """Return the highest limit on open files that this process may give itself."""
    import resource  # Windows has none

    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    return max(soft, OPEN_MAX) if hard == resource.RLIM_INFINITY else hard


def read_address_limit() -> float:
    """Return the bytes that a process may map (RLIMIT_AS)."""
    import resource

    soft, _ = resource.getrlimit(resource.RLIMIT_AS)
    return inf if soft == resource.RLIM_INFINITY else soft


def read_user_limit() -> tuple[float, int]:
    """Return this user's process limit (RLIMIT_NPROC) and current count."""
    import resource

    most, _ = resource.getrlimit(resource.RLIMIT_NPROC)
    if most == resource.RLIM_INFINITY or os.getuid() == 0:  # root is exempt
        return inf, 0
    return most, count_threads(os.getuid())


def read_kernel_limit() -> tuple[float, int]:
    """Return kernel.pid_max and the current number of processes."""
    most = read_lines("/proc/sys/kernel/pid_max")
    if not most:
        return inf, 0
    # The fourth field is `running/all`
    running = read_lines("/proc/loadavg")[0].split()[3]
    return int(most[0]), int(running.partition("/")[2])


def count_threads(user: int) -> int:
    """Count the threads of `user`, which RLIMIT_NPROC limits; outside Linux, the processes."""
    import psutil

    threads = 0
    for process in psutil.process_iter(["uids", "num_threads"]):
        # Both are None for a process that we may not inspect
        uids = process.info["uids"]
        if uids and uids.real == user:
            threads += (process.info["num_threads"] or 0) if IS_LINUX else 1
    return threads
