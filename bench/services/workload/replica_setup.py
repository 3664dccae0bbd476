"""Prepare the directories, files and wall clocks of replicas, and run their setup steps."""

import os
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path

from bench.services.workload.program_spec import Program, fill_placeholders

STEP_RETRY_INTERVAL = 0.5  # seconds between two attempts of a step
STEP_TIMEOUT = 30.0  # seconds for one attempt
FAKETIME_LIBRARIES = ("lib*/faketime/libfaketimeMT.so.1", "lib/*/faketime/libfaketimeMT.so.1")
FAKETIME_SETTINGS = {
    "FAKETIME_NO_CACHE": "1",
    "FAKETIME_DONT_FAKE_MONOTONIC": "1",
    "FAKETIME_DISABLE_SHM": "1",
    "NO_FAKE_STAT": "1",
}
# Preloaded before libfaketime 0.9.10, which has two faults. Its `clock_nanosleep` to a monotonic
# time fails with EINVAL, which breaks Python's `time.sleep`. And a killed process leaves its shared
# memory behind, which it does not create if it gets no semaphore.
FAKETIME_SHIM = """
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
void *sem_open(const char *name, int flags, unsigned mode, unsigned value) {
    void *(*real)(const char *, int, ...) = dlsym(RTLD_NEXT, "sem_open");
    return strncmp(name, "/faketime_", 10) ? real(name, flags, mode, value) : NULL;
}
int clock_nanosleep(clockid_t id, int flags, const struct timespec *time, struct timespec *left) {
    return syscall(SYS_clock_nanosleep, id, flags, time, left) ? errno : 0;
}
"""


def run_shell(command: str, environment: Mapping[str, str], timeout: float) -> tuple[bool, str]:
    """Run a shell command for at most `timeout` seconds; return its success and its output."""
    with subprocess.Popen(
        ["/bin/sh", "-c", command],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        env=environment,
        start_new_session=True,
    ) as process:
        try:
            output, _ = process.communicate(timeout=timeout)
        except subprocess.TimeoutExpired:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            return False, f"no result within {timeout:g} s"
    return process.returncode == 0, output.decode(errors="replace")


def find_libfaketime() -> Path | None:
    """Return the library of the `faketime` in PATH, or of the system; None if there is none."""
    prefixes = [Path("/usr/local"), Path("/usr")]
    if program := shutil.which("faketime"):
        prefixes.insert(0, Path(program).resolve().parents[1])
    found = (it for prefix in prefixes for name in FAKETIME_LIBRARIES for it in prefix.glob(name))
    return next(found, None)


def prepare_libfaketime(folder: Path) -> str | None:
    """Return the value of LD_PRELOAD that fakes only the wall clock, or None if none does."""
    library = find_libfaketime()
    if library is None:
        return None
    if b"FAKETIME_DISABLE_SHM" in library.read_bytes() and keeps_monotonic_sleep(str(library)):
        return str(library)
    source = folder / "shim.c"
    source.write_text(FAKETIME_SHIM)
    shim = source.with_suffix(".so")
    build = shlex.join(["cc", "-shared", "-fPIC", "-o", str(shim), str(source), "-ldl"])
    built, _ = run_shell(build, os.environ, STEP_TIMEOUT)
    preload = f"{shim} {library}"
    return preload if built and keeps_monotonic_sleep(preload) else None


def keeps_monotonic_sleep(preload: str) -> bool:
    """Return whether a program can sleep until a monotonic time under these libraries."""
    environment = {"LD_PRELOAD": preload, "FAKETIME": "-600", **FAKETIME_SETTINGS}
    sleep = shlex.join([sys.executable, "-S", "-c", "import time; time.sleep(0.001)"])
    succeeded, _ = run_shell(sleep, environment, STEP_TIMEOUT)
    return succeeded


class ReplicaSetup:
    """What the replicas of one trial need besides their command.

    Attributes:
        root: holds a directory for each replica, which survives its restarts, and a shared one.
        pending: the replicas whose steps have never succeeded.
        failing: the last output of each step that has not succeeded yet, by its option.
        libfaketime: the libraries to preload into replicas that start from now on, if any.
        shifted: the replicas whose wall clock has jumped.
    """

    def __init__(self, program: Program, n: int, addresses: Sequence[str], folder: Path) -> None:
        self.program = program
        self.addresses = addresses
        self.root = Path(tempfile.mkdtemp(prefix="replicas-", dir=folder))
        self.directories = [self.root / str(who + 1) for who in range(n)]
        self.shared = self.root / "shared"
        for directory in (*self.directories, self.shared):
            directory.mkdir(mode=0o700)
        self.is_initialized = False
        self.pending = {*range(n)} if program.init or program.after_start else set()
        self.failing: dict[str, str] = {}
        self.libfaketime: str | None = None
        self.shifted: set[int] = set()

    def list_values(self, who: int, environment: Mapping[str, str]) -> dict[str, str]:
        """Return the values of a replica's `{dir}`, `{shared}` and `{env:NAME}`."""
        values = {f"env:{name}": value for name, value in environment.items()}
        return values | {"dir": str(self.directories[who]), "shared": str(self.shared)}

    def fill(self, text: str, who: int, environment: Mapping[str, str]) -> str:
        """Fill in all placeholders of `text` for a replica."""
        return fill_placeholders(text, who, self.addresses, self.list_values(who, environment))

    def write_files(self, who: int, environment: Mapping[str, str]) -> None:
        """Write the missing files of a replica; a server may have rewritten the others."""
        for name, text in self.program.files.items():
            path = self.directories[who] / name
            if not path.exists():
                path.write_text(self.fill(text, who, environment))

    def run_steps(
        self, who: int, environment: Mapping[str, str], is_running: Callable[[], bool]
    ) -> None:
        """Run the steps that follow a start, each until it succeeds or the replica has exited."""

        def repeat(option: str, command: str) -> bool:
            filled = self.fill(command, who, environment)
            while is_running():
                succeeded, output = run_shell(filled, environment, STEP_TIMEOUT)
                if succeeded:
                    self.failing.pop(option, None)
                    return True
                self.failing[option] = output.strip().rpartition("\n")[2]
                time.sleep(STEP_RETRY_INTERVAL)
            return False

        if self.program.init and who == 0 and not self.is_initialized:
            self.is_initialized = repeat("--init", self.program.init)
        if self.program.after_start:
            repeat("--after-start", self.program.after_start)
        if is_running():
            self.pending.discard(who)

    def clock_file(self, who: int) -> Path:
        """Return the file from which libfaketime reads the offset of a replica's wall clock."""
        return self.root / f"clock-{who + 1}"

    def set_clock(self, who: int, shift: float) -> None:
        """Set the wall clock of a replica `shift` seconds ahead of the real one."""
        draft = self.root / "clock"
        draft.write_text(f"{shift:+.0f}\n")
        os.utime(draft, (0, time.time()))  # for `has_read_clock`
        draft.replace(self.clock_file(who))
        if shift:
            self.shifted.add(who)

    def has_read_clock(self, who: int) -> bool:
        """Return whether a replica has seen its last `set_clock`; Go bypasses libfaketime."""
        records_reads = not os.statvfs(self.root).f_flag & os.ST_NOATIME  # type: ignore[attr-defined, unused-ignore]
        return self.clock_file(who).stat().st_atime > 0 or not records_reads

    def clock_variables(self, who: int) -> dict[str, str]:
        """Return the variables that give a replica its own wall clock, if it has one."""
        if self.libfaketime is None:
            return {}
        preloaded = self.program.environment.get("LD_PRELOAD", "")
        return {
            "LD_PRELOAD": f"{self.libfaketime} {preloaded}".strip(),
            "FAKETIME_TIMESTAMP_FILE": str(self.clock_file(who)),
            **FAKETIME_SETTINGS,
        }
