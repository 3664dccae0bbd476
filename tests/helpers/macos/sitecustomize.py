"""Imitate macOS on Linux, in every Python process that has this directory in PYTHONPATH.

PYTHONPATH=$PWD/tests/helpers/macos make bench

The differences are those of Apple's manual pages and sources, and of psutil's documentation. The kernel
is still Linux, so this shows nothing about macOS's scheduler, timers or system libraries.
"""

import ctypes
import fcntl
import os
import resource
import select
import signal
import sys
import time
from collections import namedtuple
from importlib.machinery import PathFinder
from types import ModuleType, SimpleNamespace

LINUX_ONLY = {
    os: (
        *("sched_", "SCHED_", "pidfd_open", "memfd_create", "eventfd", "setns", "unshare", "pipe2"),
        *("ST_NOATIME", "ST_NOEXEC", "waitid"),
    ),
    select: ("epoll", "EPOLL", "POLLRDHUP"),
    time: ("CLOCK_BOOTTIME",),
    resource: ("prlimit",),
}
PIPE_BYTES = 4096  # the least that Linux allows; a pipe of macOS holds 512 to 65,536
DEFAULT_OPEN_FILES = 256
OPEN_MAX = 10_240
real = SimpleNamespace(**vars(os) | vars(resource), sigwait=signal.sigwait)


def pipe():
    reader, writer = real.pipe()
    fcntl.fcntl(writer, fcntl.F_SETPIPE_SZ, PIPE_BYTES)
    return reader, writer


def write(descriptor, data):
    """Write only a part of what exceeds PIPE_BUF to a pipe that does not block, as POSIX allows."""
    if len(data) > select.PIPE_BUF and not os.get_blocking(descriptor):
        data = data[: select.PIPE_BUF]
    return real.write(descriptor, data)


def posix_spawn(path, command, *rest, **named):
    """Start a program, but no Python that would skip this module."""
    return real.posix_spawn(path, [word for word in command if word != "-S"], *rest, **named)


def getrlimit(which):
    soft, hard = real.getrlimit(which)
    return soft, resource.RLIM_INFINITY if which == resource.RLIMIT_NOFILE else hard


def setrlimit(which, limits):
    if which == resource.RLIMIT_NOFILE:
        soft, _ = limits
        _, hard = real.getrlimit(which)
        if not 0 <= soft <= OPEN_MAX:
            raise ValueError("current limit exceeds maximum limit")
        limits = min(soft, hard), hard
    real.setrlimit(which, limits)


def getrusage(who):
    """Count bytes, and no sleep as a voluntary context switch (XNU's kern_synch.c)."""
    user, system, peak_kb, *rest, voluntary, involuntary = real.getrusage(who)
    return resource.struct_rusage((user, system, peak_kb * 1024, *rest, 0, voluntary + involuntary))


def sigwait(signals):
    """Return one of the signals also when a paused process resumes (XNU's kern_sig.c)."""
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGCONT])
    if real.sigwait([*signals, signal.SIGCONT]) == signal.SIGCONT:
        signal.raise_signal(signal.SIGCONT)  # for its handler
    signal.pthread_sigmask(signal.SIG_SETMASK, mask)
    return min(signals)


class Library(ctypes.CDLL):
    def __getattr__(self, name):
        if name in ("prctl", "unshare", "setns", "syscall"):
            raise AttributeError(f"dlsym(RTLD_DEFAULT, {name}): symbol not found")
        return super().__getattr__(name)


def hide_proc(event, arguments):
    """Hide /proc and /sys from the suite. Libraries have other sources on macOS, so they may read them."""
    if event not in ("open", "os.listdir", "os.scandir") or not str(arguments[0]).startswith(("/proc/", "/sys/")):
        return
    frame = sys._getframe(1)
    while frame.f_back and frame.f_globals["__name__"].partition(".")[0] in sys.stdlib_module_names:
        frame = frame.f_back
    if frame.f_globals["__name__"].startswith("bench."):
        raise FileNotFoundError(2, "No such file or directory", arguments[0])


def restrict_psutil(psutil: ModuleType) -> None:
    times = namedtuple("scputimes", "user nice system idle")
    percent = psutil.cpu_times_percent
    psutil.cpu_times_percent = lambda: times(*percent()[:4])

    def memory_full_info(process):
        raise psutil.AccessDenied(process.pid)

    psutil.Process.memory_full_info = memory_full_info


class Patcher:
    """An import hook that restricts psutil, which most processes never load."""

    @staticmethod
    def find_spec(name, path=None, target=None):
        if name != "psutil":
            return None
        spec = PathFinder.find_spec(name, path)
        load = spec.loader.exec_module
        spec.loader.exec_module = lambda module: (load(module), restrict_psutil(module))
        return spec


def load_platforms() -> None:
    """Load the module by which the suite tells systems apart as if on macOS; libraries still see Linux."""
    module = ModuleType("bench._support.host.platforms")
    path = os.path.join(__file__, *[os.pardir] * 4, *module.__name__.split(".")) + ".py"
    sys.platform = "darwin"
    with open(os.path.normpath(path)) as source:
        exec(source.read(), vars(module))
    sys.platform = "linux"
    sys.modules[module.__name__] = module


for module, prefixes in LINUX_ONLY.items():
    for name in [name for name in vars(module) if name.startswith(prefixes)]:
        delattr(module, name)
if hasattr(os, "process_cpu_count"):  # since Python 3.13; on Linux it calls `sched_getaffinity`
    os.process_cpu_count = os.cpu_count
select.PIPE_BUF = 512
ctypes.CDLL = Library
signal.sigwait = sigwait
for function in (pipe, write, posix_spawn):
    setattr(os, function.__name__, function)
for function in (getrlimit, setrlimit, getrusage):
    setattr(resource, function.__name__, function)
setrlimit(resource.RLIMIT_NOFILE, (DEFAULT_OPEN_FILES, resource.RLIM_INFINITY))
sys.addaudithook(hide_proc)
sys.meta_path.insert(0, Patcher)
load_platforms()
