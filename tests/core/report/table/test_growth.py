"""A class of growth is named only if other trials would give the same one."""

from collections import Counter

import election_bench as eb
import pandas as pd
import pytest

from bench.regress.election_table import fit
from bench.regress.growth import fit_growth
from bench.regress.sampled.samples import CountSample, Mean
from bench.report.data.conditions import Conditions
from bench.report.data.grouping import Variant
from bench.report.table.growth import describe_growth
from tests.helpers.gate_results import judge_count

RUNS = 40
LCR_MEANS = {5: 16, 8: 30, 16: 70, 32: 162}


@pytest.fixture(scope="module")
def pools(tmp_path_factory):
    found = {}
    for name, initiators in (("bully", "one"), ("chang_roberts", "all")):
        out = tmp_path_factory.mktemp(name) / "run"
        eb.run(
            profile="pipes",
            algorithms=name,
            nodes="5,8,16,32",
            faults="none",
            initiators=initiators,
            trials=60,
            engine="simulate",
            out=out,
        )
        found[name] = pd.read_csv(out / "trials.csv", usecols=["n", "messages"]).assign(dead="")
    return found


def count_labels(pool, trials):
    sizes = pool.groupby("n")
    runs = (sizes.sample(trials, replace=True, random_state=seed) for seed in range(RUNS))
    return Counter(describe_growth(Variant("mine.py:Mine"), Conditions("none"), run.reset_index()) for run in runs)


@pytest.mark.parametrize("trials", [1, 2, 3, 5, 9])
@pytest.mark.parametrize(("name", "right"), [("bully", "near n²"), ("chang_roberts", "near n log n")])
def test_resampled_runs_rarely_get_a_wrong_class(pools, name, right, trials):
    labels = count_labels(pools[name], trials)
    assert labels[right] + labels[""] >= 0.95 * RUNS, labels


def test_counts_that_vary_little_keep_their_class(pools):
    assert count_labels(pools["chang_roberts"], 9)["near n log n"] > RUNS / 2


@pytest.mark.parametrize(("noise", "expected"), [(0.1, "near n log n"), (1.0, "")])
def test_the_gate_has_the_same_rule(noise, expected):
    samples = {n: CountSample(50, {"Token": Mean(mean, noise * mean)}, same=0) for n, mean in LCR_MEANS.items()}
    assert fit(LCR_MEANS, samples) == expected


@pytest.mark.parametrize(("varies", "expected"), [(False, "near n log n"), (True, "")])
def test_single_elections_of_the_gate_have_a_class_only_if_their_counts_are_fixed(varies, expected):
    cases = [judge_count(f" one n={n}", it, algorithm="ring", when="x", varies=varies) for n, it in LCR_MEANS.items()]
    assert [growth.description for growth in fit_growth(cases)] == [expected]
