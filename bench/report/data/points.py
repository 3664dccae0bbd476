"""Name a plotted point by the flags of `run`, and choose its median and its slowest trial."""

import math
from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import repeat
from typing import NamedTuple

import pandas as pd

from bench.report.data.measures import DOWNTIME, FAILOVER, LATENCY, Measure
from bench.report.data.results import Results, once
from bench.run_options import CONDITION_OPTIONS, RUN_OPTIONS, name_flag
from bench.runs.plan.median_trials import Times, find_nearest_to_median
from bench.trial.parameter_units import split_parameters
from bench.trial.row import OPTION_COLUMNS

# The column that holds each option as it was typed
FLAG_COLUMNS = {
    "algorithms": "algorithm",
    "nodes": "n",
    "faults": "fault_spec",
    **{name: OPTION_COLUMNS.get(name, it.column) for name, it in CONDITION_OPTIONS.items()},
}
ALWAYS_NAMED = ("algorithms", "nodes", "faults")


class Point(NamedTuple):
    """The trials of one algorithm at one size, under one fault and equal conditions."""

    # By the name of an option, or by `algorithm.parameter`; an empty string if it was not set
    flags: dict[str, str]
    trials: pd.DataFrame  # the valid ones
    measure: Measure  # the time that its plots show

    @property
    def times(self) -> dict[int, Times]:
        """Return the times of each trial that the median includes, by its number."""
        counted = self.trials if self.measure is DOWNTIME else self.trials[self.trials["finished"]]
        counted = counted.dropna(subset=self.measure.column)
        lead_ins = counted["detect_s"].fillna(0) if self.measure is LATENCY else repeat(0.0)
        times = map(Times, counted[self.measure.column], lead_ins)
        return dict(zip(counted["trial"], times, strict=True))

    def choose_median(self, stored: Collection[int]) -> int:
        """Return the trial nearest to the median; of two as near, one whose events are stored."""
        times = self.times
        if not times:
            return int(self.trials["trial"].min())
        stored_first = sorted(times, key=lambda trial: (trial not in stored, trial))
        return find_nearest_to_median(times, stored_first)

    def choose_stored(self, stored: Collection[int]) -> int | None:
        """Return the trial nearest to the median among those whose events are stored, if any."""
        times = self.times
        possible = [trial for trial in sorted(times) if trial in stored]
        if possible:
            return find_nearest_to_median(times, possible)
        return min(set(self.trials["trial"]).intersection(stored), default=None)

    def choose_slowest(self) -> int:
        """Return the trial with the longest time. One that elected no leader is the slowest."""
        times = self.trials.set_index("trial")[self.measure.column]
        elected = self.trials.set_index("trial")["elected"]
        times = times.mask(times.isna() & ~elected, math.inf).fillna(0)
        return int(times.index[int(times.argmax())])


@once
def list_points(run: Results) -> list[Point]:
    """List the points of the algorithms. Only those of a whole run have flags that can be typed."""
    trials = run.valid[~run.valid["real"]]
    points = []
    for _, own in trials.groupby(["algorithm", "parameters", "n", "fault"], sort=False):
        first = own.iloc[0]
        flags = {name: _format_flag(first[column]) for name, column in FLAG_COLUMNS.items()}
        for name, value in split_parameters(first["parameters"]).items():
            flags[f"{first['algorithm']}.{name}"] = value
        time = DOWNTIME if run.has_downtime else FAILOVER
        is_first = run.conditions(first["fault"]).is_first
        points.append(Point(flags, own, LATENCY if is_first else time))
    return points


def _format_flag(value: object) -> str:
    return "" if pd.isna([value]).all() else str(value)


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
