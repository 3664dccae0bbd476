"""Say on stderr what a long command is doing, at fixed intervals, however long one step takes.

The work only notes where it is. A thread prints that, if the command has asked for it.
"""

import os
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from typing import TypeVar

from bench._support.host.background_thread import repeating

Item = TypeVar("Item")
PROGRESS_INTERVAL = 20.0  # seconds between two lines
_latest: object = None


def note_progress(text: object) -> None:
    """Set what the next line says, such as `bully n=4: 12,000 states`; it is formatted then."""
    global _latest
    _latest = text


def count_progress(items: Iterable[Item], total: int, what: str) -> Iterator[Item]:
    """Yield the items, and note how many of `total` are done."""
    note_progress(f"0 of {total:,} {what}")
    for done, item in enumerate(items, 1):
        note_progress(f"{done:,} of {total:,} {what}")
        yield item


@contextmanager
def progress_by_clock() -> Iterator[None]:
    """Print the latest note every `PROGRESS_INTERVAL`."""
    note_progress("working")
    began = time.monotonic()

    def print_note() -> None:
        line = f"after {time.monotonic() - began:.0f} s: {_latest}\n"
        # Not through sys.stderr, whose lock a forked process could inherit while it is held
        with suppress(OSError):
            os.write(2, line.encode())

    with repeating(print_note, PROGRESS_INTERVAL):
        yield
