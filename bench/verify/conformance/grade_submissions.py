"""Run the conformance suite on many files, such as students' submissions.

Each file is checked in its own process, because it may do anything while it is loaded. The result
comes through a pipe, so a file's output cannot be mistaken for it.
"""

import ast
import os
import signal
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from glob import glob
from multiprocessing.connection import Connection
from pathlib import Path
from types import FrameType
from typing import NamedTuple

from bench._support.host.fork import die_with_parent
from bench._support.host.fresh_interpreter import SpawnedProcess, discard_output
from bench._support.host.info import count_cores
from bench._support.host.platforms import IS_WINDOWS
from bench._support.host.stopwatch import SAMPLE_EVERY, Stopwatch
from bench._support.progress_clock import count_progress
from bench._support.text_files import read_text
from bench._support.verdict import Decision
from bench.errors import BadInputError, HandlerTimeoutError
from bench.trial.loader.infer_class_name import add_class_name, split_name
from bench.trial.loader.tracebacks import name_error
from bench.trial.scenario import find_algorithm

HARNESS_FAILED = "the harness failed"
MARKS = {Decision.PASS: "ok", Decision.FAIL: "FAILED", Decision.ERROR: "ERROR"}
GRADING_TIMEOUT = 300  # seconds for one file; a correct majority algorithm needs up to a minute
# CPU seconds to load a file; numerical libraries need a few
LOAD_CPU_LIMIT = 20


# Takes an algorithm, an engine, and a callback for the name of each check as it begins. Returns the
# first failure, if there is one
FailureFinder = Callable[[str, str, Callable[[str], None]], str | None]


class Assessment(NamedTuple):
    """The result of grading one algorithm."""

    failure: str | None


def grade(pattern: str, engine: str, find_failure: FailureFinder) -> dict[str, str | None]:
    """Check each file that a pattern such as `handed-in/*.py:MyRing` matches, with a line for each.

    Returns the first failure of each file, or None if it passed.
    """
    files, name = split_name(pattern)
    suffix = f":{name}" if name else ""
    # Brackets may also be part of a directory's name
    found = sorted(glob(files) or glob(files.replace("[", "[[]")))
    if not found:
        folder = os.path.dirname(files.partition("*")[0])
        if os.path.isdir(folder) and not os.access(folder, os.R_OK):
            raise ValueError(f"you may not read the directory {folder!r}")
        raise ValueError(f"no file matches {files!r}")

    duplicates = find_duplicates(found)
    failures = dict[str, str | None]()
    with ThreadPoolExecutor(count_cores()) as pool:
        algorithms = [add_class_name(path + suffix) for path in found]
        verdicts = pool.map(lambda it: grade_algorithm(it, engine, find_failure), algorithms)
        for path, failure in zip(found, count_progress(verdicts, len(found), "files"), strict=True):
            failures[path] = failure
            mark = MARKS[judge_failure(failure)]
            line = f"{mark:8}{path}: {failure}" if failure else f"{mark:8}{path}"
            if path in duplicates:
                line += f" (the same program as {duplicates[path]})"
            print(line, flush=True)
    return failures


def judge_failure(failure: str | None) -> Decision:
    """Return the verdict on a check or a file. An error of the suite is not its author's."""
    if not failure:
        return Decision.PASS
    return Decision.ERROR if failure.startswith(HARNESS_FAILED) else Decision.FAIL


def find_duplicates(paths: Sequence[str]) -> dict[str, str]:
    """Map each file whose syntax tree equals that of an earlier file to that file.

    Comments and formatting are ignored.
    """
    first: dict[str, str] = {}
    duplicates: dict[str, str] = {}
    for path in paths:
        # An unreadable file fails anyway, and its own line says why
        with suppress(OSError, SyntaxError, ValueError):
            program = ast.dump(ast.parse(read_text(Path(path))))
            known = first.setdefault(program, path)
            if known != path:
                duplicates[path] = known
    return duplicates


def grade_algorithm(algorithm: str, engine: str, find_failure: FailureFinder) -> str | None:
    """Check an algorithm in a child process, and return its first failure, or None."""
    process = SpawnedProcess(run_checks_in_child, os.getpid(), algorithm, engine, find_failure)
    last = None  # the check that has begun
    stopwatch = Stopwatch(process.pid)
    try:
        while stopwatch.read() < GRADING_TIMEOUT:
            if not process.pipe.poll(SAMPLE_EVERY):
                continue
            message = process.pipe.recv()
            if isinstance(message, Assessment):
                return message.failure and strip_file_name(message.failure, algorithm)
            last = message
    except (EOFError, ConnectionError):
        where = f"in the check {last!r}" if last else "while it was loaded"
        return f"it ended Python {where}"
    finally:
        process.end()
    return f"not done after {GRADING_TIMEOUT} s"


def strip_file_name(failure: str, algorithm: str) -> str:
    """Remove the file name from the start of a failure message."""
    file, _ = split_name(algorithm)
    for prefix in (f"{algorithm}: ", f"{file} "):
        failure = failure.removeprefix(prefix)
    return failure


# -- in the child process --------------------------------------------------------------------------


def run_checks_in_child(
    pipe: Connection,
    parent: int,
    algorithm: str,
    engine: str,
    find_failure: FailureFinder,
) -> None:
    """Load an algorithm, and send the name of each check before it runs, and the verdict."""
    die_with_parent(parent)
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    discard_output()
    try:
        with limit_load_time():
            find_algorithm(algorithm)
        failure = find_failure(algorithm, engine, pipe.send)
    except (BadInputError, ValueError) as error:
        failure = str(error)
    except Exception as error:
        failure = f"{HARNESS_FAILED}: {name_error(error)}"
    pipe.send(Assessment(failure))


@contextmanager
def limit_load_time() -> Iterator[None]:
    """Interrupt a file that exceeds its CPU time limit while it is loaded."""

    def interrupt(_signal: int, _frame: FrameType | None) -> None:
        raise HandlerTimeoutError

    if IS_WINDOWS:  # it has no timer signal, so only `GRADING_TIMEOUT` applies
        yield
        return
    signal.signal(signal.SIGVTALRM, interrupt)
    # Repeat every second, because the file may catch the exception
    signal.setitimer(signal.ITIMER_VIRTUAL, LOAD_CPU_LIMIT, 1)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)
