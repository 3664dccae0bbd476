"""The rows behind the pages on real systems: each piece of advice has trials, and new trials join stored ones."""

import re
from collections import Counter

from bench.tools.docs.system_pages import write
from bench.tools.studies.systems import MIN_TRIALS, merge_rows
from bench.trial.row import SystemTrial
from tests.helpers.fake_system_runs import systems


def test_each_piece_of_advice_has_trials() -> None:
    assert not re.search("—|nan|of 0|not tested", write("edges") + write("choices"))


def test_a_complete_cell_of_the_real_system_joins_the_stored_one() -> None:
    def cell(name: str, time: float, reps: int, fault: str = "leader-crash", version: str = "1") -> list[SystemTrial]:
        return systems((name, fault, time, 0, 0, 1.0), reps=reps, version=version)

    fake = "a stand-in"
    old = [*cell("etcd", 1, 20), *cell("nats", 1, 20), *cell("lease", 1, 5, "none", fake), *cell("other", 1, 5)]
    new = [*cell("etcd", 2, 5), *cell("nats", 2, 4), *cell("lease", 2, 5), *cell("other", 2, 5, version=fake)]
    merged = Counter((row.algorithm, int(row.leaderless_s)) for row in merge_rows(old, new, MIN_TRIALS))
    assert merged == {("etcd", 1): 20, ("etcd", 2): 5, ("nats", 1): 20, ("lease", 2): 5, ("other", 1): 5}


def test_a_longer_fault_replaces_only_trials_that_found_nothing() -> None:
    short = ("etcd-lease", "service-split:for=2s", 0, 0, 0, 1.0)
    old = [*systems(short), *systems(short, reps=1, overlap_s=0.3)]
    new = systems(("etcd-lease", "service-split:for=10s", 0, 0, 0, 1.0), reps=5)
    assert [row.overlap_s for row in merge_rows(old, new, MIN_TRIALS)] == [0.3, 0, 0, 0, 0, 0]
    assert len(merge_rows(new, new, MIN_TRIALS)) == 10, "a rerun must not replace trials without a successor"
