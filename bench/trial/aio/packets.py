"""Define the messages that carry a program's bytes, and name their kinds."""

import re
from collections.abc import Callable, Hashable, Iterable, Sequence
from enum import Enum, IntEnum
from functools import lru_cache
from typing import Any, Protocol, cast

import msgspec

from algorithms.effects import Segment
from algorithms.model import Message, Periodic

OTHER = "Other"  # the kind of a message whose type the adapter does not declare
UNNAMED = "Data"  # the kind of all messages if the adapter has no method `kind`
REPLY = "Reply"  # follows the kind of the request
NO_REQUEST = -1
Counted = Sequence[type[Message]]  # the kinds as which a packet counts; none for a `Segment`


class What(IntEnum):
    """What a packet is for."""

    DATAGRAM = 0
    OPEN = 1
    DATA = 2
    END = 3
    ACK = 4
    RESET = 5
    COUNTED = 6  # nothing but to count a message whose bytes another packet carries


class Header(msgspec.Struct, frozen=True, gc=False, array_like=True, omit_defaults=True):
    """The header of a datagram, or of a segment of a stream."""

    what: What
    source_port: int = 0
    target_port: int = 0
    connection: int = 0  # tells it from earlier ones between the same ports
    number: int = 0  # of this segment in its direction
    received: int = 0  # how many segments of the other direction it acknowledges
    request: int = NO_REQUEST  # the last request in its bytes, as an index of `Kinds.declared`


class Packet(Protocol):
    """The fields of every message of a program."""

    data: bytes
    header: Header


def define_packet(name: str, base: type[Message]) -> type[Message]:
    """Create the class of one kind of message."""
    fields = [("data", bytes), ("header", Header)]
    members = {"__str__": format_packet}
    kind = msgspec.defstruct(name, fields, bases=(base,), module=__name__, namespace=members)
    return cast(type[Message], kind)


def format_packet(packet: Packet) -> str:
    """Return the text of a packet in a trace: its kind with its bytes, or what it is for."""
    what = packet.header.what
    is_empty = what not in (What.DATAGRAM, What.DATA)
    content = what.name.lower() if is_empty else repr(packet.data)[2:-1]
    return f"{type(packet).__name__}({content})"


@lru_cache(typed=True)
def name_kind(declared: Hashable) -> str:
    """Return the name of a type in reports: `RequestVote` for `request_vote`."""
    if isinstance(declared, Enum):
        declared = declared.name
    text = declared.decode("latin-1") if isinstance(declared, bytes) else str(declared)
    words = re.findall(r"[^\W_]+", text.lower() if text.isupper() else text)
    name = "".join(word[0].upper() + word[1:] for word in words)
    return name if name.isidentifier() else f"Type{name}"


class Kinds:
    """The classes of the messages of one program, which all of its nodes share.

    Attributes:
        index: the number of each declared type, by its name.
        declared: the class of each of them, and last that of all other messages.
        replies: the class of the replies to each.
    """

    def __init__(self, kinds: Iterable[Hashable], periodic: Iterable[Hashable]) -> None:
        bases: dict[str, type[Message]] = dict.fromkeys(map(name_kind, kinds), Message)
        bases |= dict.fromkeys(map(name_kind, periodic), Periodic)
        self.index = {name: number for number, name in enumerate(bases)}
        # A reply is counted like its request, unless it is declared itself
        for name, base in list(bases.items()):
            bases.setdefault(name + REPLY, base)
        rest = OTHER if bases else UNNAMED
        bases.setdefault(rest, Message if bases else Periodic)
        classes = {name: define_packet(name, base) for name, base in bases.items()}
        self.declared = [*(classes[name] for name in self.index), classes[rest]]
        self.replies = [*(classes[name + REPLY] for name in self.index), classes[rest]]
        self.segment = define_packet("Segment", Segment)
        self.messages = (*classes.values(), self.segment)

    def classify(
        self, said: Any, answered: int, note: Callable[[str], None]
    ) -> tuple[Counted, int]:
        """Return the kinds of the messages in some bytes, and the last request among them.

        An adapter's `kind` has `said` what they are. A reply is named after the request `answered`.
        """
        request = NO_REQUEST
        if not self.index:
            return self.declared, request
        types = said if isinstance(said, list) else [said]
        found = []
        for declared in types or [None]:
            if declared is None and answered != NO_REQUEST:
                found.append(self.replies[answered])
                continue
            request = self.index.get(name_kind(declared), len(self.index))
            found.append(self.declared[request])
            if request == len(self.index):
                counted = f"kind returns {declared!r}, which counts as {OTHER}"
                note(f"{counted}; add it to kinds or periodic")
        return found, request
