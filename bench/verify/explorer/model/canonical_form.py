"""Compute canonical forms of nodes, so that behaviourally equal ones can be merged.

Equal must mean that no future event can tell two nodes apart. A value is decomposed as Python does
to copy it (`__reduce_ex__`). That covers enums, dataclasses, deques and users' own objects. The
order in a dict or a set of numbers counts, because iteration would show it; and so does aliasing,
such as two names for one list.
"""

from collections.abc import Collection, Iterable
from functools import cache
from inspect import getclosurevars
from types import BuiltinFunctionType, FunctionType, MethodType, ModuleType
from typing import Any

import msgspec

from algorithms.model import Node
from algorithms.reelection import Reelection
from bench.errors import BadInputError
from bench.trial.external.node import ProgramNode
from bench.verify.explorer.model.node_copy import list_slots

IMMUTABLE_TYPES = frozenset({int, str, bytes, range, type(None)})  # equal values behave alike
# Attributes that only an engine uses
ENGINE_ATTRIBUTES: dict[type, set[str]] = {
    Node: {"links", "_Node__due"},
    Reelection: {"world"},
    ProgramNode: {"seat"},
}
# By id: the number of a mutable object, and the object, so that its id is not reused
Seen = dict[int, tuple[int, Any]]


def freeze(value: Any) -> Any:
    """Return a hashable value that is equal for two nodes if they behave alike.

    Raises `BadInputError` for an attribute that cannot be compared.
    """
    return _freeze(value, {})


def _freeze(value: Any, seen: Seen) -> Any:
    kind = type(value)
    if kind in IMMUTABLE_TYPES:
        return value
    if kind in (bool, float, complex):  # 1 == 1.0 == True, but they are not the same
        return kind, repr(value)
    if kind in (tuple, frozenset):
        return kind, *_freeze_items(value, seen)
    if isinstance(value, (type, ModuleType)):
        return value
    if isinstance(value, BuiltinFunctionType):
        return check_builtin(value)
    if isinstance(value, FunctionType):
        return _freeze_function(value, seen)

    # Two values of all other kinds may be equal and yet change independently
    if id(value) in seen:
        number, _ = seen[id(value)]
        return "again", number
    seen[id(value)] = len(seen), value
    return kind, *_freeze_parts(value, seen)


def _freeze_parts(value: Any, seen: Seen) -> Iterable[Any]:
    """Return the frozen parts of a mutable value."""
    if isinstance(value, Node):
        return _freeze_attributes(value, seen)
    if isinstance(value, msgspec.Struct):
        fields = [getattr(value, name) for name in value.__struct_fields__]
        return _freeze_items(fields, seen)
    if type(value) in (list, set):
        return _freeze_items(value, seen)
    if type(value) is dict:
        return _freeze_items([*value.items()], seen)
    if isinstance(value, MethodType):
        return value.__func__, _freeze(value.__self__, seen)
    return _freeze_object(value, seen)


def _freeze_items(items: Collection[Any], seen: Seen) -> list[Any]:
    """Return the frozen items of a collection, in the same order in every process.

    Integers in a set keep their order, which iteration would show. The order of other items there
    depends on hashes, which differ between processes.
    """
    frozen = [it if type(it) in IMMUTABLE_TYPES else _freeze(it, seen) for it in items]
    if not isinstance(items, (set, frozenset)):
        return frozen
    if all(type(item) is int for item in items):
        return frozen
    return sorted(frozen, key=repr)


def _freeze_object(value: Any, seen: Seen) -> Iterable[Any]:
    """Take an object apart as Python does to copy it."""
    parts = value.__reduce_ex__(4)
    if isinstance(parts, str):  # a singleton
        return [parts]
    # Python may leave out the last three
    make, arguments, state, items, pairs = (*parts, None, None, None)[:5]
    held = [arguments, state, list(items or ()), list(pairs or ())]
    return make, *_freeze_items(held, seen)


def attributes_of(node: Node) -> list[str]:
    """Return the names of all attributes that determine a node's behaviour."""
    kind: type = type(node)
    names = sort_attribute_names(kind, tuple(getattr(node, "__dict__", ())))
    return [name for name in names if hasattr(node, name)]


@cache
def sort_attribute_names(kind: type, own: tuple[str, ...]) -> list[str]:
    """Return the slots of a class and a node's `own` attributes, without those of engines."""
    names = {*own, *list_slots(kind)}
    for base in kind.__mro__:
        names -= ENGINE_ATTRIBUTES.get(base, set())
    return sorted(names)


def _freeze_attributes(node: Node, seen: Seen) -> list[Any]:
    """Return the names of a node's attributes, followed by their frozen values."""
    names = attributes_of(node)
    frozen: list[Any] = [tuple(names)]
    for name in names:
        value = getattr(node, name)
        is_plain = type(value) in IMMUTABLE_TYPES
        frozen.append(value if is_plain else _freeze_attribute(node, name, seen))
    return frozen


def _freeze_attribute(node: Node, name: str, seen: Seen) -> Any:
    try:
        return _freeze(getattr(node, name), seen)
    except (TypeError, AttributeError, RecursionError) as error:
        what = f"self.{name} of {type(node).__name__} cannot be copied and compared: {error}"
        hint = "keep numbers, texts, lists, sets and dicts there, or name a method"
        raise BadInputError(f"--algorithms: {what}; {hint}") from None


def check_builtin(function: BuiltinFunctionType) -> BuiltinFunctionType:
    """Return the function, unless it is bound to an object that copies would share."""
    owner = function.__self__
    if owner is None or isinstance(owner, (type, ModuleType)):
        return function
    what = f"{function.__name__} belongs to one {type(owner).__name__}"
    raise TypeError(f"{what}, and not to its copies")


def _freeze_function(function: FunctionType, seen: Seen) -> Any:
    """Return the code of a function with its frozen closure and defaults.

    Functions are never copied. So one must not capture a mutable value, which copies of the node
    would share.
    """
    held = getclosurevars(function).nonlocals
    for name, value in held.items():
        if not is_constant(value):
            raise TypeError(f"a function there holds {name}, which may change")
    defaults = function.__defaults__ or ()
    named = function.__kwdefaults__ or {}
    values = [*held.values(), *defaults, *named.values()]
    return function.__code__, *_freeze_items(values, seen)


def is_constant(value: Any) -> bool:
    """Return whether a value is deeply immutable."""
    if isinstance(value, (tuple, frozenset)):
        return all(map(is_constant, value))
    return isinstance(value, (*IMMUTABLE_TYPES, float, complex, type, ModuleType, FunctionType))
