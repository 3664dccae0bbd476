"""Complete graphs: the cost of captures and merges, and how an implicit election is judged."""

from math import log, sqrt
from random import Random
from statistics import fmean, stdev

import pytest

from algorithms import ALGORITHMS
from bench.engines.simulate.run_trial import Simulate
from bench.oracle.checked_simulation import relabel_ports
from bench.oracle.theorem_check import check_trial
from bench.trial.faults.parser import parse_joined
from bench.trial.measure_row import make_row
from tests.helpers.complete_graphs import kinds_of, scenario


@pytest.mark.parametrize(
    "fault", ["false-suspicion", "partition:halves,for=300ms", "partition:bridge,for=300ms", "pause:leader,for=300ms"]
)
def test_groups_part_and_merge_again(fault: str) -> None:
    """Each side has its own leader, no group has two, and in the end there is one group."""
    overlap = 0.0
    for seed in range(10):
        ids = tuple(Random(seed).sample(range(1, 7), 6))
        plan = scenario(
            "invitation", ids, seed=seed, faults=parse_joined(fault), detector="heartbeat:period=1ms,timeout=5ms"
        )
        row, _ = make_row(Simulate().run(plan), plan, "", 0, 0, "")
        assert (row.verdict, row.violations, row.unaccounted) == ("elected", 0, 0)
        overlap += row.overlap_s
    assert overlap > 0


def test_captures_stay_within_their_bounds() -> None:
    most = 0.0
    for n in (2, 3, 5, 8, 13, 21, 40, 69):
        bound = ALGORITHMS["afek_gafni"].claims.all.worst.value
        assert bound is not None
        for seed in range(30):
            ids = tuple(Random(seed).sample(range(1, n + 1), n))
            starts = ("all", "one", "random:3")[seed % 3]
            latency = ("", "lognormal:2ms:2", "1ms")[seed // 3 % 3]
            plan = scenario("afek_gafni", ids, seed=seed, initiators=starts, latency=latency)
            checked = check_trial(Simulate(), plan)
            assert checked.wrong == [], plan
            row, _ = make_row(relabel_ports(plan).run(), plan, "", 0, 0, "")
            assert (row.verdict, row.violations) == ("elected", 0)
            assert max(row.messages, checked.row.messages) <= bound(n, n)
            most = max(most, row.messages / bound(n, n))
    assert most > 0.4  # so the bound is not trivial


def test_nobody_may_be_elected_and_that_is_no_error() -> None:
    """With two nodes there is no candidate with probability (1 - p)^2, and sometimes both draw the same of 16 ranks."""
    verdicts = []
    for seed in range(600):
        row, kinds = kinds_of(scenario("sublinear", (1, 2), seed=seed))[::-1]
        verdicts.append(row.verdict)
        assert (row.within_model, row.is_broken, row.violations) == (row.verdict == "elected", False, 0)
        candidates = kinds["Rank"]
        assert row.verdict == "elected" if candidates == 1 else candidates == 2 or row.verdict == "no_leader"
    chance = log(2)
    nobody = (1 - chance) ** 2 + chance**2 / 16
    assert set(verdicts) == {"elected", "no_leader"}
    assert abs(verdicts.count("no_leader") / 600 - nobody) <= 4 * sqrt(nobody * (1 - nobody) / 600)


def test_all_elect_anew_when_anybody_is_gone() -> None:
    seen = set()
    for seed in range(40):
        for fault in ("leader-crash", "crash:random=1"):
            row, _ = kinds_of(scenario("sublinear", tuple(range(1, 9)), seed=seed, faults=parse_joined(fault)))[::-1]
            assert (row.verdict == "elected") == row.within_model
            assert row.violations == 0
            seen.add((row.verdict, row.epochs))
    assert ("elected", 1) in seen


@pytest.mark.nightly
@pytest.mark.parametrize(("n", "mean"), [(256, 1686), (1024, 4686), (4096, 12310)])
def test_the_mean_of_sublinear(n: int, mean: int) -> None:
    """2nps messages on average; in each trial exactly 2s for each candidate, and the leader won at all its referees."""
    claimed = ALGORITHMS["sublinear"].claims.all.mean.value
    assert claimed is not None
    assert claimed(n, n) == pytest.approx(mean, abs=0.5)
    totals = []
    for seed in range(40 if n < 1000 else 16):
        checked = check_trial(Simulate(), scenario("sublinear", tuple(range(1, n + 1)), seed=seed))
        assert checked.wrong == [], seed
        assert (checked.row.verdict, checked.row.causal_depth, checked.row.announcements) == ("elected", 2, 0)
        totals.append(checked.row.messages)
    assert abs(fmean(totals) - mean) <= 4 * stdev(totals) / sqrt(len(totals)) + 0.5


@pytest.mark.nightly
def test_sixty_five_thousand_nodes() -> None:
    n = 65_536
    checked = check_trial(Simulate(), scenario("sublinear", tuple(range(1, n + 1))))
    assert (checked.wrong, checked.row.verdict) == ([], "elected")
    assert checked.row.messages < 2 * n
