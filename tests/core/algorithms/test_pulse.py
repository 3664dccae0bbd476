"""Algorithms with heartbeats: what counts as a violation, when they have settled, and how their messages are counted."""

import msgspec
import pytest

from algorithms import ALGORITHMS
from algorithms.model import SetTimer, View
from algorithms.omega.omega import Alive
from bench.engines.processes.collect.build_execution import make_execution
from bench.engines.processes.collect.message_accounting import records_of
from bench.engines.processes.ipc import log_records as records
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.run_trial import Simulate
from bench.trial.execution_record import Monitor
from bench.trial.measure_row import make_row
from tests.helpers.pulse_trials import WITH_PULSE, scene


@pytest.mark.parametrize(("safety", "at_once", "in_turn"), [("instant", 1, 0), ("ever", 1, 1), ("eventual", 0, 0)])
def test_which_leaders_are_too_many(safety: str, at_once: int, in_turn: int) -> None:
    model = msgspec.structs.replace(ALGORITHMS["bully"].model, safety=safety)
    together, after = Monitor((1, 2, 3), model), Monitor((1, 2, 3), model)
    together.elect(10, 0, 1, 7, 0)
    together.elect(20, 1, 2, 7, 0)
    after.elect(10, 0, 1, 7, 0)
    after.die(20, 0)
    after.elect(30, 1, 2, 7, 0)
    after.elect(40, 2, 3, 8, 0)
    assert (together.violations, after.violations) == (at_once, in_turn)


FAULTS = ("none", "leader-crash", "crash-recover:after=40ms", "pause:leader,for=200ms", "loss:0.05")


@pytest.mark.parametrize("algorithm", WITH_PULSE)
@pytest.mark.parametrize("fault", FAULTS)
def test_every_message_is_accounted_for_and_nothing_is_in_flight(
    engine: LauncherClient, algorithm: str, fault: str
) -> None:
    for each, delta in ((engine, 0.01), (Simulate(), 0.01)):
        scenario = scene(algorithm, 5, fault, delta)
        row, _ = make_row(each.run(scenario), scenario, "", 0, 0, each.name)
        assert (row.stop, row.verdict, row.unaccounted, row.in_flight, row.violations) == (
            "settled",
            "elected",
            0,
            0,
            0,
        )
        assert row.faults_fired == row.faults_planned
        assert row.detector_messages > 0
        assert row.sent == row.messages + row.detector_messages
        assert row.within_model


def test_a_minority_elects_nobody() -> None:
    scenario = scene("raft", 5, "none", 0.001, dead=(0, 1, 2))
    row, _ = make_row(Simulate().run(scenario), scenario, "", 0, 0, "simulate")
    assert (row.stop, row.verdict, row.violations, row.within_model) == ("horizon", "unknown", 0, False)
    assert row.epochs > 100


@pytest.mark.parametrize(("senders", "a_period"), [("all", 5 * 4), ("leader", 4)])
def test_omega_costs_so_many_messages_a_period(engine: LauncherClient, senders: str, a_period: int) -> None:
    for each, delta, lengths in ((Simulate(), 0.001, (20, 40)), (engine, 0.02, (20,))):
        counts = []
        for periods in lengths:
            scenario = scene(
                "omega", 5, f"none:for={periods * delta * 1e3:g}ms", delta, parameters={"senders": senders}
            )
            row, _ = make_row(each.run(scenario), scenario, "", 0, 0, each.name)
            assert (row.verdict, row.leader, row.messages) == ("elected", 1, 0)
            counts.append(row.detector_messages)
            # A period is never too short. On a busy machine it may be longer, and followers may take over
            most = (row.wall_s or periods * delta) / delta + 3
            assert a_period <= row.detector_messages <= most * (5 * 4 if row.churn else a_period)
        if each.name == "simulate":
            assert counts[1] - counts[0] == 20 * a_period


def test_a_timeout_of_omega_grows_when_it_was_wrong() -> None:
    node = ALGORITHMS["omega"](View(2, (1, 3), None, ""), senders="all", period=1.0, timeout=3.0)
    node.on_start()
    for _ in range(2):
        node.fire("1")
        assert node.leader == 2
        node.deliver(0, 1, (0, ()), Alive())
        assert node.leader == 1
    timers = [effect.delay for effect in node.effects if isinstance(effect, SetTimer) and effect.name == "1"]
    assert timers[0] == 3.0
    assert timers[-1] == 5.0


def test_a_doubt_that_comes_after_all_had_settled_is_not_judged(engine: LauncherClient) -> None:
    """A follower that misses heartbeats may ask for votes before it hears that the trial is over."""
    trial = scene("raft", 3, "none", 0.05)
    observation = engine.observe(trial)
    assert observation.stop == "settled"
    last = max(record.time for record in records_of(observation.nodes[0]) if record.what == records.ELECT)
    assert last <= observation.settled
    verdicts = []
    for time in (observation.settled + 1, observation.settled):
        later = msgspec.convert(msgspec.to_builtins(observation), type(observation))
        record = records.RECORD.pack(*records.Record(records.ELECT, number=1, time=time))
        later.nodes[0].log = memoryview(bytes(later.nodes[0].log) + record)
        row, _ = make_row(make_execution(later, trial), trial, "", 0, 0, engine.name)
        verdicts.append((row.verdict, row.unaccounted))
    assert verdicts == [("elected", 0), ("split", 0)]
