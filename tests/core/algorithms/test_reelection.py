"""Reelection, event by event: a node never follows a leader it suspects, and a leader notifies every node that is back."""

from algorithms.model import Message, Node, Save, Send
from algorithms.reelection import Newer, Reelection, Saved
from algorithms.ring.chang_roberts import Election
from bench.engines.base.node_factory import node_maker
from bench.trial.scenario import Scenario


def make(position: int, suspected: tuple[int, ...] = (), ids: tuple[int, ...] = (1, 2, 3)) -> Node:
    """A node that runs Chang-Roberts again and again, as `suspected` are down."""
    node = node_maker(Scenario(algorithm="chang_roberts", ids=ids, seed=1, delta=1, horizon=1))(position, 0)
    assert isinstance(node, Reelection)
    node.suspected = frozenset(suspected)
    return node


def sends(node: Node) -> list[tuple[int, Message]]:
    """Target and message of all that the node sent since the last call."""
    sent = [(node.links[effect.port][0], effect.msg) for effect in node.effects if isinstance(effect, Send)]
    node.effects.clear()
    return sent


def test_a_node_does_not_follow_a_leader_that_it_suspects() -> None:
    """Node 2 was down when 0 was elected; when it hears of that, 0 is dead."""
    node = make(2, suspected=(0,))
    node.deliver(0, ~0, (2, (2,)), Newer(1))
    assert (node.key, node.leader) == ((3, (0,)), None)
    assert Save(Saved(3)) in node.effects


def test_a_node_that_is_excluded_and_suspects_another_opens_the_next_election() -> None:
    """It would wait for ever for the leader of an election whose nodes are all dead."""
    node = make(2, suspected=(0, 1))
    node.deliver(0, ~0, (2, (2,)), Newer(0))
    assert (node.key, node.leader) == ((3, (0, 1)), 3)


def test_a_leader_that_hears_of_its_election_from_another_notifies_those_that_are_back() -> None:
    node = make(1)
    node.deliver(0, ~0, (2, (2,)), Newer(2))
    assert node.leader == 2
    assert sends(node) == [(2, Newer(2))]


def test_a_node_that_crashed_since_it_was_notified_is_notified_again() -> None:
    node = make(1)
    node.deliver(0, ~0, (2, ()), Newer(0))
    for _ in range(2):
        assert not node.deliver(0, 1, (1, ()), Election(1))
        assert sends(node) == [(0, Newer(0))]
