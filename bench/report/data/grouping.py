"""Group trials into cells, so that one median may stand for them.

The trials of a cell have the same algorithm, parameters, n and fault, and the same conditions: the
columns of `trial_conditions`. If the grids of a run differ in their conditions, the name of the
fault says how. All code that works on rows thus treats `leader-crash · dead 0` and `leader-crash`
as two faults.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass, field, replace
from functools import cache, partial
from typing import Any, TypeVar

import numpy as np
import pandas as pd

from algorithms import ALGORITHMS
from algorithms.model import NamedVariant, Node
from bench import services
from bench.engines.base.interface import Settings
from bench.runs.plan.trial_numbering import Schedule
from bench.runs.storage.manifest import Manifest
from bench.trial.failure_detector import Detector
from bench.trial.fault_log import LoggedFault, read_fault_log
from bench.trial.faults.spec import FaultSpec, read_fault
from bench.trial.format_names_and_units import (
    BASELINE_FAULTS,
    algorithm_label,
    fault_label,
    fault_title,
)
from bench.trial.ids_initiators_seed import SPREAD
from bench.trial.network.topology import names_graph
from bench.trial.parameter_units import join_parameters, normalize_parameters, split_parameters
from bench.trial.resolve import find_variant, select_variant
from bench.trial.row import NEW_RULES_SCHEMA

CELL_COLUMNS = ["algorithm", "parameters", "n", "fault"]
# Conditions that are stored only in the settings of a grid
GRID_CONDITIONS = ("ids", "initiators", "latency", "detector", "delta", "cores")
# Conditions that must also be equal between algorithms that are compared
SHARED_CONDITIONS = ("ids", "latency", "cores")
# The values that a name leaves out
USUAL_CONDITIONS = {
    "engine": ("processes", "systems"),
    "dead": ("",),
    "ids": ("random",),
    "initiators": ("all",),
    "latency": ("",),
    "detector": ("",),
    "delta": ("auto",),
    "cores": ("",),
}
# A condition in a run whose other trials have all nodes initiate
ONE_INITIATOR = "one initiator"
BARE_PIPES = "bare pipes"  # a condition in a run whose other real processes have a link delay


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


def count_logged(trials: pd.DataFrame, holds: Callable[[LoggedFault], bool]) -> "pd.Series[int]":
    """Count in each trial the entries of its fault log that satisfy `holds`."""
    counts = [sum(map(holds, read_fault_log(text))) for text in trials["fault_log"]]
    return pd.Series(counts, trials.index, dtype=int)


def count_leader_faults(trials: pd.DataFrame) -> "pd.Series[int]":
    """Count in each trial how often a leader was crashed, paused or partitioned."""
    return count_logged(trials, lambda entry: entry.removes_leader)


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
class ElectionKind:
    """The fault and conditions behind a value of column `fault`."""

    fault: str  # as the command line accepts it
    conditions: tuple[str, ...] = ()  # that distinguish it from others in the run
    beats: bool = False  # whether heartbeats detect the fault
    # The fault of an older run, if it also has the link delay: see `separate_link_delay`
    delayed_fault: str = ""

    @property
    def spec(self) -> FaultSpec:
        """Return the parsed fault."""
        return read_fault(self.fault)

    def _join(self, fault: str) -> str:
        words = [fault, *self.conditions]
        if self.beats:
            words.append("heartbeats")
        return " · ".join(words)

    @property
    def name(self) -> str:
        """Return the value of column `fault`."""
        return self._join(self.delayed_fault or self.fault)

    @property
    def label(self) -> str:
        """Return the label for readers."""
        return self._join(fault_label(self.delayed_fault or self.fault))

    @property
    def title(self) -> str:
        """Return the label in words, for titles and sentences."""
        words = [fault_title(self.fault), *self.conditions]
        if self.beats:
            words.append("with heartbeats")
        return ", ".join(words)

    @property
    def link_delay_s(self) -> float:
        """Return the delay of every hop, or NaN if more than that sets it apart from `none`."""
        is_usual = not self.conditions and not self.beats and not self.delayed_fault
        if is_usual and (self.spec.is_none or self.spec.is_only_delay):
            return self.spec.delay_s
        return np.nan

    @property
    def plain(self) -> bool:
        """Return whether all algorithms are compared under this kind of election.

        That is so without a fault, and for a leader crash that a perfect detector reports.
        """
        return self.fault in BASELINE_FAULTS and not self.beats


@dataclass(frozen=True)
class Variant:
    """The algorithm and settings behind a value of column `algorithm`."""

    algorithm: str  # as the command line accepts it
    settings: str = ""  # that distinguish it from others in the run, or the file of a namesake
    own_label: str = ""  # that a user's algorithm declares
    # All that it ran with, as a row holds them. The points of one curve may differ in them
    parameters: str = field(default="", compare=False)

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
        """Return the label for readers."""
        if named := self.named:
            others = split_parameters(self.settings)
            others.pop(named.parameter, None)
            return f"{named.label} [{join_parameters(others)}]" if others else named.label
        return self._join(self.own_label or algorithm_label(self.algorithm))


@dataclass(frozen=True)
class ServiceVariant(Variant):
    """A real system, whose name `name_services` has already made readable."""

    @property
    def label(self) -> str:
        """Return the label for readers."""
        return self.name


ElectionKinds = dict[str, ElectionKind]  # by name
Named = TypeVar("Named", ElectionKind, Variant)


# -- conditions ----------------------------------------------------------------------------------


def read_schedule(manifest: Manifest) -> Schedule:
    """Return the planned trials, or an empty schedule if the manifest does not have them."""
    return Schedule(manifest.settings or Settings(algorithms=(), nodes=()), {})


def has_heartbeats(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials with a heartbeat failure detector; real systems have their own."""
    return ~trials["detector"].isin([Detector.PERFECT, ""])


def depends_on_delta(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials whose times depend on δ, because a timeout fired or heartbeats ran."""
    return (trials["timeouts"] > 0) | (trials["detector_messages"] > 0) | has_heartbeats(trials)


def mark_measured(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials of algorithms on real processes."""
    return trials["wall_s"].notna() & ~trials["real"]


def mark_delayed(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials on real processes that have a link delay as a condition."""
    return mark_measured(trials) & (trials["link_delay"] != "")


def find_link_delay(trials: pd.DataFrame) -> str:
    """Return the link delay of a run's first real processes if it is their only one, or else ""."""
    delays = trials.loc[mark_measured(trials), "link_delay"].unique()
    is_only = len(delays) > 0 and set(delays) <= {delays[0], ""}
    return delays[0] if is_only else ""


def trial_conditions(trials: pd.DataFrame, manifest: Manifest) -> pd.DataFrame:
    """Return the conditions of each trial other than its fault, as strings."""
    schedule = read_schedule(manifest)
    begins = [block.numbers.start for block in schedule.blocks] or [0]
    grids = [block.grid for block in schedule.blocks] or [schedule.settings]
    # A run that was extended past its last trial wrapped around to the first
    numbers = trials["trial"] % max(1, schedule.total)
    places = np.searchsorted(begins, numbers, side="right") - 1

    found = trials[["engine", "topology", "dead"]].copy()
    for name in GRID_CONDITIONS:
        values = [str(getattr(grid, name)) for grid in grids]
        found[name] = np.array(values, dtype=object)[places]
    found["latency"] = found["latency"].mask(mark_delayed(trials), trials["link_delay"])
    found["detector"] = found["detector"].str.replace("^(perfect|heartbeat):?", "", regex=True)
    is_alone = (trials["starts"] == "one") | (found["initiators"] == SPREAD)
    found["initiators"] = found["initiators"].mask(is_alone, "one")
    # Every node has a timer, and so notices a fault
    is_detected = has_heartbeats(trials) & (trials["faults_planned"] > 0)
    found.loc[is_detected, "initiators"] = "all"
    return found


def name_comparable_elections(
    trials: pd.DataFrame, manifest: Manifest, more: Iterable[str] = ()
) -> "tuple[pd.Series[str], ElectionKinds]":
    """Name elections like `name_elections`, but with names that are equal in every run.

    A name has all non-default conditions except `dead`, and `delta` and `engine` only if they are
    among `more`. Cells of two runs can thus be compared, whatever else the runs contain.
    """
    found = trial_conditions(trials, manifest)
    found["detector"] = found["detector"].map(lambda text: normalize_parameters(text, {}))
    described = pd.DataFrame(index=trials.index)
    for name in ("ids", "initiators", "latency", "detector", "cores", *more):
        words = f"{name} " + found[name]
        described[name] = words.mask(found[name].isin(USUAL_CONDITIONS[name]), "")
    topology = found["topology"]
    described["topology"] = topology.where(is_graph(topology), "")
    return name_elections(trials, described)


def name_comparable_parameters(trials: pd.DataFrame) -> list[str]:
    """Return the parameters of each trial, in a text that is equal for equal values."""

    @cache
    def normalize(algorithm: str, text: str) -> str:
        owner = text and (ALGORITHMS.get(algorithm) or services.get_adapter(algorithm))
        return normalize_parameters(text, owner.parameters if owner else {})

    return list(map(normalize, trials["algorithm"], trials["parameters"]))


def distinguishing_conditions(trials: pd.DataFrame, conditions: pd.DataFrame) -> pd.DataFrame:
    """Describe the conditions that distinguish trials which would otherwise share a cell.

    Such a condition is named by its value, whichever trials ran first; `USUAL_CONDITIONS` are empty
    strings. `SHARED_CONDITIONS` also distinguish one algorithm from another. The initiators and the
    engine distinguish all trials of a run, since their formulas and times are not comparable.
    """
    beats = has_heartbeats(trials)
    described = pd.DataFrame(index=trials.index)
    for name, values in conditions.items():
        alike = CELL_COLUMNS
        if name in ("initiators", "engine"):
            alike = ["real"]
        elif name in SHARED_CONDITIONS:
            alike = ["real", "n", "fault"]
        keys = [trials[key] for key in alike]
        if name != "engine":
            keys.append(beats)
        if values.groupby(keys, sort=False).nunique().max() > 1:
            described[name] = values.map(partial(_describe_condition, str(name)))
    return described


def omit_link_delay(trials: pd.DataFrame, described: pd.DataFrame, delay: str) -> pd.DataFrame:
    """Describe the real processes that lack the link `delay` of a run, and not all the others."""
    if not delay:
        return described
    words = described.get("latency", pd.Series("", trials.index))
    words = words.mask(mark_measured(trials), BARE_PIPES).mask(mark_delayed(trials), "")
    return described.assign(latency=words)


def _describe_condition(name: str, value: str) -> str:
    """Return a condition in words, or an empty string for its usual value."""
    if name == "topology":
        return f"topology {value}" if names_graph(value) and value != "grid" else ""
    if value in USUAL_CONDITIONS[name]:
        return ""
    return ONE_INITIATOR if (name, value) == ("initiators", "one") else f"{name} {value}"


# -- names ---------------------------------------------------------------------------------------


def name_elections(
    trials: pd.DataFrame, described: pd.DataFrame
) -> "tuple[pd.Series[str], ElectionKinds]":
    """Return the name of each trial's election, and the kind behind each name.

    `described` has the conditions of each trial in words; some of its strings are empty.
    """

    def make(fault: str, beats: bool, *words: str) -> ElectionKind:
        conditions = tuple(filter(None, words))
        return ElectionKind(fault, conditions, beats)

    parts = pd.DataFrame({"fault": trials["fault_spec"], "beats": has_heartbeats(trials)})
    return name_groups(parts.join(described), make)


def separate_link_delay(trials: pd.DataFrame, elections: ElectionKinds) -> ElectionKinds:
    """Take the link delay of an older run out of its faults, which keep their names.

    Before schema 6, real processes stored `--latency 20ms` as the fault `delay:20ms`. It is taken
    for a condition if it is the only delay, most trials have it, and every fault ran with it.
    """
    is_older = trials["schema"] < NEW_RULES_SCHEMA
    if not is_older.any():
        return elections
    measured = trials.loc[mark_measured(trials), "fault"]
    faults = {name: elections[name].spec for name in measured.unique()}
    delayed = {name: fault for name, fault in faults.items() if "delay" in fault.values}
    delays = {fault.values["delay"].number for fault in delayed.values()}
    covered = {fault.undelayed for fault in delayed.values()}
    covers_all = all(fault.undelayed in covered for fault in faults.values())
    if len(delays) != 1 or not covers_all or measured.isin(delayed).mean() <= 0.5:
        return elections
    separated = dict(elections)
    for name, fault in delayed.items():
        separated[name] = replace(elections[name], fault=fault.undelayed, delayed_fault=fault.text)
    return separated


def name_groups(
    parts: pd.DataFrame, make: "Callable[..., Named]"
) -> "tuple[pd.Series[str], dict[str, Named]]":
    """Return the name of each row, and the object behind each name.

    `make` builds that object from the `parts` of a row, which must be hashable.
    """
    groups = parts.groupby([*parts], sort=False).ngroup()
    firsts = parts[~groups.duplicated()]
    made = [make(*row) for row in firsts.itertuples(index=False, name=None)]
    by_number = dict(enumerate(it.name for it in made))
    names = groups.map(by_number).astype("str")
    return names, {it.name: it for it in made}


def needs_quorum(name: str) -> bool:
    """Return whether a second leader of an algorithm or system is a stale one, unable to commit."""
    if name in ALGORITHMS:
        return ALGORITHMS[name].model.failures == "minority"
    adapter = services.get_adapter(name)
    return adapter is not None and adapter.needs_quorum


def is_graph(topologies: "pd.Series[str]") -> "pd.Series[bool]":
    """Return which of the topologies are graphs that `--topology` has chosen."""
    return topologies.isin([name for name in topologies.unique() if names_graph(str(name))])
