"""Dispose of programs when their trial is over, so that they leave no task or warning behind.

Python cannot discard a coroutine without running its `finally`. So that runs only now, and without
files, output or messages: a process that crashed would have done none of it.
"""

import asyncio
import ctypes
import gc
import io
import logging
import warnings
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stderr, redirect_stdout, suppress

from bench.trial.aio.machine import Machine, restore_functions
from bench.trial.aio.network import EventLoop
from bench.trial.aio.scheduler import UNCATCHABLE
from bench.trial.loader.io_guard import IoGuard, RefusedCallError

MAX_CANCELLATIONS = 10  # of a task; it may catch them


def shut_down(machine: Machine, loop: EventLoop) -> None:
    """Close the streams of a program, and cancel its tasks."""
    machine.guard.is_sealed = True
    with discarding_output(), machine:
        for stream in list(loop.streams.values()):
            stream.fail(None)
        for _ in range(MAX_CANCELLATIONS):
            for task in asyncio.all_tasks(loop):
                task.cancel()
            with suppress(RefusedCallError, SystemExit, *UNCATCHABLE):
                loop.run_ready()
    loop.is_over = True
    for task in asyncio.all_tasks(loop):
        # It catches everything. If Python ever closed it, it might run on without a loop
        ctypes.pythonapi.Py_IncRef(ctypes.py_object(task))
    for token in loop.tokens:
        token.close()
    machine.remove_log_handlers()
    restore_functions()


def collect_programs() -> None:
    """Collect the programs that were shut down, and hide what they say of unclosed resources."""
    # A simulation turns the collector off, so all of its objects are in the youngest generation
    generation = 2 if gc.isenabled() else 0
    guard = IoGuard()  # for their finalizers
    guard.is_sealed = True
    with discarding_output(), warnings.catch_warnings(action="ignore"):
        guard.enter()
        try:
            gc.collect(generation)
        finally:
            guard.leave()


@contextmanager
def discarding_output() -> Iterator[None]:
    disabled = logging.root.manager.disable
    logging.disable()
    try:
        with redirect_stdout(io.StringIO()), redirect_stderr(io.StringIO()):
            yield
    finally:
        logging.disable(disabled)
