"""`Node.now` on both engines and in replays. The algorithms here fail a trial if their clock breaks a promise."""

import pytest

from algorithms.local_clock import LocalClock
from algorithms.model import Node, View
from bench.engines.base.node_state_history import replay_states, variables_of
from bench.engines.processes.collect.build_execution import read_observation
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.fast_loop import FastSimulation
from bench.engines.simulate.recording import Recording
from bench.engines.simulate.run_trial import Simulate, make_simulation
from bench.engines.simulate.simulation import Simulation
from bench.trial.events import decode_events, encode_events, make_log
from bench.trial.faults.drift import DriftingClock
from bench.trial.measure_row import make_row
from tests.helpers.process_trials import scene
from tests.helpers.virtual_trials import STEP_NS, plan
from tests.user_algorithms.timed import ODD_DELAY

MODULE = "tests.user_algorithms.timed"
LEASE, RING = f"{MODULE}:PunctualLease", f"{MODULE}:Hesitant"
LEASE_FAULTS = (
    "none",
    "leader-crash",
    "crash-recover:after=30ms",
    "pause:leader,for=900ms",
    "partition:leader-alone,for=900ms+drift:0.2",
    "crash-recover:after=1ms+drift:0.2",
)


@pytest.fixture(scope="module")
def launcher():
    with LauncherClient((LEASE, RING), fixed_cost_ns=STEP_NS) as client:
        yield client


def replay_last_values(scenario, execution, events):
    """Return the variables that `trace` shows for each node in the end, after the log was stored."""
    row, _ = make_row(execution, scenario, "", 0, 0, "")
    assert (row.error, row.verdict) == ("", "elected")
    log = decode_events(encode_events(make_log(events, execution, row, scenario)))
    values = {}
    for index, state in sorted(replay_states(log).items()):
        assert state.variables is not None, log.events[index]
        values.setdefault(log.events[index].node, {}).update(state.variables)
    return values


@pytest.mark.parametrize(
    ("algorithm", "fault"), [*((LEASE, it) for it in LEASE_FAULTS), (RING, "leader-crash"), (RING, "drift:0.2")]
)
def test_a_simulated_clock_keeps_its_promises_and_a_replay_reads_the_same(algorithm, fault):
    recording = Recording(scene(algorithm, fault))
    replayed = replay_last_values(recording.scenario, recording.run(), recording.events)
    for position in recording.live:
        assert variables_of(recording.nodes[position]).items() <= replayed[position].items()


@pytest.mark.parametrize("fault", LEASE_FAULTS)
def test_the_clock_of_a_real_process_keeps_its_promises(launcher, fault):
    (scenario,) = plan(LEASE, faults=fault)
    replay_last_values(scenario, *read_observation(launcher.observe(scenario), scenario))


@pytest.mark.parametrize(("make", "kind"), [(make_simulation, FastSimulation), (Simulation, Simulation)])
def test_it_counts_in_delta_from_the_start(make, kind):
    simulation = make(scene(RING, "none", latency="20ms"))
    assert type(simulation) is kind
    winner = simulation.nodes[simulation.scenario.ids.index(5)]
    assert simulation.run().error == ""
    assert winner.started == 0
    assert winner.learned == pytest.approx(ODD_DELAY + 10 * 20 / 50)  # two rounds of five hops


def test_a_real_process_counts_from_the_start_of_each_trial(launcher):
    for scenario in plan(RING, trials=2, detector="perfect"):
        replayed = replay_last_values(scenario, *read_observation(launcher.observe(scenario), scenario))
        winner = replayed[scenario.ids.index(max(scenario.ids))]
        assert float(winner["started"]) < 1
        assert float(winner["learned"]) - float(winner["started"]) == pytest.approx(ODD_DELAY + 4, abs=0.01)


def test_a_drifting_clock_is_slow_while_its_node_leads_and_runs_on_in_a_crash():
    clock = DriftingClock(0.25, own_id=1, delta_ns=1000, start=500)
    node = Node(View(1, (), 1, ""))

    def read_at(time):
        clock.time = 500 + time
        now = clock.read(1)
        clock.retime(node, clock.time)
        node.effects.clear()
        return now

    node.elect(1)
    assert [read_at(4000), read_at(8000)] == [5, 8]
    clock.restart()
    assert read_at(12000) == 13


def test_a_reading_never_goes_back_for_any_instance_of_a_node():
    clock = LocalClock(delta_ns=3)
    clock.time = 1
    assert [clock.read(1, at_least=0.5), clock.read(1), clock.read(2)] == [0.5, 0.5, 1 / 3]


@pytest.mark.parametrize("name", ["OwnNow", "NowParameter", "NowMethod"])
def test_a_class_may_use_the_name_for_something_else(name):
    scenario = scene(f"{MODULE}:{name}", "leader-crash")
    row, _ = make_row(Simulate().run(scenario), scenario, "", 0, 0, "")
    assert (row.error, row.verdict) == ("", "elected")
