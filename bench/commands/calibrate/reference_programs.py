"""Measure reference programs, each in a fresh process.

They are a pipe ring in C, bare forks and `multiprocessing`.

calls `fork_bare(256)` and prints the result in seconds.
"""

import multiprocessing
import os
import shutil
import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from multiprocessing import Pipe
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Any, NoReturn

from bench._support.exec_errors import explain_command_error
from bench._support.host.python_command import python_command

# The cost of a fork grows with the parent's memory, so this process must match the launcher
from bench.engines.processes.control import launcher  # noqa: F401
from bench.errors import ElectionBenchError

TIMEOUT = 600  # seconds for one measurement
FRAME_BYTES = 48  # as in the suite: a 40-byte header and a message with an id
PIPES = Path(__file__).with_name("pipes.c")


class ReferenceUnavailableError(ElectionBenchError):
    """A reference program cannot run on this machine."""


def measure_command(*command: str | Path) -> list[float]:
    """Run a command, and return the numbers that it prints."""
    try:
        done = subprocess.run(command, check=True, capture_output=True, text=True, timeout=TIMEOUT)
    except (OSError, subprocess.CalledProcessError) as error:
        reason = explain_command_error(error)
        raise ReferenceUnavailableError(f"{Path(command[0]).name} {reason}") from None
    except subprocess.TimeoutExpired as error:
        raise ReferenceUnavailableError(f"{Path(command[0]).name} failed: {error}") from None
    return [float(word) for word in done.stdout.split()]


def measure_python(function: str, *numbers: int) -> list[float]:
    """Call a function of this module in a fresh interpreter as small as the launcher."""
    return measure_command(*python_command(__name__, "print_measured", function, *numbers))


def compile_c(source: Path, folder: Path) -> Path:
    """Compile a C program into `folder`, and return the path of the executable."""
    compilers = map(shutil.which, ("cc", "gcc", "clang"))
    compiler = next(filter(None, compilers), None)
    if compiler is None:
        raise ReferenceUnavailableError("no C compiler found")
    program = folder / source.stem
    measure_command(compiler, "-O2", "-o", program, source)
    return program


def fork_bare(n: int) -> float:
    """Create n + 1 pipes and fork `n` idle processes, then kill them.

    Returns the seconds until the last fork.
    """
    began = time.monotonic()
    pipes = [Pipe(duplex=False) for _ in range(n + 1)]
    children = []
    try:
        for reader, _ in pipes[:n]:
            child = os.fork()
            if not child:
                wait_for_input(reader)
            children.append(child)
        return time.monotonic() - began
    finally:
        for child in children:
            os.kill(child, signal.SIGKILL)
        for child in children:
            os.waitpid(child, 0)


def wait_for_input(reader: Connection) -> NoReturn:
    """Block until this process is killed."""
    try:
        signal.alarm(TIMEOUT)  # exit eventually, even if the parent is killed
        os.read(reader.fileno(), 1)
    finally:
        os._exit(1)


# -- rings with `multiprocessing`, as one writes them without the suite ----------------------------


@dataclass(frozen=True)
class NaiveMessage:
    """A message that is pickled on every hop."""

    id: int


def relay(before: "Connection[Any, Any]", after: "Connection[Any, Any]") -> None:
    """Forward every object until killed."""
    while True:
        after.send(before.recv())


def relay_bytes(before: "Connection[Any, Any]", after: "Connection[Any, Any]") -> None:
    """Forward raw bytes until killed."""
    reader = before.fileno()
    writer = after.fileno()
    while True:
        os.write(writer, os.read(reader, FRAME_BYTES))


@contextmanager
def open_ring(n: int, node: Callable[..., None]) -> Iterator[tuple[Any, Any]]:
    """Start a ring of `n` processes including this one, and yield its reader and writer."""
    context = multiprocessing.get_context("fork")
    pipes = [context.Pipe(duplex=False) for _ in range(n)]
    processes = []
    for position in range(1, n):
        reader, _ = pipes[position]
        _, writer = pipes[(position + 1) % n]
        processes.append(context.Process(target=node, args=(reader, writer), daemon=True))
    for process in processes:
        process.start()
    own_reader, _ = pipes[0]
    _, to_next = pipes[1 % n]
    yield own_reader, to_next
    for process in processes:
        process.kill()
        process.join()


def time_rounds(go_round: Callable[[], None], rounds: int) -> float:
    """Return the mean seconds per round, after a warm-up."""
    for _ in range(rounds // 10 + 1):
        go_round()
    began = time.monotonic()
    for _ in range(rounds):
        go_round()
    return (time.monotonic() - began) / rounds


def circulate_naively(n: int, rounds: int) -> float:
    """Send one object around a ring of `n` processes, and return the seconds per hop."""
    with open_ring(n, relay) as (reader, writer):

        def go_round() -> None:
            writer.send(NaiveMessage(n))
            reader.recv()

        return time_rounds(go_round, rounds) / n


def circulate_bytes(n: int, rounds: int) -> float:
    """Return the seconds per hop for raw bytes: the lower bound for a hop in Python."""
    with open_ring(n, relay_bytes) as (reader, writer):

        def go_round() -> None:
            os.write(writer.fileno(), bytes(FRAME_BYTES))
            os.read(reader.fileno(), FRAME_BYTES)

        return time_rounds(go_round, rounds) / n


def print_measured(function: str, *numbers: str) -> None:
    """Print what a function of this module returns: the entry point of the fresh interpreter."""
    print(globals()[function](*map(int, numbers)))
