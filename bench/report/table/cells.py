"""Compute the cells of a run: each measure of each algorithm, under each setup and at each size."""

import math
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, NamedTuple

import numpy as np
import pandas as pd

from bench.report.data.aggregates import SUMMARY_COLUMNS, read_estimates, sends_periodically
from bench.report.data.detection import count_suspicions, has_pulse, list_detectors
from bench.report.data.grouping import has_heartbeats, mark_faults
from bench.report.data.results import Results
from bench.report.table.measures import (
    DOWNTIME,
    FAILOVER,
    HOPS,
    LATENCY,
    MEASURES,
    MESSAGES,
    Caveat,
    Measure,
)
from bench.report.table.outcomes import NO_VALID_TRIAL, Ending, list_endings
from bench.report.table.setups import Setup
from bench.trial.failure_detector import PROBE_ALL, HeartbeatTiming, ProbingTiming
from bench.trial.format_names_and_units import format_range, format_setting, format_span

PERFECT_DETECTOR = "a perfect detector"
NO_ESTIMATE = (math.nan, math.nan, math.nan, 0)


@dataclass(frozen=True, eq=False)
class Sample:
    """The value of each trial of a cell. Trials with the same seed had the same scenario."""

    seeds: "np.ndarray[Any, Any]"
    values: "np.ndarray[Any, Any]"

    def subtract(self, other: "Sample") -> "pd.Series[float]":
        """Return the difference in each scenario that both have."""
        _, own, others = np.intersect1d(self.seeds, other.seeds, return_indices=True)
        return pd.Series(self.values[own] - other.values[others], dtype=float)


class Detection(NamedTuple):
    """How soon the nodes detect a fault. Both times are NaN with a perfect detector."""

    period_s: float = math.nan  # of the heartbeats
    timeout_s: float = math.nan  # the shortest
    owner: str = ""  # the algorithm, if the heartbeats are its own
    delta_s: float = 1.0

    @property
    def key(self) -> str:
        """Return a text that is equal for equal timings."""
        return f"{self.period_s:.4g} {self.timeout_s:.4g}"


class Cell(NamedTuple):
    """One measure of one algorithm, under one setup and at one size."""

    measure: Measure
    value: float  # the median; NaN if there is none, and infinite if that trial had no leader
    low: float  # the 95% interval; NaN with too few trials
    high: float
    trials: int  # of which it is the median
    engine: str
    ending: Ending
    detector: str  # how the nodes detect a fault, in words
    detection: Detection = Detection()
    caveat: Caveat | None = None
    is_best: bool = False
    # Of a time, the part in which the algorithm waited; beside messages, those of the detector
    extra: float = 0.0
    sample: Sample | None = None

    @property
    def has_value(self) -> bool:
        return math.isfinite(self.value)

    @property
    def is_leaderless(self) -> bool:
        """Return whether its statistic falls on a trial that ended without a leader."""
        return math.isinf(self.value)

    @property
    def text(self) -> str:
        """Return the value without its unit, or a dash."""
        if self.is_leaderless:
            return f"no leader in {self.ending.leaderless:,} of {self.ending.trials:,}"
        return self.measure.format(self.value)

    @property
    def quantity(self) -> str:
        """Return the value with its unit, or an empty string without a value."""
        if self.is_leaderless:
            return self.text
        return self.measure.format_quantity(self.value) if self.has_value else ""

    @property
    def remarks(self) -> list[str]:
        """Return how its trials ended, unless all had one leader or its text says so."""
        details = [] if self.ending.is_uneventful else self.ending.details
        return details[1:] if self.is_leaderless else details

    @property
    def interval(self) -> str:
        """Return the interval, or an empty string if it has no width."""
        if self.is_leaderless:
            return ""
        return format_span(self.low, self.high, self.measure.format)

    def format(self, has_interval: bool) -> str:
        """Return the value without its unit, and perhaps its interval in brackets."""
        return f"{self.text} ({self.interval})" if has_interval and self.interval else self.text

    @property
    def explanation(self) -> str:
        """Return what follows the value in a sentence to explain it, or an empty string."""
        if not (self.has_value and self.extra > 0):
            return ""
        return self.measure.explanation.format(self.measure.format(self.extra))

    @property
    def aside(self) -> str:
        """Return the explanation in the few words that fit below the value."""
        return self.explanation and self.measure.aside.format(self.measure.format(self.extra))


class Behaviour(NamedTuple):
    """How the nodes of a cell detect a fault, and what most of its trials did."""

    engine: str
    algorithm: str  # as the command line accepts it
    has_own_heartbeats: bool
    uses_heartbeats: bool  # its own, or those of a failure detector
    heartbeat_s: float  # the period; NaN if unknown, like the next
    timeout_s: float  # the shortest
    max_timeout_s: float  # of its own heartbeats, like the next
    quorum_window_s: float
    delta_s: float
    timing: HeartbeatTiming | None  # of the heartbeat detector, as it was set
    is_cpu_bound: bool
    is_silent: bool  # whether it elected with fewer messages than reach all nodes

    @property
    def detector(self) -> str:
        """Say how the nodes detect a fault, with the values that set it so."""
        if self.timing:
            timeout = format_setting(self.timing.timeout)
            words = (
                f"heartbeats every {format_setting(self.timing.period)} ms, timeout {timeout} ms"
            )
            return f"{words}, {PROBE_ALL}" if isinstance(self.timing, ProbingTiming) else words
        return self._describe_own_heartbeats() if self.uses_heartbeats else PERFECT_DETECTOR

    def _describe_own_heartbeats(self) -> str:
        """Name their period, the range of the timeout and the quorum window, where known."""
        if math.isnan(self.heartbeat_s):
            return "own heartbeats"
        parts = [f"own heartbeats every {format_setting(self.heartbeat_s)} ms"]
        if not math.isnan(self.timeout_s):
            bound = "at least " if math.isnan(self.max_timeout_s) else ""
            timeouts = format_range([self.timeout_s, self.max_timeout_s], format_setting)
            parts.append(f"timeout {bound}{timeouts} ms")
        if not math.isnan(self.quorum_window_s):
            parts.append(f"quorum window {format_setting(self.quorum_window_s)} ms")
        return ", ".join(parts)

    @property
    def detection(self) -> Detection:
        if not self.uses_heartbeats:
            return Detection()
        owner = "" if self.timing else self.algorithm
        return Detection(self.heartbeat_s, self.timeout_s, owner, self.delta_s)

    def find_caveat(self, measure: Measure) -> Caveat | None:
        """Return why a measure of these trials says nothing about the algorithm, if it does."""
        holds = {
            Caveat.CPU_BOUND: self.is_cpu_bound,
            Caveat.PERIODIC: self.has_own_heartbeats and self.is_silent,
        }
        return next((caveat for caveat in measure.caveats if holds.get(caveat)), None)


def compute_cells(results: Results, setups: list[Setup]) -> Iterator[tuple[str, Setup, int, Cell]]:
    """Yield every cell with its algorithm, setup and size."""
    by_name = {setup.name: setup for setup in setups}
    endings = list_endings(results, SUMMARY_COLUMNS)
    behaviours = _observe(results)
    extras = _list_extras(results)
    for measure in MEASURES:
        estimates = estimate_measure(results, measure)
        samples = list_samples(results, measure)
        for key, behaviour in behaviours.items():
            algorithm, fault, n = key
            caveat = behaviour.find_caveat(measure) if key in estimates else None
            # An election by heartbeats takes time, unless the nodes agree from the start
            if caveat is Caveat.PERIODIC and measure.is_time and estimates[key][0] > 0:
                caveat = None
            ending = endings.get(key, NO_VALID_TRIAL)
            if ending.lacks_majority and not caveat:
                caveat = Caveat.NO_MAJORITY
            has_value = key in estimates and caveat is not Caveat.PERIODIC
            cell = Cell(
                measure,
                *(estimates[key] if has_value else NO_ESTIMATE),
                engine=behaviour.engine,
                ending=ending,
                detector=behaviour.detector,
                detection=behaviour.detection,
                caveat=caveat,
                extra=extras.get(measure, {}).get(key, 0.0),
                sample=samples.get(key),
            )
            yield algorithm, by_name[fault], int(n), cell


def estimate_measure(
    results: Results, measure: Measure
) -> dict[Any, tuple[float, float, float, int]]:
    """Return the median of each cell, its interval, and the number of trials."""
    estimates = read_estimates(measure.select_trials(results), SUMMARY_COLUMNS, measure.column)
    return {key: estimate[:4] for key, estimate in estimates.items()}


def list_samples(results: Results, measure: Measure) -> dict[Any, Sample]:
    """Return the values of each cell's trials."""
    trials = measure.select_trials(results)[[*SUMMARY_COLUMNS, "seed", measure.column]].dropna()
    seeds = trials["seed"].to_numpy()
    values = trials[measure.column].to_numpy(dtype=float)
    cells = trials.groupby(SUMMARY_COLUMNS).indices
    return {key: Sample(seeds[rows], values[rows]) for key, rows in cells.items()}


def _list_extras(results: Results) -> dict[Measure, dict[Any, float]]:
    """Return the median of what `Cell.extra` holds, by measure and cell."""
    trials = results.finished
    cells = [trials[key] for key in SUMMARY_COLUMNS]
    waited = trials["waited_s"].astype(float)
    extras = {
        MESSAGES: count_suspicions(results),
        LATENCY: waited,
        HOPS: waited,
        # A longer wait belongs to a later election
        FAILOVER: waited.where(waited <= trials[FAILOVER.column], 0.0),
        DOWNTIME: waited.where(waited <= trials[DOWNTIME.column], 0.0),
    }
    return {measure: own.groupby(cells).median().to_dict() for measure, own in extras.items()}


def _observe(results: Results) -> dict[Any, Behaviour]:
    """Return the behaviour of each cell, in the order of the trials."""
    trials = results.trials
    cells = [trials[key] for key in SUMMARY_COLUMNS]
    settings = _list_settings(results).groupby(cells, sort=False).first()

    # A mark holds for a cell if it does for most of its finished trials
    marks = _mark_trials(trials).astype(float).where(trials["finished"])
    usual = marks.groupby(cells, sort=False).mean() > 0.5

    rows = settings.join(usual).itertuples(name=None)
    return {key: Behaviour(*fields) for key, *fields in rows}


def _list_settings(results: Results) -> pd.DataFrame:
    """Return the fields of `Behaviour` that all trials of a cell share."""
    trials = results.trials
    periodic = set(trials.loc[sends_periodically(trials), "algorithm"])
    periodic.update(name for name in results.algorithms if has_pulse(results, name))
    names = {name: results.variant(name).algorithm for name in results.algorithms}
    has_own_heartbeats = trials["algorithm"].isin(periodic)
    return pd.DataFrame(
        {
            "engine": trials["engine"],
            "algorithm_name": trials["algorithm"].map(names),
            "has_own_heartbeats": has_own_heartbeats,
            "uses_heartbeats": has_heartbeats(trials) | has_own_heartbeats,
            "heartbeat_s": trials["heartbeat_s"],
            "timeout_s": trials["timeout_s"],
            "max_timeout_s": trials["max_timeout_s"],
            "quorum_window_s": trials["quorum_window_s"],
            "delta_s": trials["delta_s"],
            "timing": list_detectors(results),
        }
    )


def _mark_trials(trials: pd.DataFrame) -> pd.DataFrame:
    """Return the fields of `Behaviour` in which the trials of a cell may differ."""
    has_elected = trials["failover_time_s"].notna() | (trials["faults_planned"] == 0)
    has_elected |= mark_faults(trials, lambda fault: not fault.node_faults)
    reaches_all = trials["messages"] >= trials["n"] - 1
    return pd.DataFrame(
        {"is_cpu_bound": trials["cpu_bound"], "is_silent": has_elected & ~reaches_all}
    )
