"""Detect a handler that never returns, and interrupt it.

No timer surrounds a handler, so messages cost nothing extra. Instead a process samples its own
stack: once a second in a simulation, and in a node while its launcher sees no progress. A handler
that is still running after `LOOKS` consecutive samples gets an exception. A sample counts only
once the handler has had its second, so a paused or starved process does not blame its handler.
"""

import atexit
import os
import signal
import sys
import time
from _thread import get_ident
from collections.abc import Callable
from types import FrameType
from typing import Any

from algorithms.model import Node
from bench._support.host.platforms import IS_WINDOWS
from bench._support.host.stopwatch import Stopwatch
from bench.errors import HandlerTimeoutError

LOOKS = 5  # after the first one, until a handler times out
LOOK_EVERY = 1.0  # seconds
# A program in another language has a limit of its own, and a debugger needs none
EXEMPT = ("bench.trial.external.", "bdb", "pydevd", "_pydevd")
ASYNCIO_HANDLERS = "bench.trial.aio.node"  # the module whose handlers run a user's program
TraceFunction = Callable[[FrameType, str, object], Any]
_watches: dict[int, "Watchdog"] = {}  # by thread


class Watchdog:
    """What a thread did when it was last looked at."""

    def __init__(self) -> None:
        self.call: FrameType | None = None  # the call of a handler that was under way
        self.looks = 0  # how often it was seen after that
        self.stopwatch = Stopwatch(os.getpid())  # of that call

    def look(self, frame: FrameType | None) -> bool:
        """Look at the stack that begins with `frame`. Returns whether this suite is at work there.

        It raises `HandlerTimeoutError` if one handler was running at all of the last looks. A
        function of the suite, or one that copies a node, also begins with a node, but is not a
        handler.
        """
        call = None
        busy = False
        while frame is not None:
            module = frame.f_globals.get("__name__", "")
            if module.startswith(EXEMPT):
                self.call = None
                return True
            if module.startswith("bench.") and module != ASYNCIO_HANDLERS:
                busy = True
            elif module != "copy" and is_method_of_node(frame):
                call = frame  # the outermost one is the engine's call
            frame = frame.f_back
        if call is None or call is not self.call:
            self.call = call
            self.looks = 0
            self.stopwatch = Stopwatch(os.getpid())
        elif round(self.stopwatch.read() / LOOK_EVERY) > self.looks:
            self.looks += 1
        if self.looks >= LOOKS:
            raise HandlerTimeoutError
        return busy


def interrupt_at_line(frame: FrameType, count: int) -> None:
    """Raise `HandlerTimeoutError` again at a later line of a handler that has caught it.

    With `except:` it catches all that is raised at the lines inside `try`, where it mostly is. So
    each look chooses a later line.
    """
    left = count

    def trace(_frame: FrameType, event: str, _detail: object) -> TraceFunction:
        nonlocal left
        if event == "line":
            left -= 1
        if left <= 0:
            raise HandlerTimeoutError
        return trace

    frame.f_trace = trace
    sys.settrace(trace)


def is_method_of_node(frame: FrameType) -> bool:
    """Return whether the first argument of a call is a node."""
    code = frame.f_code
    if not code.co_argcount:
        return False
    first = frame.f_locals.get(code.co_varnames[0])
    # `isinstance` would ask the object for its `__class__`. That may be a proxy which then imports
    # a library, in whatever thread is looking
    return issubclass(type(first), Node)


def watch_handlers() -> None:
    """Sample this thread once a second, for as long as the suite runs in it.

    An existing timer is left alone, and the thread is then not watched.
    """
    thread = get_ident()
    # Windows has no timer signal
    if thread in _watches or (not IS_WINDOWS and signal.getitimer(signal.ITIMER_REAL)[0]):
        return
    watch = Watchdog()
    _watches[thread] = watch
    if not IS_WINDOWS and set_handler():
        signal.setitimer(signal.ITIMER_REAL, LOOK_EVERY, LOOK_EVERY)
        # When Python ends, it forgets its handlers, and then the signal would kill this process
        atexit.register(signal.setitimer, signal.ITIMER_REAL, 0)
        return
    from threading import Thread  # most runs need none

    Thread(target=watch_other_thread, args=(thread, watch), daemon=True).start()


def set_handler() -> bool:
    """Let the signal of the timer look at this thread; returns whether it can reach it."""
    try:
        signal.signal(signal.SIGALRM, check_main_thread)  # type: ignore[attr-defined, unused-ignore]
    except ValueError:
        return False  # only the main thread gets signals
    return True


def check_main_thread(_signal: int, frame: FrameType | None) -> None:
    """Look at the main thread, which this signal has interrupted."""
    thread = get_ident()
    watch = _watches.setdefault(thread, Watchdog())
    try:
        is_busy = watch.look(frame)
    except HandlerTimeoutError:
        if watch.looks == LOOKS or frame is None:
            raise
        interrupt_at_line(frame, watch.looks - LOOKS)
        return
    if not is_busy:
        signal.setitimer(signal.ITIMER_REAL, 0)  # type: ignore[attr-defined, unused-ignore]
        del _watches[thread]


def watch_other_thread(thread: int, watch: Watchdog) -> None:
    """Look at a thread that no signal reaches, such as one of a notebook's server or of a cluster.

    Python has no call that ends another thread. So its C interface raises the error there: without
    that, a handler that never returns would keep the thread and a core busy until the process ends.
    If the handler waits for something, it is interrupted only after that.
    """
    import ctypes

    busy = True
    while busy:
        time.sleep(LOOK_EVERY)
        try:
            busy = watch.look(sys._current_frames().get(thread))
        except HandlerTimeoutError:
            target = ctypes.c_ulong(thread)
            error = ctypes.py_object(HandlerTimeoutError)
            ctypes.pythonapi.PyThreadState_SetAsyncExc(target, error)
    _watches.pop(thread, None)
