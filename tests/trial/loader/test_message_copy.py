"""A message arrives as it was sent, in its declared types, or it is refused."""

import math
from typing import Any

import msgspec
import pytest

from algorithms.model import Message
from bench.trial.loader.message_copy import make_copier


def send(declared: Any, value: Any) -> Any:
    kind: Any = msgspec.defstruct("Bid", [("ballot", declared)], bases=(Message,), frozen=True)
    return make_copier(kind)(kind(value)).ballot


@pytest.mark.parametrize(("declared", "value"), [(tuple, (1, (2, 3))), (Any, {1}), (dict, {1: (2,)}), (list, [(1,)])])
def test_a_value_that_would_change_is_refused(declared: Any, value: Any) -> None:
    with pytest.raises(TypeError, match=r"Bid\.ballot cannot be sent: .* would arrive as .*; declare"):
        send(declared, value)


def test_declared_types_arrive() -> None:
    assert send(tuple[int, tuple[int, int]], (1, (2, 3))) == (1, (2, 3))
    assert send(tuple, [1, [2]]) == (1, [2])
    assert math.isnan(send(float, math.nan))
