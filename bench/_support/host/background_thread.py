"""Run a function beside the main thread, without disturbing its signals or its forks."""

import signal
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from bench._support.host.fork import HARMLESS_THREADS
from bench._support.host.platforms import IS_WINDOWS


class BackgroundThread:
    """A running thread. Its function must hold no lock that a forked child could need."""

    def __init__(self, function: Callable[[], None]) -> None:
        self.function = function
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()
        assert self.thread.ident is not None
        self.ident = self.thread.ident
        HARMLESS_THREADS.add(self.ident)

    def _run(self) -> None:
        # Otherwise this thread would take the signals that the main one holds back
        if not IS_WINDOWS:
            signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
        self.function()

    def join(self) -> None:
        """Wait until the function has returned."""
        self.thread.join()
        HARMLESS_THREADS.discard(self.ident)


@contextmanager
def repeating(step: Callable[[], object], interval_s: float) -> Iterator[None]:
    """Call `step` in the background after each interval, until the block ends."""
    ended = threading.Event()

    def repeat() -> None:
        while not ended.wait(interval_s):
            step()

    thread = BackgroundThread(repeat)
    try:
        yield
    finally:
        ended.set()
        thread.join()
