"""A deadlock of an algorithm with its own heartbeats ends its trial, and is called one."""

import pytest
from msgspec.structs import replace

from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.run_trial import Simulate
from bench.regress.sampled.message_attribution import CauseCountingSimulation
from bench.runs.run_warnings import describe_failure, explain_horizon
from bench.trial.faults.parser import parse_joined
from tests.helpers.deadlocks import DEADLOCKS, check_deadlock, check_last_heartbeat, run_row
from tests.helpers.traces import plan_trial

RESIGNS = "tests.faulty_algorithms.elector:ResignsWithoutTimer"
BOTH_RESIGN = "cut:leader,for=1s+crash:f1,at=600ms"


@pytest.fixture(scope="module", params=["simulate", "processes"])
def engine(request):
    if request.param == "simulate":
        yield Simulate()
    else:
        with LauncherClient([DEADLOCKS.algorithm]) as launcher:
            yield launcher


def test_a_deadlock_ends_the_trial(engine):
    check_deadlock(engine)


def test_a_heartbeat_in_flight_is_no_deadlock(engine):
    check_last_heartbeat(engine)


@pytest.mark.parametrize("fault", ["crash:leader/f1", "crash:all"])
def test_too_few_live_nodes_are_no_deadlock(engine, fault):
    row = run_row(engine, replace(DEADLOCKS, faults=parse_joined(fault), horizon=0.5))
    assert (row.stop, row.verdict) == ("horizon", "unknown")


def test_the_suite_does_not_break_a_deadlock_with_a_reminder():
    assert run_row(Simulate(), replace(DEADLOCKS, initiators="one")).verdict == "no_leader"


def test_a_pending_restart_ends_the_silence():
    assert run_row(Simulate(), plan_trial(RESIGNS, 3, f"{BOTH_RESIGN},for=2s", delta=0.01)).is_elected


def test_a_deadlock_is_named_and_counts_as_lasting_downtime():
    scenario = plan_trial(RESIGNS, 3, BOTH_RESIGN, delta=0.01)
    row = run_row(Simulate(), scenario)
    assert describe_failure(row).startswith("deadlock: ")
    assert "deadlock" in explain_horizon(row, scenario)
    assert (row.is_broken, row.serves_at_end, row.cut_outcome) == (True, False, "no leader")
    assert row.availability < 0.05


def test_the_gate_counts_a_deadlock_as_failed_and_keeps_it_out_of_the_means():
    counts, has_ended = CauseCountingSimulation(DEADLOCKS).observe()
    assert (counts["failed"], has_ended) == (1, False)
