"""Estimate what can be plotted besides the medians of `MEASURES`: means, fractions and costs."""

import math
import re
from dataclasses import replace
from difflib import get_close_matches
from enum import StrEnum
from typing import Any

import pandas as pd

from bench._support.stats import rate_per_hour, student_t_critical, wilson_interval
from bench.errors import BadInputError
from bench.report.data.aggregates import MIN_INTERVAL_TRIALS, SUMMARY_COLUMNS
from bench.report.data.classification import mark_outcome
from bench.report.data.results import Results
from bench.report.table.cells import estimate_measure
from bench.report.table.measures import MEASURES, SYSTEM_MEASURES, Measure
from bench.report.table.outcomes import Ending, Outcome
from bench.trial.format_names_and_units import format_value

Estimate = tuple[float, float, float, int]  # a value, its 95% interval, and the number of trials


class Statistic(StrEnum):
    """What stands for the trials of a cell."""

    MEDIAN = "median"
    MEAN = "mean"


class Continuous(Measure):
    """A measure that is no count, and so is written with three significant digits."""

    def format(self, value: float) -> str:
        return format_value(self.scale * value)


ELECTED = Measure("Elected", "elected", "%", "The valid trials that ended with one leader.")
SPLIT_BRAIN = Measure("Split brain", "split", "%", "The valid trials with that outcome.")
SUCCEEDED = Measure(
    "Succeeded", "succeeded", "%", "The valid trials with a stable leader and no split brain."
)
FRACTIONS = (ELECTED, SPLIT_BRAIN, SUCCEEDED)
SPURIOUS = Continuous(
    "Spurious elections", "spurious_elections", "per hour", "Elections while the leader was alive."
)
TIME = Measure("Time", "", "ms", "The latency of a first election, or else the failover time.")
# What a report plots: the same, but after a fault the downtime, if the run has it
SHOWN_TIME = TIME._replace(note="The latency of a first election, or else the downtime.")
# The column of a cost may be an expression for `DataFrame.eval`
BYTES = Measure("Bytes", "bytes", "bytes", "payload of an election")
MESSAGE_SIZE = Measure("Message size", "bytes / messages", "bytes", "mean size of a message")
IDLE_MESSAGES = Continuous("Idle messages", "idle_messages_s", "per second", "heartbeats when idle")
IDLE_BYTES = Continuous("Idle bytes", "idle_bytes_s", "per second", "payload of these heartbeats")
CPU_TIME = Measure("CPU time", "cpu_s / n", "ms", "CPU time of a node")
MEMORY = Continuous("Memory", "uss_kb / 1024", "MiB", "memory of a node (USS)")
BUSIEST = Measure("Busiest node", "max_sent_by_node", "messages", "sent by the busiest node")
SWITCHES = Measure("Switches", "ctx_switches / n", "switches", "context switches of a node")
COSTS = [BYTES, MESSAGE_SIZE, IDLE_MESSAGES, IDLE_BYTES, CPU_TIME, MEMORY, BUSIEST, SWITCHES]


def key_of(measure: Measure) -> str:
    """Return the name by which a user asks for a measure."""
    return "_".join(re.findall(r"\w+", measure.name.lower()))


def find_measure(results: Results, name: str) -> Measure:
    """Return a measure by its key or column, or make one of any numeric column of the trials.

    Raises:
        BadInputError: if there is none.
    """
    measures = (*MEASURES, TIME, *FRACTIONS, SPURIOUS, *COSTS, *SYSTEM_MEASURES)
    known = {key_of(measure): measure for measure in measures}
    for key, measure in known.items():
        if name.lower() in (key, measure.column):
            return measure
    columns = results.trials.select_dtypes("number").columns
    if name in columns:
        words = " ".join(name.removesuffix("_s").split("_"))
        unit = "ms" if name.endswith("_s") else words
        return Continuous(words.capitalize(), name, unit, "")
    hint = f"choose from {', '.join(known)}, or a numeric column of trials.csv"
    if near := get_close_matches(name, [*known, *columns], 1, cutoff=0.75):
        hint = f"did you mean {near[0]!r}?"
    raise BadInputError(f"no measure {name!r}; {hint}")


def estimate(results: Results, measure: Measure, statistic: Statistic) -> dict[Any, Estimate]:
    """Estimate a measure in each cell that has it, by the values of `SUMMARY_COLUMNS`."""
    if measure in FRACTIONS:
        return _estimate_fractions(results, measure)
    if measure is SPURIOUS:
        return _estimate_rates(results)
    trials = results.trials
    values: Any = (
        trials[measure.column] if measure.column in trials else trials.eval(measure.column)
    )
    samples = values.astype(float).where(measure.counts_failures | (values < math.inf))
    # The suffix selects the interval of times
    column = "sample_s" if measure.is_time else "sample"
    results = replace(results, trials=trials.assign(**{column: samples}))
    if statistic is Statistic.MEDIAN:
        return estimate_measure(results, measure._replace(column=column))
    cells = measure.select_trials(results).dropna(subset=column).groupby(SUMMARY_COLUMNS)
    return {key: _estimate_mean(sample) for key, sample in cells[column]}


def _estimate_mean(sample: "pd.Series[float]") -> Estimate:
    """Return the mean with Student's t interval. No measure is negative."""
    count = len(sample)
    mean = float(sample.mean())
    if count < MIN_INTERVAL_TRIALS or math.isinf(mean):
        return mean, math.nan, math.nan, count
    margin = student_t_critical(count - 1) * sample.std() / math.sqrt(count)
    return mean, max(0.0, mean - margin), mean + margin, count


def count_split_brain(ending: Ending) -> int:
    """Count the trials with split brain. It is the worst outcome, so no other hides it."""
    return ending.affected if ending.outcome is Outcome.SPLIT_BRAIN else 0


def _estimate_fractions(results: Results, measure: Measure) -> dict[Any, Estimate]:
    valid = results.valid
    marks = {
        ELECTED: valid["elected"],
        SPLIT_BRAIN: mark_outcome(valid, Outcome.SPLIT_BRAIN),
        SUCCEEDED: ~mark_outcome(valid, *(it for it in Outcome if it.is_failure)),
    }
    cells = marks[measure].groupby([valid[key] for key in SUMMARY_COLUMNS])
    found = {}
    for key, count, trials in cells.agg(["sum", "size"]).itertuples(name=None):
        low, high = wilson_interval(count, trials)
        found[key] = (100 * count / trials, 100 * low, 100 * high, trials)
    return found


def _estimate_rates(results: Results) -> dict[Any, Estimate]:
    """Count all valid trials: one that ends during an election has no leader, but says most."""
    trials = results.trials
    observed = trials[~trials["invalid"] & (trials["observed_s"] > 0)]
    found = {}
    for key, rows in observed.dropna(subset=SPURIOUS.column).groupby(SUMMARY_COLUMNS):
        rate = rate_per_hour(rows[SPURIOUS.column].tolist(), rows["observed_s"].tolist())
        found[key] = (*rate, len(rows))
    return found
