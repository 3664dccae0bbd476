"""Estimate how long trials will take.

The engines' predictions are corrected by the duration of earlier trials on this machine.
"""

import math
import time
from collections import Counter, defaultdict
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

import msgspec

from bench._support.host.info import count_cores, cpu_name
from bench.engines.base.interface import Planned, Settings
from bench.runs.engine_registry import get_engine
from bench.runs.plan.median_trials import choose_cells
from bench.runs.plan.trial_numbering import Schedule
from bench.runs.storage.sibling_runs import list_manifests
from bench.runs.storage.tolerant_csv_reader import read_file
from bench.trial.faults.cut_shapes import EVERY
from bench.trial.faults.spec import read_fault

# Seconds for the simulations behind an estimate, and the fraction of a long run that they may take
ESTIMATE_BUDGET = 0.5
ESTIMATE_FRACTION = 0.01
MAX_EXPONENT = 2  # of n, in the time of a trial that is extrapolated
# To record, pass and store a trial's events takes as long as so many simulations of it [measured]
LOG_COST = 5
MAX_LOGGED_CPU_S = 0.4  # a longer simulation has too many events for a log
MAX_PACE_RUNS = 50  # the newest ones, in which a pace is looked for
# Summary and report took 0.8 s for 1 cell, 1.1 s for 15, and 5 to 8 s for `make bench` [measured]
REPORT_S = 0.5
REPORT_S_PER_ROOT_CELL = 0.15
REPORT_S_PER_TRIAL = 1e-4


def read_pace(what: str, home: Path = Path("results"), usual: float = 1.0) -> float:
    """Return the ratio of actual to predicted time for an engine's trials, or for `drawing`.

    For `projection`, return its duration in seconds. The value comes from the newest run on this
    machine that has one.
    """
    for path in list_manifests(home)[:MAX_PACE_RUNS]:
        # Anything may lie in its place
        with suppress(OSError, ValueError, LookupError, TypeError, RecursionError):
            past = msgspec.json.decode(read_file(path))
            pace: float = past["pace"][what]
            if past["machine"]["cpu"] == cpu_name() and 0 < pace < 1e6:
                return pace
    return usual


def predict_report(settings: Settings) -> float:
    """Predict the seconds of a run's summary and report, at a pace of 1."""
    schedule = Schedule(settings, {})
    cells = len(schedule.count_cells())
    return REPORT_S + REPORT_S_PER_ROOT_CELL * math.sqrt(cells) + REPORT_S_PER_TRIAL * len(schedule)


def estimate_report(settings: Settings) -> float:
    """Predict the seconds of a run's summary and report on this machine."""
    return read_pace("drawing") * predict_report(settings)


def extrapolate(seconds_by_size: dict[int, float], n: int) -> float:
    """Predict the seconds of a trial of `n` nodes from the growth between the two largest sizes."""
    (smaller, shorter), (larger, longer) = sorted(seconds_by_size.items())[-2:]
    if not 0 < shorter < longer:
        return longer
    exponent = math.log(longer / shorter, larger / smaller)
    return longer * math.pow(n / larger, min(exponent, MAX_EXPONENT))


class Estimate:
    """The predicted duration of some trials, and how much of it is done.

    The trials share an engine, and `pace` comes from an earlier run.
    """

    def __init__(self, planned: Schedule | None = None, pace: float = 1.0) -> None:
        self.pace = pace
        # The first trial of each cell, and how many there are
        cells = list[tuple[Planned, int]]()
        if planned:
            for first, count in planned.count_cells().items():
                cells.append((planned.make(first), count))
        # Seconds by kind of trial
        self.known = self.expect_all(cells)
        expected = self.known.values()
        # For the cells beyond the budget that have no two smaller sizes
        self.usual = sum(expected) / max(1, len(expected))
        # Seconds that the trials that are over, and those that remain, were expected to take
        self.done = 0.0
        self.left = sum(count * self.expected_seconds(trial) for trial, count in cells)
        # A trial finishes with the seconds that it was planned with, whichever graph it has drawn
        self.cell_of = planned.cell_of if planned else lambda _: None
        self.by_cell = {self.cell_of(it.trial): self.expected_seconds(it) for it, _ in cells}
        self.logs = self.expect_logs(planned) if planned else {}
        self.left += sum(self.logs.values())

    def expect_logs(self, planned: Schedule) -> dict[int, float]:
        """Predict the seconds that the logs of a simulation add, by the first trial of their cell.

        Under long faults with few trials each, that is most of a run.
        """
        engine = get_engine(planned[0].engine)
        if not engine.repeatable or engine.name != planned.settings.engine:
            return {}
        logs = Counter(planned.choose_traced())
        with_median = set(choose_cells(planned))
        for first, count in planned.count_cells().items():
            if count > 1 and planned.cell_of(first) in with_median:
                logs[first] += 1
        costs = {first: self.expected_seconds(planned.make(first)) for first in logs}
        limit = MAX_LOGGED_CPU_S / count_cores()
        return {first: LOG_COST * logs[first] * it for first, it in costs.items() if it < limit}

    def expect_all(self, cells: Iterable[tuple[Planned, int]]) -> dict[tuple[object, ...], float]:
        """Predict the seconds per trial of each cell, smallest first, within the budget."""
        found = dict[tuple[object, ...], float]()
        end = time.monotonic() + ESTIMATE_BUDGET
        kinds = defaultdict[tuple[object, ...], list[tuple[Planned, int]]](list)
        for trial, count in sorted(cells, key=lambda cell: cell[0].scenario.n):
            kinds[self.cell_key(trial)].append((trial, count))
        curves = defaultdict[tuple[object, ...], dict[int, float]](dict)
        for kind, alike in kinds.items():
            # The first and the last shapes of `cut:every` are the cheapest
            trial, _ = alike[len(alike) // 2]
            by_size = curves[self.curve_key(trial)]
            if time.monotonic() < end:
                found[kind] = get_engine(trial.engine).estimate_seconds(trial.scenario)
                end += ESTIMATE_FRACTION * sum(count for _, count in alike) * found[kind]
                by_size[trial.scenario.n] = found[kind]
            elif len(by_size) > 1:
                found[kind] = extrapolate(by_size, trial.scenario.n)
        return found

    @staticmethod
    def cell_key(planned: Planned) -> tuple[object, ...]:
        """Return a key that is equal for trials of similar duration."""
        return (*Estimate.curve_key(planned), planned.scenario.n)

    @staticmethod
    def curve_key(planned: Planned) -> tuple[object, ...]:
        """Return the same key without the size."""
        scenario = planned.scenario
        return (
            scenario.algorithm,
            str(scenario.parameters),
            read_fault(scenario.fault).with_cut(EVERY) if planned.shape else scenario.fault,
            scenario.detector,
            scenario.latency,
        )

    def expected_seconds(self, planned: Planned) -> float:
        """Return the predicted seconds of a trial."""
        return self.known.get(self.cell_key(planned), self.usual)

    def finish(self, planned: Planned) -> None:
        """Count a trial that is over."""
        expected = self.by_cell.get(self.cell_of(planned.trial), self.usual)
        expected += self.logs.get(planned.trial, 0)
        self.done += expected
        self.left -= expected

    def remaining_seconds(self) -> float:
        """Predict the seconds left, at the pace of the earlier run."""
        return self.pace * self.left
