"""Make sure that no process of an external program outlives its node.

A node may be killed at any time, and a program may start children that leave its process group and
ignore SIGTERM. The reaper sits between the two. As a subreaper it inherits all these children, and
kills them as soon as the program or the node exits. Only Linux has subreapers; elsewhere it kills
the program's process group.
"""

import os
import select
import signal
import subprocess
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import NoReturn

from bench._support.exec_errors import explain_exec_error
from bench._support.host.children import kill_group
from bench._support.host.fork import adopt_orphans, die_with_parent, prctl
from bench._support.host.marks import UNMARKED, set_mark

UNSTARTED = "cannot be started"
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
        os.write(report, run_program(path, ends, lifeline))
    finally:
        os._exit(0)


def run_program(path: str, ends: tuple[int, int], lifeline: int) -> bytes:
    """Do the work of `supervise_program`, and return its report."""
    os.setpgid(0, 0)  # signals of the terminal are for the command line alone
    set_mark(UNMARKED)  # so that the launcher need not search for the program after a crash
    adopt_orphans()
    exits = watch_child_exits()
    errors, errors_end = os.pipe()
    try:
        program = subprocess.Popen(
            [path],
            stdin=ends[0],
            stdout=ends[1],
            stderr=errors_end,
            process_group=0,
            preexec_fn=partial(die_with_parent, os.getpid()),
        )
    except OSError as error:
        return f"{UNSTARTED}: {explain_exec_error(path, error)}\n".encode()
    for descriptor in (*ends, errors_end):
        os.close(descriptor)

    tail = read_until_end(program, exits, lifeline, errors)
    ending = describe_exit(program.poll())
    kill_group(program.pid)
    if prctl is not None:
        end_descendants()
    os.set_blocking(errors, False)
    with suppress(BlockingIOError):
        while said := os.read(errors, TAIL):
            tail = (tail + said)[-TAIL:]
    return ending.encode() + b"\n" + tail


def watch_child_exits() -> int:
    """Return a descriptor from which a byte can be read for each SIGCHLD."""
    reader, writer = os.pipe()
    os.set_blocking(writer, False)
    signal.set_wakeup_fd(writer)
    signal.signal(signal.SIGCHLD, lambda *_: None)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGCHLD])
    return reader


def read_until_end(
    program: subprocess.Popen[bytes], exits: int, lifeline: int, errors: int
) -> bytes:
    """Wait until the program ends or the lifeline breaks.

    Returns the end of what the program wrote to its standard error meanwhile.
    """
    tail = b""
    poll = select.poll()
    for descriptor in (exits, lifeline, errors):
        poll.register(descriptor, select.POLLIN)
    while program.poll() is None and lifeline not in (ready := dict(poll.poll())):
        if exits in ready:
            os.read(exits, 1)
        if errors in ready:
            said = os.read(errors, TAIL)
            tail = (tail + said)[-TAIL:]
            if not said:
                poll.unregister(errors)
    return tail


def describe_exit(code: int | None) -> str:
    """Describe how a program exited, or return an empty string if it still runs."""
    if code is None:
        return ""
    if code >= 0:
        return f"ended with status {code}"
    return f"was killed by {signal.Signals(-code).name}"
