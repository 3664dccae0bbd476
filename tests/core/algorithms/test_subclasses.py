"""What a subclass of an algorithm inherits, and which names it may use."""

import pytest

from algorithms.complete.bully import Bully
from algorithms.model import Node, number, per_node
from algorithms.parameter import declared_properties
from algorithms.quorum.raft import Raft
from bench.services import get_adapter
from bench.trial.resolve import parse_parameters


class Silent:
    def on_start(self) -> None:
        pass


@pytest.mark.parametrize(
    ("bases", "body", "inherits"),
    [
        ((Bully,), {}, True),
        ((Bully,), {"label": "Mine", "helper": Silent.on_start}, True),
        ((Bully,), {"answer_timeout": number(3, 2, "T")}, True),
        ((Bully,), {"answer_timeout": 3}, True),
        ((Bully,), {"answer_timeout": property(lambda self: 3)}, False),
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


class Charged(Raft):
    battery = per_node(100, "charge")


def derive(how: str, parent: type, **body: object) -> type:
    """Return a subclass that gets these attributes in one of the ways that Python has."""
    match how:
        case "mixin":
            return type("Mine", (type("Mine", (), body), parent), {})
        case "grandchild":
            return type("Grandchild", (type("Mine", (parent,), body),), {})
        case "second base":
            return type("Both", (type("Other", (parent,), {}), type("Mine", (parent,), body)), {})
    return type("Mine", (parent,), body)


WAYS = ["body", "mixin", "grandchild", "second base"]


@pytest.mark.parametrize("how", WAYS)
def test_a_plain_value_is_the_new_default(how: str) -> None:
    mine = derive(how, Charged, pre_vote=True, check_quorum="on", timeout=50, heartbeat=None, battery=20)
    changed = {"pre_vote": True, "check_quorum": True, "timeout": 50}
    assert parse_parameters(mine, {}) == parse_parameters(Raft, {}) | changed
    assert {name: getattr(mine, name) for name in changed} == changed
    assert parse_parameters(mine, {"pre_vote": "off"})["pre_vote"] is False
    assert mine.parameters["pre_vote"].variants == ("off", "on")
    assert (mine.battery, declared_properties(mine)) == (20, {"battery": per_node(20, "charge")})
    assert (Charged.timeout, Charged.battery) == (5, 100)


@pytest.mark.parametrize("how", WAYS)
@pytest.mark.parametrize(
    ("name", "value"),
    [("timeout", 0.5), ("timeout", "long"), ("timeout", None), ("pre_vote", 2), ("behind", 1.5), ("battery", "full")],
)
def test_a_plain_value_is_checked_like_any_other(how: str, name: str, value: object) -> None:
    with pytest.raises(TypeError, match=f"Mine.{name} cannot be {value!r}; it accepts "):
        derive(how, Charged, **{name: value})


def test_a_mixin_may_declare_a_parameter() -> None:
    mine = derive("mixin", Raft, retries=number(3, 1, "how often"))
    assert (mine.retries, parse_parameters(mine, {"retries": "4"})["retries"]) == (3, 4)
    with pytest.raises(TypeError, match=r"Mine\.ports cannot be a parameter"):
        derive("mixin", Raft, ports=number(3, 1, "how many"))


def test_a_plain_value_is_the_new_default_of_an_adapter_too() -> None:
    mine = derive("body", get_adapter("etcd-election"), ttl=7)
    assert parse_parameters(mine, {})["ttl"] == 7


def test_a_duration_as_a_plain_value_points_to_param() -> None:
    with pytest.raises(TypeError, match=r"a number >= 1; only --param takes a duration such as 150ms$"):
        derive("mixin", Raft, timeout="150ms")
    with pytest.raises(TypeError, match=r"off or on$"):
        derive("mixin", Raft, pre_vote="150ms")
