"""With a fixed cost in place of the CPU time, real processes repeat the simulator seed by seed.

Every link has another delay, so few events are simultaneous. Those that are, such as a heartbeat and a
message from one sender, have no order in the model, and the engines may take them in different ones.
"""

import re
from itertools import product
from random import Random

import pytest

from algorithms import ALGORITHMS
from bench.engines.processes.launcher_client import LauncherClient
from bench.trial.faults.catalogue import FAULTS
from bench.trial.row import list_cells
from tests.helpers.nightly import parametrize
from tests.helpers.virtual_trials import STEP_NS, plan, run_real, run_simulated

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
    "crash:leader,followers=1",
    "partition:leader-alone,for=1010ms",
    "cut:leader-f1,for=710ms",
    "partition:halves,for=1510ms+crash:f1,at=310ms,for=410ms",
]
HOARDING = "tests.user_algorithms.demanding:Hoarding"

# Every column that is not named here must be equal, also one that is added later
OF_THE_MACHINE = {"wall_s", "cpu_s", "ctx_switches", "max_rss_kb", "host", "load"}
# Heartbeats go on until an engine has seen that the trial is over
HEARTBEAT_COUNTS = {"detector_messages", "sent", "received", "lost", "dropped"}
HEARTBEAT_RATES = {"idle_messages_s", "idle_bytes_s"}
LENGTH = {"observed_s", "availability", "quiet_s"}
PHASES = {"detect_s", "elect_s", "waited_s", "agree_s", "quiet_s"}
# What the schedule decides, by a word of the fault or by the algorithm
BY_SCHEDULE = {
    # The next crash comes when an engine has seen the agreement, perhaps in its very instant
    "cascade": LENGTH | {"failover_s", "leader_changes"},
    # It crashes as the others start, and its links carry only messages that are lost
    "crash-at": PHASES | {"leader_changes", "max_hop_s", "overlap_s"},
    "winner-crash omega": PHASES,
    # Here the last heartbeats cause events, or are the slowest messages
    "loss": LENGTH,
    "false-suspicion": LENGTH,
    "pause raft": {"quiet_s"},
    "reorder raft": {"max_hop_s"},
    # Only the simulator can tell an undecided node from one that has declined, and waits for it
    "loss sublinear": HEARTBEAT_COUNTS,
    # After a pause, all that has waited is simultaneous
    "pause": {"causal_depth"},
    # Its followers decide in the instant of a suspicion, before or after a message
    "sublinear": {"causal_depth", "leader_changes", "spurious_elections"},
}


@pytest.fixture(scope="module")
def launcher():
    with LauncherClient((*ALGORITHMS, HOARDING), fixed_cost_ns=STEP_NS) as client:
        yield client


@pytest.fixture(scope="module")
def uneven(tmp_path_factory):
    rng = Random(1)
    path = tmp_path_factory.mktemp("links") / "uneven.toml"
    path.write_text(f"round_trip_ms = {[[round(rng.uniform(30, 50), 4) for _ in range(5)] for _ in range(5)]}")
    return str(path)


def plan_each(algorithms, **options):
    """Return one trial of each algorithm and detector, whose fault follows a heartbeat."""
    usual = {"detector": "perfect,heartbeat:probe=all", "horizon": "8s", "trials": 2, "even_phases": True}
    return [it for it in plan(algorithms, **usual | options) if it.phase == 0.25]


def summarise(row):
    return row.verdict, row.violations, row.faults_fired, row.unaccounted, row.error


def read_columns(row):
    columns = list_cells(row)
    columns["fault_log"] = re.sub(r" after [\d.]+s", "", row.fault_log)
    # A fraction of a short time would magnify an instant
    columns["availability"] = (row.availability or 0.0) * row.observed_s
    # Omega's first leader serves at once, or after the instant in which real processes start
    columns["all_messages"] = row.all_messages or 0
    return columns


def expect_columns(simulated, scenario):
    """Return what each column of real processes must equal, unless the schedule decides it."""
    names = {scenario.algorithm, *(it.name for it in scenario.faults)}
    decided = [columns for words, columns in BY_SCHEDULE.items() if names.issuperset(words.split())]
    left_out = OF_THE_MACHINE.union(HEARTBEAT_RATES if scenario.detector_timing else (), *decided)
    expected = {}
    for column, value in read_columns(simulated).items():
        tolerance = INSTANT_NS / 1e9 if isinstance(value, float) else 0
        if column in HEARTBEAT_COUNTS and scenario.heartbeats:
            tolerance = 3 * scenario.n * (scenario.n - 1)  # three periods in which each node sends to all
        elif column == "all_messages" and scenario.heartbeats:
            tolerance = scenario.n * (scenario.n - 1)  # one such period
        elif column == "counted_s" and value:
            tolerance = 3 * simulated.heartbeat_s  # as for the heartbeats that it counts
        elif column == "timeouts" and scenario.own_heartbeat:
            tolerance = 2 * scenario.n  # one period at each end
        elif column in LENGTH and simulated.lost:
            tolerance = simulated.max_hop_s  # no process sees when a message reaches a dead one
        elif column in HEARTBEAT_RATES and value:
            tolerance = 0.001 * value
        if column not in left_out:
            expected[column] = pytest.approx(value, abs=tolerance) if tolerance else value
    return expected


def assert_equal(launcher, scenario):
    real, _ = run_real(launcher, scenario)
    simulated, _ = run_simulated(scenario)
    where = (scenario.algorithm, scenario.detector)
    assert summarise(real) == summarise(simulated), where
    if simulated.stop != "horizon":
        expected = expect_columns(simulated, scenario)
        assert {column: value for column, value in read_columns(real).items() if column in expected} == expected, where
    return real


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


@parametrize("algorithms", ["raft"], nightly=["all"])
@pytest.mark.parametrize("fault", EXAMPLES)
def test_every_column_is_that_of_the_simulator(launcher, uneven, algorithms, fault):
    for scenario in plan_each(algorithms, faults=fault, latency=uneven):
        assert_equal(launcher, scenario)


@parametrize(
    "options",
    [{"detector": "heartbeat"}],
    nightly=[{"seed": 2}, {"seed": 3}, {"detector": "heartbeat:direct"}, {"topology": "0-1/1-2/2-3/3-4/4-0/1-3"}],
    ids=str,
)
def test_so_it_is_under_other_conditions(launcher, uneven, options):
    for scenario in plan_each("all", faults="leader-crash", latency=uneven, **options):
        assert_equal(launcher, scenario)


@parametrize(("algorithms", "fault"), [("bully,raft", "leader-crash")], nightly=product(["all"], EXAMPLES))
def test_the_resources_of_a_row_are_those_of_its_own_trial(launcher, uneven, algorithms, fault):
    costly, _ = run_real(launcher, *plan(HOARDING))
    for scenario in plan_each(algorithms, faults=fault, latency=uneven):
        row, _ = run_real(launcher, scenario)
        assert 0 < row.max_rss_kb < costly.max_rss_kb - 25_000, "memory of an earlier trial"
        # One node runs at a time, so a sum that began earlier would soon exceed the trial's length
        assert 0 < row.cpu_s < 2 * row.wall_s
        assert row.ctx_switches > 0


@parametrize(
    ("algorithms", "fault"),
    [("bully", "crash:leader/f1,for=710ms")],
    nightly=product(["all"], WITH_SIMULTANEOUS_EVENTS),
)
def test_a_count_differs_only_after_simultaneous_events(launcher, uneven, algorithms, fault):
    for scenario in plan_each(algorithms, faults=fault, latency=uneven):
        real, real_events = run_real(launcher, scenario)
        simulated, events = run_simulated(scenario)
        assert summarise(real) == summarise(simulated), scenario.algorithm
        if real.messages != simulated.messages:
            first = find_first_difference(real_events, events)
            inputs = [it for it in events if it.node == first.node and it.what in ("receive", "trust", "timer")]
            together = [it for it in inputs if abs(it.time - first.time) < INSTANT_NS]
            assert len(together) > 1, (scenario.algorithm, first)
