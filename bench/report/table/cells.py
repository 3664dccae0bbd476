"""Compute the cells of a run: each measure of each algorithm, under each setup and at each size."""

import math
from collections.abc import Iterator
from typing import Any, NamedTuple

import pandas as pd

from bench.report.data.aggregates import (
    SUMMARY_COLUMNS,
    read_estimates,
    sends_periodically,
)
from bench.report.data.classification import mark_late_successors
from bench.report.data.detection import has_pulse, list_detectors, mark_one_by_one
from bench.report.data.grouping import has_heartbeats, mark_faults
from bench.report.data.results import Results
from bench.report.table.measures import MEASURES, Caveat, Measure
from bench.report.table.outcomes import NO_VALID_TRIAL, Ending, list_endings
from bench.report.table.setups import Setup, Stage
from bench.trial.failure_detector import PROBE_ALL, HeartbeatTiming, ProbingTiming
from bench.trial.format_names_and_units import format_setting, format_span

PERFECT_DETECTOR = "a perfect detector"
# What `has_random_timers` observes of the built-in algorithms. A run records it for all others
RANDOM_TIMERS = ("raft",)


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
    detection: str = ""  # equal in cells whose nodes detect a fault equally fast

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
    has_random_timers: bool
    has_own_heartbeats: bool
    uses_heartbeats: bool  # its own, or those of a failure detector
    heartbeat_s: float  # the period; NaN if unknown, like the next
    timeout_s: float  # the shortest
    timing: HeartbeatTiming | None  # of the heartbeat detector, as it was set
    waits: bool
    is_cpu_bound: bool
    is_late: bool  # whether the successor came after the end of the fault
    is_outside_model: bool
    is_silent: bool  # whether it elected with fewer messages than reach all nodes
    is_one_by_one: bool  # whether the failover waited for the detector to find adjacent nodes

    @property
    def detector(self) -> str:
        """Say how the nodes detect a fault, with the values that set it so."""
        if self.timing:
            words = _describe_heartbeats(self.timing.period, self.timing.timeout)
            return f"{words}, {PROBE_ALL}" if isinstance(self.timing, ProbingTiming) else words
        if self.uses_heartbeats:
            return f"own {_describe_heartbeats(self.heartbeat_s, self.timeout_s)}"
        return PERFECT_DETECTOR

    @property
    def detection(self) -> str:
        """Return a key for how soon the nodes detect a fault, by a timer or a periodic check."""
        if not self.uses_heartbeats:
            return PERFECT_DETECTOR
        return f"{self.heartbeat_s:.4g} {self.timeout_s:.4g}"

    def find_caveat(self, measure: Measure, setup: Setup) -> Caveat | None:
        """Return why a measure of these trials says little about the algorithm, if it does."""
        # Without a failure detector, it is a node's own timer that misses a leader
        starts_by_timer = self.waits or self.has_own_heartbeats
        starts_at_random = self.has_random_timers and starts_by_timer
        holds = {
            Caveat.CPU_BOUND: self.is_cpu_bound,
            Caveat.TIMEOUT: self.waits,
            Caveat.TIMERS: starts_at_random and setup.initiators != "one",
            Caveat.PERIODIC: self.has_own_heartbeats and self.is_silent,
            Caveat.HEALED: self.is_late,
            Caveat.ONE_BY_ONE: self.is_one_by_one,
            # Under other faults nothing is ranked, and the outcome says what happened
            Caveat.UNPROMISED: self.is_outside_model and setup.stage is not Stage.OTHER_FAULT,
        }
        return next((caveat for caveat in measure.caveats if holds.get(caveat)), None)


def _describe_heartbeats(period_s: float, timeout_s: float) -> str:
    """Name the period and the timeout, as far as they are known."""
    if math.isnan(period_s):
        return "heartbeats"
    words = f"heartbeats every {format_setting(period_s)} ms"
    if math.isnan(timeout_s):
        return words
    return f"{words}, timeout {format_setting(timeout_s)} ms"


def compute_cells(results: Results, setups: list[Setup]) -> Iterator[tuple[str, Setup, int, Cell]]:
    """Yield every cell with its algorithm, setup and size."""
    by_name = {setup.name: setup for setup in setups}
    endings = list_endings(results, SUMMARY_COLUMNS)
    behaviours = _observe(results)
    for measure in MEASURES:
        estimates = estimate_measure(results, measure)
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
                detection=behaviour.detection,
                caveat=behaviour.find_caveat(measure, setup) if trials else None,
            )
            yield algorithm, setup, int(n), cell


def estimate_measure(
    results: Results, measure: Measure
) -> dict[Any, tuple[float, float, float, int]]:
    """Return the median of each cell, its interval, and the number of trials."""
    estimates = read_estimates(results.finished, SUMMARY_COLUMNS, measure.column)
    return {key: estimate[:4] for key, estimate in estimates.items()}


def _observe(results: Results) -> dict[Any, Behaviour]:
    """Return the behaviour of each cell, in the order of the trials."""
    trials = results.trials
    cells = [trials[key] for key in SUMMARY_COLUMNS]
    settings = _list_settings(results).groupby(cells, sort=False).first()

    # A mark holds for a cell if it does for most of its finished trials
    marks = _mark_trials(results).astype(float).where(trials["finished"])
    usual = marks.groupby(cells, sort=False).mean() > 0.5

    rows = settings.join(usual).itertuples(name=None)
    return {key: Behaviour(*fields) for key, *fields in rows}


def _list_settings(results: Results) -> pd.DataFrame:
    """Return the fields of `Behaviour` that all trials of a cell share."""
    trials = results.trials
    periodic = set(trials.loc[sends_periodically(trials), "algorithm"])
    randomized = set()
    for name in results.algorithms:
        algorithm = results.variant(name).algorithm
        if has_pulse(results, name):
            periodic.add(name)
        if results.metadata.random_timers.get(algorithm, algorithm in RANDOM_TIMERS):
            randomized.add(name)
    has_own_heartbeats = trials["algorithm"].isin(periodic)
    return pd.DataFrame(
        {
            "engine": trials["engine"],
            "has_random_timers": trials["algorithm"].isin(randomized),
            "has_own_heartbeats": has_own_heartbeats,
            "uses_heartbeats": has_heartbeats(trials) | has_own_heartbeats,
            "heartbeat_s": trials["heartbeat_s"],
            "timeout_s": trials["timeout_s"],
            "timing": list_detectors(results),
        }
    )


def _mark_trials(results: Results) -> pd.DataFrame:
    """Return the fields of `Behaviour` in which the trials of a cell may differ."""
    trials = results.trials
    has_elected = trials["failover_time_s"].notna() | (trials["faults_planned"] == 0)
    has_elected |= mark_faults(trials, lambda fault: not fault.node_faults)
    reaches_all = trials["messages"] >= trials["n"] - 1
    return pd.DataFrame(
        {
            "waits": trials["waits"],
            "is_cpu_bound": trials["cpu_bound"],
            "is_late": mark_late_successors(trials),
            "is_outside_model": trials["within_model"].isin([False]),
            "is_silent": has_elected & ~reaches_all,
            "is_one_by_one": mark_one_by_one(results),
        }
    )
