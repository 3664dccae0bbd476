"""The simulator: exact counts like those of real processes, and the same bytes from the same seed."""

import random
from functools import partial

import msgspec
import pytest

from bench.engines.base.interface import Job, Planned
from bench.engines.simulate.engine import SimulateEngine
from bench.engines.simulate.fast_loop import FastSimulation
from bench.engines.simulate.run_trial import Simulate, make_simulation
from bench.engines.simulate.simulation import Simulation
from bench.oracle.random_scenarios import draw_scenarios as draw_any
from bench.trial.faults.parser import Fault, parse_fault
from bench.trial.judge_election import may_fail, was_disconnected
from bench.trial.measure_row import make_row
from bench.trial.network.latency import choose_delta, make_sampler
from bench.trial.scenario import Scenario, find_algorithm
from tests.conftest import SILENT
from tests.helpers.exactness import Tally, differences, draw_scenarios
from tests.helpers.nightly import parametrize
from tests.helpers.simulated_trials import digest, digests


@parametrize("trials", [150], nightly=[1000])
def test_counts_equal_the_theorem(trials: int) -> None:
    tally = Tally()
    for scenario in draw_scenarios(trials, seed=5):
        wrong = differences(Simulate(), scenario, tally)
        assert not wrong, f"{'; '.join(wrong)} in {msgspec.json.encode(scenario).decode()}"
    assert (tally.trials >= trials, tally.outside) == (True, 0)


@pytest.mark.parametrize(
    ("algorithm", "fault", "bytes_"),
    [
        ("chang_roberts", "none", "413188e7e6b3222e"),
        ("bully", "leader-crash", "88a4005356345a79"),
        ("randomized", "crash:random=2", "6fa6cad65d3b7d67"),
    ],
)
def test_the_same_seed_gives_the_same_bytes_under_any_python(algorithm: str, fault: str, bytes_: str) -> None:
    columns = ("verdict", "leader", "fault_log", "elect_s", "agree_s", "quiet_s", "leaderless_s", "causal_depth")
    assert digest(algorithm, fault, columns) == bytes_  # not of all columns, so that a new one changes nothing


def _note(seen: list[object], *delivery: object) -> None:
    seen.append(delivery)


@pytest.mark.parametrize("algorithm", [*SILENT, "tests.faulty_algorithms.search_only_faults:Idles"])
@parametrize("trials", [12], nightly=[40])
def test_a_calm_election_comes_out_the_same_whether_anybody_watches_or_not(algorithm: str, trials: int) -> None:
    calm = 0
    for scenario in draw_any(algorithm, trials, 11, "simulate", faults=("none",)):
        seen: list[object] = []
        alone, watched = make_simulation(scenario), make_simulation(scenario, partial(_note, seen))
        calm += isinstance(alone, FastSimulation)
        assert not isinstance(watched, FastSimulation)
        rows = [make_row(one.run(), scenario, "", 0, 0, "simulate") for one in (alone, watched)]
        where = msgspec.json.encode(scenario).decode()
        assert rows[0] == rows[1], where
        assert alone.monitor.intervals == watched.monitor.intervals, where
        assert alone.now == watched.now, where
        assert rows[0][0].received == len(seen), where
    assert calm > trials / 2


@pytest.mark.parametrize(("horizon", "stop"), [(1e9, "quiescent"), (0.0123, "horizon"), (0.0004, "horizon")])
def test_what_waits_in_slices_comes_out_the_same(horizon: float, stop: str) -> None:
    for algorithm, n in (("chang_roberts", 1200), ("franklin", 300), ("bully", 60), ("zookeeper_fle", 20)):
        ids = random.Random(3).sample(range(1, 10 * n), n)
        scenario = Scenario(algorithm=algorithm, ids=tuple(ids), seed=3, delta=0.001, horizon=horizon)
        rows = [
            make_row(kind(scenario).run(), scenario, "", 0, 0, "simulate") for kind in (make_simulation, Simulation)
        ]
        assert rows[0] == rows[1]
        assert rows[0][0].stop == stop or n < 100


@pytest.mark.parametrize("name", ["Raises", "RaisesLate"])
def test_a_trial_ends_when_a_node_raises_in_both_loops(name: str) -> None:
    scenario = Scenario(algorithm=f"tests.helpers.nodes:{name}", ids=(1, 2, 3), seed=3, delta=0.001, horizon=10)
    calm, plain = (kind(scenario).run() for kind in (make_simulation, Simulation))
    assert calm.stop == plain.stop == "error"
    assert calm.end == plain.end > 0


def test_another_seed_gives_another_trace() -> None:
    found = digests()
    assert len(set(found.values())) == len(found)


@parametrize("trials", [200], nightly=[1000])
def test_every_message_is_accounted_for_whatever_dies(trials: int) -> None:
    rng, losing = random.Random(7), 0
    for trial in range(trials):
        n = rng.choice([2, 3, 5, 8, 16])
        fault = parse_fault(f"crash:random={rng.choice([1, 2])},within={rng.choice(['1ms', '5ms', '20ms'])}")
        scenario = Scenario(
            algorithm=SILENT[trial % len(SILENT)],
            ids=tuple(rng.sample(range(1, 100), n)),
            seed=trial,
            delta=0.001,
            horizon=10,
            initiators=rng.choice(["all", "one", "random:2"]),
            faults=(fault,),
        )
        execution = Simulate().run(scenario)
        row, _ = make_row(execution, scenario, "", 0, 0, "simulate")
        where = msgspec.json.encode(scenario).decode()
        assert (row.unaccounted, row.in_flight) == (0, 0), where
        if was_disconnected(execution, scenario):
            continue
        assert row.violations == 0, where
        spares = find_algorithm(scenario.algorithm).model.spares(n)
        assert row.stop == "quiescent", where
        lucky = not may_fail(find_algorithm(scenario.algorithm), row.verdict)
        assert row.verdict == ("elected" if row.faults_fired <= spares and lucky else "no_leader"), where
        losing += row.lost > 0
    assert losing > trials / 10


def test_a_horizon_leaves_the_rest_in_flight() -> None:
    scenario = Scenario(algorithm="ring", ids=tuple(range(1, 9)), seed=1, delta=0.001, horizon=0.004)
    row, _ = make_row(Simulate().run(scenario), scenario, "", 0, 0, "simulate")
    assert (row.stop, row.verdict, row.unaccounted) == ("horizon", "unknown", 0)
    assert row.in_flight > 0


def test_late_answers_make_bully_elect_twice_outside_its_model() -> None:
    scenario = Scenario(
        algorithm="bully", ids=(1, 2, 3), seed=1, delta=0.001, horizon=10, latency="20ms", initiators="0"
    )
    row, _ = make_row(Simulate().run(scenario), scenario, "", 0, 0, "simulate")
    assert not row.within_model
    assert row.epochs > 1
    assert not row.is_broken


@pytest.mark.parametrize(
    ("text", "low", "high"),
    [
        ("", 1, 10**6),
        ("0", 1, 1),
        ("5ms", 5e6, 5e6),
        ("uniform:1ms:9ms", 1e6, 9e6),
        ("exp:5ms", 1, 1e9),
        ("lognormal:5ms:0.5", 1, 1e9),
    ],
)
def test_latency_models_stay_in_their_range(text: str, low: float, high: float) -> None:
    sampler = make_sampler(text, 0.001, random.Random(1))
    drawn = [sampler() for _ in range(2000)]
    assert low <= min(drawn) <= max(drawn) <= high
    if text.startswith("exp"):
        assert sum(drawn) / len(drawn) == pytest.approx(5e6, rel=0.15)


@pytest.mark.parametrize(
    ("text", "delta"),
    [
        *[("", 1), ("0", 1), ("5ms", 5), ("uniform:1ms:9ms", 9), ("exp:5ms", 35), ("lognormal:5ms:0.5", 24)],
        ("five-regions", 123),
    ],
)
def test_delta_follows_the_latency_model(text: str, delta: int) -> None:
    assert choose_delta(text) == delta / 1000


def test_a_leader_crash_is_simulated_with_one_epoch() -> None:
    for algorithm in SILENT:
        scenario = Scenario(
            algorithm=algorithm,
            ids=(4, 2, 7, 5),
            seed=1,
            delta=0.001,
            horizon=10,
            initiators="one" if algorithm == "paxos" else "all",  # several proposers would each prepare a ballot
            faults=(Fault("leader-crash"),),
        )
        row, _ = make_row(Simulate().run(scenario), scenario, "", 0, 0, "simulate")
        assert (row.verdict, row.epochs, row.faults_fired) == ("elected", 1, 1)
        assert row.term == 2 or algorithm in ("paxos", "invitation")  # their terms are ballots and groups
        assert row.leaderless_s > 0


@pytest.mark.usefixtures("with_workers")
def test_only_longer_runs_start_workers(monkeypatch: pytest.MonkeyPatch) -> None:
    class WorkerStartsError(Exception):
        pass

    def start(*_: object) -> None:
        raise WorkerStartsError

    monkeypatch.setattr("bench._support.host.worker_pool.SpawnedProcess", start)
    job = Job("r", frozenset())

    def run(nodes: int, times: int) -> list[str]:
        scenario = Scenario(algorithm="bully", ids=tuple(range(1, nodes + 1)), seed=1, delta=0.001, horizon=10)
        planned = [Planned(trial, trial, scenario) for trial in range(times)]
        return [row.verdict for row, _, _ in SimulateEngine().run(job, planned)]

    assert run(nodes=5, times=3) == ["elected"] * 3
    for nodes, times in ((5, 500), (500, 1)):
        with pytest.raises(WorkerStartsError):
            run(nodes, times)
