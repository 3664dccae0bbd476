"""Read the rows of the table of cells as objects, with how their trials ended and behaved."""

import math
from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np
import pandas as pd

from bench.report.data.aggregates import sends_periodically
from bench.report.data.detection import (
    count_suspicions,
    mark_only_heartbeats,
    read_detector,
)
from bench.report.data.grouping import (
    CELL_COLUMNS,
    CellKey,
    has_heartbeats,
    mark_faults,
    read_records,
)
from bench.report.data.measures import (
    ALL_MESSAGES,
    DETECTION,
    DOWNTIME,
    FAILOVER,
    HOPS,
    LATENCY,
    MEASURES,
    MESSAGES,
    Caveat,
    Measure,
)
from bench.report.data.results import Results, once
from bench.report.data.statistic import MEAN, MEDIAN, Sample, Statistic
from bench.report.table.outcomes import Ending, Symptom, list_endings
from bench.trial.failure_detector import (
    DIRECT,
    PROBE_ALL,
    DirectTiming,
    HeartbeatTiming,
    ProbingTiming,
)
from bench.trial.format_names_and_units import format_range, format_setting, format_span

PERFECT_DETECTOR = "a perfect detector"
MAX_FRACTIONAL_MEAN = 100  # messages; a decimal of a larger mean would be noise
TIMINGS = ["heartbeat_s", "timeout_s", "max_timeout_s", "quorum_window_s", "delta_s"]


class Detection(NamedTuple):
    """How the nodes of a cell detect a fault. With a perfect detector, the times are NaN."""

    period_s: float = math.nan  # of the heartbeats; NaN if unknown, like the next three
    timeout_s: float = math.nan  # the shortest
    max_timeout_s: float = math.nan  # of an algorithm's own heartbeats, like the next
    quorum_window_s: float = math.nan
    delta_s: float = 1.0
    timing: HeartbeatTiming | None = None  # of the heartbeat detector, as it was set
    owner: str = ""  # the algorithm, if the heartbeats are its own

    @property
    def key(self) -> str:
        """Return a text that is equal for equal timings."""
        return f"{self.period_s:.4g} {self.timeout_s:.4g}"

    @property
    def words(self) -> str:
        """Describe it, with the values that set it so."""
        if self.timing:
            timeout = format_setting(self.timing.timeout)
            words = (
                f"heartbeats every {format_setting(self.timing.period)} ms, timeout {timeout} ms"
            )
            if isinstance(self.timing, DirectTiming):
                return f"{DIRECT} {words}"
            return f"{words}, {PROBE_ALL}" if isinstance(self.timing, ProbingTiming) else words
        return self._describe_own_heartbeats() if self.owner else PERFECT_DETECTOR

    def _describe_own_heartbeats(self) -> str:
        """Name their period, the range of the timeout and the quorum window, where known."""
        if math.isnan(self.period_s):
            return "own heartbeats"
        parts = [f"own heartbeats every {format_setting(self.period_s)} ms"]
        if not math.isnan(self.timeout_s):
            bound = "at least " if math.isnan(self.max_timeout_s) else ""
            timeouts = format_range([self.timeout_s, self.max_timeout_s], format_setting)
            parts.append(f"timeout {bound}{timeouts} ms")
        if not math.isnan(self.quorum_window_s):
            parts.append(f"quorum window {format_setting(self.quorum_window_s)} ms")
        return ", ".join(parts)


class Cell(NamedTuple):
    """A statistic of one measure, over the trials that have the same conditions."""

    measure: Measure
    ending: Ending
    # From here to `sample`, its row in the table of cells
    value: float = math.nan  # NaN if there is none, and infinite if that trial had no leader
    low: float = math.nan  # the 95% interval; NaN with too few trials
    high: float = math.nan
    trials: int = 0  # that have the measure
    least: float = math.nan
    most: float = math.nan
    sample: Sample | None = None
    detection: Detection = Detection()
    caveat: Caveat | None = None
    is_best: bool = False
    # Of a time, the part in which the algorithm waited; beside messages, the suspicions
    extra: float = 0.0
    statistic: Statistic = MEDIAN
    # What the measure leaves out: the suspicions, or the median wait (s) for the timeout
    # that starts the election
    omitted: float = 0.0

    def format_value(self, value: float) -> str:
        """Format a value of its measure, without the unit."""
        if self.measure.is_time and self.measure in MEASURES:
            return self.ending.format_ms(value)
        is_large_mean = self.statistic == MEAN and MAX_FRACTIONAL_MEAN < value < math.inf
        if is_large_mean and self.measure in (MESSAGES, ALL_MESSAGES):
            value = round(value)
        return self.measure.format(value)

    @property
    def lacks_trials(self) -> bool:
        """Return whether some trials have the measure, but too few for a percentile."""
        return 0 < self.trials < self.statistic.min_trials

    @property
    def omits_failures(self) -> bool:
        """Return whether a reader may not expect that it leaves out some failed trials.

        They are the tail of a percentile, and pandas would keep them for a user's measure.
        """
        is_unexpected = self.statistic.percent is not None or self.measure.is_user_defined
        has_failures = self.ending.elected < self.ending.trials
        return (
            is_unexpected and has_failures and self.trials > 0 and not self.measure.counts_failures
        )

    @property
    def shortfall(self) -> str:
        """Say how many trials a percentile or its interval needs, or return an empty string."""
        if self.lacks_trials:
            return f"needs {self.statistic.min_trials:,} trials (has {self.trials:,})"
        if self.statistic.percent and self.has_value and math.isnan(self.low):
            return f"an interval needs {self.statistic.min_interval_trials:,} independent trials"
        return ""

    @property
    def caveat_text(self) -> str:
        """Return its caveat in words, or an empty string."""
        return self.caveat.value.format(detector=self.detection.words) if self.caveat else ""

    @property
    def has_value(self) -> bool:
        return math.isfinite(self.value)

    @property
    def is_leaderless(self) -> bool:
        """Return whether its statistic falls on a trial that ended without a leader."""
        return math.isinf(self.value) and self.measure.counts_failures

    @property
    def text(self) -> str:
        """Return the value without its unit, or a dash."""
        return self.failures if self.is_leaderless else self.format_value(self.value)

    @property
    def has_failed(self) -> bool:
        """Return whether it lacks a value because too many of its trials failed."""
        most_failed = 2 * self.ending.elected < self.ending.trials
        return self.is_leaderless or (most_failed and not self.has_value)

    @property
    def failures(self) -> str:
        """Say how many of its trials failed, as in `no leader in 3 of 5`."""
        is_the_cause = self.is_leaderless and Symptom.NO_LEADER in self.ending.symptoms
        return self.ending.describe(Symptom.NO_LEADER) if is_the_cause else self.ending.failures

    @property
    def failed_share(self) -> str:
        """Say how many trials failed although it has a value, or return an empty string."""
        has_failures = self.ending.elected < self.ending.trials
        return self.ending.failures if has_failures and self.has_value else ""

    @property
    def outage_share(self) -> str:
        """Return `4 of 10` if its value covers only some trials, since others had no outage."""
        is_partial = self.measure is ALL_MESSAGES and self.has_value and self.ending.spared
        return self.ending.format_share(self.trials) if is_partial else ""

    @property
    def coverage(self) -> str:
        """Put its `outage_share` into words, or return an empty string."""
        return self.outage_share and f"only the {self.outage_share} trials with an outage"

    @property
    def quantity(self) -> str:
        """Return the value with its unit, or an empty string without a value."""
        if self.is_leaderless:
            return self.text
        return self.measure.add_unit(self.text) if self.has_value else ""

    @property
    def remarks(self) -> list[str]:
        """Say whether it lacks trials, and how they ended if that is worth adding to its text."""
        details = [] if self.ending.is_uneventful else self.ending.details
        if self.measure is DOWNTIME and Symptom.OUTAGE in self.ending.notable:
            details.insert(0, self.ending.describe(Symptom.OUTAGE))
        if self.coverage:
            details.insert(0, self.coverage)
        if self.lacks_trials:
            return [self.shortfall, *details]
        # Its text has these trials already
        return [it for it in details if not (self.is_leaderless and self.text.startswith(it))]

    @property
    def interval(self) -> str:
        """Return the interval, or an empty string if it has no width."""
        if self.is_leaderless:
            return ""
        return format_span(self.low, self.high, self.format_value)

    def format(self, has_interval: bool) -> str:
        """Return the value without its unit, and perhaps its interval in brackets."""
        return f"{self.text} ({self.interval})" if has_interval and self.interval else self.text

    @property
    def explanation(self) -> str:
        """Return what follows the value in a sentence to explain it, or an empty string."""
        if not (self.has_value and self.extra > 0):
            return ""
        return self.measure.explanation.format(self.format_value(self.extra))


class Behaviour(NamedTuple):
    """What the trials of a cell did, whatever is measured."""

    ending: Ending
    detection: Detection
    caveats: set[Caveat]  # that hold for most of its finished trials
    extras: dict[Measure, float]  # as in `Cell`
    mean_suspicions: float

    def make_cell(self, measure: Measure, statistic: Statistic, row: Sequence[Any]) -> Cell:
        """Make the cell of a row of the table, which is empty if no trial has the measure."""
        cell = Cell(measure, self.ending, *row)
        caveat = next((it for it in measure.caveats if it in self.caveats), None)
        if not row and caveat is not Caveat.AWAITS_FAULT_END:
            caveat = None  # the others explain a value
        if caveat is Caveat.PERIODIC:
            # An election by heartbeats takes time, unless the nodes agree from the start
            takes_time = measure.is_time and cell.sample and np.median(cell.sample.values) > 0
            cell, caveat = (cell, None) if takes_time else (Cell(measure, self.ending), caveat)
        if self.ending.lacks_majority and measure in MEASURES:
            caveat = caveat or Caveat.NO_MAJORITY
        has_extra = statistic == MEDIAN and measure.explanation
        extra = self.extras.get(measure, 0.0) if has_extra else 0.0
        return cell._replace(
            detection=self.detection,
            caveat=caveat,
            extra=extra,
            statistic=statistic,
            omitted=self._get_omitted(measure, statistic) if cell.trials else 0.0,
        )

    def _get_omitted(self, measure: Measure, statistic: Statistic) -> float:
        # By column, so that the copy of a measure for a distribution has it, too
        if measure.column == MESSAGES.column:
            return self.mean_suspicions if statistic == MEAN else self.extras[MESSAGES]
        has_timeout = self.detection.timing or self.detection.owner
        return self.extras[DETECTION] if has_timeout and measure.column == LATENCY.column else 0.0


@once
def list_cells(results: Results, measure: Measure, statistic: Statistic) -> dict[CellKey, Cell]:
    """Return every cell, also one in which no trial has the measure, in the order of the run."""
    if results.whole is not results:
        cells = list_cells(results.whole, measure, statistic)
        return {key: cells[key] for key in results.cell_rows}
    table = results.tabulate(measure, statistic)
    rows = dict(zip(table.index, table.to_numpy(object).tolist(), strict=True))
    behaviours = _list_behaviours(results).items()
    return {key: it.make_cell(measure, statistic, rows.get(key, ())) for key, it in behaviours}


@once
def _list_behaviours(results: Results) -> dict[CellKey, Behaviour]:
    trials = results.trials
    cells = [trials[key] for key in CELL_COLUMNS]
    periodic = set(trials.loc[sends_periodically(trials), "algorithm"])
    periodic.update(name for name in results.algorithms if results.has_pulse(name))
    settings = trials[["detector", *TIMINGS]].assign(beats=has_heartbeats(trials))
    marks = _mark_caveats(results, periodic).astype(float).where(trials["finished"])
    by_cell = _list_extras(results).groupby(cells, sort=False)
    means = read_records(by_cell.mean().fillna(0.0))
    frames = (
        settings.groupby(cells, sort=False).first(),
        marks.groupby(cells, sort=False).mean() > 0.5,
        by_cell.median().fillna(0.0),
    )
    endings = list_endings(results)

    found = {}
    records = zip(results.cell_rows, *map(read_records, frames), means, strict=True)
    for key, own, usual, extras, mean in records:
        detection = Detection()
        if own["beats"] or key.algorithm in periodic:
            text = "" if results.has_pulse(key.algorithm) else own["detector"]
            timing = read_detector(text, own["heartbeat_s"], own["timeout_s"])
            owner = "" if timing else results.variant(key.algorithm).algorithm
            detection = Detection._make([*(own[name] for name in TIMINGS), timing, owner])
        caveats = {caveat for caveat, holds in usual.items() if holds}
        ending = endings.get(key, Ending())
        found[key] = Behaviour(ending, detection, caveats, extras, mean[MESSAGES])
    return found


def _mark_caveats(results: Results, periodic: set[str]) -> pd.DataFrame:
    """Mark the trials of which a measure may say nothing. `periodic` have their own heartbeats."""
    trials = results.trials
    has_elected = trials["failover_time_s"].notna() | (trials["faults_planned"] == 0)
    has_elected |= mark_faults(trials, lambda fault: not fault.node_faults)
    reaches_all = trials["messages"] >= trials["n"] - 1
    is_periodic = trials["algorithm"].isin(periodic) & has_elected & ~reaches_all
    marks = {
        Caveat.CPU_BOUND: trials["cpu_bound"],
        Caveat.PERIODIC: is_periodic | mark_only_heartbeats(results),
        Caveat.AWAITS_FAULT_END: trials["awaits_fault_end"],
    }
    return pd.DataFrame(marks)


def _list_extras(results: Results) -> pd.DataFrame:
    """Return what `Cell.extra` and `Cell.omitted` are medians of, in the finished trials."""
    trials = results.finished
    waited = trials["waited_s"].astype(float)
    extras = {
        MESSAGES: count_suspicions(results),
        LATENCY: waited,
        HOPS: waited,
        DETECTION: trials[DETECTION.column].astype(float),
        # A longer wait belongs to a later election
        FAILOVER: waited.where(waited <= trials[FAILOVER.column], 0.0),
        DOWNTIME: waited.where(waited <= trials[DOWNTIME.column], 0.0),
    }
    return pd.DataFrame(extras).reindex(results.trials.index)
