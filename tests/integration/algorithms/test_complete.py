"""Complete graphs over many seeds: captures within their bounds, groups that merge, elections that may fail."""

from math import log, sqrt
from random import Random

import pytest

from algorithms import ALGORITHMS
from bench.engines.simulate.run_trial import Simulate
from bench.regress.oracle.checked_simulation import relabel_ports
from bench.regress.oracle.theorem_check import check_trial
from bench.trial.faults.parser import parse_joined
from bench.trial.row import make_row
from tests.core.algorithms import test_complete as sample
from tests.core.algorithms.test_complete import kinds_of, scenario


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


@pytest.mark.parametrize(
    "fault", ["partition:halves,for=300ms", "partition:bridge,for=300ms", "pause:leader,for=300ms"]
)
def test_groups_part_and_merge_again(fault):
    sample.test_groups_part_and_merge_again(fault)
