"""Keep users' handlers out of a Python program that calls the suite.

What a handler starts must end with the call. In the caller's process, it could not be told from
what the caller's other threads start. So a function that runs handlers moves to a worker there.
"""

import warnings
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from contextvars import ContextVar
from functools import partial, wraps
from typing import ParamSpec, TypeVar

from bench._support.host.forked_call import CaughtWarning, call_quietly, repeat_warnings
from bench._support.host.worker_pool import WorkerPool
from bench.errors import ElectionBenchWarning, UnrepeatableWarning
from bench.trial.loader.origin import origins

Arguments = ParamSpec("Arguments")
Result = TypeVar("Result")

_workers = ContextVar[WorkerPool | None]("workers", default=None)


@contextmanager
def keeping_handlers_apart() -> Iterator[None]:
    """Move this thread's calls of each `runs_handlers` function to a worker, within the block."""
    with closing(WorkerPool()) as workers:
        token = _workers.set(workers)
        try:
            yield
        finally:
            _workers.reset(token)


def runs_handlers(function: Callable[Arguments, Result]) -> Callable[Arguments, Result]:
    """Decorate a function that runs handlers. Its arguments and its result must be picklable."""

    @wraps(function)
    def call(*arguments: Arguments.args, **named: Arguments.kwargs) -> Result:
        workers = _workers.get()
        if workers is None or not origins:  # the catalogue starts no process
            return function(*arguments, **named)
        task = partial(call, *arguments, **named)
        ((result, caught),) = workers.map_in_order(_call_in_worker, [task])
        repeat_warnings(caught)
        return result

    return call


def _call_in_worker(task: Callable[[], Result]) -> tuple[Result, list[CaughtWarning]]:
    """Return the result of a task and the suite's warnings, which a worker otherwise ignores."""
    warnings.simplefilter("default", ElectionBenchWarning)
    warnings.simplefilter("ignore", UnrepeatableWarning)  # the caller had it when the class loaded
    return call_quietly(task)
