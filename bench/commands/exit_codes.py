"""Turn the exception that ended a command into an exit code and a one-line message."""

import errno
import os
import sys
from contextlib import suppress
from typing import Any

from bench.errors import MORE_MEMORY, OUT_OF_MEMORY, AlgorithmError, BadInputError, HarnessError

# Errors of a disk that is full, read-only or failing
DISK_ERRNOS = (errno.ENOSPC, errno.EDQUOT, errno.EFBIG, errno.EIO, errno.EROFS)
TRACEBACK_VARIABLE = "ELECTION_BENCH_TRACEBACK"  # if this variable is set, tracebacks are printed
# On a full disk Python may keep a truncated .pyc file, and then fails on every later import
CORRUPT_BYTECODE = (
    "a module is damaged, perhaps by a full disk; delete the directories named __pycache__"
)


def classify_error(error: Exception) -> tuple[int, str]:
    """Return the exit code and the one-line message for an exception that ended a command."""
    if isinstance(error, BadInputError):
        return 2, str(error)
    try:
        os.getcwd()
    except FileNotFoundError:
        return 2, "the working directory was deleted; change to one that exists"
    if isinstance(error, HarnessError):
        return 3, f"the harness failed: {error}"
    if isinstance(error, OSError) and error.errno in DISK_ERRNOS:
        # The error has a filename only if the file was opened by name
        place = repr(str(error.filename)) if error.filename else "the output"
        return 3, f"cannot write {place}: {error.strerror}"
    if os.environ.get(TRACEBACK_VARIABLE):
        raise error
    if isinstance(error, AlgorithmError):
        return 1, str(error)
    if isinstance(error, MemoryError):
        return 3, f"the harness failed: {OUT_OF_MEMORY}; {MORE_MEMORY}"
    if isinstance(error, EOFError) and "marshal" in str(error):
        return 3, f"the harness failed: {CORRUPT_BYTECODE}"
    what = f"{type(error).__name__}: {error}"
    return 3, f"the harness failed: {what} ({TRACEBACK_VARIABLE}=1 shows where)"


def format_usage_error(reason: str, context: Any) -> str:
    """Return a usage error with a pointer to the right `--help`.

    `context` is click's context, or None if the command is unknown.
    """
    from bench._support.shell_commands import format_invocation

    if not reason.endswith((".", "?")):
        reason += "."
    if context is None:
        return f"{reason} See: {format_invocation()} --help"
    if "unexpected extra" in reason:
        takes_algorithms = any("-a" in option.opts for option in context.command.params)
        if takes_algorithms and not context.params.get("algorithms"):
            reason += " Give algorithms with -a, separated by commas."
        else:
            reason += " Separate the items of a list by commas, without spaces."
    return f"{reason} See: {context.command_path} --help"


def discard_stdout() -> None:
    """Discard buffered output that could not be written.

    Python retries the flush at exit, and since 3.13 complains if that fails.
    """
    with suppress(OSError, ValueError):
        nowhere = os.open(os.devnull, os.O_WRONLY)
        os.dup2(nowhere, sys.stdout.fileno())
