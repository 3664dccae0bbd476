"""Find where a user's algorithm reads the real time, which the virtual clock does not keep."""

import os
from collections import deque
from collections.abc import Hashable, Iterator
from contextlib import suppress
from functools import partial
from types import FunctionType, MethodType
from typing import Any, NamedTuple

from algorithms.model import Node
from bench.trial.guards.detect_nondeterminism import REAL_TIME_CLOCKS, find_uses
from bench.trial.guards.forbid_shared_state import list_own_classes
from bench.trial.loader.user_modules import package_of

# Arguments of `time.clock_gettime`, which also reads CPU clocks
REAL_TIME_IDS = ("CLOCK_MONOTONIC", "CLOCK_MONOTONIC_RAW", "CLOCK_REALTIME", "CLOCK_BOOTTIME")
# The attribute in which each kind of wrapper keeps its function
WRAPPED = {
    property: "fget",
    MethodType: "__func__",
    classmethod: "__func__",
    staticmethod: "__func__",
    partial: "func",
}


class Reference(NamedTuple):
    """A value that an algorithm's code can reach, and where the code names it."""

    value: Any
    name: str
    place: str


def find_real_time(node_class: type[Node]) -> Reference | None:
    """Return a clock that the class can reach through the user's own code, if there is one."""
    own = list_own_classes(node_class)
    packages = {package_of(kind.__module__) for kind in own}
    waiting = deque(Reference(kind, kind.__name__, "") for kind in own)
    seen: dict[int, Any] = {}  # it keeps them alive, or another value could get the same id
    while waiting:
        reference = waiting.popleft()
        if is_real_time(reference):
            return reference
        if id(reference.value) not in seen:
            seen[id(reference.value)] = reference.value
            waiting += follow(reference, packages)
    return None


def is_real_time(reference: Reference) -> bool:
    value, name, _ = reference
    is_function = callable(value) and isinstance(value, Hashable)
    return (is_function and value in REAL_TIME_CLOCKS) or name.endswith(REAL_TIME_IDS)


def follow(reference: Reference, packages: set[str]) -> Iterator[Reference]:
    """Yield what a value refers to, if it is a wrapper or comes from one of the `packages`."""
    value = reference.value
    kind = type(value)
    if kind in WRAPPED:
        yield reference._replace(value=getattr(value, WRAPPED[kind]))
    elif isinstance(value, FunctionType):
        if package_of(value.__globals__.get("__name__", "")) in packages:
            yield from follow_function(value)
    elif issubclass(kind, type):
        if package_of(value.__module__) in packages:
            place = f"class {value.__name__}"
            yield from (Reference(it, name, place) for name, it in vars(value).items())
            yield from (reference._replace(value=base) for base in value.__bases__)
    elif any(package_of(base.__module__) in packages for base in kind.__mro__):
        held = getattr(value, "__dict__", {}).values()
        yield from (reference._replace(value=it) for it in (*kind.__mro__, *held))
    # A decorator of a library, such as `contextmanager` or `cache`
    with suppress(TypeError, KeyError):
        yield reference._replace(value=vars(value)["__wrapped__"])


def follow_function(function: FunctionType) -> Iterator[Reference]:
    """Yield the globals that a function reads, its defaults, and the values of its closure."""
    code = function.__code__
    file = os.path.basename(code.co_filename)
    for value, name, line in find_uses(function, code):
        yield Reference(value, name, f"{file}, line {line}")
    held = [*(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values()]
    for cell in function.__closure__ or ():
        with suppress(ValueError):  # it is empty
            held.append(cell.cell_contents)
    for value in held:
        yield Reference(value, function.__name__, function.__qualname__)
