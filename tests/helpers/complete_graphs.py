"""Simulate elections on complete graphs, and count their messages."""

from bench.engines.simulate.run_trial import Simulate
from bench.trial.measure_row import make_row
from bench.trial.row import Trial
from bench.trial.scenario import Scenario


def scenario(name: str, ids: tuple[int, ...], **plan: object) -> Scenario:
    return Scenario(algorithm=name, ids=ids, **{"seed": 1, "delta": 0.001, "horizon": 60, **plan})  # type: ignore[arg-type]


def kinds_of(plan: Scenario) -> tuple[dict[str, int], Trial]:
    row, kinds = make_row(Simulate().run(plan), plan, "", 0, 0, "")
    return {kind.kind: kind.count for kind in kinds}, row
