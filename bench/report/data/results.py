"""Hold a run as data frames, and select the subsets that reports show.

Everything here is a view of `results/<run>/`: nothing is stored and no engine is needed. Times are
in seconds. `load` reads a run, and `grouping` decides which trials form a cell.

Which trials count:
    invalid: the suite could not carry it out, and `invalid_reason` says why. It is in no
        fraction, and every summary says how many there are.
    valid: all others; fractions are of these. They include a first election that fails before
        the fault is injected.
    elected: valid, and all nodes agreed on one leader in the end: a success.
    finished: a success whose cell has at least as many successes as failures. Only these have
        times and are averaged. A cell in which most trials failed has no average, and says so.
        Only the downtime is taken over all valid trials, since it counts the failures, too.
    broken: valid or not, it shows an error of the algorithm or the suite, and `run` exits with 1.
"""

from collections.abc import Callable, Hashable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from pathlib import Path
from typing import Any, ClassVar

import pandas as pd

from bench._support.plural import pluralize
from bench.report.data.cell_table import CellTable
from bench.report.data.grouping import (
    CELL_COLUMNS,
    ONE_INITIATOR,
    ElectionKind,
    Variant,
    has_heartbeats,
    mark_delayed,
    mark_faults,
    name_groups,
)
from bench.report.data.summary_frames import make_system_summary
from bench.runs.projection.projections import Projections
from bench.runs.storage.manifest import Manifest
from bench.trial.execution_record import EventKind
from bench.trial.fault_log import list_targets
from bench.trial.faults.spec import read_fault
from bench.trial.format_names_and_units import (
    BASELINE_FAULTS,
    disambiguating_files,
    join_names,
)
from bench.trial.labels import is_one_shot, name_services
from bench.trial.row import NEW_RULES_SCHEMA

MAX_PANELS = 6  # faults that each get a panel in a figure by size


def may_average(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials that are averaged: successes, unless most of their cell failed.

    This is decided only here. The other trials are counted and shown.
    """
    is_valid = trials["invalid_reason"] == ""
    count = trials[CELL_COLUMNS].assign(valid=is_valid, elected=trials["elected"])
    cells = count.groupby(CELL_COLUMNS, sort=False)
    sums = cells[["valid", "elected"]].transform("sum")
    mostly_elected = 2 * sums["elected"] >= sums["valid"]
    return trials["elected"] & mostly_elected


def _differing_settings(trials: pd.DataFrame) -> "pd.Series[str]":
    """Return each trial's parameters if its algorithm ran with several, or else an empty string."""
    several = trials.groupby("algorithm")["parameters"].transform("nunique") > 1
    return trials["parameters"].where(several, "")


def keep_rows(trials: pd.DataFrame, those: "pd.Series[bool]") -> pd.DataFrame:
    """Return the marked rows; if all are marked, they share their memory with `trials`."""
    if those.all():
        return trials.copy(deep=False)
    return trials[those]


@dataclass(frozen=True)
class Results:
    """A stored run, loaded for analysis.

    `trials` has one row per trial and the columns of `Trial`; `fault` also names non-default
    conditions. It also has:
        fault_spec: the fault alone, as it is stored and as `--faults` accepts it.
        invalid_reason, invalid, elected, finished, broken: as this module defines them.
        outcome: what happened to the leadership, in the words of `Outcome`; missing if invalid.
        has_quorum: whether a leader cannot commit without a majority.
        no_majority: whether half of the nodes or more were down at some time.
        downtime_s: as it is stored, but infinite if no leader serves at the end.
        real: whether the trial is of a real system.
        untested: whether its fault had no effect there, so that it says nothing about split brain.
        on_other_host: whether its times are excluded, because most trials of its size and fault
            ran on another host.
        overlap_anywhere: the duration of split brain, also in those trials: whether it occurred
            does not depend on the machine.
        starts: which nodes initiated the election: all, one or some.
        latency_s: from the start or first suspicion to the last live node's agreement.
        failover_time_s: from the leader's fault until a successor took office; after several
            faults, the sum of these gaps. It is missing if no leader was replaced.
        waits: whether the latency includes a timeout of the algorithm.
        cpu_bound: whether the election's CPU time, spread over the free cores, is at least half of
            its latency.
        traffic: the failure detector's messages per heartbeat period, as a fraction of the
            2n - 1 that it sends when idle.
        param_NAME: the value of a numeric parameter that the run sweeps; `param_NAME_s` if it was
            given as a duration. It is missing where the parameter was not given.
    """

    folder: Path
    manifest: dict[str, Any]  # as plain types; `metadata` has it typed
    trials: pd.DataFrame
    kinds: pd.DataFrame  # one row per trial and message kind: trial, kind, class, count, bytes
    # An older run, shown as the baseline. A subset of this run has the same subset of it
    before: "Results | None" = None
    # The meaning of names in the columns `fault` and `algorithm`
    elections: Mapping[str, ElectionKind] = field(default_factory=dict)
    variants: Mapping[str, Variant] = field(default_factory=dict)
    projections: Projections | None = None  # of the latency on a cluster, if the run made them
    run_delay: str = ""  # as `find_link_delay` returns it for the whole run
    # Jupyter's rich display. The figures are a layer above this module, so `bench.api` sets it
    _repr_html_: ClassVar[Callable[["Results"], str]]

    @cached_property
    def metadata(self) -> Manifest:
        """Return what was run, with which code, and on which machine."""
        return Manifest.parse(self.manifest)

    # -- names -----------------------------------------------------------------------------------

    def election(self, fault: str) -> ElectionKind:
        """Return the fault and conditions behind a value of column `fault`."""
        return self.elections.get(fault) or ElectionKind(fault)

    def variant(self, algorithm: str) -> Variant:
        """Return the algorithm and settings behind a value of column `algorithm`."""
        return self.variants.get(algorithm) or Variant(algorithm)

    def is_one_shot(self, algorithm: str) -> bool:
        """Return whether an algorithm handles no crash, as far as the run recorded it."""
        variant = self.variant(algorithm)
        if known := variant.built_in:
            return is_one_shot(known.model)
        return variant.algorithm in self.metadata.one_shot

    def join_names(self, algorithms: Iterable[Hashable], word: str = "and") -> str:
        """Join the labels of algorithms for use in a sentence."""
        labels = [self.variant(str(name)).label for name in algorithms]
        return join_names(labels, word)

    def label(self, fault: str) -> str:
        """Return the label of a fault.

        It omits the failure detector if all faults have the same one.
        """
        election = self.election(fault)
        if self.noticed != "detected as labelled":
            election = replace(election, beats=False)
        return election.label

    @cached_property
    def noticed(self) -> str:
        """Describe how the nodes detect a fault."""
        heartbeats = {self.election(fault).beats for fault in self.faults}
        if heartbeats == {True}:
            return "detected by heartbeats"
        if heartbeats == {False}:
            return "reported at once by a perfect detector"
        return "detected as labelled"

    # -- what ran --------------------------------------------------------------------------------

    @cached_property
    def finished(self) -> pd.DataFrame:
        """Return the trials that may be averaged."""
        return keep_rows(self.trials, self.trials["finished"])

    @cached_property
    def valid(self) -> pd.DataFrame:
        """Return the trials that count."""
        return keep_rows(self.trials, ~self.trials["invalid"])

    @cached_property
    def has_downtime(self) -> bool:
        """Return whether the algorithms' rows have the downtime, also those of the older run."""
        trials = self.trials
        is_stored = trials["serves_at_end"].notna()
        # A row of today lacks it only if it lacks the whole history, because a log overflowed
        is_older = ~is_stored & (
            trials["observed_s"].notna() | (trials["schema"] < NEW_RULES_SCHEMA)
        )
        has_it = is_stored.any() and not (is_older & ~trials["real"]).any()
        return bool(has_it) and (self.before is None or self.before.has_downtime)

    @cached_property
    def algorithms(self) -> list[str]:
        """Return the algorithms in the order in which they ran."""
        return list(self.trials["algorithm"].unique())

    @cached_property
    def faults(self) -> list[str]:
        """Return the faults in the order in which they ran."""
        return list(self.trials["fault"].unique())

    @cached_property
    def ran(self) -> list[str]:
        """Return the faults with finished trials, in the order in which they ran."""
        return list(self.finished["fault"].unique())

    @cached_property
    def slow_links(self) -> list[str]:
        """Return the faults that only add a constant delay to all links."""
        return [fault for fault in self.faults if self.election(fault).link_delay_s > 0]

    @cached_property
    def is_delayed(self) -> "pd.Series[bool]":
        """Mark the trials on real processes that have the link delay of the run."""
        if self.run_delay:
            return mark_delayed(self.trials)
        return self.find_trials(lambda election: bool(election.delayed_fault))

    @cached_property
    def link_delay(self) -> str | None:
        """Return the delay of every link between real processes, if these trials have one."""
        if not self.is_delayed.any():
            return None
        fault = self.trials.loc[self.is_delayed, "fault_spec"].iloc[0]
        return self.run_delay or read_fault(fault).values["delay"].text

    @cached_property
    def sizes(self) -> list[int]:
        """Return the sizes with finished trials, ascending."""
        return sorted(self.finished["n"].unique().tolist())

    @cached_property
    def engine(self) -> str:
        """Return the engine, or engines, that ran the trials."""
        return ", ".join(self.trials["engine"].unique())

    @cached_property
    def simulated(self) -> bool:
        """Return whether all trials ran in virtual time.

        Their times then describe a network, not a machine.
        """
        return bool(self.trials["wall_s"].isna().all())

    @cached_property
    def spans_hosts(self) -> bool:
        """Return whether elections ran across several machines."""
        return bool(self.trials["clock_error_s"].notna().any())

    @cached_property
    def left_out(self) -> str:
        """Describe the trials or times that are excluded; an empty string if there are none."""
        parts = []
        invalid = self.trials.loc[self.trials["invalid"], "invalid_reason"]
        if len(invalid):
            counts = invalid.str.split(". ", regex=False).str[0].value_counts()  # without logs
            reasons = [f"{count:,} {reason}" for reason, count in counts.items()]
            share = f"{len(invalid):,} of {len(self.trials):,} trials"
            parts.append(f"{share} are left out: {'; '.join(reasons)}")
        if others := int(self.trials["on_other_host"].sum()):
            why = "ran on another host than most"
            parts.append(f"{pluralize(others, 'trial')} {why}, and times from there are left out")
        return ". ".join(parts)

    # -- subsets --------------------------------------------------------------------------

    def select(self, those: "pd.Series[bool]") -> "Results":
        """Return the subset with the marked trials.

        If all are marked, return this object, so that its cached values are kept.
        """
        if those.all():
            return self
        return replace(self, trials=self.trials[those])

    def find_trials(self, those: Callable[[ElectionKind], bool]) -> "pd.Series[bool]":
        """Mark the trials whose kind of election satisfies `those`."""
        faults = [fault for fault in self.faults if those(self.election(fault))]
        return self.trials["fault"].isin(faults)

    @cached_property
    def systems(self) -> "Results":
        """Return the subset of real systems. Services are named after their directories."""
        trials = self.trials[self.trials["real"]]
        names = list(trials["algorithm"].unique())
        if self.before is None:
            labels = {"algorithm": name_services(names)}
            return replace(self, trials=trials.replace(labels))

        # A service has the same name in both runs
        past = self.before.trials
        past = past[past["real"]]
        names += past["algorithm"].unique().tolist()
        both = dict.fromkeys(names)  # each once
        labels = {"algorithm": name_services(both)}
        older = replace(self.before, trials=past.replace(labels))
        return replace(self, trials=trials.replace(labels), before=older)

    @cached_property
    def textbook(self) -> "Results":
        """Return the subset of algorithms, as opposed to real systems.

        Algorithms with the same label get distinct names, and so do the settings of one.
        """
        trials = keep_rows(self.trials, ~self.trials["real"])
        names = trials["algorithm"]
        settings = _differing_settings(trials)
        labels = self.metadata.labels
        namesakes = disambiguating_files(list(names.unique()), labels)
        files = names.map(namesakes)
        both = (files != "") & (settings != "")
        apart = files.mask(both, files + ", ") + settings
        parts = pd.DataFrame({"algorithm": names, "settings": apart})
        parts["own_label"] = [labels.get(name, "") for name in names]
        parts["parameters"] = trials["parameters"]
        names, variants = name_groups(parts, Variant)
        older = self.before and self.before.named_like(trials, names, variants)
        trials = trials.assign(algorithm=names)
        return replace(self, trials=trials, variants=variants, before=older)

    def named_like(
        self, newer: pd.DataFrame, names: "pd.Series[str]", variants: Mapping[str, Variant]
    ) -> "Results":
        """Return the trials whose algorithm and parameters `newer` has too, under its `names`."""
        keys = ["algorithm", "parameters"]
        known = newer[keys].assign(name=names).drop_duplicates(keys).set_index(keys)
        found = self.trials[keys].join(known, on=keys)["name"]
        trials = self.trials.assign(algorithm=found)[found.notna()]
        return replace(self, trials=trials, variants=variants)

    @cached_property
    def primary(self) -> "Results":
        """Return what was measured, except `bare_pipes`; of a simulation, the whole run."""
        if self.simulated:
            return self
        if self.link_delay:
            return self.select(self.is_delayed)
        return self.select(self.trials["wall_s"].notna())

    @cached_property
    def bare_pipes(self) -> "Results":
        """Return the subset that was measured without the `link_delay` of the run."""
        others = self.trials.drop(self.primary.trials.index)
        return replace(self, trials=others[others["wall_s"].notna()])

    @cached_property
    def contest(self) -> "Results":
        """Return the subset without the variants that only answer a side question.

        Such a variant ran under fewer faults than the same algorithm with its default settings.
        """
        faults = self.trials.groupby("algorithm")["fault"].nunique()
        asides = []
        for name, count in faults.items():
            if count < faults.get(self.variant(str(name)).algorithm, 0):
                asides.append(name)
        return self.select(~self.trials["algorithm"].isin(asides))

    @cached_property
    def simulation(self) -> "Results":
        """Return the simulated trials beside measured ones.

        Its labels omit the conditions that all of them share, such as the engine.
        """
        others = self.trials.drop(self.primary.trials.index)
        part = replace(self, trials=others[others["wall_s"].isna()])
        kinds = {fault: self.election(fault) for fault in part.faults}
        elections = {}
        for fault, kind in kinds.items():
            own = [
                condition
                for condition in kind.conditions
                if condition == ONE_INITIATOR
                or any(condition not in other.conditions for other in kinds.values())
            ]
            elections[fault] = replace(kind, conditions=tuple(own))
        return replace(part, elections=elections, projections=None)

    @cached_property
    def headline(self) -> "Results":
        """Return the subset that is plotted by size.

        It is part of `primary`. It has one detector, the perfect one if that ran, and no delayed
        links unless there is nothing else. Of many faults it has only the plain ones.
        """
        rows = self.primary.trials
        beats = has_heartbeats(rows)
        is_slow = rows["fault"].isin(self.slow_links)
        for unlike in (beats, is_slow):
            alike = keep_rows(rows, ~unlike[rows.index])
            if not alike.empty:
                rows = alike
        if rows["fault"].nunique() > MAX_PANELS:
            is_plain = self.find_trials(lambda it: it.fault in BASELINE_FAULTS)
            plain = rows[is_plain[rows.index]]
            if not plain.empty:
                rows = plain
        if len(rows) == len(self.trials):
            return self
        return replace(self, trials=rows)

    @cached_property
    def plain(self) -> "Results":
        """Return the subset without faults that disturb an election.

        It has only delayed links, and leader crashes that a perfect detector reports.
        """
        # Also with other non-default conditions, which the name of the fault then states
        slow = self.find_trials(lambda it: it.spec.is_only_delay and not it.beats)
        plain = self.find_trials(lambda it: it.plain)
        return self.select(slow | plain)

    @cached_property
    def disturbed(self) -> "Results":
        """Return the complement of `plain`, without the trials that only watch an idle cluster."""
        others = self.trials.drop(self.plain.trials.index)
        return replace(self, trials=others[~mark_faults(others, lambda fault: fault.is_idle)])

    @cached_property
    def delayed(self) -> "Results":
        """Return the subset that is plotted by link delay, which is in column `delay` (s).

        It has the first elections at the size with the most delays, and is empty without delays. A
        simulated one has link delays of its own, and is left out.
        """
        delays = {fault: self.election(fault).link_delay_s for fault in self.faults}
        rows = self.finished[["fault", "n", "latency_s", "wall_s"]]
        rows = rows.assign(delay=rows["fault"].map(delays))
        rows = rows.dropna(subset=["delay", "latency_s"])
        slow = rows["delay"] > 0
        tried = rows[slow].groupby("n")["delay"].nunique()
        n = tried.idxmax() if len(tried) else 0
        shown = slow | rows["wall_s"].notna()
        has_size = rows["n"] == n
        chosen = rows.loc[shown & has_size, "delay"]
        return replace(self, trials=self.trials.loc[chosen.index].assign(delay=chosen))

    # -- summaries ------------------------------------------------------------------------

    @cached_property
    def cells(self) -> CellTable:
        return CellTable(self.trials)

    @cached_property
    def summary(self) -> pd.DataFrame:
        """Return one row per cell, by algorithm, fault and n (see `make_summary`).

        Settings that differ within an algorithm are part of its name, and never pooled.
        """
        settings = _differing_settings(self.trials)
        if (settings == "").all():
            return self.cells.summary
        parts = pd.DataFrame({"algorithm": self.trials["algorithm"], "settings": settings})
        names, _ = name_groups(parts, Variant)
        return CellTable(self.trials.assign(algorithm=names)).summary

    @cached_property
    def system_summary(self) -> pd.DataFrame:
        """Return one row per cell of real systems (see `make_system_summary`); it may be empty."""
        if self.trials.empty:
            return pd.DataFrame()
        return make_system_summary(self.trials)


# -- all sizes of a fault ------------------------------------------------------------------------


def count_messages_by_kind(results: Results, fault: str) -> pd.DataFrame:
    """Return mean messages per trial at the largest common n, by algorithm, kind, class.

    Messages that decide the election come before those that announce it.
    """
    trials = trials_at_largest_n(results, fault)
    kinds = results.kinds
    kinds = kinds[kinds["class"] != "detector"]
    kinds = kinds.merge(trials[["trial", "algorithm"]], on="trial")
    groups = kinds.groupby(["algorithm", "kind", "class"], sort=False)
    sums = groups["count"].sum().reset_index()
    sizes = trials["algorithm"].value_counts()
    number_of_trials = sums["algorithm"].map(sizes)
    sums["messages"] = sums["count"] / number_of_trials
    return sums.sort_values("class", ascending=False, kind="stable")


def paused_ids(trials: pd.DataFrame) -> "pd.Series[float]":
    """Return the id that was paused in each trial of a real system; NaN if none was."""
    # The log has positions, and column `leader` has ids: those of real systems are one higher
    paused = [list_targets(text, EventKind.PAUSE) for text in trials["fault_log"]]
    return pd.Series([it[0] + 1 if it else None for it in paused], trials.index, dtype=float)


def trials_at_largest_n(results: Results, *faults: str) -> pd.DataFrame:
    """Return the finished trials of `faults`, or of all, at the largest common n.

    That size may differ between faults.
    """
    rows = results.finished
    chosen = faults or results.ran
    sizes = {fault: results.cells.drawn_n(fault) for fault in chosen}
    n = rows["fault"].map(sizes)
    return rows[rows["n"] == n]
