"""With a fixed cost in place of the CPU time, real processes repeat the simulator seed by seed.

Every link has another delay, so few events are simultaneous. Those that are, such as a heartbeat and a
message from one sender, have no order in the model, and the engines may take them in different ones.
"""

from random import Random

import pytest

from algorithms import ALGORITHMS
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.run_trial import Simulate
from bench.trial.faults.catalogue import FAULTS
from tests.helpers.virtual_trials import STEP_NS, describe, plan, run_real, run_simulated

INSTANT_NS = 200_000  # the steps of a trial and the launcher's reactions take less
EXAMPLES = [
    "none",
    "observe:for=200ms",
    "leader-crash",
    "crash:rank=1,within=40ms",
    "cascade:2",
    "crash-at:any,nth=2,node=1",
    "winner-crash",
    "crash-recover:after=710ms",
    "crash:f1,at=0ms,for=1210ms+crash:f3,at=510ms",
    "rolling:every=830ms",
    "pause:leader,for=710ms",
    "slow:node=1,factor=3",
    "partition:one-way,for=710ms",
    "strike:crash,at=330ms,node=4",
    "random-pauses:length=60ms,every=400ms,for=1s",
    "loss:0.1",
    "delay:exp:3ms",
    "leader-crash+write:7ms",
    "duplicate:0.02",
    "reorder:0.2",
    "false-suspicion:for=110ms",
    "churn:rate=3,for=1s",
    "leader-crash+drift:0.1",
]
# Two nodes restart together, or a heartbeat ends a suspicion just as a message arrives
WITH_SIMULTANEOUS_EVENTS = [
    "crash:leader/f1,for=710ms",
    "partition:leader-alone,for=1010ms",
    "cut:leader-f1,for=710ms",
    "partition:halves,for=1510ms+crash:f1,at=310ms,for=410ms",
]


@pytest.fixture(scope="module")
def launcher():
    with LauncherClient(tuple(ALGORITHMS), fixed_cost_ns=STEP_NS) as client:
        yield client


@pytest.fixture(scope="module")
def uneven(tmp_path_factory):
    rng = Random(1)
    path = tmp_path_factory.mktemp("links") / "uneven.toml"
    path.write_text(f"round_trip_ms = {[[round(rng.uniform(30, 50), 4) for _ in range(5)] for _ in range(5)]}")
    return str(path)


def plan_all(**options):
    """Return one trial of each algorithm and detector, whose fault follows a heartbeat."""
    usual = {"detector": "perfect,heartbeat:probe=all", "horizon": "8s", "trials": 2, "even_phases": True}
    return [it for it in plan("all", **usual | options) if it.phase == 0.25]


def summarise(row):
    return row.verdict, row.violations, row.faults_fired, row.unaccounted, row.error


def assert_equal(launcher, scenario):
    real, _ = run_real(launcher, scenario)
    simulated, _ = run_simulated(scenario)
    where = (scenario.algorithm, scenario.detector)
    assert summarise(real) == summarise(simulated), where
    if simulated.stop != "horizon":
        assert (real.leader, real.messages) == (simulated.leader, simulated.messages), where
    if simulated.is_elected:
        assert real.downtime_s == pytest.approx(simulated.downtime_s, abs=INSTANT_NS / 1e9), where


def find_first_difference(real, simulated):
    """Return the earliest event at which a node does something else in the two engines."""
    differences = []
    for position in range(5):
        ours, theirs = (
            [
                it
                for it in events
                if it.node == position and it.time > INSTANT_NS and it.what in ("send", "receive", "trust")
            ]
            for events in (real, simulated)
        )
        for one, other in zip(ours, theirs, strict=False):
            if (one.what, one.peer) != (other.what, other.peer) or abs(one.time - other.time) > INSTANT_NS:
                differences.append(min(one, other, key=lambda it: it.time))
                break
    return min(differences, key=lambda it: it.time)


def test_every_kind_of_fault_has_an_example():
    texts = "+".join(EXAMPLES + WITH_SIMULTANEOUS_EVENTS).split("+")
    assert {it.partition(":")[0] for it in texts} == {
        name for name, it in FAULTS.items() if "algorithms" in it.applies_to
    }


@pytest.mark.parametrize("fault", EXAMPLES)
def test_all_algorithms_repeat_their_simulation(launcher, uneven, fault):
    for scenario in plan_all(faults=fault, latency=uneven):
        assert_equal(launcher, scenario)


@pytest.mark.parametrize(
    "options",
    [{"seed": 2}, {"seed": 3}, {"detector": "heartbeat,heartbeat:direct"}, {"topology": "0-1/1-2/2-3/3-4/4-0/1-3"}],
    ids=str,
)
def test_so_they_do_under_other_conditions(launcher, uneven, options):
    for scenario in plan_all(faults="leader-crash", latency=uneven, **options):
        assert_equal(launcher, scenario)


@pytest.mark.parametrize("fault", WITH_SIMULTANEOUS_EVENTS)
def test_a_count_differs_only_after_simultaneous_events(launcher, uneven, fault):
    for scenario in plan_all(faults=fault, latency=uneven):
        real, real_events = run_real(launcher, scenario)
        simulated, events = run_simulated(scenario)
        assert summarise(real) == summarise(simulated), scenario.algorithm
        if real.messages != simulated.messages:
            first = find_first_difference(real_events, events)
            inputs = [it for it in events if it.node == first.node and it.what in ("receive", "trust", "timer")]
            together = [it for it in inputs if abs(it.time - first.time) < INSTANT_NS]
            assert len(together) > 1, (scenario.algorithm, first)


def test_the_suspicions_of_a_large_ring_do_not_stop_its_simulation():
    (scenario,) = plan("chang_roberts", nodes=160, faults="leader-crash", detector="heartbeat")
    row, _ = describe(scenario, Simulate().run(scenario), [])
    assert row.is_elected
