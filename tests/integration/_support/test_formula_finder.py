"""Noise has no formula, and the counts of a run give the theorems."""

import random

import pytest

from algorithms import ALGORITHMS
from bench import api
from bench._support.formula_finder import find_class, find_formula
from tests.core._support.test_formula_finder import SIZES, counts_of

UNSEEN_SIZES = (6, 7, 33, 100, 1000)


@pytest.mark.parametrize("sizes", [(4, 8, 16), (3, 7, 15, 31), SIZES])
def test_random_counts_have_no_formula(sizes):
    rng = random.Random(1)
    for _ in range(100):
        counts = sorted(rng.randrange(1000) for _ in sizes)
        assert find_formula(dict(zip(sizes, counts, strict=True))) is None


@pytest.mark.parametrize(("text", "order"), [("5n", "n"), ("2n lg n + 2n", "n log n"), ("n² + n", "n²")])
def test_noisy_counts_have_no_formula_and_no_wrong_class(text, order):
    rng = random.Random(1)
    classes = []
    for _ in range(50):
        counts = {n: round(count * rng.uniform(0.9, 1.1)) for n, count in counts_of(text).items()}
        assert find_formula(counts) is None
        classes.append(find_class(counts))
    assert set(classes) <= {order, None}
    assert classes.count(order) > 25


@pytest.mark.parametrize(
    ("options", "names"),
    [
        ({}, "bully,ring,lamport,lelann,viewstamped"),
        ({"initiators": "one"}, "ring,lamport,hirschberg_sinclair,franklin,peterson,raft,paxos,afek_gafni,invitation"),
        ({"ids": "worst"}, "chang_roberts,franklin,dolev_klawe_rodeh"),
    ],
)
def test_the_counts_of_built_in_algorithms_give_their_theorems(tmp_path, options, names):
    run = api.run(
        algorithms=names, nodes=SIZES, engine="simulate", faults="none", trials=1, out=tmp_path / "run", **options
    )
    for name in names.split(","):
        trials = run.trials[run.trials["algorithm"] == name]
        found = find_formula(dict(zip(trials["n"], trials["messages"], strict=True)))
        theorem = getattr(ALGORITHMS[name].claims, options.get("initiators", "all")).worst
        assert found, name
        assert counts_of(found.text, UNSEEN_SIZES) == {n: theorem.value(n, n) for n in UNSEEN_SIZES}, name
