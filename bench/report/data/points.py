"""Name a plotted point by the flags of `run`, and choose its median and its slowest trial."""

import math
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import NamedTuple

import pandas as pd

from bench.report.data.grouping import Values
from bench.report.data.measures import DOWNTIME, FAILOVER, LATENCY, Measure
from bench.report.data.results import Results, once
from bench.run_options import CONDITION_OPTIONS, RUN_OPTIONS, name_flag
from bench.runs.plan.median_trials import Times, find_nearest_to_median
from bench.trial.faults.spec import read_fault
from bench.trial.parameter_units import split_parameters
from bench.trial.row import OPTION_COLUMNS

# The column that holds each option as it was typed
FLAG_COLUMNS = {
    "algorithms": "algorithm",
    "nodes": "n",
    "faults": "fault_spec",
    **{name: OPTION_COLUMNS.get(name, it.column) for name, it in CONDITION_OPTIONS.items()},
}
READ_COLUMNS = (
    *("trial", "parameters", "fault", "finished", "detect_s"),
    *(measure.column for measure in (LATENCY, DOWNTIME, FAILOVER)),
)
ALWAYS_NAMED = ("algorithms", "nodes", "faults")


class Point(NamedTuple):
    """The trials of one algorithm at one size, under one fault and equal conditions."""

    # By the name of an option, or by `algorithm.parameter`; an empty string if it was not set
    flags: dict[str, str]
    measure: Measure  # the time that its plots show
    trials: list[int]  # the numbers of the valid ones
    times: dict[int, Times]  # of those that the median includes

    def choose_median(self, stored: Collection[int]) -> int:
        """Return the trial nearest to the median; of two as near, one whose events are stored."""
        stored_first = sorted(self.times, key=lambda trial: (trial not in stored, trial))
        return find_nearest_to_median(self.times, stored_first) if self.times else self.trials[0]

    def choose_stored(self, stored: Collection[int]) -> int | None:
        """Return the trial nearest to the median among those whose events are stored, if any."""
        if possible := [trial for trial in sorted(self.times) if trial in stored]:
            return find_nearest_to_median(self.times, possible)
        return next((trial for trial in self.trials if trial in stored), None)

    def get_time(self, trial: int) -> float:
        """Return the plotted time (s) of a trial; it is infinite if the trial never finished."""
        return self.times[trial].plotted if trial in self.times else math.inf


@once
def list_points(run: Results) -> list[Point]:
    """List the points of the algorithms. Only in a whole run do they have flags to type."""
    trials = run.valid[~run.valid["real"]]
    # A data frame for each point would take a sixth of the time of a report
    columns = {name: trials[name].to_numpy() for name in (*FLAG_COLUMNS.values(), *READ_COLUMNS)}
    groups = trials.groupby(["algorithm", "parameters", "n", "fault"], sort=False).indices
    points = []
    for rows in sorted(groups.values(), key=min):
        own = {name: values[rows] for name, values in columns.items()}
        measure = DOWNTIME if run.has_downtime else FAILOVER
        if run.conditions(own["fault"][0]).is_first:
            measure = LATENCY
        times = _read_times(own, measure)
        points.append(Point(_read_flags(own), measure, own["trial"].tolist(), times))
    return points


def _read_flags(columns: Mapping[str, Values]) -> dict[str, str]:
    values = {name: columns[column][0] for name, column in FLAG_COLUMNS.items()}
    flags = {name: "" if pd.isna(value) else str(value) for name, value in values.items()}
    loss = read_fault(flags["faults"]).values.get("loss")
    flags["loss"] = f"{loss.number:g}" if loss else "0"
    for name, value in split_parameters(columns["parameters"][0]).items():
        flags[f"{flags['algorithms']}.{name}"] = value
    return flags


def _read_times(columns: Mapping[str, Values], measure: Measure) -> dict[int, Times]:
    times = {}
    rows = (columns[name] for name in ("trial", "finished", measure.column, "detect_s"))
    for trial, has_finished, time, detection in zip(*rows, strict=True):
        if not pd.isna(time) and (has_finished or measure is DOWNTIME):
            has_lead_in = measure is LATENCY and not pd.isna(detection)
            times[int(trial)] = Times(float(time), float(detection) if has_lead_in else 0.0)
    return times


def list_distinguishing(point: Point, others: Sequence[Point]) -> dict[str, str]:
    """Return as many of a point's flags as tell it from the others."""
    flags = {}
    rivals = [other for other in others if other is not point]
    names = dict.fromkeys(name for it in (point, *rivals) for name in it.flags)
    for name in names:
        value = point.flags.get(name, "")
        alike = [other for other in rivals if other.flags.get(name, "") == value]
        # What was not set cannot be typed. A point without such a flag is the one meant without it
        if len(alike) < len(rivals) and value:
            flags[name] = value
            rivals = alike
    return flags


def name_point(point: Point, points: Sequence[Point]) -> list[str]:
    """Return the arguments with which `trace RUN` finds a point among all of its run."""
    named = {name: point.flags[name] for name in ALWAYS_NAMED}
    alike = [it for it in points if named.items() <= it.flags.items()]
    return list(format_flags(named | list_distinguishing(point, alike)))


def format_flags(flags: Mapping[str, str]) -> Iterator[str]:
    """Yield the arguments of a command line for some flags of a point."""
    for name, value in flags.items():
        if name not in RUN_OPTIONS:
            yield from (name_flag("param"), f"{name}={value}")
            continue
        flag = RUN_OPTIONS[name].flag
        assert flag is not None
        yield from (flag.names.split()[0], value)
