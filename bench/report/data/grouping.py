"""Group trials into cells, and mark them by what their rows say.

The trials of a cell have the same algorithm, parameters, n and conditions, so that one statistic
may stand for them.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

import numpy as np
import pandas as pd

from algorithms import ALGORITHMS
from algorithms.model import NamedVariant, Node
from bench import services
from bench.engines.base.clock import Clock
from bench.engines.base.interface import Settings
from bench.runs.plan.trial_numbering import Schedule
from bench.runs.storage.manifest import Manifest
from bench.trial.failure_detector import Detector
from bench.trial.fault_log import LoggedFault, read_fault_log
from bench.trial.faults.spec import FaultSpec, read_fault
from bench.trial.format_names_and_units import algorithm_label
from bench.trial.network.topology import names_graph
from bench.trial.parameter_units import join_parameters, split_parameters
from bench.trial.resolve import find_variant, select_variant

Values = np.ndarray[Any, Any]


class CellKey(NamedTuple):
    """What the trials of a cell share, as columns."""

    algorithm: str
    parameters: str
    n: int
    fault: str  # the name of its `Conditions`
    dead: str = ""  # positions; between two runs, that name leaves them out


CELL_COLUMNS = list(CellKey._fields)


def group_trials(trials: pd.DataFrame, keys: list[str] = CELL_COLUMNS) -> dict[Any, Values]:
    """Return the positions of the rows of each cell, in the order in which the cells ran."""
    groups: dict[Any, Any] = trials.groupby(keys, sort=False).indices
    return dict(sorted(groups.items(), key=lambda group: group[1][0]))


def read_tuples(trials: pd.DataFrame, columns: Iterable[str]) -> Iterator[tuple[Any, ...]]:
    """Return the values that each trial has in some columns.

    `trials[columns].itertuples()` returns the same, but takes several times as long to start.
    """
    return zip(*(trials[column].tolist() for column in columns), strict=True)


def number_distinct(
    trials: pd.DataFrame, columns: Iterable[str]
) -> tuple[Values, list[tuple[Any, ...]]]:
    """Return each trial's index among the distinct values of some columns, and those values."""
    distinct = dict[tuple[Any, ...], int]()
    numbers = (distinct.setdefault(row, len(distinct)) for row in read_tuples(trials, columns))
    return np.fromiter(numbers, int), list(distinct)


def find_cells(trials: pd.DataFrame) -> set[CellKey]:
    return set(map(CellKey._make, read_tuples(trials, CELL_COLUMNS)))


def pick(rows: pd.DataFrame, **values: Any) -> pd.DataFrame:
    """Return the rows that have each of `values` in the column of that name."""
    wanted = [rows[column] == value for column, value in values.items()]
    return rows[np.logical_and.reduce(wanted)]


def map_faults(trials: pd.DataFrame, ask: Callable[[FaultSpec], Any]) -> "pd.Series[Any]":
    """Return what `ask` says of each trial's fault."""
    texts = trials["fault_spec"]
    answers = {text: ask(read_fault(text)) for text in texts.unique()}
    return texts.map(answers)


def mark_faults(trials: pd.DataFrame, holds: Callable[[FaultSpec], bool]) -> "pd.Series[bool]":
    """Mark the trials whose fault satisfies `holds`."""
    return map_faults(trials, holds).astype(bool)


def mark_every_cut(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials of `cut:every`."""
    return trials["cut_shape"] != ""


def count_logged(trials: pd.DataFrame, holds: Callable[[LoggedFault], bool]) -> "pd.Series[int]":
    """Count in each trial the entries of its fault log that satisfy `holds`."""
    counts = [sum(map(holds, read_fault_log(text))) for text in trials["fault_log"]]
    return pd.Series(counts, trials.index, dtype=int)


def read_records(table: pd.DataFrame) -> list[dict[Any, Any]]:
    """Return each row as a dict.

    `to_dict("records")` returns the same, but extracts every column from the table, which takes 20
    times as long.
    """
    columns = list(table.columns)
    rows = table.to_numpy(object).tolist()
    return [dict(zip(columns, row, strict=True)) for row in rows]


def read_cells(summary: pd.DataFrame) -> dict[Any, dict[Any, Any]]:
    """Return each row of a summary as a dict, keyed by its index."""
    return dict(zip(summary.index, read_records(summary), strict=True))


@dataclass(frozen=True)
class Variant:
    """The algorithm and settings behind a value of column `algorithm`."""

    algorithm: str  # as the command line accepts it
    settings: str = ""  # that distinguish it from others in the run, or the file of a namesake
    own_label: str = ""  # that a user's algorithm declares
    # All that it ran with, as a row holds them. The points of one curve may differ in them
    parameters: str = field(default="", compare=False)
    # Those that all its variants in the run have, so that a label needs none of them
    shared: str = field(default="", compare=False)
    clock: str = field(default="", compare=False)  # if other algorithms of the run have the other

    @property
    def built_in(self) -> type[Node] | None:
        """Return its class, with the model and claims for its parameters, if it is built in."""
        if self.algorithm not in ALGORITHMS:
            return None
        return find_variant(self.algorithm, split_parameters(self.parameters))

    @property
    def named(self) -> NamedVariant | None:
        """Return the named variant of a built-in algorithm that its parameters select, if any."""
        known = ALGORITHMS.get(self.algorithm)
        return select_variant(known, split_parameters(self.parameters)) if known else None

    def _join(self, algorithm: str) -> str:
        if self.settings:
            return f"{algorithm} [{self.settings}]"
        return algorithm

    @property
    def name(self) -> str:
        """Return the value of column `algorithm`."""
        return self._join(self.algorithm)

    @property
    def label(self) -> str:
        """Return the label for readers, with only the settings that set it apart."""
        shared = self.shared.split(",")
        own = [word for word in self.settings.split(",") if word.strip() not in shared]
        return replace(self, settings=",".join(own)).full_label if self.shared else self.full_label

    @property
    def full_label(self) -> str:
        """Return the label with all settings."""
        if named := self.named:
            others = split_parameters(self.settings)
            others.pop(named.parameter, None)
            label = f"{named.label} [{join_parameters(others)}]" if others else named.label
        else:
            label = self._join(self.own_label or algorithm_label(self.algorithm))
        return f"{label} · {self.clock} clock" if self.clock else label


@dataclass(frozen=True)
class ServiceVariant(Variant):
    """A real system, whose name `name_services` has already made readable."""

    @property
    def label(self) -> str:
        """Return the label for readers."""
        return self.name


def read_schedule(manifest: Manifest) -> Schedule:
    """Return the planned trials, or an empty schedule if the manifest does not have them."""
    return Schedule(manifest.settings or Settings(algorithms=(), nodes=()), {})


def locate_grids(trials: pd.DataFrame, manifest: Manifest) -> tuple[list[Settings], Values]:
    """Return the grids of a run, and for each trial the index of the one that has its number."""
    schedule = read_schedule(manifest)
    begins = [block.numbers.start for block in schedule.blocks] or [0]
    grids = [block.grid for block in schedule.blocks] or [schedule.settings]
    # A run that was extended past its last trial wrapped around to the first
    numbers = trials["trial"] % max(1, schedule.total)
    return grids, np.searchsorted(begins, numbers, side="right") - 1


def has_heartbeats(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials with a heartbeat failure detector; real systems have their own."""
    return ~trials["detector"].isin([Detector.PERFECT, ""])


def depends_on_delta(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials whose times depend on δ, because a timeout fired or heartbeats ran."""
    return (trials["timeouts"] > 0) | (trials["detector_messages"] > 0) | has_heartbeats(trials)


def mark_measured(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials of algorithms on real processes."""
    return trials["wall_s"].notna() & ~trials["real"]


def mark_virtual(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials of real processes on the virtual clock."""
    return trials["option_clock"] == Clock.VIRTUAL


def mark_both_clocks(trials: pd.DataFrame, groups: Any) -> "pd.Series[bool]":
    """Mark the trials that have a clock, and whose group also has trials on the other."""
    if len(set(trials["option_clock"].unique()) - {""}) < 2:  # as in most runs
        return pd.Series(False, trials.index)
    clocks = trials["option_clock"].mask(trials["option_clock"] == "")
    return clocks.notna() & (clocks.groupby(groups).transform("nunique") > 1)


def depends_on_load(trials: pd.DataFrame) -> bool:
    """Return whether other programs can have changed a time: whether any is of the wall clock."""
    return bool((trials["wall_s"].notna() & ~mark_virtual(trials)).any())


def mark_delayed(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials on real processes that have a link delay as a condition."""
    return mark_measured(trials) & (trials["link_delay"] != "")


def find_link_delay(trials: pd.DataFrame) -> str:
    """Return the link delay of a run's first real processes if it is their only one, or else ""."""
    delays = trials.loc[mark_measured(trials), "link_delay"].unique()
    is_only = len(delays) > 0 and set(delays) <= {delays[0], ""}
    return delays[0] if is_only else ""


def name_variants(
    parts: pd.DataFrame, make: Callable[..., Variant] = Variant
) -> "tuple[pd.Series[str], dict[str, Variant]]":
    """Return the name of each row, and the variant that `make` builds from its `parts`."""
    numbers, distinct = number_distinct(parts, parts.columns)
    made = [make(*row) for row in distinct]
    names = pd.Series([it.name for it in made], dtype="str").iloc[numbers]
    return names.set_axis(parts.index), {it.name: it for it in made}


def needs_quorum(name: str) -> bool:
    """Return whether a second leader of an algorithm or system is a stale one, unable to commit."""
    if name in ALGORITHMS:
        return ALGORITHMS[name].model.failures == "minority"
    adapter = services.get_adapter(name)
    return adapter is not None and adapter.needs_quorum


def own_topologies(trials: pd.DataFrame) -> "pd.Series[str]":
    """Return the topology that each trial's algorithm saw, which an overlay does not change."""
    return trials["overlay"].mask(trials["overlay"] == "", trials["topology"])


def is_graph(topologies: "pd.Series[str]") -> "pd.Series[bool]":
    """Return which of the topologies are graphs that `--topology` has chosen."""
    return topologies.isin([name for name in topologies.unique() if names_graph(str(name))])
