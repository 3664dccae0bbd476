"""Simulate single trials with faults, and digest their results."""

import random
from collections.abc import Sequence
from hashlib import blake2b

import msgspec

from algorithms.model import Message
from bench.engines.simulate.run_trial import Simulate
from bench.trial.execution_record import Execution
from bench.trial.faults.parser import parse_joined
from bench.trial.measure_row import make_row
from bench.trial.row import Trial
from bench.trial.scenario import Scenario
from tests.conftest import SILENT

ALGORITHMS_TRIED = ("bully", "ring", "lamport", "chang_roberts", "randomized", "franklin", "itai_rodeh")
HEARTBEAT = "heartbeat:period=1ms,timeout=6ms"


def make_scenario(algorithm: str, n: int, fault: str, seed: int, detector: str = "perfect", **more: str) -> Scenario:
    ids = tuple(random.Random(f"{seed}/{n}").sample(range(1, 100), n))
    return Scenario(
        algorithm=algorithm,
        ids=ids,
        seed=seed,
        delta=0.001,
        horizon=5,
        faults=parse_joined(fault),
        detector=detector,
        **more,  # type: ignore[arg-type]
    )


def run(scenario: Scenario) -> tuple[Execution, Trial]:
    """One trial, with the checks that apply to every trial."""
    execution = Simulate().run(scenario)
    row, _ = make_row(execution, scenario, "", 0, 0, "simulate")
    where = f"{row.fault_log} in {msgspec.json.encode(scenario).decode()}"
    assert row.unaccounted == 0, where
    assert row.in_flight == 0 or row.stop == "horizon", where
    assert not row.is_broken, f"{row.verdict}, {row.stop}, {row.violations} violations: {where}"
    return execution, row


def digest(algorithm: str, fault: str, columns: Sequence[str] = Trial.__struct_fields__) -> str:
    """Digest of everything that is delivered in one simulated trial, and of these columns of its row."""
    trace = blake2b(digest_size=8)

    def observe(time: int, source: int, target: int, msg: Message, depth: int) -> None:
        trace.update(
            f"{time} {source} {target} {type(msg).__name__} {msgspec.json.encode(msg).decode()} {depth}\n".encode()
        )

    ids = random.Random(9).sample(range(1, 1000), 12)
    scenario = Scenario(
        algorithm=algorithm, ids=tuple(ids), seed=42, delta=0.001, horizon=10, faults=parse_joined(fault)
    )
    row, kinds = make_row(Simulate().run(scenario, observe), scenario, "", 0, 0, "simulate")
    trace.update(msgspec.json.encode(([getattr(row, column) for column in columns], kinds)))
    return trace.hexdigest()


def digests() -> dict[str, str]:
    """All digests, by algorithm and fault."""
    faults = ("none", "leader-crash", "crash:random=2")
    return {f"{algorithm} {fault}": digest(algorithm, fault) for algorithm in SILENT for fault in faults}
