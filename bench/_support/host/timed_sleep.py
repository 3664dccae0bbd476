"""Time the calls that block without waiting for another thread or process.

To the kernel, a thread that sleeps looks like one that waits for another. Only the call tells them
apart.
"""

import os
import sys
import time
from collections.abc import Callable
from typing import Any, ClassVar

from bench._support.host.core_waits import read_core_waits

BLOCKING_CALLS = ((time, "sleep"), (os, "fsync"), (os, "fdatasync"))


class TimedSleep:
    """Stands in for one of `BLOCKING_CALLS`.

    Attributes:
        total_ns: spent in all such calls, without the wait for a core. While it is None, no call
            is timed.
    """

    total_ns: ClassVar[int | None] = None

    def __init__(self, function: Callable[..., None]) -> None:
        self.function = function

    def call(self, *arguments: Any, **named: Any) -> None:
        # Given a timeout, `subprocess` waits for its child by sleeping
        awaits_child = sys._getframe(1).f_globals.get("__name__") == "subprocess"
        if TimedSleep.total_ns is None or awaits_child:
            self.function(*arguments, **named)
            return
        waited = read_core_waits("thread-self").total_ns
        began = time.monotonic_ns()
        self.function(*arguments, **named)
        took = time.monotonic_ns() - began
        waited = read_core_waits("thread-self").total_ns - waited
        TimedSleep.total_ns += max(0, took - waited)


def time_blocking_calls() -> None:
    """Replace those functions. A module that has imported one by name keeps the original."""
    for module, name in BLOCKING_CALLS:
        if hasattr(module, name):
            setattr(module, name, TimedSleep(getattr(module, name)).call)
