"""The gate's worst cases include equal links on which messages arrive in the order of their sending."""

from bench.engines.extremes.search import Election
from bench.regress.exact_cases import WorstFound
from bench.regress.stored_cases import read_cases
from bench.regress.worst_cases import WorstCaseJob, check_worst_case, name_case

# As 0.11.0 found and stored it
STORED = WorstFound(266, Election(tuple(range(1, 9)), latency="1ms"))


def test_the_search_finds_the_cubic_election_of_zookeeper():
    measured = check_worst_case(WorstCaseJob("zookeeper_fle", {}, search=True), "all", 8)
    assert measured.worst.messages >= STORED.messages


def test_a_worst_case_of_an_older_baseline_repeats():
    cases = read_cases("zookeeper_fle", "zookeeper_fle", {"zookeeper_fle" + name_case("all", 8): STORED})
    measured = check_worst_case(WorstCaseJob("zookeeper_fle", cases.worst, search=False), "all", 8)
    assert (measured.repeated, measured.differs_by_chance) == (STORED.messages, False)
