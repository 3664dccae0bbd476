"""A node that waits for what the suite withholds is not blamed, and any other failure still is."""

import pytest
from election_bench import ElectionBenchWarning

from bench.engines.simulate.run_trial import Simulate
from bench.oracle.checked_simulation import CheckedSimulator
from bench.regress.exact_checks import check_case
from bench.regress.gate import compare_case
from bench.regress.stored_cases import read_cases
from bench.trial.execution_record import StopReason
from bench.trial.measure_row import make_row
from bench.trial.undeclared_knowledge import list_timing_hints
from bench.verify.conformance.fault_checks import check_lone
from bench.verify.conformance.schedule_checks import check_agreement
from tests import ROOT
from tests.helpers.commands import bench
from tests.helpers.histories import MS, History, make_scenario

FILE = ROOT / "tests/user_algorithms/halting.py"
STOLLER = f"{ROOT}/tests/literature/stoller.py:Stoller"
ASYNCHRONOUS = f"{FILE}:Asynchronous"
BEATING = f"{FILE}:Beating"


def simulate(algorithm, fault="none", **more):
    scenario = make_scenario(algorithm, 4, fault, **more)
    row, _ = make_row(Simulate().run(scenario), scenario, "", 0, 0, "simulate")
    return row


def judge(row):
    return row.withheld, row.within_model, row.is_broken


def test_a_dead_node_that_was_never_reported():
    assert judge(simulate(STOLLER, dead=(1,))) == ("dead node", False, False)


def test_a_crash_without_a_rerun():
    assert judge(simulate(BEATING, "leader-crash")) == ("rerun", False, False)


def test_a_trial_that_elects_keeps_its_count():
    row = simulate("bully", dead=(3,))
    assert (row.is_elected, *judge(row)) == (True, "", True, False)
    assert judge(simulate(BEATING, "crash:f1")) == ("", True, False)


@pytest.mark.parametrize("algorithm", [ASYNCHRONOUS, "paxos", "raft", "ring"])
def test_an_algorithm_that_knows_of_the_dead_node_or_has_heartbeats_is_still_blamed(algorithm):
    assert judge(History(algorithm, 5, dead=(1,)).row()) == ("", True, True)


def test_a_violation_still_fails():
    history = History("bully", dead=(2,))
    history.elect(1, leader=0, voters=[0])
    history.follow(2, leader=1, nodes=[1])
    assert judge(history.row()) == ("", True, True)


@pytest.mark.parametrize(
    ("initiators", "crashes", "withheld"), [("one", 2, "suspicion"), ("one", 1, ""), ("all", 2, "")]
)
def test_initiators_excuse_a_failure_only_after_a_second_fault(initiators, crashes, withheld):
    history = History("paxos", 5, "crash:leader+crash:f1", initiators=initiators)
    history.elect(1, leader=0, voters=range(5))
    for position in range(crashes):
        history.inject(10 + position, "crash", position, name="crash:leader")
    assert judge(history.row()) == (withheld, not withheld, not withheld)


HEARTBEAT = "heartbeat:period=50ms,timeout=250ms,probe=all"
TIGHT = "heartbeat:period=50ms,timeout=51ms,probe=all"


@pytest.mark.parametrize("algorithm", ["chang_roberts", "bully"])
@pytest.mark.parametrize(
    ("fault", "detector"),
    [
        ("slow:node=0,factor=3000", HEARTBEAT),
        ("slow:node=0,factor=1000000", HEARTBEAT),
        ("delay:uniform:1ms:45ms", TIGHT),
    ],
)
def test_a_detector_that_keeps_suspecting_live_nodes_is_the_reason(algorithm, fault, detector):
    row = simulate(algorithm, fault, detector=detector, delta=0.05, horizon=5)
    assert (row.stop, *judge(row)) == ("horizon", "accurate detector", False, False)


@pytest.mark.parametrize(
    ("suspected", "crashed", "elections", "is_excused"),
    [(9000, 10, 20, True), (4000, 10, 20, False), (9000, 8700, 20, False), (9000, 10, 2, False)],
    ids=["ongoing", "ceased", "right after a fault", "no restarts"],
)
def test_only_ongoing_false_suspicions_excuse_an_endless_election(suspected, crashed, elections, is_excused):
    history = History("chang_roberts", 5, "crash:f1", detector=HEARTBEAT)
    for epoch in range(elections):
        history.monitor.enter(MS, 0, epoch)
    history.inject(crashed, "crash", 1)
    row = history.row(10_000, stop=StopReason.HORIZON, false_suspicions=30, last_false_suspicion=suspected * MS)
    assert judge(row) == (("accurate detector", False, False) if is_excused else ("", True, True))


def test_run_says_why_and_passes(tmp_path):
    words = ("-a", STOLLER, "-n", "4", "--dead", "1", "-f", "none", "-t", "1", "-e", "simulate", "--no-report")
    done = bench("run", "--profile", "pipes", *words, "-o", "run", cwd=tmp_path)
    assert "outside the model, because the failure detector never reported the nodes of --dead" in done.stderr


@pytest.mark.parametrize(("before", "status"), [(None, "left out"), (3, "broken")])
def test_the_gate_leaves_out_an_exact_case_unless_the_baseline_has_it(before, status):
    name = f"{FILE}:Counted"
    measured = check_case(" strongest-dead n=3", make_scenario(name, 3, dead=(2,)))
    known = {} if before is None else {"label strongest-dead n=3": before}
    assert compare_case(measured, read_cases(name, "label", known)).status == status


@pytest.mark.parametrize("check", [check_lone, check_agreement])
def test_conformance_says_what_it_does_not_check(check):
    with pytest.warns(ElectionBenchWarning, match="some trials are not checked.*--dead"):
        check(STOLLER, CheckedSimulator())


def test_a_violation_after_a_false_suspicion_names_the_way_out(tmp_path):
    words = ("-a", ASYNCHRONOUS, "-n", "4", "-f", "false-suspicion", "-t", "1", "-e", "simulate", "--no-report")
    done = bench("run", "--profile", "pipes", *words, "-o", "run", cwd=tmp_path, code=1)
    assert 'declares timing="synchronous"' in done.stderr
    assert list_timing_hints(ASYNCHRONOUS, 0) == list_timing_hints(STOLLER, 1) == []
