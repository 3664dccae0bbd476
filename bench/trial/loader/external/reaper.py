"""Make sure that no process of an external program outlives its node.

A node may be killed at any time, and a program may start children that leave its process group and
ignore SIGTERM. The reaper sits between the two. As a subreaper it inherits all these children, and
kills them as soon as the program or the node exits.
"""

import ctypes
import os
import select
import signal
import subprocess
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import NoReturn

from bench._support.exec_errors import explain_exec_error
from bench._support.host.children import reset_sigchld

UNSTARTED = "cannot be started"
PR_SET_PDEATHSIG = 1
PR_SET_CHILD_SUBREAPER = 36
SYS_PIDFD_OPEN = 434
TAIL = 4096  # bytes of standard error that are kept


def end_descendants() -> None:
    """Kill every child, and the children that these leave behind, until there is none."""
    children = Path(f"/proc/self/task/{os.getpid()}/children")
    while True:
        for child in children.read_text().split():
            with suppress(ProcessLookupError):
                os.kill(int(child), signal.SIGKILL)
        try:
            os.waitpid(-1, 0)
        except ChildProcessError:
            return


def supervise_program(path: str, ends: tuple[int, int], lifeline: int, report: int) -> NoReturn:
    """Run the program until it ends or the lifeline breaks; then end all that is left of it.

    The descriptors `ends` become its standard input and output. The lifeline reports end-of-file
    when the node is gone or needs the program no more. The report is one line on how the program
    ended, and then the end of its standard error.
    """
    # This process is a fork of the node's, and must not go on as a second one, whatever happens
    try:
        reset_sigchld()
        os.write(report, run_program(path, ends, lifeline))
    finally:
        os._exit(0)


def run_program(path: str, ends: tuple[int, int], lifeline: int) -> bytes:
    """Do the work of `supervise_program`, and return its report."""
    prctl = ctypes.CDLL(None).prctl
    os.setpgid(0, 0)  # signals of the terminal are for the command line alone
    prctl(PR_SET_CHILD_SUBREAPER, 1)
    errors, errors_end = os.pipe()
    try:
        program = subprocess.Popen(
            [path],
            stdin=ends[0],
            stdout=ends[1],
            stderr=errors_end,
            preexec_fn=partial(prctl, PR_SET_PDEATHSIG, signal.SIGKILL),
        )
    except OSError as error:
        return f"{UNSTARTED}: {explain_exec_error(path, error)}\n".encode()
    for descriptor in (*ends, errors_end):
        os.close(descriptor)

    tail = read_until_end(program, lifeline, errors)
    ending = describe_exit(program.poll())
    end_descendants()
    os.set_blocking(errors, False)
    with suppress(BlockingIOError):
        while said := os.read(errors, TAIL):
            tail = (tail + said)[-TAIL:]
    return ending.encode() + b"\n" + tail


def read_until_end(program: subprocess.Popen[bytes], lifeline: int, errors: int) -> bytes:
    """Wait until the program ends or the lifeline breaks.

    Returns the end of what the program wrote to its standard error meanwhile.
    """
    tail = b""
    poll = select.poll()
    for descriptor in (open_pidfd(program.pid), lifeline, errors):
        poll.register(descriptor, select.POLLIN)
    while {descriptor for descriptor, _ in poll.poll()} == {errors}:
        said = os.read(errors, TAIL)
        tail = (tail + said)[-TAIL:]
        if not said:
            poll.unregister(errors)
    return tail


def open_pidfd(pid: int) -> int:
    """Return a descriptor that becomes readable when a process exits.

    Pythons that were built for old kernels, such as conda's, lack `os.pidfd_open`.
    """
    descriptor: int = ctypes.CDLL(None, use_errno=True).syscall(SYS_PIDFD_OPEN, pid, 0)
    if descriptor < 0:
        raise OSError(ctypes.get_errno(), "pidfd_open failed")
    return descriptor


def describe_exit(code: int | None) -> str:
    """Describe how a program exited, or return an empty string if it still runs."""
    if code is None:
        return ""
    if code >= 0:
        return f"ended with status {code}"
    return f"was killed by {signal.Signals(-code).name}"
