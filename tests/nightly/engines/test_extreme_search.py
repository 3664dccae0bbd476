"""The search for worst cases: at every size up to 32, against all arrangements, and over link delays."""

from itertools import permutations

import pytest
from msgspec.structs import replace

from algorithms import ALGORITHMS
from bench.engines.extremes.search import count_messages
from bench.engines.extremes.searched_ids import arrange_ids
from tests.integration.engines import test_extreme_search as sample
from tests.integration.engines.test_extreme_search import TIGHT, make_scenario, search


@pytest.mark.parametrize("sizes", [range(2, 32)])
@pytest.mark.parametrize("algorithm", TIGHT)
def test_the_patterns_alone_reach_a_tight_worst_case(algorithm, sizes, monkeypatch):
    sample.test_the_patterns_alone_reach_a_tight_worst_case(algorithm, sizes, monkeypatch)


def test_no_arrangement_of_five_nodes_beats_what_is_found():
    scenario = make_scenario("hirschberg_sinclair", 5)
    counts = {ids: count_messages(replace(scenario, ids=ids)).messages for ids in permutations(scenario.ids)}
    assert counts[arrange_ids("worst", "hirschberg_sinclair", 5, 1)] == max(counts.values())
    assert search("hirschberg_sinclair", 5, fewest=True).messages == min(counts.values())


def test_initiators_and_link_delays_are_searched():
    assert search("bully", 8, fewest=True, any_initiators=True).messages == 7
    theorem = ALGORITHMS["zookeeper_fle"].claims.all.worst.value(8, 8)
    assert search("zookeeper_fle", 8).messages < search("zookeeper_fle", 8, latencies=["1ms"]).messages == theorem
