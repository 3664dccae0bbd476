"""Compare a class that a program has passed with the one that its file defines.

Other processes can only load the file. So a constant that the program has set, as in
`Circle.copies = 2`, travels with the algorithm's `Origin`, and each process sets it again.
"""

import re
import sys
from collections import Counter
from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import suppress
from dis import get_instructions
from functools import partial
from importlib.util import resolve_name
from math import inf
from pathlib import Path
from types import CodeType, FunctionType, MethodType, ModuleType
from typing import Any, NamedTuple

from msgspec import Struct, structs

from algorithms.parameter import (
    declared_properties,
    forget_properties,
    format_default,
    is_number,
    per_node,
)
from bench.trial.loader.import_graph import OURS
from bench.trial.loader.user_code import find_names, is_users_class, is_users_file, list_code
from bench.trial.loader.user_modules import package_of

MAX_DEPTH = 8  # of values within values that are compared
ADDRESS = re.compile(r" at 0x[0-9a-fA-F]+")
# Python and `Node` derive these from the other attributes of a class
DERIVED = ("_handlers", "_abc_impl", "__annotate_func__")
# All that the text of a constant may name
LITERAL_NAMES = {"__builtins__": {}, "inf": inf, "frozenset": frozenset, "set": set, "range": range}

Owner = type | dict[str, Any]  # a class, or the globals of a module
# Returns the modules that an import within a function leads to, given its globals, name, members
# and level
FindModules = Callable[[dict[str, Any], str, tuple[str, ...], int], list[Any]]


class Definitions(NamedTuple):
    """What a class consists of. A label is `Class.attribute` or `module.NAME`."""

    values: dict[str, Any]  # by label
    owners: dict[str, Owner]  # by the first part of a label


class Differences(NamedTuple):
    """How a class differs from its file."""

    constants: dict[str, str]  # by label, the Python literals that the class has instead
    others: list[str]  # the labels of what no other process can be given, such as a method


def describe_given(kind: type) -> Definitions:
    """Return the definitions of a caller's class, without importing anything."""
    return list_definitions(kind, find_imported)


def describe_loaded(kind: type, files: Collection[Path]) -> Definitions:
    """Return the definitions of a class that was loaded from these files."""
    return list_definitions(kind, partial(import_own, files))


def compare_classes(given: Definitions, kind: type, files: Collection[Path]) -> Differences:
    """Return how the class that was `given` differs from `kind`, which its `files` define."""
    loaded = describe_loaded(kind, files)
    differences = Differences({}, [])
    for label, value in given.values.items():
        if label in loaded.values and fingerprint(value) == fingerprint(loaded.values[label]):
            continue
        place, _, name = label.rpartition(".")
        owner = loaded.owners.get(place)
        literal = format_literal(value)
        if literal and (
            isinstance(owner, dict) or (owner and fits(kind, name, read_literal(literal)))
        ):
            differences.constants[label] = literal
        else:
            differences.others.append(label)
    for label in loaded.values.keys() - given.values.keys():
        if label.rpartition(".")[0] in given.owners:
            differences.others.append(label)
    return differences


def find_patched(kind: type) -> list[str]:
    """List the methods and parameters that a caller has replaced in built-in base classes."""
    labels = []
    for base in kind.__mro__:
        if package_of(base.__module__) not in OURS or is_users_class(base):
            continue
        for name, value in vars(base).items():
            declared = vars(base).get("parameters", {}).get(name)
            is_user_defined = isinstance(value, FunctionType) and is_users_function(value)
            if is_user_defined or (declared and value != declared.parse(declared.default)):
                labels.append(f"{base.__name__}.{name}")
    return labels


def set_constants(kind: type, files: Collection[Path], constants: Mapping[str, str]) -> None:
    """Give a freshly loaded class the `constants` that `compare_classes` has found."""
    owners = describe_loaded(kind, files).owners
    for label, literal in constants.items():
        place, _, name = label.rpartition(".")
        owner = owners[place]
        value = read_literal(literal)
        if isinstance(owner, dict):
            owner[name] = value
            continue
        if declared := declared_properties(kind).get(name):
            value = per_node(value, declared.meaning)
        setattr(owner, name, value)
        # Nodes get a parameter's value from its declaration
        if parameter := getattr(kind, "parameters", {}).get(name):
            changed = parameter.with_default(value)
            kind.parameters = {**kind.parameters, name: changed}  # type: ignore[attr-defined]
        forget_properties()


def fits(kind: type, name: str, value: object) -> bool:
    """Return whether an attribute of `kind` accepts this value; only declared ones may not."""
    if name in declared_properties(kind):
        return is_number(value)
    parameter = getattr(kind, "parameters", {}).get(name)
    with suppress(ValueError):
        return parameter is None or bool(parameter.parse(format_default(value)) == value)
    return False


def format_literal(value: Any) -> str | None:
    """Return the Python literal of a value, or None if it has none."""
    if getattr(value, "shape", None) == ():  # a number of NumPy
        value = value.item()
    with suppress(Exception):  # most objects have a `repr` that is no literal
        if fingerprint(read_literal(repr(value))) == fingerprint(value):
            return repr(value)
    return None


def read_literal(text: str) -> Any:
    """Evaluate the `repr` of a value of this program. It never comes from a stored run."""
    return eval(text, dict(LITERAL_NAMES))


# -- what a class consists of --------------------------------------------------------------------


def list_definitions(kind: type, find_modules: FindModules) -> Definitions:
    """Return the attributes of a class, and all of the user's code that they lead to."""
    found = Definitions({}, {})
    places = dict[int, str]()
    namesakes = Counter[str]()
    for owner, name in walk(kind, find_modules):
        if id(owner) not in places:
            place = name_owner(owner)
            namesakes[place] += 1
            places[id(owner)] = place if namesakes[place] == 1 else f"{place}#{namesakes[place]}"
            found.owners[places[id(owner)]] = owner
        space = owner if isinstance(owner, dict) else vars(owner)
        if name in space:
            found.values[f"{places[id(owner)]}.{name}"] = space[name]
    return found


def name_owner(owner: Owner) -> str:
    """Name a class or a module. A module's own name depends on how it was loaded."""
    if isinstance(owner, type):
        return owner.__qualname__
    return name_file(Path(owner.get("__file__") or ""))


def name_file(file: Path) -> str:
    return file.parent.name if file.stem == "__init__" else file.stem


def walk(kind: type, find_modules: FindModules) -> Iterator[tuple[Owner, str]]:
    """Yield each name that a class defines or may read, with the class or module that has it."""
    waiting: list[Any] = [kind]
    seen = dict[int, Any]()  # which also keeps each value, and so its id, alive
    while waiting:
        value = unwrap(waiting.pop())
        if id(value) in seen:
            continue
        seen[id(value)] = value
        names: list[tuple[Owner, str]] = []
        if isinstance(value, type) and is_users_class(value):
            names = [(value, name) for name in ("", *list_members(value))]
            waiting += [*value.__bases__, *map(vars(value).get, list_members(value))]
        elif not isinstance(value, type):
            waiting += [type(value), *(list_parts(value) or ())]
        if isinstance(value, FunctionType) and is_users_function(value):
            for space, name in list_globals(value, find_modules):
                names.append((space, name))
                waiting.append(space.get(name))
        yield from names


def list_members(kind: type) -> Iterator[str]:
    """List the attributes that a class defines itself."""
    for name, member in vars(kind).items():
        # Those of an enum have one underscore at each end
        is_special = name[0] == name[-1] == "_" and not isinstance(member, FunctionType)
        if not is_special and name not in DERIVED:
            yield name


def list_globals(
    function: FunctionType, find_modules: FindModules
) -> Iterator[tuple[dict[str, Any], str]]:
    """Yield the names that a function may read in its own module, and in others of the user."""
    own = function.__globals__
    modules = []
    for code in list_code(function.__code__):
        steps = [step for step in get_instructions(code) if step.opname != "EXTENDED_ARG"]
        for place, step in enumerate(steps):
            if step.opname == "LOAD_GLOBAL" and not step.argval.startswith(("__", "@")):
                yield own, step.argval
                modules.append(own.get(step.argval))
            elif step.opname == "IMPORT_NAME":
                level, members = (it.argval for it in steps[place - 2 : place])
                modules += find_modules(own, step.argval, members or (), level)
    attributes = sorted(name for name in find_names(function.__code__) if name[:2] != "__")
    visited = set[int]()
    for module in modules:  # which grows, as in `proj.common.COPIES`
        if isinstance(module, ModuleType) and id(module) not in visited and is_users(module):
            visited.add(id(module))
            yield from ((vars(module), name) for name in attributes)
            modules += map(vars(module).get, attributes)


def find_imported(
    own: dict[str, Any], name: str, members: tuple[str, ...], level: int
) -> list[Any]:
    """Return the module that an import names, if it has been imported."""
    with suppress(ImportError):
        absolute = resolve_name("." * level + name, own.get("__package__"))
        return [sys.modules.get(absolute if members else package_of(absolute))]
    return []


def import_own(
    files: Collection[Path], own: dict[str, Any], name: str, members: tuple[str, ...], level: int
) -> list[Any]:
    """Carry out an import of a function, if it names one of the `files`."""
    if not {*name.split("."), *members}.isdisjoint(map(name_file, files)):
        with suppress(Exception):  # the function will raise it again
            return [own["__builtins__"]["__import__"](name, own, None, members, level)]
    return []


def is_users(module: ModuleType) -> bool:
    """Return whether a module is the user's. A package may be a mere directory."""
    places = [getattr(module, "__file__", None), *vars(module).get("__path__", ())]
    return any(place and is_users_file(str(Path(place, "_"))) for place in places)


def is_users_function(function: FunctionType) -> bool:
    file = function.__globals__.get("__file__")
    # A notebook's cell has no file
    return is_users_file(file) if file else function.__module__ == "__main__"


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
        defaults = getattr(value, "__struct_defaults__", None)  # of a message
        return value.__qualname__, depth and fingerprint(defaults, depth - 1)
    if isinstance(value, ModuleType):
        return name_owner(vars(value))
    parts = list_parts(value)
    if parts is None:
        return ADDRESS.sub("", repr(value))
    return type(value).__name__, [fingerprint(part, depth - 1) for part in parts if depth]


def list_parts(value: Any) -> list[Any] | None:
    """List what a value consists of, or return None if its `repr` says so."""
    match value:
        case FunctionType() if is_users_function(value):
            # pytest rewrites `assert`, but only in the module that it has imported itself
            code = None if has_assert(value.__code__) else value.__code__
            return [code, value.__defaults__, value.__kwdefaults__, *list_closure(value)]
        case FunctionType():  # of a library, which may wrap one of the user's
            return [value.__qualname__, getattr(value, "__wrapped__", None)]
        case MethodType() if is_users_class(type(value.__self__)):
            return [value.__func__, value.__self__]
        case partial():
            return [value.func, value.args, value.keywords]
        case Struct():
            return list(structs.astuple(value))
        case dict():
            return list(value.items())
        case list() | tuple():
            return list(value)
        case set() | frozenset():
            return sorted(value, key=repr)
    if is_users_class(type(value)):
        return [object.__getstate__(value)]  # its attributes, also those in slots
    return None


def list_closure(function: FunctionType) -> Iterator[Any]:
    for cell in function.__closure__ or ():
        with suppress(ValueError):  # it is empty
            yield cell.cell_contents


def has_assert(code: CodeType) -> bool:
    """Return whether a function of a test module may have an `assert`."""
    name = Path(code.co_filename).name
    is_test = name.startswith(("test_", "conftest")) or name.endswith("_test.py")
    steps = (step for part in list_code(code) for step in get_instructions(part))
    return is_test and any(step.opname == "RAISE_VARARGS" for step in steps)
