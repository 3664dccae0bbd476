"""Add a field to the messages of an algorithm, for a subclass whose variant sends more."""

from collections.abc import Callable
from functools import cache
from typing import Any, ClassVar, TypeAlias, get_type_hints

import msgspec

from algorithms.effects import Message
from algorithms.node import Replica

Payload: TypeAlias = Any  # the subclass declares its type


class PayloadReplica(Replica):
    """The base of an algorithm whose subclasses add a payload to a message by overriding a hook."""

    # The messages that can have a payload, each with the name of the method that returns it
    _payload_hooks: ClassVar[dict[type[Message], str]] = {}
    # What a subclass with payloads sends in place of each message type. The algorithm itself sends
    # no empty field, which would count as bytes
    _with_payload: ClassVar[dict[type[Message], type[Message]]] = {}

    def __init_subclass__(cls) -> None:
        """Add a field to the messages whose hook the class overrides, typed as that hook is."""
        algorithm = next(base for base in cls.__mro__ if "_payload_hooks" in vars(base))
        with_payload = {}
        for kind, name in cls._payload_hooks.items():
            hook = getattr(cls, name)
            if hook is not getattr(algorithm, name):
                with_payload[kind] = add_payload(kind, hook)
        if with_payload:
            plain = {longer: kind for kind, longer in cls._with_payload.items()}
            kinds = [plain.get(kind, kind) for kind in cls.messages]
            cls.messages = tuple(with_payload.get(kind, kind) for kind in kinds)
            cls._with_payload = with_payload
        super().__init_subclass__()

    def _send_to_all(self, msg: Message) -> None:
        """Broadcast a message, with each receiver's payload if the class defines one."""
        longer = self._with_payload.get(type(msg))
        if longer is None:
            self.broadcast(msg)
            return
        payload_for = getattr(self, self._payload_hooks[type(msg)])
        for port in self.ports:
            self.send(port, attach_payload(msg, longer, payload_for(port)))


def add_payload(kind: type[Message], source: Callable[..., Payload]) -> type[Message]:
    """Return a type with the name and fields of `kind`, and a `payload` that `source` returns."""
    longer: type[Message] = _derive(kind, get_type_hints(source).get("return", Any))
    return longer


# Cached, so that a class has the same message types as a parent with the same payload
@cache
def _derive(kind: Any, payload_type: Any) -> Any:
    field = ("payload", payload_type)
    longer = msgspec.defstruct(kind.__name__, [field], bases=(kind,), module=kind.__module__)
    longer.__doc__ = kind.__doc__
    return longer


def attach_payload(msg: Message, longer: type[Message], payload: Payload) -> Message:
    """Return `msg` with a payload, as the type that `add_payload` has made."""
    fields = (*msgspec.structs.astuple(msg), payload)
    return longer(*fields)
