"""Print warnings and notes on standard error, each at most once in a command.

Python's own record of the warnings that it has shown is not enough: every `catch_warnings` erases
it, and pandas and matplotlib call that all the time.
"""

import sys
import warnings
from typing import Any

from bench.errors import ElectionBenchWarning

# None outside a command: a program that calls the suite twice gets its notes twice
_printed: set[str] | None = None


def print_each_once() -> None:
    """Let this process print no note or warning twice, including those of libraries."""
    global _printed
    _printed = set()
    show_foreign = warnings.showwarning

    def show(message: Warning | str, category: type[Warning], *where: Any, **more: Any) -> None:
        if issubclass(category, ElectionBenchWarning):
            print_note(str(message))
        elif _is_new(f"{category.__name__}: {message}"):
            show_foreign(message, category, *where, **more)

    warnings.showwarning = show


def print_note(text: str) -> None:
    """Print a line in the name of the suite, unless this command has already done so."""
    if _is_new(text):
        print(f"election-bench: {text}", file=sys.stderr)


def _is_new(text: str) -> bool:
    """Return whether a text has yet to be printed, and count it as printed."""
    if _printed is None:
        return True
    is_new = text not in _printed
    _printed.add(text)
    return is_new
