"""The explorer and a plain search give the same verdict on hundreds of random algorithms."""

from collections import Counter

from bench.trial.scenario import find_algorithm
from bench.verify.explorer.search import explore
from bench.verify.options import VerifyOptions, make_system
from tests.integration.verify.explorer.test_soundness import FEW, compare, judge_plainly

MANY, LARGER = 600, 50  # algorithms: in all, and then with three nodes and a crash
WORLDS = 20_000  # after which a plain search of these is given up, after ten seconds or so


def test_the_explorer_and_a_plain_search_agree_on_many() -> None:
    compare(range(FEW, MANY))


def test_they_agree_on_three_nodes_of_which_one_may_crash() -> None:
    compared = Counter[bool]()
    for seed in range(MANY, MANY + LARGER):
        algorithm = f"tests.integration.verify.explorer.random_algorithms:A{seed}"
        if find_algorithm(algorithm).model.timing != "asynchronous":
            continue
        if (plain := judge_plainly(algorithm, 3, 1, WORLDS)) is not None:
            question = VerifyOptions(algorithms=(algorithm,), nodes=(3,), crashes=1)
            found = explore(make_system(question, algorithm, (1, 2, 3)), 1_000_000)
            assert bool(found.violation) == bool(plain), (algorithm, found.violation, plain)
            compared[bool(plain)] += 1
    assert min(compared[False], compared[True]) >= 3, compared
