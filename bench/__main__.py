"""Set up the process for the command line, and turn exceptions into exit codes."""

import codecs
import errno
import gc
import io
import os
import signal
import sys
import warnings
from contextlib import suppress
from typing import Any

from bench._support.host.children import reset_sigchld
from bench._support.host.platforms import IS_LINUX, IS_WINDOWS
from bench.engines.processes.control.prestart_launcher import (
    add_working_directory,
    launch,
    needs_nodes,
    prestarted,
)
from bench.errors import AlgorithmError, BadInputError, ElectionBenchWarning, HarnessError

# Windows lacks the last two
SIGNALS = ("SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT")
TERMINATION_SIGNALS = [getattr(signal, name) for name in SIGNALS if hasattr(signal, name)]

# ASCII replacements for characters that a terminal may not be able to encode
ASCII_FALLBACKS = {
    "–": "-",
    "—": "-",
    "×": "x",
    "·": "*",
    "−": "-",
    "²": "^2",
    "³": "^3",
    "⌊": " floor(",
    "⌋": ")",
    "⌈": " ceil(",
    "⌉": ")",
    "“": '"',
    "”": '"',
    "√": "sqrt ",
    "≤": "<=",
    "≥": ">=",
    "µ": "u",
    "δ": "delta",
    "…": "...",
    "─": "-",
    "§": "section ",
}
# Errors of a disk that is full, read-only or failing
DISK_ERRNOS = (errno.ENOSPC, errno.EDQUOT, errno.EFBIG, errno.EIO, errno.EROFS)
TRACEBACK_VARIABLE = "ELECTION_BENCH_TRACEBACK"  # if this variable is set, tracebacks are printed
# On a full disk Python may keep a truncated .pyc file, and then fails on every later import
CORRUPT_BYTECODE = (
    "a module is damaged, perhaps by a full disk; delete the directories named __pycache__"
)


def interrupt(_signal: int, _frame: object) -> None:
    """Treat a termination signal like Ctrl-C, but only once.

    Further signals must not interrupt the cleanup.
    """
    for one in TERMINATION_SIGNALS:
        signal.signal(one, signal.SIG_IGN)
    raise KeyboardInterrupt


def encode_as_ascii(error: UnicodeError) -> tuple[str, int]:
    """Replace characters that the terminal cannot encode with ASCII (a codec error handler)."""
    assert isinstance(error, UnicodeEncodeError)
    unknown = error.object[error.start : error.end]
    return "".join(ASCII_FALLBACKS.get(sign, "?") for sign in unknown), error.end


def open_standard_streams() -> None:
    """Open the standard streams that are closed.

    Otherwise the next file or pipe would take their place.
    """
    for descriptor, name in enumerate(("stdin", "stdout", "stderr")):
        if getattr(sys, name) is None:
            # The new descriptor is the lowest free one, which is that of the closed stream
            os.open(os.devnull, os.O_RDWR)
            mode = "r" if name == "stdin" else "w"
            setattr(sys, name, open(descriptor, mode))  # noqa: SIM115
    codecs.register_error("spell-out", encode_as_ascii)
    # In a pipe or a file, Windows would use a legacy code page
    encoding = "utf-8" if IS_WINDOWS and "PYTHONIOENCODING" not in os.environ else None
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(encoding=encoding, errors="spell-out")


def restart_with_fixed_hash_seed() -> None:
    """Re-execute with PYTHONHASHSEED=0, which all worker processes use.

    This is needed only if this process may run a user's class: `file.py` or `place:Class`.
    `run` always leaves those to workers, and `try` passes its environment on to the replicas.
    """
    if os.environ.get("PYTHONHASHSEED") == "0" or sys.argv[1:2] in (["run"], ["try"]):
        return
    if not any(":" in word or ".py" in word for word in sys.argv[1:]):
        return
    command = [sys.executable, *sys.orig_argv[1:]]
    environment = os.environ | {"PYTHONHASHSEED": "0"}
    if IS_WINDOWS:
        import subprocess

        # There `execve` would exit at once, with code 0. The child handles Ctrl-C
        signal.signal(signal.SIGINT, lambda *_: None)
        sys.exit(subprocess.call(command, env=environment))
    os.execve(sys.executable, command, environment)


default_format_warning = warnings.formatwarning


def format_warning(
    message: Warning | str, category: type[Warning], *where: Any, **more: Any
) -> str:
    """Format the suite's own warnings as one line."""
    if issubclass(category, ElectionBenchWarning):
        return f"election-bench: {message}\n"
    return default_format_warning(message, category, *where, **more)


def main() -> None:
    """Run `election-bench`. No traceback reaches the user."""
    restart_with_fixed_hash_seed()
    warnings.formatwarning = format_warning
    # pandas 2 warns about the median of an empty group
    warnings.filterwarnings("ignore", "Mean of empty slice", RuntimeWarning)
    # Modules are never garbage, yet collections took a tenth of the start-up time
    gc.set_threshold(50_000)
    open_standard_streams()
    add_working_directory()
    reset_sigchld()
    try:
        for one in TERMINATION_SIGNALS:
            # `nohup` asks to ignore some
            if signal.getsignal(one) is not signal.SIG_IGN:
                signal.signal(one, interrupt)
        if needs_nodes(sys.argv[1:]) and IS_LINUX:
            # A profile may still choose another engine. Then the launcher exits with this process
            prestarted.append(launch())
        sys.exit(run_cli())
    except KeyboardInterrupt:
        print("election-bench: interrupted", file=sys.stderr)
        sys.exit(130)
    except (EOFError, ImportError) as error:  # while the commands were imported
        code, reason = classify_error(error)
        print(f"election-bench: {reason}", file=sys.stderr)
        sys.exit(code)
    finally:
        # Otherwise Python collects garbage at exit, which cost each command 16 to 40 ms
        gc.freeze()


def run_cli() -> int:
    """Run the command, print its error if it fails, and return the exit code."""
    import click

    from bench._support.shell_commands import format_invocation
    from bench.cli import cli

    try:
        code = cli.main(
            prog_name=format_invocation(),
            complete_var="_ELECTION_BENCH_COMPLETE",
            standalone_mode=False,
            windows_expand_args=False,  # --conformance expands its own pattern
        )
        return code or 0
    except click.Abort as abort:
        # Click turns every EOFError into Abort, as it does an interrupt
        if not isinstance(abort.__cause__, EOFError):
            raise KeyboardInterrupt from None
        code, reason = classify_error(abort.__cause__)
    except click.ClickException as error:
        code = 2
        reason = format_usage_error(error.format_message(), getattr(error, "ctx", None))
    except Exception as error:
        code, reason = classify_error(error)
        if isinstance(error, OSError) and error.errno in DISK_ERRNOS:
            discard_stdout()
    click.echo(f"election-bench: {reason}", err=True)
    # The verdict is lost if standard output is what failed
    with suppress(OSError):
        print_verdict_of_error(code, reason, sys.argv[1:])
    return code


def print_verdict_of_error(code: int, reason: str, arguments: list[str]) -> None:
    """End a command that has a verdict with one, although an exception has ended it.

    That tells an internal error from INCONCLUSIVE, which has the same exit code.
    """
    import json

    import click

    from bench._support.verdict import Decision, Verdict
    from bench.cli import VERDICT_COMMANDS

    outcome = {1: Decision.FAIL, 3: Decision.ERROR}.get(code)
    command = VERDICT_COMMANDS.get(arguments[0]) if arguments else None
    if outcome is None or command is None:
        return
    verdict = Verdict(outcome, " ".join(reason.splitlines()))
    # A `--json` among the arguments of the program that `try` starts does not count
    context = click.Context(command, resilient_parsing=True, **command.context_settings)
    _, _, given = command.make_parser(context).parse_args(arguments[1:])
    as_json = any("--json" in option.opts for option in given)
    click.echo(verdict.format_line(), err=as_json)
    if as_json:
        click.echo(json.dumps(verdict.as_json()))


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
    if isinstance(error, EOFError) and "marshal" in str(error):
        return 3, f"the harness failed: {CORRUPT_BYTECODE}"
    what = f"{type(error).__name__}: {error}"
    return 3, f"the harness failed: {what} ({TRACEBACK_VARIABLE}=1 shows where)"


if __name__ == "__main__":
    main()
