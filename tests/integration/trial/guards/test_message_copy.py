"""A message arrives as it was sent, in its declared types, or else a warning says so."""

import math
from typing import Any

import msgspec
import pytest

from algorithms.model import Message
from bench.errors import ElectionBenchWarning
from bench.trial.guards.message_copy import has_undeclared_parts, make_copier


def send(declared: Any, value: Any) -> Any:
    kind: Any = msgspec.defstruct("Bid", [("ballot", declared)], bases=(Message,), frozen=True)
    return make_copier(kind)(kind(value)).ballot


@pytest.mark.parametrize(("declared", "value"), [(tuple, (1, (2, 3))), (Any, {1}), (dict, {1: (2,)}), (list, [(1,)])])
def test_a_value_that_changes_arrives_as_a_list_with_one_warning(declared: Any, value: Any) -> None:
    kind: Any = msgspec.defstruct("Bid", [("ballot", declared)], bases=(Message,), frozen=True)
    copy = make_copier(kind)
    with pytest.warns(ElectionBenchWarning, match=r"Bid\.ballot: .* arrives as .*\[.*; to keep tuples") as said:
        arrived = [copy(kind(value)) for _ in range(3)]
    assert len(said) == 1
    assert arrived == [msgspec.msgpack.decode(msgspec.msgpack.encode(kind(value)), type=kind)] * 3
    assert has_undeclared_parts(kind)


def test_declared_types_arrive() -> None:
    assert send(tuple[int, tuple[int, int]], (1, (2, 3))) == (1, (2, 3))
    assert send(tuple, [1, [2]]) == (1, [2])
    assert math.isnan(send(float, math.nan))
