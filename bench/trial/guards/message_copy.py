"""Pass the messages of a user's algorithm by value, on every engine.

In a simulation all nodes live in one process. Without a copy, the sender and all receivers would
share a list that a message carries.
"""

import inspect
import os
import sys
import warnings
from collections.abc import Callable
from reprlib import repr as brief
from typing import Any

from msgspec import ValidationError, convert, structs
from msgspec import inspect as types
from msgspec.msgpack import Decoder, Encoder

from algorithms.model import Message, Node, Port
from bench.errors import ElectionBenchWarning, LoadError
from bench.trial.loader.import_graph import OURS
from bench.trial.loader.tracebacks import describe_exception
from bench.trial.loader.user_modules import package_of

encode_message = Encoder().encode
# The types of most fields, with a test for values that arrive as the very same object. Python has
# one object for each small integer; a larger one, a float or a string arrives as an equal object,
# which `is` can tell from the original
CHECKED_TYPES: dict[type, str] = {
    types.IntType: "type({0}) is int and -5 <= {0} <= 256",
    types.BoolType: "type({0}) is bool",
}
# Types whose values cannot be changed. Whether a tuple can depends on what it holds
FIXED = (
    types.NoneType,
    types.BoolType,
    types.IntType,
    types.FloatType,
    types.StrType,
    types.BytesType,
    types.EnumType,
    types.LiteralType,
    types.DateTimeType,
    types.UUIDType,
    types.DecimalType,
)
UNCOPIED = "uncopied"  # the attribute of a method that copies, with what it was before
WAYS = ("send", "broadcast", "pass_on")  # the methods of a node that send a message

Arrive = Callable[[Any], Any]  # from a message as it was sent to the same as it arrives
Wrap = Callable[[Callable[..., None]], Callable[..., None]]
Handle = Callable[[Any, Port, Any], None]  # a method of a node that handles a message


def is_immutable(kind: types.Type) -> bool:
    """Return whether all values of this type are immutable."""
    match kind:
        case types.TupleType(item_types=inner) | types.UnionType(types=inner):
            return all(map(is_immutable, inner))
        case types.VarTupleType(item_type=item) | types.FrozenSetType(item_type=item):
            return is_immutable(item)
        case types.StructType(cls=cls, fields=fields):
            return cls.__struct_config__.frozen and all(is_immutable(it.type) for it in fields)
    return isinstance(kind, FIXED)


def make_copier(kind: type[Message]) -> Arrive:
    """Create a function that returns a message as it would arrive over a real link.

    It copies the message if any part is mutable, and raises a TypeError if a field does not have
    its declared type.
    """
    decode = Decoder(kind).decode
    warned = set[str]()  # the names of fields

    def copy(msg: Any) -> Any:
        try:
            arrived = decode(encode_message(msg))
        except (TypeError, ValueError, OverflowError) as error:
            raise TypeError(explain_unsent(msg, error)) from None
        if arrived != msg:
            warn_if_changed(msg, arrived, warned)
        return arrived

    fields = types.type_info(kind).fields  # type: ignore[attr-defined]
    if any(type(field.type) not in CHECKED_TYPES for field in fields):
        return copy

    # Most messages hold nothing but numbers, and then it is enough to look at their types. `eval`
    # makes a function that does so without a loop, because it runs at each send: a copy takes twice
    # as long, and a loop over the fields even longer. Without it, a simulation of a ring takes 1.2
    # times as long [measured].
    checks = [CHECKED_TYPES[type(field.type)].format(f"msg.{field.name}") for field in fields]
    fits = " and ".join(["True", *checks])
    names = {"copy": copy, "__name__": __name__}
    check: Arrive = eval(f"lambda msg: msg if {fits} else copy(msg)", names)
    return check


def has_undeclared_parts(kind: type[Message]) -> bool:
    """Return whether a field may hold anything, as a bare `list` does."""
    return "AnyType()" in repr(types.type_info(kind))


def warn_if_changed(sent: Any, arrived: Any, warned: set[str]) -> None:
    """Warn once for each field whose value changes on the way, because its type is not declared.

    The encoding has one kind of sequence, so only a declaration tells a tuple from a list or a set.
    """
    for field in structs.fields(sent):
        if field.name in warned:
            continue
        value = getattr(sent, field.name)
        result = getattr(arrived, field.name)
        try:
            declared = convert(value, field.type)
        except ValidationError:
            continue  # the decoder has made the declared type of it
        # NaN differs from itself
        if result != declared and repr(result) != repr(declared):
            warned.add(field.name)
            what = f"{type(sent).__name__}.{field.name}: {brief(value)} arrives as {brief(result)}"
            hint = "to keep tuples and sets, declare each part, as in list[tuple[int, int]]"
            warnings.warn(f"{what}; {hint}", ElectionBenchWarning, 2)


def explain_unsent(msg: Any, error: Exception) -> str:
    """Explain why a message cannot be sent, naming the field."""
    what = type(msg).__name__
    # msgspec counts the fields of a message from 1, after its name: "... - at `$[1]`"
    said, found, place = str(error).partition(" - at `$[")
    if found:
        number = int(place.partition("]")[0])
        what += f".{msg.__struct_fields__[number - 1]}"
    return f"{what} cannot be sent: {said[:1].lower()}{said[1:]}"


def check_fields(kind: type) -> None:
    """Check that the types of a message's fields are known.

    Python itself does not read those in quotes.
    """
    try:
        types.type_info(kind)
    except (NameError, SyntaxError) as error:
        module = sys.modules[kind.__module__]
        file = os.path.basename(getattr(module, "__file__", None) or "")
        why = describe_exception(error)
        raise LoadError(f"cannot load {file}: a field of {kind.__name__}: {why}") from None


def copy_messages(node_class: type[Node]) -> None:
    """Let messages arrive as they do on real processes.

    The sender copies each of them. The receiver does so only if something in it could be changed:
    to do it at every arrival would take half of the time of a simulation.
    """
    declared = list(node_class.messages)
    if node_class.record is not None:
        declared.append(node_class.record)
    for kind in declared:
        check_fields(kind)
    arrives = {kind: make_copier(kind) for kind in declared}
    changing = {kind for kind in declared if not is_immutable(types.type_info(kind))}

    def arrive(msg: Any) -> Any:
        """Return the message as it arrives; the engine rejects undeclared types."""
        kind = type(msg)
        if kind in arrives:
            return arrives[kind](msg)
        return msg

    def wrap_handler(handle: Handle) -> Handle:
        return lambda self, port, msg: handle(self, port, arrive(msg))

    def wrap_way(way: Callable[..., None]) -> Callable[..., None]:
        return wrap_sending(way, arrive)

    for kind in changing:
        # `verify` compares messages; a set may list what it holds in any order
        kind.__hash__ = hash_contents  # type: ignore[method-assign,assignment]
        if kind in node_class._handlers:
            node_class._handlers[kind] = wrap_handler(node_class._handlers[kind])
    if "neighbours" in node_class.model.knows:
        handlers = node_class._handlers
        handlers.update({kind: copy_port(handle) for kind, handle in handlers.items()})
    copy_what_is_sent(node_class, wrap_way, node_class.record in changing)


def copy_port(handle: Handle) -> Handle:
    """Wrap a handler so that the sender's id arrives as a new object, as it does over a pipe."""
    return lambda self, port, msg: handle(self, port + 0, msg)


def copy_what_is_sent(node_class: type[Node], wrap_way: Wrap, record_changes: bool) -> None:
    """Let all methods that send or save a message copy it first.

    What comes back after a crash is copied, too, if it can be changed. A class may inherit from one
    whose methods copy already: then theirs are taken as they were before that.
    """
    ways = {name: find_uncopied(node_class, name) for name in (*WAYS, "save", "on_recover")}
    has_ways_of_node = all(ways[name] is getattr(Node, name) for name in WAYS)
    node_class.around = wrap_way if has_ways_of_node else None
    wrapped = [*WAYS, "save"]
    if record_changes:
        wrapped.append("on_recover")
    for name in wrapped:
        copies = wrap_way(ways[name])
        vars(copies)[UNCOPIED] = ways[name]
        setattr(node_class, name, copies)


def find_uncopied(node_class: type[Node], name: str) -> Callable[..., None]:
    """Return a class's method without the copying wrapper."""
    way: Callable[..., None] = getattr(node_class, name)
    uncopied: Callable[..., None] = vars(way).get(UNCOPIED, way)
    return uncopied


def hash_contents(msg: Message) -> int:
    """Hash a message that holds a set, a list or a dict."""
    return hash(bytes(sorted(encode_message(msg))))


def wrap_sending(way: Callable[..., None], arrive: Arrive) -> Callable[..., None]:
    """Wrap a node's method so that each message passes through `arrive` first.

    The methods of `Node` take a port and a message, or only a message. A user's own may take any
    arguments, which are slower to forward.
    """
    is_ours = package_of(way.__module__) in OURS
    if is_ours and not way.__code__.co_flags & inspect.CO_VARKEYWORDS:
        if way.__code__.co_argcount == len(("self", "port", "msg")):
            return lambda self, port, msg: way(self, port, arrive(msg))
        return lambda self, msg: way(self, arrive(msg))

    def pass_on(self: Any, *given: Any, **named: Any) -> None:
        arrived = {name: arrive(value) for name, value in named.items()}
        way(self, *map(arrive, given), **arrived)

    return pass_on
