"""What a subclass of an algorithm inherits, and which names it may use."""

import pytest

from algorithms.complete.bully import Bully
from algorithms.model import Node, number
from algorithms.quorum.raft import Raft


class Silent:
    def on_start(self) -> None:
        pass


@pytest.mark.parametrize(
    ("bases", "body", "inherits"),
    [
        ((Bully,), {}, True),
        ((Bully,), {"label": "Mine", "helper": Silent.on_start}, True),
        ((Bully,), {"answer_timeout": number(3, 2, "T")}, True),
        ((Bully,), {"on_start": Silent.on_start, "claims": Bully.claims}, True),
        ((Bully,), {"on_start": Silent.on_start}, False),
        ((Bully,), {"win": Silent.on_start}, False),
        ((Silent, Bully), {}, False),
    ],
)
def test_claims_are_inherited_only_with_the_code_that_they_describe(bases, body, inherits) -> None:
    child = type("Child", bases, body)
    for kind in (child, type("Grandchild", (child,), {})):
        assert kind.claims.claims_counts == inherits
        assert (kind.claims.leader is not None) == inherits


def test_a_changed_subclass_keeps_the_timing_of_heartbeats_but_not_their_count() -> None:
    pulse = type("Child", (Silent, Raft), {}).model.pulse
    assert Raft.model.pulse.claims_messages
    assert not pulse.claims_messages
    assert pulse.timeout is Raft.model.pulse.timeout


@pytest.mark.parametrize("name", ["deliver", "fire", "port_to"])
def test_a_helper_that_hides_a_method_of_the_engines_is_refused(name: str) -> None:
    with pytest.raises(TypeError, match=f"Mine.{name} hides a method that the engines call; call it my_{name}"):
        type("Mine", (Node,), {name: lambda self: None})
