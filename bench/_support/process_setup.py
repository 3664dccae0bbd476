"""Set up the process of a command: its signals, standard streams, hash seed and warnings."""

import codecs
import gc
import io
import os
import signal
import sys
import warnings
from collections.abc import Callable

from bench._support.host.children import reset_sigchld
from bench._support.host.platforms import IS_WINDOWS
from bench._support.import_path import add_working_directory
from bench._support.notices import print_each_once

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


def set_up_process() -> None:
    """Prepare the interpreter, the streams and the import path for any command."""
    restart_with_fixed_hash_seed()
    print_each_once()
    # pandas 2 warns about the median of an empty group
    warnings.filterwarnings("ignore", "Mean of empty slice", RuntimeWarning)
    # More objects than pandas and matplotlib have. Modules are never garbage, yet collecting after
    # every 50,000 took an eighth of a small run. The report of `make bench` needs 6% more memory
    gc.set_threshold(500_000)
    open_standard_streams()
    add_working_directory()
    reset_sigchld()


def handle_termination(handler: Callable[[int, object], None]) -> None:
    """Set the handler of Ctrl-C and all other termination signals that `nohup` has left to us."""
    for one in TERMINATION_SIGNALS:
        if signal.getsignal(one) is not signal.SIG_IGN:
            signal.signal(one, handler)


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
