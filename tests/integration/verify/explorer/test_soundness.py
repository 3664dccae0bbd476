"""The explorer and a plain search give the same verdict on random small algorithms, with crashes, draws and timers."""

import random
from collections import Counter

import pytest

from bench.trial.scenario import find_algorithm
from bench.verify.explorer.search import explore
from bench.verify.options import VerifyOptions, make_system
from tests.tools.fuzz_engines.judges import Case, make_plain
from tests.tools.fuzz_engines.plain import TooLarge

FEW = 12  # algorithms

MANY, LARGER = 600, 50  # algorithms: in all, and then with three nodes and a crash
WORLDS = 20_000  # after which a plain search of these is given up, after ten seconds or so


def judge_plainly(algorithm: str, n: int, crashes: int, most: int) -> str | None:
    """What a plain search finds; None if there are more than `most` worlds."""
    try:
        return make_plain(Case(algorithm, n, crashes), tuple(range(1, n + 1))).search(most).fault
    except TooLarge:
        return None


def compare(seeds: range) -> list[str | None]:
    """Compare both searches; returns the verdicts."""
    verdicts = []
    for seed in seeds:
        rng = random.Random(seed)
        algorithm, crashes, n = (
            f"tests.integration.verify.explorer.random_algorithms:A{seed}",
            int(rng.random() < 0.6),
            2,
        )
        if find_algorithm(algorithm).model.timing == "asynchronous" and not crashes and rng.random() < 0.5:
            n = 3  # with a crash or a clock the plain search would take minutes
        question = VerifyOptions(algorithms=(algorithm,), nodes=(n,), crashes=crashes)
        found = explore(make_system(question, algorithm, tuple(range(1, n + 1))), 1_000_000)
        plain = judge_plainly(algorithm, n, crashes, 1_000_000)
        assert plain is not None
        assert bool(found.violation) == bool(plain), (algorithm, n, crashes, found.violation, plain)
        verdicts.append(found.violation)
    return verdicts


def test_the_explorer_and_a_plain_search_agree() -> None:
    verdicts = compare(range(FEW))
    assert 0.25 * FEW < verdicts.count(None) < 0.75 * FEW


@pytest.mark.nightly
def test_the_explorer_and_a_plain_search_agree_on_many() -> None:
    compare(range(FEW, MANY))


@pytest.mark.nightly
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
