"""Compare a class that a program has passed with the one that its file defines.

Other processes can only load the file. So a constant that the program has set, as in
`Circle.copies = 2`, travels with the algorithm's `Origin`, and each process sets it again.
"""

import ast
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from types import CodeType, FunctionType, ModuleType
from typing import Any, NamedTuple

from msgspec import Struct, structs

from bench.trial.loader.import_graph import OURS
from bench.trial.loader.user_code import find_names, is_users_class, is_users_file
from bench.trial.loader.user_modules import package_of

MAX_DEPTH = 6  # of values within values that are compared
ADDRESS = re.compile(r" at 0x[0-9a-fA-F]+")
# Python and `Node` derive these from the other attributes of a class
DERIVED = ("_handlers", "_abc_impl", "__annotate_func__")


class Binding(NamedTuple):
    """A name in a class or a module, and its value."""

    value: Any
    owner: type | dict[str, Any]  # a class, or the globals of a module


class Differences(NamedTuple):
    """How a class differs from its file. A label is `Class.attribute` or `module.NAME`."""

    constants: dict[str, str]  # by label, the Python literals that the class has instead
    others: list[str]  # the labels of what no other process can be given, such as a method


def compare_classes(given: type, loaded: type) -> Differences:
    """Return how the class that was `given` differs from the one `loaded` from its file."""
    ours = list_bindings(given)
    theirs = list_bindings(loaded)
    differences = Differences({}, [])
    for label, (value, owner) in ours.items():
        if label in theirs and fingerprint(value) == fingerprint(theirs[label].value):
            continue
        literal = format_literal(value)
        if literal is None or (isinstance(owner, type) and not fits(loaded, label, value)):
            differences.others.append(label)
        else:
            differences.constants[label] = literal
    differences.others.extend(label for label in theirs if label not in ours)
    return differences


def set_constants(kind: type, constants: Mapping[str, str]) -> None:
    """Give a freshly loaded class the `constants` that `compare_classes` has found."""
    owners = {owner_name(owner): owner for owner in list_owners(kind)}
    for label, literal in constants.items():
        place, _, name = label.rpartition(".")
        owner = owners[place]
        value = ast.literal_eval(literal)
        if isinstance(owner, dict):
            owner[name] = value
            continue
        setattr(owner, name, value)
        # Nodes get a parameter's value from its declaration
        if parameter := getattr(kind, "parameters", {}).get(name):
            changed = structs.replace(parameter, default=format_default(value))
            kind.parameters = {**kind.parameters, name: changed}  # type: ignore[attr-defined]


def format_default(value: object) -> str:
    """Return the text that stands for a value in a `Parameter`."""
    if isinstance(value, bool):
        return "on" if value else "off"
    return str(value)


def fits(kind: type, label: str, value: object) -> bool:
    """Return whether an attribute is no parameter of `kind`, or one that accepts this value."""
    parameter = getattr(kind, "parameters", {}).get(label.rpartition(".")[2])
    with suppress(ValueError):
        return parameter is None or bool(parameter.parse(format_default(value)) == value)
    return False


def format_literal(value: Any) -> str | None:
    """Return the Python literal of a value, or None if it has none."""
    if getattr(value, "shape", None) == ():  # a number of NumPy
        value = value.item()
    text = repr(value)
    with suppress(ValueError, SyntaxError, TypeError):
        if type(ast.literal_eval(text)) is type(value):
            return text
    return None


# -- what a class consists of --------------------------------------------------------------------


def list_bindings(kind: type) -> dict[str, Binding]:
    """Return, by label, the attributes of a class and all of the user's code that they lead to."""
    bindings = {}
    for owner, name in walk(kind):
        space = owner if isinstance(owner, dict) else vars(owner)
        if name in space:
            bindings[f"{owner_name(owner)}.{name}"] = Binding(space[name], owner)
    return bindings


def list_owners(kind: type) -> list[type | dict[str, Any]]:
    return [kind, *(owner for owner, _ in walk(kind))]


def owner_name(owner: type | dict[str, Any]) -> str:
    """Name a class or a module. A module's own name depends on how it was loaded."""
    if isinstance(owner, type):
        return owner.__qualname__
    file = Path(owner.get("__file__") or "")
    return file.parent.name if file.stem == "__init__" else file.stem


def walk(kind: type) -> Iterator[tuple[type | dict[str, Any], str]]:
    """Yield each name that a class defines or may read, with the class or module that has it."""
    waiting: list[Any] = [kind]
    seen = dict[int, Any]()
    while waiting:
        value = unwrap(waiting.pop())
        if id(value) in seen:
            continue
        seen[id(value)] = value
        if isinstance(value, tuple):  # such as `messages`
            waiting += value
        elif isinstance(value, type) and (value is kind or is_users_class(value)):
            waiting += value.__bases__
            for name, member in vars(value).items():
                is_special = name.startswith("__") and not isinstance(member, FunctionType)
                if not is_special and name not in DERIVED:
                    yield value, name
                    waiting.append(member)
        elif isinstance(value, FunctionType) and package_of(value.__module__ or "") not in OURS:
            names = sorted(name for name in find_names(value.__code__) if name[:2] != "__")
            for space in list_namespaces(value.__globals__, names):
                yield from ((space, name) for name in names)
                waiting += map(space.get, names)


def list_namespaces(own: dict[str, Any], names: list[str]) -> list[dict[str, Any]]:
    """List the user's modules in which a function with the globals `own` may look up `names`."""
    spaces = [own] if is_users_module(own) else []
    for space in spaces:  # which grows, as in `proj.common.COPIES`
        for value in map(space.get, names):
            is_module = isinstance(value, ModuleType) and is_users_module(vars(value))
            if is_module and not any(vars(value) is known for known in spaces):
                spaces.append(vars(value))
    return spaces


def is_users_module(space: Mapping[str, Any]) -> bool:
    file = space.get("__file__")
    return file is not None and is_users_file(file)


def unwrap(value: Any) -> Any:
    """Return the function behind a property, a class method, a static method or a cache."""
    if isinstance(value, property):
        return value.fget
    if isinstance(value, (classmethod, staticmethod)) or hasattr(type(value), "cache_info"):
        return value.__wrapped__
    return value


# -- whether two values are the same -------------------------------------------------------------


def fingerprint(value: Any, depth: int = MAX_DEPTH) -> Any:
    """Return something that is equal for the values that two runs of one file define."""
    value = unwrap(value)
    if isinstance(value, CodeType):
        # Without line numbers, so that a new comment is no change
        return value.co_code, value.co_names, [fingerprint(it) for it in value.co_consts]
    if isinstance(value, type):
        return value.__qualname__
    if isinstance(value, ModuleType):
        return owner_name(vars(value))
    parts = list_parts(value)
    if parts is None:
        return ADDRESS.sub("", repr(value))
    return type(value).__name__, [fingerprint(part, depth - 1) for part in parts if depth]


def list_parts(value: Any) -> list[Any] | None:
    """List what a value consists of, or return None if its `repr` says so."""
    match value:
        case FunctionType(__code__=code):
            # pytest rewrites `assert`, but only in the module that it has imported itself
            is_rewritten = "@pytest_ar" in find_names(code)
            return [code, value.__defaults__, value.__kwdefaults__] if not is_rewritten else []
        case Struct():
            return list(structs.astuple(value))
        case dict():
            return list(value.items())
        case list() | tuple():
            return list(value)
        case set() | frozenset():
            return sorted(value, key=repr)
    if is_users_class(type(value)):
        return list(getattr(value, "__dict__", {}).items())
    return None
