"""Add a field to the messages of an algorithm, for a subclass whose variant sends more."""

from collections.abc import Callable
from functools import cache
from typing import Any, TypeAlias, get_type_hints

import msgspec

from algorithms.effects import Message

Payload: TypeAlias = Any  # the subclass declares its type


def add_payload(kind: type[Message], source: Callable[..., Payload]) -> type[Message]:
    """Return a type with the name and fields of `kind`, and a `payload` that `source` returns."""
    longer: type[Message] = _derive(kind, get_type_hints(source).get("return", Any))
    return longer


# Cached, so that a class has the same message types as a parent with the same payload
@cache
def _derive(kind: Any, payload_type: Any) -> Any:
    field = ("payload", payload_type)
    return msgspec.defstruct(kind.__name__, [field], bases=(kind,), module=kind.__module__)


def attach_payload(msg: Message, longer: type[Message], payload: Payload) -> Message:
    """Return `msg` with a payload, as the type that `add_payload` has made."""
    fields = (*msgspec.structs.astuple(msg), payload)
    return longer(*fields)
