"""List the values that an algorithm can reach through the user's own code, without running it."""

import os
import sys
from collections import deque
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dis import Instruction, get_instructions
from functools import lru_cache, partial
from types import CodeType, FunctionType, MethodType, ModuleType
from typing import Any, NamedTuple

from algorithms.model import Node
from bench.trial.guards.forbid_shared_state import list_own_classes
from bench.trial.loader.user_modules import package_of

BETWEEN = ("PUSH_NULL", "PRECALL")  # what some versions of Python do between a name and its call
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


def list_own_packages(node_class: type[Node]) -> set[str]:
    """List the packages that hold an algorithm's class, its bases and their helpers."""
    return {package_of(kind.__module__) for kind in list_own_classes(node_class)}


def list_reachable(node_class: type[Node]) -> Iterator[Reference]:
    """Yield each reference of the class and its helpers, the nearest first."""
    packages = list_own_packages(node_class)
    waiting = deque(Reference(kind, kind.__name__, "") for kind in list_own_classes(node_class))
    seen: dict[int, Any] = {}  # it keeps them alive, or another value could get the same id
    while waiting:
        reference = waiting.popleft()
        yield reference
        if id(reference.value) not in seen:
            seen[id(reference.value)] = reference.value
            waiting += follow(reference, packages)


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


def find_imports(code: CodeType) -> dict[str, Any]:
    """Return what the import statements in a function bind, if their modules are loaded."""
    imported = {}
    module = value = None
    for step in disassemble(code, code.co_linetable):
        if step.opname == "IMPORT_NAME":
            module = value = sys.modules.get(step.argval)
        elif step.opname == "IMPORT_FROM":
            value = getattr(module, step.argval, None)
        elif step.opname.startswith("STORE_") and value is not None:
            imported[list_variables(step)[0]] = value
            value = None
    return imported


def list_variables(step: Instruction) -> tuple[str, ...]:
    """Return the variables that a step stores or loads; from Python 3.13, there may be two."""
    return step.argval if isinstance(step.argval, tuple) else (step.argval,)


@lru_cache(maxsize=1024)
def disassemble(code: CodeType, _lines: bytes) -> list[Instruction]:
    """List the instructions once for all classes. Equal code may differ in its lines."""
    return list(get_instructions(code))


def find_uses(
    function: FunctionType, code: CodeType, enclosing: Mapping[str, Any] | None = None
) -> Iterator[tuple[Any, str, int]]:
    """Yield the globals and imports that a function reads, and their attributes, with their lines.

    A name that is called without arguments is yielded once more, with parentheses. For a nested
    function, `enclosing` has what the functions around it import.
    """
    imported = {**(enclosing or {}), **find_imports(code)}
    value = None
    name = ""
    line = code.co_firstlineno
    for step in disassemble(code, code.co_linetable):
        if step.positions is not None:
            line = step.positions.lineno or line
        if step.opname in BETWEEN:
            continue
        match step.opname:
            case "LOAD_GLOBAL":
                value = function.__globals__.get(step.argval)
                name = step.argval
            case opname if "LOAD_FAST" in opname or opname == "LOAD_DEREF":
                name = list_variables(step)[-1]
                value = imported.get(name)
            case "LOAD_ATTR" | "LOAD_METHOD" if isinstance(value, (ModuleType, type)):
                value = getattr(value, step.argval, None)
                name = f"{name}.{step.argval}"
            case "CALL" if step.argval == 0 and value is not None:
                name += "()"
            case _:
                value = None
        yield value, name, line
    for inner in code.co_consts:
        if isinstance(inner, CodeType):
            yield from find_uses(function, inner, imported)
