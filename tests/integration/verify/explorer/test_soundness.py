"""The explorer and a plain search give the same verdict on random small algorithms, with crashes, draws and timers."""

import random

from bench.trial.scenario import find_algorithm
from bench.verify.explorer.search import explore
from bench.verify.options import VerifyOptions, make_system
from tests.tools.fuzz_engines.judges import Case, make_plain
from tests.tools.fuzz_engines.plain import TooLarge

FEW = 12  # algorithms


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
