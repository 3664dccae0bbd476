"""Call a function on another core, in a forked copy of this process.

A fork has all that was imported and read, which a new interpreter would take longer to load than
the function takes.
"""

import os
import warnings
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from multiprocessing import get_context
from typing import TypeVar

from bench._support.host.fork import is_fork_safe
from bench._support.host.worker_pool import worker_main

Result = TypeVar("Result")
CaughtWarning = tuple[str, type[Warning], str, int]  # its text, category, file and line


@contextmanager
def call_in_fork(function: Callable[[], Result]) -> Iterator[Callable[[], Result]]:
    """Start a function in a child, and yield a function that waits for its result or exception.

    Where a fork is not safe, or if the child was killed, that calls the function in this process.
    """
    if not is_fork_safe():
        yield function
        return
    context = get_context("fork")
    pipe, there = context.Pipe()
    task = (there, call_quietly, [function], os.getpid())
    process = context.Process(target=worker_main, args=task, daemon=True)  # type: ignore[attr-defined, unused-ignore]
    process.start()
    there.close()

    def wait() -> Result:
        try:
            answer: list[tuple[Result, list[CaughtWarning]]] | Exception = pipe.recv()
        except EOFError:  # for example because memory was short
            return function()
        if isinstance(answer, Exception):
            raise answer
        ((result, caught),) = answer
        repeat_warnings(caught)
        return result

    try:
        yield wait
    finally:
        process.kill()
        process.join()
        pipe.close()


def call_quietly(function: Callable[[], Result]) -> tuple[Result, list[CaughtWarning]]:
    """Return the result of a function, and its warnings: only the parent knows which are new."""
    with warnings.catch_warnings(record=True) as caught:
        result = function()
    return result, [(str(it.message), it.category, it.filename, it.lineno) for it in caught]


def repeat_warnings(caught: list[CaughtWarning]) -> None:
    """Issue the warnings that `call_quietly` has caught in another process."""
    for warning in caught:
        warnings.warn_explicit(*warning)
