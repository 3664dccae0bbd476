"""Import pandas and matplotlib while the command only waits for its trials."""

import os
import sys
import threading
from contextlib import suppress
from importlib import import_module

from bench._support.host.background_thread import BackgroundThread
from bench.engines.base.clock import Clock
from bench.engines.base.interface import Settings
from bench.runs.engine_registry import get_engine
from bench.trial.resolve import SHARED_RNGS

SUMMARY_MODULES = ("bench.report.data.load", "bench.report.text.terminal_summary")
# Each step is short, since the summary waits for its end
REPORT_MODULES = (
    "matplotlib",
    "matplotlib.text",
    "matplotlib.axes",
    "matplotlib.figure",
    "bench.report.page.html_report",
)
# An import slows the command's own thread. So a shorter run imports matplotlib after its summary
PAUSE_S = 1.0
# The command gives the workers their trials, so it must not wait Python's usual 5 ms for each turn
SWITCH_INTERVAL_S = 0.0005

_running: set["Preloader"] = set()


def may_preload(settings: Settings) -> bool:
    """Return whether no row of a run depends on what else the machine does.

    A calibration, the wall clock and real systems do.
    """
    # The command replays such an algorithm for its states, and importing rich draws a number, too
    if not SHARED_RNGS.keys().isdisjoint(settings.names):
        return False
    for grid in settings.grids:
        if grid.clock != Clock.VIRTUAL and not get_engine(grid.engine).repeatable:
            return False
    return True


class Preloader:
    """A thread that imports modules from `start` until `close`."""

    def __init__(self) -> None:
        self.thread: BackgroundThread | None = None
        self.closed = threading.Event()
        self.usual_interval_s = sys.getswitchinterval()

    def start(self) -> None:
        """Start the thread, unless it has been started before."""
        if self.thread is None:
            sys.setswitchinterval(SWITCH_INTERVAL_S)
            self.thread = BackgroundThread(self._import_modules)
            _running.add(self)

    def _import_modules(self) -> None:
        # The command imports the module again when it needs it, and then reports the error
        with suppress(Exception):
            self._import_each(SUMMARY_MODULES)
            self.closed.wait(PAUSE_S)
            self._import_each(REPORT_MODULES)

    def _import_each(self, modules: tuple[str, ...]) -> None:
        for module in modules:
            if not self.closed.is_set():
                import_module(module)

    def close(self) -> None:
        """Wait for the current import, and skip the others."""
        self.closed.set()
        if self.thread is not None and self.thread.ident != threading.get_ident():
            self.thread.join()
            _running.discard(self)
            sys.setswitchinterval(self.usual_interval_s)


def _close_all() -> None:
    for preloader in list(_running):
        preloader.close()


# A forked child would inherit the lock of a half-imported module, and wait for it forever. The
# suite does not fork meanwhile, but a user's handler may, when the states of a log are replayed
if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_close_all)
