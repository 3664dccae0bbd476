"""Forbid state that nodes share, so that only messages pass between them.

In a simulation all nodes live in one process, and would share a list that belongs to their class.
So on every engine, nodes cannot change what belongs to a class or a module. `message_copy.py` does
the same for the contents of a message.
"""

import ast
import inspect
import os
import textwrap
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dis import get_instructions, opmap
from enum import Enum
from functools import cache, wraps
from types import CodeType, FunctionType, ModuleType
from typing import Any

from algorithms.model import Node
from bench.errors import ElectionBenchError, LoadError
from bench.trial.guards.message_copy import copy_messages
from bench.trial.loader.import_graph import OURS
from bench.trial.loader.user_code import find_names, is_users_class
from bench.trial.loader.user_modules import package_of

SHARED_STATE_HINT = "create it on self in init"
# The methods that change a list, a dict or the like
CHANGES = (
    "__delitem__",
    "__iadd__",
    "__iand__",
    "__imul__",
    "__ior__",
    "__isub__",
    "__ixor__",
    "__setitem__",
    "add",
    "append",
    "appendleft",
    "clear",
    "difference_update",
    "discard",
    "extend",
    "extendleft",
    "insert",
    "intersection_update",
    "move_to_end",
    "pop",
    "popitem",
    "popleft",
    "remove",
    "reverse",
    "rotate",
    "setdefault",
    "sort",
    "subtract",
    "symmetric_difference_update",
    "update",
)
MUTABLE = (list, dict, set, bytearray, deque, defaultdict, Counter, OrderedDict)
CACHED = type(cache(len))  # what `functools.cache` and `lru_cache` make of a method
ASSIGNS_GLOBAL = {opmap["STORE_GLOBAL"], opmap["DELETE_GLOBAL"]}
DEEPEST = 5  # levels of lists in lists that are protected

Refuse = Callable[..., Any]  # raises `SharedStateError`
Protect = Callable[[Any], Any]  # protects what is inside another value


class SharedStateError(ElectionBenchError, TypeError):
    """A node changes something that other nodes see, too."""


# -- values that cannot be changed ---------------------------------------------------------------


def protect(value: Any, name: str, depth: int = 0) -> Any:
    """Return an equal value that raises `SharedStateError` when a node changes it.

    Copies of it are ordinary values again.
    """
    if depth > DEEPEST:
        return value

    def refuse(*_: Any, **__: Any) -> Any:
        raise SharedStateError(f"two nodes share {name}; {SHARED_STATE_HINT}")

    def protect_inner(inner: Any) -> Any:
        return protect(inner, name, depth + 1)

    kind = type(value)
    if kind is tuple:
        return tuple(map(protect_inner, value))
    if kind in MUTABLE:
        return protect_contents(value, refuse, protect_inner)
    # An array of numpy knows by itself whether it may be written
    if hasattr(value, "setflags"):
        value = value.copy()
        value.setflags(write=False)
        return value
    if isinstance(value, Iterator):
        return type(kind.__name__, (), {"__iter__": refuse, "__next__": refuse})()
    has_attributes = hasattr(value, "__dict__") and is_users_class(kind)
    if has_attributes and not isinstance(value, (type, FunctionType, Enum)):
        protect_attributes(value, refuse, protect_inner)
    return value


def protect_contents(value: Any, refuse: Refuse, protect_inner: Protect) -> Any:
    """Return a read-only version of a list, a dict or a similar container."""
    kind: Any = type(value)

    def reduce(self: Any, _protocol: Any) -> tuple[Any, ...]:
        """Let `copy` and `pickle` make an ordinary value of the former class."""
        contents = dict(self) if isinstance(self, dict) else list(self)
        if kind is defaultdict:
            return kind, (value.default_factory, contents)
        return kind, (contents,)

    def copy(self: Any) -> Any:
        make, arguments = reduce(self, 0)
        return make(*arguments)

    body: dict[str, Any] = {change: refuse for change in CHANGES if hasattr(kind, change)}
    body |= {"__reduce_ex__": reduce, "__copy__": copy, "copy": copy}
    protected_kind: Any = type(kind.__name__, (kind,), body)
    if kind in (set, bytearray):
        return protected_kind(value)
    if not issubclass(kind, dict):
        return protected_kind(map(protect_inner, value))

    # `Counter` would fill itself by `update`, which refuses already
    protected = protected_kind.__new__(protected_kind)
    for key, inner in value.items():
        kind.__setitem__(protected, key, protect_inner(inner))
    if kind is defaultdict and value.default_factory is not None:
        protected_kind.__missing__ = lambda self, key: protect_inner(value.default_factory())
    return protected


def protect_attributes(value: Any, refuse: Refuse, protect_inner: Protect) -> None:
    """Let an object of a user's class refuse to be changed.

    The object gets another class, which refuses. An equal object of that class would not do,
    because other names may lead to this one.
    """
    kind: Any = type(value)
    protected = {name: protect_inner(inner) for name, inner in vars(value).items()}
    vars(value).update(protected)

    def reduce(self: Any, _protocol: Any) -> tuple[Any, ...]:
        """Let `copy` and `pickle` make an ordinary object of the former class."""
        return kind.__new__, (kind,), vars(self).copy()

    body = {
        "__slots__": (),
        "__setattr__": refuse,
        "__delattr__": refuse,
        "__reduce_ex__": reduce,
    }
    # A frozen dataclass refuses already, but not to `object`. What C made cannot change its class
    with suppress(TypeError):
        object.__setattr__(value, "__class__", type(kind.__name__, (kind,), body))


# -- the functions that nodes run ----------------------------------------------------------------


def find_namespaces(function: FunctionType, packages: set[str]) -> Iterator[dict[str, Any]]:
    """Return the globals of a function, and of the modules of `packages` that it names."""
    own = function.__globals__
    yield own
    named = [own.get(name) for name in find_names(function.__code__)]
    for value in named:
        if isinstance(value, ModuleType) and package_of(value.__name__) in packages:
            yield vars(value)


def find_functions(kinds: Sequence[type], packages: set[str]) -> Iterator[FunctionType]:
    """Return the methods of these classes, and the package functions they may call."""
    waiting = [value for kind in kinds for value in vars(kind).values()]
    seen = set[int]()
    while waiting:
        value = waiting.pop()
        # The function behind a property, or behind a class method or a static one
        value = getattr(value, "fget", None) or getattr(value, "__func__", value)
        if not isinstance(value, FunctionType) or id(value) in seen:
            continue
        if package_of(value.__module__) not in packages:
            continue
        seen.add(id(value))
        yield value
        names = find_names(value.__code__)
        for space in find_namespaces(value, packages):
            waiting += [space.get(name) for name in names]


def find_assigned_globals(code: CodeType) -> Iterator[tuple[str, int]]:
    """List the globals that a function or its nested functions assign or delete, with lines."""
    if not ASSIGNS_GLOBAL.isdisjoint(code.co_code[::2]):
        for step in get_instructions(code):
            if step.opcode in ASSIGNS_GLOBAL:
                line = step.positions.lineno if step.positions else None
                yield step.argval, line or code.co_firstlineno
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from find_assigned_globals(constant)


def find_assigned(function: FunctionType, classes: set[str]) -> Iterator[tuple[str, int]]:
    """List the class attributes that a function assigns, with their lines."""
    try:
        tree = ast.parse(textwrap.dedent(inspect.getsource(function)))
    except (OSError, SyntaxError):
        return  # its source is gone, or it is a part of a line
    before = function.__code__.co_firstlineno - 1
    for node in ast.walk(tree):
        match node:
            case ast.Attribute(ctx=ast.Store()) if ast.unparse(node.value) in classes:
                yield node.attr, before + node.lineno


# -- what belongs to a class or a module ---------------------------------------------------------


def protect_classes(kinds: Sequence[type]) -> None:
    """Make the class and module state of nodes read-only.

    Raise a ValueError that names any assignment to it.
    """
    for kind in kinds:
        protect_class(kind)
    classes = {"type(self)", "self.__class__"}
    classes.update(kind.__name__ for kind in kinds)
    packages = {package_of(kind.__module__) for kind in kinds}
    functions = list(find_functions(kinds, packages))
    for function in functions:
        check_assigned(function, classes)
        protect_globals(function, packages)
        protect_defaults(function)


def protect_class(kind: type) -> None:
    """Protect what a user's class has beside the attributes that every node has."""
    for name, value in list(vars(kind).items()):
        if isinstance(value, CACHED):
            setattr(kind, name, remember_on_node(value))
            continue
        if hasattr(Node, name) or name.startswith("__"):
            continue
        protected = protect(value, name)
        if protected is not value:
            setattr(kind, name, protected)


def remember_on_node(cached: Any) -> Any:
    """Turn a `cached` method into one with a cache for each node.

    Otherwise the results would belong to one object, and the model checker copies nodes.
    """
    method = cached.__wrapped__
    if cached.cache_parameters()["maxsize"] == 0:
        return method
    place = f"_results_of_{method.__name__}"

    @wraps(method)
    def remember(self: Any, *given: Any, **named: Any) -> Any:
        results = vars(self).setdefault(place, {})
        key = given, *named.items()
        if key not in results:
            results[key] = method(self, *given, **named)
        return results[key]

    return remember


def check_assigned(function: FunctionType, classes: set[str]) -> None:
    """Raise a ValueError if a function assigns something in its module or on a class."""
    code = function.__code__
    assigned = list(find_assigned_globals(code))
    # Only few functions need their source read
    if find_names(code) & {"type", "__class__", *classes}:
        assigned += find_assigned(function, classes)
    if assigned:
        name, line = assigned[0]
        file = os.path.basename(code.co_filename)
        raise LoadError(
            f"cannot load {file}, line {line}: two nodes share {name}; {SHARED_STATE_HINT}"
        )


def protect_globals(function: FunctionType, packages: set[str]) -> None:
    """Protect what a function names in its module, and in others of these packages."""
    names = find_names(function.__code__)
    for space in find_namespaces(function, packages):
        space.update({name: protect(space[name], name) for name in names & space.keys()})


def protect_defaults(function: FunctionType) -> None:
    """Protect the defaults of a function's arguments, which all of its calls share."""
    defaults = function.__defaults__
    if not defaults:
        return
    code = function.__code__
    arguments = code.co_varnames[: code.co_argcount]
    named = zip(arguments[-len(defaults) :], defaults, strict=False)
    function.__defaults__ = tuple(protect(value, name) for name, value in named)


def list_own_classes(node_class: type[Node]) -> Sequence[type]:
    """List an algorithm's class and its bases, without `Node` and the bases of that."""
    parents = node_class.__mro__
    return parents[: parents.index(Node)]


def isolate_nodes(node_class: type[Node]) -> None:
    """Keep the nodes of a user's class apart. A ValueError says what they share."""
    own = list_own_classes(node_class)
    protect_classes([kind for kind in own if package_of(kind.__module__) not in OURS])
    copy_messages(node_class)
