"""The explorer on larger systems: it exhausts the catalogue, and its reductions miss nothing.

The table of verdicts has further searches of three nodes.
"""

from pathlib import Path
from typing import Any

import pytest

from algorithms.model import Message
from algorithms.quorum.raft import Raft
from bench.verify.explorer.enumerate_moves import StateSpace
from bench.verify.explorer.model.canonical_form import freeze
from bench.verify.explorer.model.states import Move, SystemState
from bench.verify.explorer.search import NONTERMINATION, search
from tests.helpers.state_spaces import LIMIT, make
from tests.integration.verify.explorer import test_search as sample
from tests.integration.verify.explorer.test_search import find_locals

# algorithm, n, crashes, ids
EXHAUSTED = (
    ("bully", 3, 2, "all"),
    ("bully", 4, 0, "all"),  # with a crash it takes more than 15 minutes and 3 GB
    ("randomized", 3, 2, "all"),
    ("invitation", 3, 1, "all"),
    ("ring", 3, 1, "all"),
    ("ring", 3, 2, "all"),
    ("chang_roberts", 4, 1, "descending"),
    ("lelann", 4, 1, "ascending"),
    ("peterson", 4, 1, "all"),
)
# algorithm, n, crashes, recoveries
RECOVERED = (
    ("invitation", 2, 1, 1),
    ("bully", 3, 1, 1),
    ("bully", 3, 2, 1),
    ("randomized", 3, 1, 1),
)
# algorithm, n, crashes, recoveries, losses, last election if timers are late
LOST = (
    ("raft", 3, 1, 1, 1, 0),
    ("raft", 3, 1, 0, 1, 1),
    ("viewstamped", 3, 0, 0, 2, 0),
    ("viewstamped", 3, 0, 0, 3, 0),
    ("viewstamped", 3, 1, 0, 1, 0),
    ("viewstamped", 3, 0, 0, 0, 1),
    ("paxos", 3, 0, 0, 1, 0),
    ("zookeeper_fle", 3, 0, 0, 1, 0),
)
# algorithm, ids, crashes, parameters
REDUCED = (
    ("ring", (2, 3, 1), 2, {}),
    ("ring", (3, 1, 4, 2), 0, {}),
    ("ring", (1, 2), 2, {"recoveries": 1}),
    ("lamport", (1, 2, 3), 1, {}),
    ("lamport", (1, 2, 3), 2, {}),
    ("lamport", (1, 2, 3), 1, {"mode": "collect"}),
    ("lamport", (1, 2, 3), 1, {"clock": "random:2"}),
    ("lelann", (2, 3, 1), 2, {}),
    ("peterson", (3, 1, 4, 2), 1, {}),
    ("chang_roberts", (3, 1, 2), 2, {}),
    ("chang_roberts", (3, 1, 2), 2, {"variant": "relay"}),
    ("chang_roberts", (3, 1, 4, 2), 1, {}),
    ("chang_roberts", (3, 1, 4, 2), 1, {"variant": "relay"}),
    ("viewstamped", (1, 2, 3), 1, {}),
    ("zookeeper_fle", (1, 2, 3), 1, {}),
    ("zookeeper_fle", (1, 2, 3), 0, {"losses": 1}),
    ("randomized", (1, 2, 3), 1, {}),
    ("randomized", (1, 2, 3), 2, {}),
    ("randomized", (1, 2, 3), 1, {"range": "2"}),
    ("randomized", (1, 2, 3), 2, {"redraw": "all"}),
)


@pytest.mark.parametrize(("algorithm", "n", "crashes", "ids"), EXHAUSTED)
def test_every_interleaving_elects_one_leader(algorithm: str, n: int, crashes: int, ids: str) -> None:
    sample.exhaust(algorithm, n, crashes, ids)


@pytest.mark.parametrize(("algorithm", "n", "crashes", "recoveries"), RECOVERED)
def test_a_node_that_comes_back_disturbs_no_election(algorithm: str, n: int, crashes: int, recoveries: int) -> None:
    sample.exhaust(algorithm, n, crashes, "all", recoveries)


@pytest.mark.parametrize(("algorithm", "n", "crashes", "recoveries", "losses", "epochs"), LOST)
def test_lost_messages_are_made_up_for(
    algorithm: str, n: int, crashes: int, recoveries: int, losses: int, epochs: int
) -> None:
    sample.exhaust(algorithm, n, crashes, "all", recoveries, epochs, losses)


@pytest.mark.parametrize("initiators", ["all", "one", "0,1"])
@pytest.mark.parametrize(("algorithm", "ids", "crashes", "parameters"), REDUCED)
def test_the_reduction_misses_nothing(
    algorithm: str, ids: tuple[int, ...], crashes: int, parameters: dict[str, Any], initiators: str
) -> None:
    sample.test_the_reduction_misses_nothing(algorithm, ids, crashes, parameters, initiators)


@pytest.mark.parametrize(("algorithm", "ids", "crashes", "parameters"), sample.REDUCED)
def test_the_reduction_misses_nothing_with_two_initiators(
    algorithm: str, ids: tuple[int, ...], crashes: int, parameters: dict[str, Any]
) -> None:
    sample.test_the_reduction_misses_nothing(algorithm, ids, crashes, parameters, "0,1")


@pytest.mark.parametrize(
    ("algorithm", "ids", "initiators"),
    [("lamport", (1, 2, 3, 4), "one"), ("chang_roberts", (1, 2, 3, 4, 5), "all"), ("ring", (1, 2, 3, 4), "all")],
)
def test_the_reduction_misses_nothing_in_larger_systems(algorithm: str, ids: tuple[int, ...], initiators: str) -> None:
    sample.test_the_reduction_misses_nothing(algorithm, ids, 1, {}, initiators)


def count_pairs(system: StateSpace) -> int:
    """How many pairs of a state and an event were met."""
    return sum(len(it.outcomes) for it in system.nodes.locals[1:]) + sum(map(len, system.nodes.returns.values()))


def name_of(system: StateSpace, move: Move) -> tuple[object, ...]:
    """A step, named by its meaning in any system."""
    return move.position, None if move.event < 0 else system.nodes.events.by_number[move.event], move.link, move.kept


@pytest.mark.parametrize(
    ("algorithm", "ids", "crashes", "initiators"),
    [
        ("lamport", (1, 2, 3), 1, "all"),
        ("lamport", (1, 2, 3), 2, "all"),
        ("randomized", (1, 2, 3), 1, "all"),
        ("randomized", (1, 2, 3), 2, "all"),
        ("chang_roberts", (3, 1, 4, 2), 1, "all"),
        ("chang_roberts", (3, 1, 4, 2), 2, "one"),
        ("ring", (2, 3, 1, 4), 2, "one"),
        ("lamport", (1, 2, 3, 4), 1, "one"),
    ],
)
def test_normal_forms_do_all_that_the_states_do(
    algorithm: str, ids: tuple[int, ...], crashes: int, initiators: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Step by step, a normal form allows the same as its state: impossible events change nothing."""
    small, whole = make(algorithm, ids, crashes, initiators), make(algorithm, ids, crashes, initiators)
    monkeypatch.setattr(small, "find_persistent", lambda state, live: [])
    found, whole.transitions.reduce = search(small, LIMIT), False
    pairs = count_pairs(small)

    def places(system: StateSpace, state: SystemState) -> list[object]:
        return [freeze(system.nodes.locals[number].node) if number else None for number in find_locals(system, state)]

    todo = [(whole.initial, small.initial)]
    related = set(todo)
    while todo:
        state, form = todo.pop()
        offered = {name_of(small, move): move for move in small.moves(form)}
        for move in whole.moves(state):
            same = offered.get(name_of(whole, move))
            assert same or (move.event >= 0 and move.kept < 0)
            after = whole.transitions.step(state, move), small.transitions.step(form, same) if same else form
            if after not in related:
                assert places(whole, after[0]) == places(small, after[1])
                related.add(after)
                todo.append(after)
    assert count_pairs(small) == pairs
    assert len({form for _, form in related}) == found.states


def test_an_algorithm_that_chatters_forever_is_caught() -> None:
    sample.test_a_planted_fault_is_caught_by_a_shortest_execution("Chatters", NONTERMINATION, 0)


def forget_vote(self: Raft, record: Message | None) -> None:
    self.wait()


def test_a_server_that_forgets_its_vote_is_caught(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    says = "node 2 elects 3, but 1 is already elected"
    schedule = "0! 1! 2! 0@election 1<0 0<1/0 0+ 2@election 0<2 2<0:2"
    sample.test_who_forgets_what_it_saved_is_caught(Raft, forget_vote, 1, says, schedule, monkeypatch, tmp_path)
