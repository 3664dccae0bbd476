"""Simulate a timeline, and say whether and how the algorithm fails in it."""

from enum import Enum, auto
from typing import NamedTuple

from msgspec.structs import replace

from bench.engines.simulate.run_trial import Simulate
from bench.regress.oracle.theorem_check import measure_trial
from bench.trial.execution_record import StopReason
from bench.trial.row import Trial
from bench.trial.scenario import Scenario, trial_seed
from bench.verify.timelines.timeline import (
    TICKS_PER_DELTA,
    Timeline,
    measure_length,
    to_faults,
)

RECOVERY_TIMEOUTS = 40  # for which a trial may go on after its last fault
LONG_RECOVERY_TIMEOUTS = 1000  # the same, before it is said not to recover


class Outcome(Enum):
    PASSED = auto()
    OUTSIDE_MODEL = auto()  # so that it could not fail, as on a graph that fell apart
    UNSAFE = auto()
    RAISES = auto()
    NO_RECOVERY = auto()

    @property
    def is_failure(self) -> bool:
        return self not in (Outcome.PASSED, Outcome.OUTSIDE_MODEL)


class TimelineTrial(NamedTuple):
    """A timeline, and all else that determines its trial."""

    cluster: Scenario  # without faults
    timeline: Timeline
    seed: int  # as `--seed` of `run` gives it
    timeout: float  # the algorithm's longest, in δ

    def make_scenario(self, recovery_timeouts: int = RECOVERY_TIMEOUTS) -> Scenario:
        cluster = self.cluster
        horizon = measure_length(self.timeline) / TICKS_PER_DELTA + recovery_timeouts * self.timeout
        return replace(
            cluster,
            faults=to_faults(self.timeline, cluster.delta),
            seed=trial_seed(self.seed, cluster.n, 0),
            horizon=round(horizon * cluster.delta) + 1,
        )

    def simulate(self, recovery_timeouts: int) -> Trial:
        scenario = self.make_scenario(recovery_timeouts)
        row, _ = measure_trial(Simulate().run(scenario), scenario, Simulate.name)
        return row

    def judge(self) -> Outcome:
        """Simulate the trial. It fails where `run` exits with 1, unless more time would help."""
        row = self.simulate(RECOVERY_TIMEOUTS)
        if not row.is_broken:
            return Outcome.PASSED if row.within_model else Outcome.OUTSIDE_MODEL
        if row.error:
            return Outcome.RAISES
        if row.violations:
            return Outcome.UNSAFE
        if row.stop == StopReason.HORIZON and not self.simulate(LONG_RECOVERY_TIMEOUTS).is_broken:
            return Outcome.PASSED
        return Outcome.NO_RECOVERY
