"""Compute the cells of a run: each measure of each algorithm, under each setup and at each size."""

import math
from collections.abc import Iterator
from typing import Any, NamedTuple

import pandas as pd

from algorithms import ALGORITHMS
from bench.report.data.aggregates import (
    SUMMARY_COLUMNS,
    medians_with_intervals,
    sends_periodically,
    times_with_intervals,
)
from bench.report.data.grouping import has_heartbeats
from bench.report.data.results import Results
from bench.report.table.measures import FAILOVER, MEASURES, Caveat, Measure
from bench.report.table.outcomes import Ending, Outcome, list_endings, mark_late_successors
from bench.report.table.setups import Setup, Stage
from bench.trial.format_names_and_units import format_span

PERFECT_DETECTOR = "a perfect detector"
NO_VALID_TRIAL = Ending(Outcome.NOT_TESTED, 0, 0, 0, math.nan)


class Cell(NamedTuple):
    """One measure of one algorithm, under one setup and at one size."""

    measure: Measure
    value: float  # the median; NaN if there is none
    low: float  # the 95% interval; NaN with too few trials
    high: float
    trials: int  # of which it is the median
    engine: str
    ending: Ending
    detector: str  # how the nodes detect a fault, in words
    caveat: Caveat | None = None
    is_best: bool = False

    @property
    def has_value(self) -> bool:
        return not math.isnan(self.value)

    @property
    def text(self) -> str:
        """Return the value without its unit, and the mark of its caveat."""
        return self.measure.format(self.value) + self.mark

    @property
    def quantity(self) -> str:
        """Return the value with its unit and mark, or an empty string without a value."""
        if not self.has_value:
            return ""
        return f"{self.measure.format(self.value)} {self.measure.unit}{self.mark}"

    @property
    def mark(self) -> str:
        return self.caveat.mark if self.caveat else ""

    @property
    def interval(self) -> str:
        """Return the interval, or an empty string if it has no width."""
        return format_span(self.low, self.high, self.measure.format)


class Behaviour(NamedTuple):
    """What most trials of a cell did, as far as it decides whether the cell can be ranked."""

    engine: str
    has_own_heartbeats: bool
    uses_heartbeats: bool  # its own, or those of a failure detector
    heartbeat_s: float  # the period; NaN if unknown, like the next
    timeout_s: float  # the shortest
    waits: bool
    is_cpu_bound: bool
    is_late: bool  # whether the successor came after the end of the fault
    is_outside_model: bool
    is_silent: bool  # whether it elected with fewer messages than reach all nodes

    @property
    def detector(self) -> str:
        if not self.uses_heartbeats:
            return PERFECT_DETECTOR
        if math.isnan(self.heartbeat_s):
            return "heartbeats"
        period = f"heartbeats every {1e3 * self.heartbeat_s:.4g} ms"
        if math.isnan(self.timeout_s):
            return period
        return f"{period}, timeout {1e3 * self.timeout_s:.4g} ms"

    def find_caveat(self, measure: Measure, setup: Setup) -> Caveat | None:
        """Return why a measure of these trials says little about the algorithm, if it does."""
        has_timers = self.has_own_heartbeats and (self.waits or not setup.is_first)
        # With heartbeats, every failover includes a timeout, and `Caveat.DETECTION` compares them
        is_detected = measure is FAILOVER and self.uses_heartbeats
        holds = {
            Caveat.CPU_BOUND: self.is_cpu_bound,
            Caveat.TIMEOUT: self.waits and not is_detected,
            Caveat.TIMERS: has_timers and setup.initiators != "one",
            Caveat.PERIODIC: self.has_own_heartbeats and self.is_silent,
            Caveat.HEALED: self.is_late,
            # Under other faults nothing is ranked, and the outcome says what happened
            Caveat.UNPROMISED: self.is_outside_model and setup.stage is not Stage.OTHER_FAULT,
        }
        return next((caveat for caveat in measure.caveats if holds.get(caveat)), None)


def compute_cells(results: Results, setups: list[Setup]) -> Iterator[tuple[str, Setup, int, Cell]]:
    """Yield every cell with its algorithm, setup and size."""
    by_name = {setup.name: setup for setup in setups}
    endings = list_endings(results, SUMMARY_COLUMNS)
    behaviours = _observe(results)
    for measure in MEASURES:
        estimates = _estimate(results, measure)
        for key, behaviour in behaviours.items():
            algorithm, fault, n = key
            setup = by_name[fault]
            value, low, high, trials = estimates.get(key, (math.nan, math.nan, math.nan, 0))
            cell = Cell(
                measure=measure,
                value=value,
                low=low,
                high=high,
                trials=trials,
                engine=behaviour.engine,
                ending=endings.get(key, NO_VALID_TRIAL),
                detector=behaviour.detector,
                caveat=behaviour.find_caveat(measure, setup) if trials else None,
            )
            yield algorithm, setup, int(n), cell


def _estimate(results: Results, measure: Measure) -> dict[Any, tuple[float, float, float, int]]:
    """Return the median of each cell, its interval, and the number of trials."""
    columns = [*SUMMARY_COLUMNS, "round", "clock_error_s", measure.column]
    trials = results.finished[columns].dropna(subset=measure.column)
    if trials.empty:
        return {}
    samples = trials.groupby(SUMMARY_COLUMNS, sort=False)[measure.column]
    if measure.is_time:
        found = times_with_intervals(trials, SUMMARY_COLUMNS, measure.column, "time")
    else:
        found = medians_with_intervals(samples)
    rows = found.assign(trials=samples.size()).itertuples(name=None)
    return {key: (value, low, high, count) for key, value, low, high, count in rows}


def _observe(results: Results) -> dict[Any, Behaviour]:
    """Return the behaviour of each cell, in the order of the trials."""
    trials = results.trials
    periodic = set(trials.loc[sends_periodically(trials), "algorithm"])
    for name in results.algorithms:
        built_in = ALGORITHMS.get(results.variant(name).algorithm)
        if built_in and built_in.model.pulse:
            periodic.add(name)
    has_elected = trials["failover_time_s"].notna() | (trials["faults_planned"] == 0)
    marks = pd.DataFrame(
        {
            "waits": trials["waits"],
            "is_cpu_bound": trials["cpu_bound"],
            "is_late": mark_late_successors(trials),
            "is_outside_model": trials["within_model"].isin([False]),
            "is_silent": has_elected & (trials["messages"] < trials["n"] - 1),
        }
    )
    keys = [trials[key] for key in SUMMARY_COLUMNS]
    usual = marks.astype(float).where(trials["finished"]).groupby(keys, sort=False).mean() > 0.5
    settings = pd.DataFrame(
        {
            "engine": trials["engine"],
            "has_own_heartbeats": trials["algorithm"].isin(periodic),
            "uses_heartbeats": has_heartbeats(trials) | trials["algorithm"].isin(periodic),
            "heartbeat_s": trials["heartbeat_s"],
            "timeout_s": trials["timeout_s"],
        }
    )
    found = settings.groupby(keys, sort=False).first().join(usual)
    return {key: Behaviour(*values) for key, *values in found.itertuples(name=None)}
