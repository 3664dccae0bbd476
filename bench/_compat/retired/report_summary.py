"""Look up summaries, conditions and subsets of a run as `Results` used to offer them."""

from collections.abc import Hashable, Iterable
from operator import itemgetter
from typing import TYPE_CHECKING, Any

import pandas as pd

from bench.report.data.cell_table import GroupedTrials, tabulate_cells
from bench.report.data.condition_columns import _mark_side_variants, read_conditions
from bench.report.data.condition_keys import find_distinguishing, key_across_runs, make_keys
from bench.report.data.conditions import (
    NamedConditions,
    describe_across_runs,
    describe_within_run,
    name_keys,
)
from bench.report.data.figure_subsets import find_largest_size
from bench.report.data.grouping import pick
from bench.report.data.measures import measure_column
from bench.report.data.results import Results, once
from bench.report.data.statistic import median_interval
from bench.report.data.summary_frames import make_summary
from bench.runs.storage.manifest import Manifest
from bench.trial.format_names_and_units import join_names

if TYPE_CHECKING:
    from pandas.api.typing import SeriesGroupBy


class CellTable:
    """The summary of a run, for lookups."""

    def __init__(self, results: Results) -> None:
        self._results = results
        self.summary = make_summary(results.trials)
        self._cells = self.summary.reset_index()

    def largest_n(self, fault: str) -> int:
        """Return the largest n at which most algorithms ran under `fault`, even if they failed."""
        cells = pick(self._cells, fault=fault)
        if cells["valid"].any():
            cells = cells[cells["valid"] > 0]
        return int(cells["n"].mode().max())

    def drawn_n(self, fault: str) -> int:
        return find_largest_size(self._results, fault)

    def at(self, fault: str, n: int = 0) -> pd.DataFrame:
        """Return the summary under `fault` at `n`, or at the largest common n, by algorithm."""
        n = n or self.largest_n(fault)
        return pick(self._cells, fault=fault, n=n).set_index("algorithm")

    def over_n(self, algorithm: str, fault: str) -> pd.DataFrame:
        """Return the summary of `algorithm` under `fault`, indexed by n, ascending.

        It has only the sizes with finished trials.
        """
        mine = pick(self._cells, algorithm=algorithm, fault=fault)
        mine = mine[mine["finished"] > 0]
        return mine.set_index("n").sort_index()


@once
def get_cells(results: Results) -> CellTable:
    return CellTable(results)


def estimate(trials: pd.DataFrame, keys: list[str], column: str) -> pd.DataFrame:
    """Return the median of a column with its interval and range, by `keys`."""
    cells = tabulate_cells(GroupedTrials(trials, keys), measure_column(column))
    return cells.drop(columns="sample")


def trial_conditions(trials: pd.DataFrame, manifest: Manifest) -> pd.DataFrame:
    return read_conditions(trials)


def name_comparable_elections(
    trials: pd.DataFrame, manifest: Manifest, more: Iterable[str] = ()
) -> "tuple[pd.Series[str], NamedConditions]":
    return name_keys(trials, key_across_runs(trials, more), describe_across_runs)


def distinguishing_conditions(trials: pd.DataFrame, conditions: pd.DataFrame) -> pd.DataFrame:
    options = find_distinguishing(trials.assign(fault_spec=trials["fault"]), conditions)
    for name in options.columns:
        options[name] = [value and describe_within_run(name, value) for value in options[name]]
    return options


def name_conditions(
    trials: pd.DataFrame, described: pd.DataFrame
) -> "tuple[pd.Series[str], NamedConditions]":
    return name_keys(trials, make_keys(trials, described), lambda _option, words: words)


def select_contest(results: Results) -> Results:
    """Return the subset without the variants that only answer a side question."""
    owners = results.trials["algorithm"].map(lambda name: results.variant(name).algorithm)
    return results.select(~_mark_side_variants(results.trials.assign(algorithm=owners)))


def select_plain(results: Results) -> Results:
    """Return the subset with only delayed links, and crashes that a perfect detector reports."""
    return results.select(
        results.find_trials(lambda it: it.has_theorems or (it.spec.is_only_delay and not it.beats))
    )


def list_slow_links(results: Results) -> list[str]:
    """Return the faults that only add a constant delay to all links."""
    return [fault for fault in results.faults if results.conditions(fault).link_delay_s > 0]


def list_sizes(results: Results) -> list[int]:
    """Return the sizes with finished trials, ascending."""
    return sorted(results.finished["n"].unique().tolist())


def join_labels(results: Results, algorithms: Iterable[Hashable], word: str = "and") -> str:
    return join_names([results.variant(str(name)).label for name in algorithms], word)


def medians_with_intervals(
    samples: "SeriesGroupBy[Any, Any]", name: str = "time", prefix: str = ""
) -> pd.DataFrame:
    """Return the median of each group in column `name`, with its confidence interval.

    The interval is in the columns `low` and `high`, after `prefix`.
    """
    intervals = samples.agg(median_interval)
    columns = {
        name: samples.median(),
        f"{prefix}low": intervals.map(itemgetter(0)),
        f"{prefix}high": intervals.map(itemgetter(1)),
    }
    return pd.DataFrame(columns)
