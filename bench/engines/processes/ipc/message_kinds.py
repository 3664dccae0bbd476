"""Number and decode the message kinds of an algorithm."""

from collections.abc import Callable, Sequence
from functools import cache
from typing import TYPE_CHECKING, NamedTuple, cast

import msgspec

from algorithms.effects import Segment
from algorithms.model import Message
from bench.engines.processes.ipc.shared_memory import MAX_MESSAGE_TYPES
from bench.errors import BadInputError
from bench.trial.execution_record import is_background, kinds_of
from bench.trial.scenario import find_algorithm, is_program

if TYPE_CHECKING:
    from bench.trial.external.node import ProgramNode


class Codec(NamedTuple):
    """The message kinds of an algorithm, with their numbers and decoders."""

    kinds: list[type[Message]]
    kind_of: dict[type[Message], int]  # their numbers
    decoders: Sequence[Callable[[bytes], Message]]
    detector_kinds: frozenset[int]  # kinds that are not election traffic
    segment_kinds: frozenset[int]  # those of them that are in no count


def check_message_types(algorithm: str) -> None:
    """Raise BadInputError if real nodes have too few counters for an algorithm."""
    types = len(find_algorithm(algorithm).messages)
    if types > MAX_MESSAGE_TYPES:
        room = f"real processes allow at most {MAX_MESSAGE_TYPES}, so use -e simulate"
        raise BadInputError(f"{algorithm} has {types} message types; {room}")


@cache
def get_codec(algorithm: str) -> Codec:
    """Return the cached codec of an algorithm.

    It is built before the forks. Building it in each node took as long as the fork, and an eighth
    of the node's private memory.
    """
    node_class = find_algorithm(algorithm)
    if is_program(algorithm):
        cast("type[ProgramNode]", node_class).program.remembers = False
    kinds = kinds_of(node_class)
    return Codec(
        kinds,
        kind_of={kind: number for number, kind in enumerate(kinds)},
        decoders=[msgspec.msgpack.Decoder(kind).decode for kind in kinds],
        detector_kinds=frozenset(it for it, kind in enumerate(kinds) if is_background(kind)),
        segment_kinds=frozenset(it for it, kind in enumerate(kinds) if issubclass(kind, Segment)),
    )
