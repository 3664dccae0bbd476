"""The search reaches the worst cases of the theorems, which it never reads."""

from itertools import permutations

import pytest
from msgspec.structs import replace

from algorithms import ALGORITHMS
from algorithms.model import Claims, ascending
from bench.engines.extremes import search as extreme_search
from bench.engines.extremes.id_patterns import list_patterns, list_zigzags
from bench.engines.extremes.search import ExtremeSearch, count_messages
from bench.engines.extremes.searched_ids import arrange_ids
from bench.regress.worst_cases import LOCKSTEP
from bench.trial.scenario import Scenario
from tests.helpers.nightly import parametrize

TIGHT = [name for name, node_class in ALGORITHMS.items() if node_class.claims.worst_case]


def make_scenario(algorithm, n):
    return Scenario(algorithm=algorithm, ids=ascending(n), seed=1, delta=0.001, horizon=60)


def search(algorithm, n, **options):
    searching = ExtremeSearch(make_scenario(algorithm, n), **options)
    searching.run()
    return searching


def test_every_pattern_holds_each_id_once():
    for n in range(1, 70):
        assert {tuple(sorted(ids)) for ids in (*list_patterns(n), *list_zigzags(n))} == {ascending(n)}


@parametrize("sizes", [(13,)], nightly=[range(2, 33)])
@pytest.mark.parametrize("algorithm", TIGHT)
def test_the_patterns_alone_reach_a_tight_worst_case(algorithm, sizes, monkeypatch):
    theorem = ALGORITHMS[algorithm].claims.all.worst.value
    monkeypatch.setattr(ALGORITHMS[algorithm], "claims", Claims())
    for n in sizes:
        searching = ExtremeSearch(make_scenario(algorithm, n))
        searching.try_patterns()
        assert searching.messages == theorem(n, n)


def test_climbing_reaches_a_worst_case_that_no_pattern_gives():
    searching = ExtremeSearch(make_scenario("chang_roberts", 8))
    searching.score(searching.plain)
    assert searching.messages == 3 * 8 - 1
    searching.climb()
    assert searching.messages == 8 * 9 // 2 + 8


def test_a_search_is_repeatable_and_bounded_by_work(monkeypatch):
    monkeypatch.setattr(extreme_search, "MAX_WORK", 6000)
    first, second = (search("echo_extinction", 6) for _ in range(2))
    assert first.scores == second.scores
    assert sum(first.scores.values()) < 6000


@pytest.mark.nightly
def test_no_arrangement_of_five_nodes_beats_what_is_found():
    scenario = make_scenario("hirschberg_sinclair", 5)
    counts = {ids: count_messages(replace(scenario, ids=ids)).messages for ids in permutations(scenario.ids)}
    assert counts[arrange_ids("worst", "hirschberg_sinclair", 5, 1)] == max(counts.values())
    assert search("hirschberg_sinclair", 5, fewest=True).messages == min(counts.values())


@pytest.mark.nightly
def test_initiators_and_link_delays_are_searched():
    assert search("bully", 8, fewest=True, any_initiators=True).messages == 7
    theorem = ALGORITHMS["zookeeper_fle"].claims.all.worst.value(8, 8)
    assert search("zookeeper_fle", 8).messages < search("zookeeper_fle", 8, latencies=[LOCKSTEP]).messages == theorem
