"""Show the first lines that an algorithm prints, here or in a child process, and count the rest.

A check runs each handler thousands of times, so one `print` would bury its verdict.
"""

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stderr, redirect_stdout, suppress
from typing import Any, TextIO, cast

from bench._support.host.background_thread import BackgroundThread

SHOWN_LINES = 20
MAX_LINE_BYTES = 2000  # what follows is the next line
# Follows the last line. A child that is slow to exit would delay the end of the pipe
END_MARK = b"\0the end of the prints\0\n"
PRINTING_LIBRARIES = ("click", "rich", "warnings")  # they write on behalf of their caller


class PrintLimiter:
    """A pipe for prints, and the thread that copies its first lines to standard error."""

    def __init__(self) -> None:
        read_end, write_end = os.pipe()
        self.reader = os.fdopen(read_end, "rb")
        self.writer = os.fdopen(write_end, "w", 1, encoding="utf-8", errors="backslashreplace")
        self.lines = 0
        self.thread = BackgroundThread(self.copy_first_lines)

    def copy_first_lines(self) -> None:
        while line := self.reader.readline(MAX_LINE_BYTES):
            if line == END_MARK:
                return
            if not line.strip():
                continue
            self.lines += 1
            if self.lines <= SHOWN_LINES:
                write_error(line.rstrip(b"\r\n"))

    def close(self) -> None:
        """Wait for the last line, and say how many were not shown."""
        self.writer.flush()
        os.write(self.writer.fileno(), b"\n" + END_MARK)
        self.thread.join()
        self.writer.close()
        self.reader.close()
        if self.lines > SHOWN_LINES:
            count = f"the algorithm printed {self.lines:,} lines"
            write_error(f"election-bench: {count}; only the first {SHOWN_LINES} are shown".encode())


def write_error(line: bytes) -> None:
    # Not through sys.stderr, whose lock a forked process could inherit while it is held
    with suppress(OSError):
        os.write(2, line + b"\n")


class SharedStream:
    """A standard stream that diverts to the limiter whatever the suite itself does not write."""

    def __init__(self, stream: TextIO) -> None:
        self.stream = stream

    def write(self, text: str) -> int:
        if _limiter is None or is_called_by_suite():
            return self.stream.write(text)
        return _limiter.writer.write(text)

    def __getattr__(self, name: str) -> Any:
        return getattr(self.stream, name)


def is_called_by_suite() -> bool:
    """Return whether the caller of the calling function is in the suite, apart from libraries."""
    frame = sys._getframe(2)
    while True:
        package, _, _ = frame.f_globals.get("__name__", "").partition(".")
        if package not in PRINTING_LIBRARIES or frame.f_back is None:
            return bool(package == "bench")
        frame = frame.f_back


_limiter: PrintLimiter | None = None


@contextmanager
def limit_prints() -> Iterator[None]:
    """Limit what algorithms print, until the block ends or `end_print_limit` is called."""
    global _limiter
    _limiter = PrintLimiter()
    stdout = cast(TextIO, SharedStream(sys.stdout))
    stderr = cast(TextIO, SharedStream(sys.stderr))
    try:
        with redirect_stdout(stdout), redirect_stderr(stderr):
            yield
    finally:
        end_print_limit()


def end_print_limit() -> None:
    """Print the count of lines now, so that it does not follow the verdict."""
    global _limiter
    limiter, _limiter = _limiter, None
    if limiter is not None:
        limiter.close()


def output_of_children() -> int | None:
    """Return the file descriptor to which a child prints, or None if it inherits ours."""
    return None if _limiter is None else _limiter.writer.fileno()
