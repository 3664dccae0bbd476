"""Detect clocks and unseeded randomness, with which one seed could give two results."""

import datetime
import os
import random
import secrets
import socket
import sys
import time
import uuid
import warnings
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from dis import Instruction, get_instructions
from types import CodeType, FunctionType, ModuleType
from typing import Any
from zlib import crc32

from algorithms.model import Node, Position
from bench.errors import UnrepeatableWarning
from bench.trial.guards.forbid_shared_state import find_functions, list_own_classes
from bench.trial.loader.user_modules import package_of

REAL_TIME_CLOCKS: set[Any] = {
    time.time,
    time.time_ns,
    time.monotonic,
    time.monotonic_ns,
    time.perf_counter,
    time.perf_counter_ns,
    datetime.datetime.now,
    datetime.datetime.utcnow,
    datetime.datetime.today,
    datetime.date.today,
}
CLOCKS = REAL_TIME_CLOCKS | {time.process_time, time.process_time_ns}
RANDOM_SOURCES: set[Any] = {
    os.urandom,
    uuid.uuid1,
    uuid.uuid4,
    random.SystemRandom,
    secrets.choice,
    secrets.randbelow,
    secrets.randbits,
    secrets.token_bytes,
    secrets.token_hex,
}
# They differ between processes or machines
IDENTITIES: set[Any] = {os.getpid, os.getppid, socket.gethostname, uuid.getnode}
BETWEEN = ("PUSH_NULL", "PRECALL")  # what some versions of Python do between a name and its call


def find_imports(code: CodeType) -> dict[str, Any]:
    """Return what the import statements in a function bind, if their modules are loaded."""
    imported = {}
    module = value = None
    for step in get_instructions(code):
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
    for step in get_instructions(code):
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


def seeded_alternative(value: Any, name: str) -> str | None:
    """Suggest a seeded replacement for a value, or return None if it needs none."""
    if not callable(value) or not isinstance(value, Hashable):
        return None
    if name.endswith("()"):
        return "draw from self.rng" if value in list_unseeded() else None
    if value in CLOCKS:
        return "let set_timer measure time"
    if value in IDENTITIES:
        return "tell nodes apart by self.id"
    return "draw from self.rng" if value in RANDOM_SOURCES else None


def list_unseeded() -> set[Any]:
    """List the RNG constructors that are unseeded when called without arguments."""
    unseeded: set[Any] = {random.Random}
    numpy = sys.modules.get("numpy.random")
    if numpy is not None:
        unseeded |= {numpy.default_rng, numpy.RandomState}
    return unseeded


def is_rng(value: Any) -> bool:
    """Return whether a value is a random number generator of Python or numpy."""
    if isinstance(value, random.Random):
        return True
    return type(value).__module__.startswith("numpy.random") and hasattr(value, "random")


def check_determinism(node_class: type[Node]) -> list[Any]:
    """Warn if a user's class reads a clock or uses unseeded randomness.

    Return the RNGs that its nodes share, such as the one behind `random.random`.
    """
    own = list_own_classes(node_class)
    rngs = [value for kind in own for value in vars(kind).values() if is_rng(value)]
    packages = {package_of(kind.__module__) for kind in own}
    for function in find_functions(own, packages):
        file = os.path.basename(function.__code__.co_filename)
        for value, name, line in find_uses(function, function.__code__):
            rngs += filter(is_rng, (value, getattr(value, "__self__", None)))
            hint = seeded_alternative(value, name)
            if hint:
                what = f"{name} may give other results with the same seed"
                warnings.warn(f"{file}, line {line}: {what}; {hint}", UnrepeatableWarning, 2)
    return list({id(one): one for one in rngs}.values())


def seeding(
    make: Callable[[Position, int], Node],
    seed: int,
    rngs: Sequence[Any],
) -> Callable[[Position, int], Node]:
    """Seed the shared RNGs while nodes are created, for algorithms that bypass `rng`."""

    def make_seeded(position: Position, incarnation: int = 0) -> Node:
        seed_rngs(rngs, f"{seed}/{position}/{incarnation}")
        return make(position, incarnation)

    return make_seeded


def seed_rngs(rngs: Sequence[Any], text: str) -> None:
    """Seed RNGs of Python and numpy with a text."""
    for one in rngs:
        if isinstance(one, random.Random):
            one.seed(text)
        else:
            bits = getattr(one, "bit_generator", None) or one._bit_generator
            bits.state = type(bits)(crc32(text.encode())).state
