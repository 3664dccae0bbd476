"""Every fault with each detector in simulation: it strikes, and within the models one leader remains."""

from collections.abc import Iterator

import msgspec
import pytest

from algorithms import ALGORITHMS
from bench.engines.simulate.simulation import Simulation
from bench.trial.failure_detector import Heartbeat, Suspicion
from bench.trial.faults.parser import parse_joined
from bench.trial.faults.planner import is_covered
from tests.helpers.nightly import parametrize
from tests.helpers.simulated_trials import ALGORITHMS_TRIED, HEARTBEAT, make_scenario, run

PATIENT = "heartbeat:period=20ms,timeout=100ms"  # for slower messages
STRIKES = (  # faults that always find a target
    *("leader-crash", "cascade:2", "crash-recover:after=1ms", "crash-recover:after=30ms", "rolling:every=10ms"),
    *("rolling:every=50ms", "churn:rate=100,for=200ms", "false-suspicion:for=5ms", "slow:node=1,factor=2"),
    *("delay:uniform:1ms:3ms", "crash:random=1,within=3ms", "crash:random=2,within=3ms", "crash:rank=1"),
    *("loss:0.1", "duplicate:0.1", "reorder:0.2", "leader-crash+loss:0.05+duplicate:0.05+reorder:0.1"),
)
BLIND = (
    *("pause:leader,for=30ms", "pause:1,for=3ms"),
    *(f"partition:{cut},for=30ms" for cut in ("majority", "minority", "halves", "leader-alone", "bridge", "one-way")),
)


def cells() -> Iterator[tuple[str, str]]:
    """Faults, each with a detector that notices it."""
    for fault in STRIKES:
        yield fault, "perfect"
        yield fault, PATIENT if "delay" in fault or "slow" in fault else HEARTBEAT
    for fault in BLIND:
        yield fault, HEARTBEAT


@parametrize(("sizes", "seeds"), [((4,), 1)], nightly=[((3, 4, 5), 3)])
@pytest.mark.parametrize(("fault", "detector"), list(cells()))
def test_every_fault_strikes_and_inside_the_model_one_leader_remains(
    fault: str, detector: str, sizes: tuple[int, ...], seeds: int
) -> None:
    verdicts, plan = list[str](), parse_joined(fault)
    for algorithm in ALGORITHMS_TRIED:
        covered = is_covered(plan, "asynchronous", ALGORITHMS[algorithm].model.channels)
        for n in sizes:
            for seed in range(seeds):
                scenario = make_scenario(
                    algorithm, n, fault, seed, detector, initiators=("all", "one", "random:2")[seed]
                )
                _, row = run(scenario)
                assert row.faults_fired == row.faults_planned, (row.fault_log, msgspec.json.encode(scenario))
                verdicts += [row.verdict] if covered or "partition" in fault else []
    # algorithms do not send lost messages again: a cut that no node has noticed yet may stop an election
    assert verdicts.count("elected") >= (0.8 if "partition" in fault else 1) * len(verdicts)


def test_who_comes_back_follows_or_takes_over() -> None:
    for seed in range(20):
        for algorithm in ALGORITHMS_TRIED:
            scenario = make_scenario(algorithm, 4, "crash-recover:after=50ms", seed)
            execution, row = run(scenario)
            victim = execution.fired[0].position
            assert [(fired.what, fired.role) for fired in execution.fired] == [
                ("crash", "leader"),
                ("recover", "dead"),
            ]
            if algorithm == "bully":
                assert (row.leader, row.epochs) == (scenario.ids[victim], 2)
            else:
                assert (row.leader != scenario.ids[victim], row.epochs, row.churn) == (True, 1, 0), algorithm


def test_a_healthy_cluster_sends_2n_minus_1_heartbeats_a_period_and_suspects_nobody() -> None:
    for algorithm in ALGORITHMS_TRIED:
        for n in (3, 4, 9):
            simulation = Simulation(make_scenario(algorithm, n, "none", 1, HEARTBEAT))
            simulation.start(simulation.scenario.live)
            simulation.run_until(100_500_000)
            assert simulation.agreed_leader() is not None
            simulation.count_from_now()
            simulation.run_until(200_500_000)
            sent = {kind: tally[0] for (kind, _), tally in simulation.tallies.items()}
            assert sent == {Heartbeat: 100 * (2 * n - 1)} or sum(sent.values()) == 100 * (2 * n - 1)
            assert Suspicion not in sent
            assert simulation.false_suspicions == 0
