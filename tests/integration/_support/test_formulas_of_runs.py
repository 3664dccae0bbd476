"""The counts of a run give the formulas of the theorems."""

from algorithms import ALGORITHMS
from bench import api
from bench._support.formula_finder import find_formula
from tests.helpers.formula_counts import SIZES, counts_of
from tests.helpers.nightly import parametrize

UNSEEN_SIZES = (6, 7, 33, 100, 1000)


@parametrize(
    ("options", "names"),
    [({"ids": "worst"}, "chang_roberts,franklin,dolev_klawe_rodeh")],
    nightly=[
        ({}, "bully,ring,lamport,lelann,viewstamped"),
        ({"initiators": "one"}, "ring,lamport,hirschberg_sinclair,franklin,peterson,raft,paxos,afek_gafni,invitation"),
    ],
)
def test_the_counts_of_built_in_algorithms_give_their_theorems(tmp_path, options, names):
    run = api.run(
        profile="pipes",
        algorithms=names,
        nodes=SIZES,
        engine="simulate",
        faults="none",
        trials=1,
        out=tmp_path / "run",
        **options,
    )
    for name in names.split(","):
        trials = run.trials[run.trials["algorithm"] == name]
        found = find_formula(dict(zip(trials["n"], trials["messages"], strict=True)))
        theorem = getattr(ALGORITHMS[name].claims, options.get("initiators", "all")).worst
        assert found, name
        assert counts_of(found.text, UNSEEN_SIZES) == {n: theorem.value(n, n) for n in UNSEEN_SIZES}, name
