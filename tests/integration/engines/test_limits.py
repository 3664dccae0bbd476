"""Correct code gets room, and beyond a limit the suite blames itself."""

import math
import os
import time

import pytest
from msgspec.structs import replace

from bench._support.host.platforms import IS_LINUX
from bench.engines.processes.control.nodes import ProgressDeadline
from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.run_trial import Simulate
from bench.errors import BadInputError
from bench.oracle.theorem_check import arrangement_of, judge_trial
from bench.report.data.load import load_results
from bench.trial.limits import RateGuard
from bench.verify.conformance.invariants import run_and_check
from tests.helpers.commands import bench
from tests.helpers.starving import starve
from tests.helpers.virtual_trials import STEP_NS, describe, plan, run_real

SAVING, WIDE, HIGH_TERM, REARMING, DRAWING, CHATTY, TICKING, HUNDRED, TOO_MANY = (
    f"tests.user_algorithms.demanding:{name}"
    for name in [
        "Saving",
        "Wide",
        "HighTerm",
        "Rearming",
        "Drawing",
        "Chatty",
        "Ticking",
        "HundredTypes",
        "TooManyTypes",
    ]
)
MULTIPLYING = "tests.user_algorithms.costly:MultiplyingUnderLeader"


@pytest.fixture(scope="module")
def launcher():
    with LauncherClient((SAVING, WIDE, HIGH_TERM, DRAWING, CHATTY, TICKING, HUNDRED), fixed_cost_ns=STEP_NS) as client:
        yield client


def simulate(scenario):
    row, _ = describe(scenario, Simulate().run(scenario), [])
    return row


def assert_beyond_limit(row, words):
    assert (row.invalid_reason, row.is_broken) == ("beyond a limit of the suite", False)
    assert words in row.error


# -- real processes ------------------------------------------------------------------------------


@pytest.mark.parametrize("clock", ["wall", "virtual"])
def test_a_large_record_survives_a_crash(launcher, clock):
    (scenario,) = plan(SAVING, faults="crash:f1,for=50ms", param=f"{SAVING}.size=499000", clock=clock)
    row, _ = run_real(launcher, scenario)
    assert (row.verdict, row.error) == ("elected", "")
    assert "recover" in row.fault_log


def test_a_record_that_is_half_written_leaves_the_one_before():
    memory = shm.SharedMemory(2, 0)
    memory.save(1, b"first")
    before = memory.words_of(1)[shm.SAVED]
    memory.save(1, b"second")
    assert (memory.read_saved(0), memory.read_saved(1)) == (b"", b"second")
    memory.words_of(1)[shm.SAVED] = before  # as if it was killed before the last step
    assert memory.read_saved(1) == b"first"
    memory.clear(1)
    assert memory.read_saved(1) == b""


def test_a_run_names_the_limit_on_a_record(tmp_path):
    options = f"-a {SAVING},bully -n 3 -f none -t 2 --delta 1s --param {SAVING}.size=600000 --no-report"
    done = bench("run", "--profile", "pipes", *options.split(), "-o", str(tmp_path / "run"))
    assert "2 trials are invalid, beyond a limit of the suite: a saved record has 600,0" in done.stderr
    assert "raised" not in done.stderr


def test_a_limit_does_not_hide_an_earlier_violation():
    (scenario,) = plan("tests.user_algorithms.demanding:Usurping")
    with LauncherClient((scenario.algorithm,)) as own:
        row, _ = run_real(own, scenario)
    assert (row.violations, row.is_broken, row.invalid_reason) == (4, True, None)


def test_a_term_beyond_32_bits_is_no_bug(launcher):
    (scenario,) = plan(HIGH_TERM)
    assert simulate(scenario).is_elected
    assert_beyond_limit(run_real(launcher, scenario)[0], "2^32")


def test_the_gate_and_conformance_neither_pass_nor_fail_it(launcher):
    (scenario,) = plan(HIGH_TERM)
    with pytest.raises(BadInputError, match="cannot be checked, beyond a limit"):
        run_and_check(launcher, scenario)
    with pytest.raises(BadInputError, match="cannot be checked, beyond a limit"):
        judge_trial(launcher, scenario, launcher.run(scenario), attempt=1)


def test_each_of_many_message_types_is_counted(launcher):
    (scenario,) = plan(HUNDRED)
    real = launcher.run(scenario)
    assert {kind: size for kind, size in real.bytes.items() if size} == Simulate().run(scenario).bytes
    assert sum(real.sent.values()) == 100 * 5 * 4


def test_more_types_are_refused_before_the_run():
    with pytest.raises(BadInputError, match="101 message types; real processes allow at most 100"):
        plan(TOO_MANY)


def test_a_long_draw_runs_and_only_its_theorem_is_refused(launcher):
    (scenario,) = plan(DRAWING)
    execution = launcher.run(scenario)
    assert execution.stop == "quiescent"
    with pytest.raises(BadInputError, match="24 bytes"):
        arrangement_of(scenario, execution)


def fill_inbox(launcher, size, clock):
    """Let a leader send 20 heartbeats to a paused follower, and crash."""
    faults = "pause:f1,for=2200ms+crash:leader,at=2s"
    param = f"{WIDE}.size={size},{WIDE}.heartbeat=1"
    (scenario,) = plan(WIDE, nodes=3, faults=faults, param=param, delta="100ms", clock=clock)
    row, events = run_real(launcher, scenario)
    paused, crashed = (next(it.node for it in events if it.what == what) for what in ("pause", "crash"))
    sent = sum((it.what, it.node, it.peer) == ("send", crashed, paused) for it in events)
    received = sum((it.what, it.node, it.peer) == ("receive", paused, crashed) for it in events)
    return row, sent - received


def test_no_inbox_is_full_on_the_virtual_clock(launcher):
    row, missing = fill_inbox(launcher, 200_000, "virtual")
    assert (row.verdict, missing) == ("elected", 0)


@pytest.mark.timing(reason="the leader must keep its office until it crashes")
@pytest.mark.skipif(not IS_LINUX, reason="only Linux enlarges a pipe")
def test_on_the_wall_clock_messages_arrive_or_the_inbox_was_full(launcher):
    row, missing = fill_inbox(launcher, 10_000, "wall")
    assert row.is_elected
    assert missing <= 1  # the crash may fall within a send
    assert_beyond_limit(fill_inbox(launcher, 200_000, "wall")[0], "an inbox was full")


@pytest.mark.nightly
def test_more_messages_than_a_log_holds_do_not_hide_the_leader(launcher):
    (scenario,) = plan(CHATTY, nodes=2, horizon="60s")
    scenario = replace(scenario, limit=10**6)  # by its rate, it is a storm
    row, _ = run_real(launcher, scenario)
    simulated = simulate(scenario)
    assert row.log_lost > 0
    assert (row.leader, row.messages, row.is_broken) == (simulated.leader, simulated.messages, False)
    assert row.downtime_s == pytest.approx(simulated.downtime_s, rel=0.01)


@pytest.mark.nightly
def test_a_log_that_misses_the_election_blames_no_algorithm(launcher):
    (scenario,) = plan(TICKING, nodes=2)
    assert simulate(scenario).is_elected
    assert_beyond_limit(run_real(launcher, scenario)[0], "event log of a node was full")


def test_a_node_that_works_off_its_inbox_is_not_given_up(monkeypatch):
    now = [0.0]
    monkeypatch.setattr("bench._support.host.stopwatch.monotonic", lambda: now[0])
    memory = shm.SharedMemory(1, 0)
    deadline = ProgressDeadline(memory, {}, timeout=1.5)
    for _ in range(5):
        now[0] += 1
        memory.words_of(0)[shm.RECEIVED] += 1
        assert not deadline.has_passed(0)
    now[0] += 2
    assert deadline.has_passed(0)


def test_a_node_that_waits_for_a_core_is_not_given_up(monkeypatch):
    starve(monkeypatch)
    deadline = ProgressDeadline(shm.SharedMemory(1, 0), {0: os.getpid()}, timeout=0.05)
    for _ in range(20):
        assert not deadline.has_passed(0)
        time.sleep(0.01)


def test_real_nodes_may_flood_for_n_rounds():
    (scenario,) = plan("bully", nodes=100)
    assert not RateGuard(scenario, now=0).is_exceeded([100**2] * 100, now=0)


# -- the simulator -------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "options",
    [
        pytest.param({"nodes": 160, "faults": "leader-crash", "detector": "heartbeat"}, marks=pytest.mark.nightly),
        # Each link has ten heartbeats in flight
        {"nodes": 50, "detector": "heartbeat:direct,period=2ms,timeout=100ms", "horizon": "100ms"},
    ],
    ids=["suspicions", "heartbeats"],
)
def test_the_detector_trips_no_guard(options):
    (scenario,) = plan("chang_roberts", **options)
    row = simulate(scenario)
    assert row.guard == ""
    assert row.is_elected or "horizon" in options


@pytest.mark.nightly
def test_the_backlog_of_a_long_pause_is_no_storm():
    (scenario,) = plan("omega", faults="pause:leader,for=300s")
    row = simulate(scenario)
    assert (row.verdict, row.guard) == ("elected", "")


def test_a_graph_that_late_heartbeats_split_blames_no_algorithm():
    (scenario,) = plan("flood_max", nodes=3, topology="line", ids="1,3,2", faults="delay:1s,on=leader,for=2s")
    row = simulate(scenario)
    assert row.violations
    assert not row.is_broken


def test_cancelled_timers_trip_no_guard():
    (scenario,) = plan(REARMING, detector="heartbeat")
    assert simulate(scenario).is_elected


def test_many_suspicions_in_one_instant_are_no_endless_timer(monkeypatch):
    monkeypatch.setattr("bench.engines.simulate.state.RUNAWAY_CHECK_INTERVAL", 1)  # as among 1,000 nodes
    (scenario,) = plan("chang_roberts", nodes=60, faults="crash:" + "/".join(map(str, range(30))))
    assert simulate(scenario).is_elected


def test_a_detector_that_would_exhaust_the_memory_blames_no_algorithm(monkeypatch):
    monkeypatch.setattr("bench.engines.simulate.state.MAX_OTHER_EVENTS", 100)
    monkeypatch.setattr("bench.engines.simulate.state.limit_in_flight", lambda _: 100)
    (scenario,) = plan("chang_roberts", nodes=20, detector="heartbeat:direct")
    assert_beyond_limit(simulate(scenario), "heartbeats and suspicions")


@pytest.mark.parametrize("algorithm", ["chang_roberts", "hirschberg_sinclair", "itai_rodeh"])
def test_the_horizon_has_time_for_a_ring_on_slow_links(algorithm):
    (scenario,) = plan(algorithm, nodes=100, faults="leader-crash", latency="150ms", delta="150ms")
    assert simulate(scenario).is_elected


@pytest.mark.nightly
@pytest.mark.parametrize("algorithm", ["bully", "ring", "lamport", "chang_roberts", "randomized", "raft"])
def test_500_nodes_survive_a_leader_crash(algorithm, tmp_path):
    options = f"--profile default -e simulate -a {algorithm} -n 500 -f leader-crash -t 1 --no-report"
    bench("run", *options.split(), "-o", str(tmp_path / "run"))
    assert load_results(tmp_path / "run").trials["elected"].tolist() == [True]


# -- a real storm --------------------------------------------------------------------------------


@pytest.mark.nightly
@pytest.mark.parametrize("engine", ["simulate", "processes --clock virtual"])
def test_a_storm_is_stopped_by_a_named_guard_and_has_no_finite_downtime(engine, tmp_path):
    options = f"-e {engine} -a {MULTIPLYING} -n 3 -f none -t 1 --latency 20ms"
    done = bench("run", "--profile", "pipes", *options.split(), "-o", str(tmp_path / "run"), code=1)
    (row,) = load_results(tmp_path / "run").trials.itertuples()
    assert (row.broken, row.downtime_s) == (True, math.inf)
    assert "messages multiply forever" in done.stderr
    assert row.guard.endswith("(mostly Hello)")
    assert f"the limit of {row.guard}" in done.stderr
    assert "horizon" not in done.stdout + done.stderr
