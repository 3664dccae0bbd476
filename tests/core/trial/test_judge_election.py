"""A fault excuses only the violations that come after it."""

import pytest

from bench.engines.simulate.run_trial import Simulate
from bench.trial.execution_record import SetupTiming
from bench.trial.measure_row import make_row
from tests import ROOT
from tests.helpers.histories import MS, History, make_scenario

PAUSE = "pause:f1,for=1s"
HASTY = f"{ROOT}/tests/user_algorithms/hasty.py:Hasty"


@pytest.mark.parametrize(
    ("second_leader_ms", "setup", "is_bug"),
    [
        (5, SetupTiming(slowest_hop=MS), True),
        (5, SetupTiming(slowest_hop=MS + 1), False),
        (5, SetupTiming(false_suspicions=1), False),
        (15, SetupTiming(), False),
    ],
    ids=["before the pause", "late message", "false suspicion", "during the pause"],
)
def test_a_violation_is_judged_by_what_preceded_it(second_leader_ms, setup, is_bug):
    history = History("bully", fault=PAUSE)
    history.elect(1, leader=2, voters=[0, 2])
    history.follow(second_leader_ms, leader=1, nodes=[1])
    history.inject(10, "pause", 0)
    row = history.row(counted_from=10 * MS, setup=setup, max_hop=50 * MS, false_suspicions=2)
    assert (row.violations, row.within_model, row.is_broken) == (1, is_bug, is_bug)
    assert row.early_violations == (second_leader_ms < 10)


def test_two_leaders_count_while_a_late_fault_is_awaited():
    def run(fault):
        scenario = make_scenario("bully", 5, fault, detector="heartbeat")
        return make_row(Simulate().run(scenario), scenario, "", 0, 0, "simulate")[0]

    watched, waiting = run("loss:0.4+observe:for=1s"), run("loss:0.4+crash:f1,at=1s")
    assert waiting.overlap_s >= 0.9 * watched.overlap_s > 0.01


@pytest.mark.parametrize(("latency", "is_bug"), [("800us", True), ("1200us", False)])
@pytest.mark.parametrize("fault", ["none", PAUSE, "partition:leader-alone,for=1s", "leader-crash+loss:0.1"])
def test_a_wrong_first_election_is_a_bug_under_any_later_fault(fault, latency, is_bug):
    scenario = make_scenario(HASTY, 3, fault, latency=latency)
    row, _ = make_row(Simulate().run(scenario), scenario, "", 0, 0, "simulate")
    assert row.violations
    assert row.is_broken == is_bug
