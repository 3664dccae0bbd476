"""Copy a node, so that an event can be handled without changing the original."""

from copy import deepcopy
from functools import cache
from types import MemberDescriptorType
from typing import Any

from algorithms.model import Node, View

SHARED_TYPES = frozenset({int, str, bool, float, range, type(None)})  # values that never change
COPY_HOOKS = ("__deepcopy__", "__reduce__", "__reduce_ex__", "__getstate__", "__setstate__")
MISSING = object()

Memo = dict[int, Any]  # the copies so far by the id of their original, as `deepcopy` keeps them


# `deepcopy` alone took a third of the time of a search with many local states
def copy_node(node: Node) -> Node:
    """Return a deep copy of a node, which shares only immutable values with it."""
    twin: Node = _copy(node, {})
    return twin


def _copy(value: Any, memo: Memo) -> Any:
    kind: type = type(value)
    if kind in SHARED_TYPES or is_flat_constant(value):
        return value
    if id(value) in memo:
        return memo[id(value)]
    if isinstance(value, Node) and has_default_copying(kind):
        return _copy_attributes(value, memo)
    if kind in (list, set) and SHARED_TYPES.issuperset(map(type, value)):
        # Item by item, as `deepcopy` does: `set.copy` may give another order
        memo[id(value)] = kind(iter(value))
        return memo[id(value)]
    return deepcopy(value, memo)


def _copy_attributes(node: Node, memo: Memo) -> Node:
    kind: type = type(node)
    twin: Node = object.__new__(kind)
    memo[id(node)] = twin
    for name in list_slots(kind):
        value = getattr(node, name, MISSING)
        if name == "links" and type(value) is dict:
            value = value.copy()  # an engine's, whose values are immutable
        elif type(value) not in SHARED_TYPES and value is not MISSING:
            value = _copy(value, memo)
        if value is not MISSING:
            object.__setattr__(twin, name, value)
    for name, value in getattr(node, "__dict__", {}).items():
        twin.__dict__[name] = _copy(value, memo)
    return twin


def is_flat_constant(value: Any) -> bool:
    """Return whether a value is a tuple, frozenset or view that holds nothing mutable."""
    if type(value) is View:
        return type(value.ports) in (tuple, range) and value.surroundings is None
    return type(value) in (tuple, frozenset) and SHARED_TYPES.issuperset(map(type, value))


@cache
def has_default_copying(kind: type) -> bool:
    """Return whether a class leaves it to Python how its instances are copied."""
    return all(getattr(kind, name, None) is getattr(object, name, None) for name in COPY_HOOKS)


@cache
def list_slots(kind: type) -> tuple[str, ...]:
    """Return the names of the slots of a class and its bases."""
    names = list[str]()
    for base in kind.__mro__:
        members = vars(base).items()
        names += [name for name, member in members if isinstance(member, MemberDescriptorType)]
    return tuple(names)
