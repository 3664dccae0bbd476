"""Report a handler that raises or does not return, in the same words on all engines."""

import os
import re

from algorithms.model import Node, Position
from bench.engines.base.node_factory import NodeFactory
from bench.errors import (
    MORE_MEMORY,
    OUT_OF_MEMORY,
    AlgorithmError,
    BadInputError,
    DiskFullError,
    HandlerTimeoutError,
    HarnessError,
    UnsupportedProgramError,
)
from bench.trial.guards.handler_timeout import LOOK_EVERY, LOOKS
from bench.trial.limits import LimitError
from bench.trial.loader.tracebacks import find_user_line
from bench.trial.loader.tracebacks import name_error as name_error
from bench.trial.resolve import runs_asyncio
from bench.trial.scenario import Scenario

HANDLER_ERRORS = (Exception, SystemExit, HandlerTimeoutError)  # all that a handler may do wrong
# Every trial would have these
FATAL_ERRORS = (HandlerTimeoutError, UnsupportedProgramError, DiskFullError)
RAISED = re.compile(r" raised (\w+).*\(([^()]+, line \d+)\)$", re.DOTALL)
NUMBER = re.compile(r"\d[\d,.]*")


def make_exception(
    scenario: Scenario,
    position: Position,
    event: str,
    error: BaseException,
) -> AlgorithmError | BadInputError | HarnessError:
    """Return the exception that reports one of `HANDLER_ERRORS`.

    One of `FATAL_ERRORS` ends the command. So does a lack of memory, which hits whichever node
    happens to run.
    """
    text = format_handler_error(scenario, position, event, error)
    if isinstance(error, MemoryError | DiskFullError):
        return HarnessError(text)
    if isinstance(error, FATAL_ERRORS):
        return BadInputError(text)
    return AlgorithmError(text)


def format_handler_error(
    scenario: Scenario, position: Position, event: str, error: BaseException
) -> str:
    """Describe an exception that an algorithm raised: at which node, event and line."""
    if isinstance(error, LimitError | DiskFullError):
        return str(error)
    if isinstance(error, UnsupportedProgramError):
        return f"{scenario.algorithm}: {error}"
    module, line = find_line(scenario.node_class, error)
    if isinstance(error, MemoryError):
        trial = f"{scenario.algorithm} on {scenario.n:,} nodes"
        return f"{OUT_OF_MEMORY} in a trial of {trial}{line}; {MORE_MEMORY}"
    node = f"{scenario.algorithm}: node {position}"
    if isinstance(error, HandlerTimeoutError):
        return f"{node} has been handling {event} for {LOOKS * LOOK_EVERY:g} s{line}"
    node = f"{node} (id {scenario.ids[position]})"

    # A program misbehaved
    ending = getattr(error, "ending", None)
    if ending is not None:
        return f"{node} {error} at {event}{ending}"

    # The fault-free fast path looks up where a message goes as soon as a node sends it
    if isinstance(error, KeyError) and module.startswith("bench.engines"):
        (unknown,) = error.args
        if isinstance(unknown, type):
            return f"{node} sent {unknown.__name__}, which is none of its messages, at {event}"
        return f"{node} sent over port {unknown}, which it does not have, at {event}"

    return f"{node} raised {name_error(error)} at {event}{line}"


def identify_error(text: str) -> tuple[str, ...]:
    """Return a key that is equal for one error in several trials, whichever node and event it hit.

    That is the class and the line of an exception, or else the text without its numbers.
    """
    if raised := RAISED.search(text):
        return raised.groups()
    return (NUMBER.sub("", text),)


def find_line(node_class: type[Node], error: BaseException) -> tuple[str, str]:
    """Return the module that raised, and the algorithm's last traceback line as text.

    The text is empty if the traceback has no line of the algorithm.
    """
    from traceback import walk_tb  # nodes need it only then

    if runs_asyncio(node_class):
        place = find_user_line(error)
        return "", f" ({place})" if place else ""
    module = ""
    line = ""
    for frame, number in walk_tb(error.__traceback__):
        module = frame.f_globals["__name__"]
        if module == node_class.__module__:
            line = f" ({os.path.basename(frame.f_code.co_filename)}, line {number})"
    return module, line


def make_node(
    make: NodeFactory, scenario: Scenario, position: Position, incarnation: int = 0
) -> Node:
    """Create a node with the factory that `node_maker` returned.

    An exception of its algorithm becomes an AlgorithmError.
    """
    try:
        return make(position, incarnation)
    except HANDLER_ERRORS as error:
        raise make_exception(scenario, position, "its birth", error) from error
