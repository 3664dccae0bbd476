"""Endless executions: the parts of a graph through which they can go, beside those that SciPy finds."""

import random
from collections import Counter
from collections.abc import Iterator

import pytest
import scipy  # whose modules are loaded when a test needs them

from bench.verify.explorer.enumerate_moves import StateSpace
from bench.verify.explorer.fair_cycles import strongly_connected_components
from bench.verify.explorer.model.states import Move, SystemState
from bench.verify.explorer.search import UNDECIDED, explore
from bench.verify.first_walks import walk_first
from bench.verify.options import VerifyOptions, make_system
from bench.verify.replay_walk_shrink import find_by_random_walks, follow_schedule
from bench.verify.violation import Violation
from tests.helpers.nightly import parametrize


def test_parts_in_which_each_state_leads_to_all_others() -> None:
    chance = random.Random(5)
    for _ in range(200):
        size, links = chance.randint(1, 30), chance.randint(0, 60)
        pairs = [(chance.randrange(size), chance.randrange(size)) for _ in range(links)]
        graph = {(state,): [(None, (after,)) for before, after in pairs if before == state] for state in range(size)}
        sources, targets = zip(*pairs, strict=True) if pairs else ((), ())
        matrix = scipy.sparse.coo_array(([1] * links, (sources, targets)), shape=(size, size))
        _, labels = scipy.sparse.csgraph.connected_components(matrix, connection="strong")
        theirs = {frozenset(place for place in range(size) if labels[place] == label) for label in labels}
        assert {frozenset(state for (state,) in part) for part in strongly_connected_components(graph)} == theirs


def test_steps_are_found_once_to_judge_endless_executions(monkeypatch: pytest.MonkeyPatch) -> None:
    asked = Counter[SystemState]()
    steps = StateSpace.steps

    def count(system: StateSpace, state: SystemState) -> Iterator[tuple[Move, SystemState]]:
        asked[state] += 1
        return steps(system, state)

    monkeypatch.setattr(StateSpace, "steps", count)
    question = VerifyOptions(algorithms=("omega",), nodes=(2,))
    found = explore(make_system(question, "omega", (1, 2)), 10_000)
    assert not found.violation
    assert found.states == len(asked) == asked.total()


def test_a_search_finds_a_timer_that_is_always_restarted() -> None:
    algorithm = "tests.faulty_algorithms.timer_bugs:NeverReplaces"
    system = make_system(VerifyOptions(algorithms=(algorithm,), nodes=(3,)), algorithm, (1, 2, 3))
    assert explore(system, 10_000).violation == UNDECIDED


@parametrize(("name", "is_stuck"), [("Replaces", False)], nightly=[("NeverReplaces", True)])
def test_a_timer_that_is_always_restarted_need_not_fire(name: str, is_stuck: bool) -> None:
    algorithm = f"tests.faulty_algorithms.timer_bugs:{name}"
    options = VerifyOptions(algorithms=(algorithm,), nodes=(3,))
    system = make_system(options, algorithm, (1, 2, 3))
    found = explore(system, 10_000)
    assert found.violation == (UNDECIDED if is_stuck else None)
    replayed = follow_schedule(system, found.counterexample, forever=True)
    _, hunted = find_by_random_walks(system, 3, seed=1)
    walked = walk_first(options, algorithm, ["grid"], [(1, 2, 3)])
    assert [replayed.violates_liveness, hunted is not None, isinstance(walked, Violation)] == [is_stuck] * 3
