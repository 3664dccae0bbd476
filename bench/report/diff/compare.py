"""Compare two runs, and find what changed and what got worse.

There are three kinds of comparison:

- Trials whose message counts only the algorithm decides are compared in pairs, by message type
  (`paired_trials`). So are trials of the same simulation. If the schedule affects the counts, the
  sign test tells growth from noise.
- Each measure of the report's table is compared cell by cell, as two samples.
- So are the fractions of trials that failed, by the table's outcomes.

`paired_cells` pairs the cells, `significance` has the tests, and `output` formats the result.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from enum import StrEnum, auto
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import pandas as pd

from algorithms import ALGORITHMS
from bench._support.plural import pluralize
from bench.errors import BadInputError
from bench.report.data.classification import BROKEN, FAILURES, MarkFailed, Outcome, mark_outcome
from bench.report.data.grouping import (
    ElectionKinds,
    has_heartbeats,
)
from bench.report.data.load import load_results
from bench.report.data.results import Results
from bench.report.diff.changed_rules import select_affected
from bench.report.diff.paired_cells import (
    CellPair,
    ComparedCell,
    align_runs,
    describe_election,
    explain_no_common_cell,
    find_cells,
    list_unpaired,
    pair_algorithms,
    pair_cells,
)
from bench.report.diff.paired_trials import PAIRED_COLUMNS, pair_kinds, pair_trials
from bench.report.diff.significance import (
    ALPHA,
    Ratio,
    Sample,
    Significance,
    fisher_test,
    hodges_lehmann,
    holm_correction,
    paired_sign_test,
    rank_test,
)
from bench.report.narrative.hosts_network import list_hosts
from bench.report.table.measures import HOPS, MEASURES, MESSAGES, SYSTEM_MEASURES, Measure
from bench.report.table.outcomes import Ending, list_endings
from bench.runs.storage.manifest import Manifest
from bench.runs.storage.rerun_commands import format_resume
from bench.trial.format_names_and_units import format_ms
from bench.trial.loader.checksums import find_changed

# A column that only this module has: heartbeats per second, or in a simulation their number
RATE = "heartbeats"
HEARTBEATS = Measure("Heartbeats", RATE, "heartbeats", "Of an algorithm that sends nothing else.")
COMPARED = {
    measure.column: measure for measure in (MESSAGES, HEARTBEATS, *MEASURES, *SYSTEM_MEASURES)
}
GATED = (MESSAGES.column, RATE)  # more of these fails a comparison; other measures are reported
TIME_COLUMNS = [column for column, measure in COMPARED.items() if measure.is_time]

# How many times as long real processes must take to count as slower, by what else the machine did
MARGIN_IF_QUIET = 1.1
MARGIN_IF_BUSY = 2.0

# A value of 0 enters a ratio as `NEARLY_ZERO`, so only such a ratio exceeds `MAX_RATIO`
NEARLY_ZERO = 1e-30
MAX_RATIO = 1e15


class Difference(StrEnum):
    """How a value of the second run differs from that of the first."""

    WORSE = auto()  # only this and the next fail a comparison
    UNCLEAR = auto()  # all trials fail and none did before, but too few to rule out chance
    BETTER = auto()
    SLOWER = auto()
    FASTER = auto()
    CHANGED = auto()  # neither of these, such as another count in the same simulation
    SAME = auto()


@dataclass(frozen=True)
class ComparedValue:
    """One thing that was compared."""

    cell: ComparedCell
    what: str  # a kind of message, or a key of `COMPARED` or `FAILURES`
    before: float  # the mean of exact counts, the median of a sample, or a number of trials
    after: float
    verdict: Difference
    ratio: float = float("nan")  # after / before, and its 95 % interval; NaN if there is none
    low: float = float("nan")
    high: float = float("nan")
    p: float = float("nan")  # corrected; NaN if nothing is left to chance
    pairs: tuple[int, int] = (0, 0)  # of exact counts: trials that differ, and trials compared
    trials: tuple[int, int] = (0, 0)  # of failures: the trials that count in both runs
    seen_in: int | None = None  # of failures: a trial of the second run that fails


class OutcomeChange(NamedTuple):
    """A cell to which the two reports give different outcomes, by chance or not."""

    cell: ComparedCell
    before: Ending
    after: Ending


@dataclass(frozen=True)
class Comparison:
    """Two runs, compared."""

    before: str
    after: str
    changes: list[ComparedValue]
    notes: list[str]  # what to know about the runs
    # Why it cannot pass, though nothing that was compared got worse
    gaps: list[str] = field(default_factory=list)
    elections: ElectionKinds = field(default_factory=dict)  # what the names of faults stand for
    folders: tuple[Path, Path] = (Path(), Path())
    manifest: Manifest = field(default_factory=Manifest)  # of the second run
    labels: dict[str, str] = field(default_factory=dict)  # that users' algorithms declare
    untimed: int = 0  # cells with a time that could not be compared
    missing: int = 0  # cells that only the first run has
    unpaired: int = 0  # simulated cells whose trials could not be compared in pairs
    outcomes: list[OutcomeChange] = field(default_factory=list)

    @property
    def fails(self) -> bool:
        """Return whether there is a regression, or something important was not compared."""
        return bool(self.gaps) or any(it.verdict == Difference.WORSE for it in self.changes)


def compare_runs(first: Path, second: Path) -> Comparison:
    """Compare two runs; raise BadInputError if one is not a run, or they share no cell."""
    return compare_results(load_results(first), load_results(second))


def compare_results(before: Results, after: Results) -> Comparison:
    """Compare two runs that were read; raise BadInputError if they share no cell."""
    names = (before.folder.name, after.folder.name)
    gaps = [*_find_interrupted(before), *_find_interrupted(after), *_find_copy(before, after)]
    aliases = pair_algorithms(after, before)
    notes = _note_renames(aliases)
    gaps += _find_ambiguous(before, after, aliases)
    before, after = map(_add_rate, align_runs(before, after, aliases))
    elections = {**before.elections, **after.elections}
    cells_before = find_cells(before.trials)
    cells_after = find_cells(after.trials)
    shared = cells_before & cells_after
    if not shared:
        raise BadInputError(explain_no_common_cell(names, cells_before, cells_after, elections))

    for name, cells in zip(names, (cells_before, cells_after), strict=True):
        if alone := len(cells - shared):
            notes.append(f"{pluralize(alone, 'cell')} in {name} only")
    notes += _note_conditions(before, after, aliases)

    changes, exact = compare_counts(before, after)
    changes += compare_safety(before, after)
    untimed = 0
    if before.engine == after.engine:
        changes += _compare_measures(before, after, exact)
        missed = _find_untimed(before, changes) | _find_untimed(after, changes)
        if untimed := len(shared & missed):
            what = f"a time could not be compared in {untimed} of {len(shared)} cells"
            notes.append(f"{what}: they have too few finished trials")
    else:
        engines = f"{before.engine} and {after.engine}"
        notes.append(f"{engines}: only exact counts and properties are compared")

    if missing := len(cells_before - shared):
        newly = [it for it in after.metadata.skipped if it not in before.metadata.skipped]
        gaps += [f"{names[1]} skipped trials: {reason}" for reason in newly]
    unpaired = len(_find_unpaired(before, after))
    affected = shared & find_cells(select_affected(before, after))
    edited = _list_edited(before, after, aliases)
    omissions = [
        *_describe_changed_rules(changes, affected, edited),
        *_describe_invalid(before, after, shared),
        *_describe_inconclusive([it for it in changes if it.cell not in affected], elections),
        *_describe_uncounted(before, shared, exact | _find_counted(changes)),
        *_describe_unpaired(before, after, unpaired),
    ]
    for text, is_gap in omissions:
        place = gaps if is_gap else notes
        place.append(text)

    labels = dict(before.metadata.labels)
    for name, label in after.metadata.labels.items():
        labels[aliases.get(name, name)] = label
    return Comparison(
        *names,
        changes=[_excuse(it, edited) if it.cell in affected else it for it in changes],
        notes=notes,
        gaps=gaps,
        elections=elections,
        folders=(before.folder, after.folder),
        manifest=after.metadata,
        labels=labels,
        untimed=untimed,
        missing=missing,
        unpaired=unpaired,
        outcomes=list(_compare_outcomes(before, after)),
    )


def _add_rate(results: Results) -> Results:
    """Return a run with the column `RATE`."""
    trials = results.trials
    heartbeats = trials["detector_messages"]
    rate = heartbeats / trials["wall_s"].fillna(1)
    sent_only_heartbeats = (trials["messages"] == 0) & (heartbeats > 0)
    return replace(results, trials=trials.assign(**{RATE: rate.where(sent_only_heartbeats)}))


# -- what could not be compared ------------------------------------------------------------------


class Omission(NamedTuple):
    """Something that a comparison could not decide."""

    text: str
    is_gap: bool  # whether it keeps the comparison from passing


def _describe_changed_rules(
    changes: list[ComparedValue], affected: set[ComparedCell], edited: set[str]
) -> Iterator[Omission]:
    """Describe the cells that the suite has changed. They cannot clear an algorithm's new code."""
    if not affected:
        return
    what = f"the suite itself has changed {pluralize(len(affected), 'cell')} between these runs"
    worse = {it.cell for it in changes if it.verdict in (Difference.WORSE, Difference.UNCLEAR)}
    if names := ", ".join(sorted(edited & {cell.algorithm for cell in affected})):
        is_gap = any(cell.algorithm in edited for cell in worse & affected)
        yield Omission(f"{what}, and {names} has changed too; record the older run again", is_gap)
    else:
        yield Omission(f"{what}, so a difference there is no regression", is_gap=False)


def _excuse(change: ComparedValue, edited: set[str]) -> ComparedValue:
    """Return a value that the suite has changed, and that is thus neither better nor worse."""
    # That fails nothing, and new code may be its cause
    is_slower = change.verdict is Difference.SLOWER and change.cell.algorithm in edited
    if is_slower or change.verdict is Difference.SAME:
        return change
    return replace(change, verdict=Difference.CHANGED)


def _list_edited(before: Results, after: Results, aliases: dict[str, str]) -> set[str]:
    """Return the users' algorithms whose files differ, by their names in the first run."""
    pairs = [(new, old) for new, old in aliases.items() if old not in ALGORITHMS]
    return {old for new, old in pairs if _find_changed(before, after, {new: old})}


def _describe_invalid(
    before: Results, after: Results, shared: set[ComparedCell]
) -> Iterator[Omission]:
    old, new = (shared & find_cells(_valid_trials(run)) for run in (before, after))
    if unjudged := shared - (old & new):
        text = f"a run has no valid trial in {len(unjudged)} of {len(shared)} cells"
        # A cell that is invalid in both runs hides no change
        yield Omission(text, is_gap=not old or old != new)


def _describe_uncounted(
    before: Results, shared: set[ComparedCell], compared: set[ComparedCell]
) -> Iterator[Omission]:
    counted = shared & find_cells(before.trials.dropna(subset="messages"))
    if uncounted := counted - compared:
        what = f"no message count could be compared in {len(uncounted)} of {len(counted)} cells"
        text = f"{what}: they have too few trials, or other seeds"
        yield Omission(text, is_gap=uncounted == counted)


def _describe_unpaired(before: Results, after: Results, cells: int) -> Iterator[Omission]:
    what = f"the trials of {pluralize(cells, 'simulated cell')} could not be paired"
    if cells and _lost_seeds(before, after):
        yield Omission(f"{what}: the runs had one --seed, but their rows share none", is_gap=True)
    elif cells:
        text = f"{what} (other seeds or settings), so a few more messages may pass"
        yield Omission(text, is_gap=False)


def _find_unpaired(before: Results, after: Results) -> set[ComparedCell]:
    """Return the cells that both runs simulated, but of which no two trials are a pair."""
    old, new = (run.finished[run.finished["wall_s"].isna()] for run in (before, after))
    simulated = find_cells(old) & find_cells(new)
    return simulated and simulated - find_cells(pair_trials(before, after))


def _lost_seeds(before: Results, after: Results) -> bool:
    """Return whether runs that must share seeds do not, as after a spreadsheet has rounded them."""
    old = before.metadata.settings
    new = after.metadata.settings
    if old is None or new is None:
        return False
    must_share = (old.seed, old.independent_faults) == (new.seed, new.independent_faults)
    return must_share and not before.trials["seed"].isin(after.trials["seed"]).any()


def _find_counted(changes: Iterable[ComparedValue]) -> set[ComparedCell]:
    """Return the cells whose message counts were compared, in pairs or as samples."""
    return {it.cell for it in changes if it.pairs[1] or it.what in GATED}


def _find_untimed(results: Results, changes: list[ComparedValue]) -> set[ComparedCell]:
    """Return the cells that have a time above 0 which is not among the `changes`."""
    cells = set[ComparedCell]()
    for column in TIME_COLUMNS:
        timed = find_cells(results.finished[results.finished[column] > 0])
        cells |= timed - {change.cell for change in changes if change.what == column}
    return cells


def _valid_trials(results: Results) -> pd.DataFrame:
    return results.trials[~results.trials["invalid"]]


# -- what to know about the runs -----------------------------------------------------------------


def _note_conditions(before: Results, after: Results, aliases: dict[str, str]) -> list[str]:
    """List other differences between two runs that may explain a change."""
    notes = []
    machines = [_describe_machine(before), _describe_machine(after)]
    if machines[0] != machines[1] and not before.simulated:
        notes.append(f"other machines: {'; '.join(machines)}")
    if changed := _find_changed(before, after, aliases):
        notes.append(f"other code: {', '.join(changed)}")
    if files := before.metadata.list_changed_files(after.metadata):
        notes.append(f"another network under the same name: {', '.join(files)}")
    if _slowdown_margin(before, after) == MARGIN_IF_BUSY:
        factor = f"a factor of {MARGIN_IF_BUSY:g}"
        notes.append(f"the machine was busy: only times that differ by more than {factor} count")
    return notes + _describe_delta(before, after)


def _note_renames(aliases: dict[str, str]) -> list[str]:
    """Name the pairs of algorithms that differ in more than their directory."""
    renamed = [(new, old) for new, old in aliases.items() if Path(new).name != Path(old).name]
    return [f"{new} is taken for a new name of {old}" for new, old in renamed]


def _find_ambiguous(before: Results, after: Results, aliases: dict[str, str]) -> list[str]:
    """Explain why runs cannot pass if a renamed algorithm may have escaped the comparison."""
    old = ", ".join(list_unpaired(before, aliases.values()))
    new = ", ".join(list_unpaired(after, aliases))
    if not old or not new:
        return []
    return [f"cannot tell which of {old} became which of {new}; keep a file's or a class's name"]


def _describe_machine(results: Results) -> str:
    if results.spans_hosts:
        return ", ".join(list_hosts(results))
    machine = results.metadata.machine
    return f"{machine.cpu}, {machine.cores}, {machine.release}"


def _find_changed(before: Results, after: Results, aliases: dict[str, str]) -> list[str]:
    """Return the algorithm files that differ between the runs, whatever their directory."""
    old = before.metadata.sources
    new = after.metadata.sources
    same = {name: other for other, name in aliases.items() if name in old and other in new}
    return find_changed(
        {name: old[name] for name in same},
        {name: new[other] for name, other in same.items()},
    )


def _slowdown_margin(before: Results, after: Results) -> float:
    """Return the ratio from which a time counts as slower.

    The speed of a machine varies from run to run.
    """
    if before.simulated:
        return 1.0
    for results in (before, after):
        machine = results.metadata.machine
        if machine.load and machine.load[0] > (machine.cores or 1):
            return MARGIN_IF_BUSY
    return MARGIN_IF_QUIET


def _describe_delta(before: Results, after: Results) -> list[str]:
    """Return a note if δ, the bound on one hop, differs in a cell that both runs have.

    Engines calibrate it for each run, and nodes wait for multiples of it.
    """
    old = before.trials.groupby(PAIRED_COLUMNS)["delta_s"].median()
    new = after.trials.groupby(PAIRED_COLUMNS)["delta_s"].median()
    distances = (new / old).dropna().transform("log").abs()  # real systems have no delta
    if not (distances > np.log(1.05)).any():
        return []
    key: Any = distances.idxmax()
    now = format_ms(new[key])
    then = format_ms(old[key])
    what = f"delta is {now} ms instead of {then} ms at n = {ComparedCell(*key).n}"
    return [f"{what}: times of nodes that wait for it count as other ones only beyond that"]


def _find_interrupted(results: Results) -> list[str]:
    """Explain why an interrupted run cannot pass."""
    if not results.metadata.is_interrupted:
        return []
    command = format_resume(results.folder, results.metadata)
    trials = pluralize(len(results.trials), "trial")
    return [f"{results.folder.name} was interrupted after {trials}; {command} finishes it"]


def _find_copy(before: Results, after: Results) -> list[str]:
    """Explain why a run cannot pass against a `latest` that is only a stale copy of it."""
    manifest = before.metadata
    is_same = after.folder.name == "latest" and manifest.as_stored() == after.metadata.as_stored()
    if not is_same or not before.trials.equals(after.trials):
        return []
    both = f"{before.folder.name} and {after.folder.name}"
    return [f"{both} are the same run, begun at {manifest.created}; compare it with a newer one"]


# -- exact counts, pair by pair ------------------------------------------------------------------


def compare_counts(
    before: Results, after: Results
) -> tuple[list[ComparedValue], set[ComparedCell]]:
    """Compare the messages, by kind, of the trials that must send the same.

    Also return the cells in which the theorem fixes all counts.
    """
    pairs = pair_trials(before, after)
    pairs["pair"] = range(len(pairs))
    counts = _count_messages(before, after, pairs)
    sizes = pairs.groupby(PAIRED_COLUMNS)["exact"].agg(["size", "all"])

    changes: list[ComparedValue] = []
    tests: dict[int, Significance] = {}  # of changes that the schedule may explain, by their places
    for (*key, kind), old, new, differ, more in counts.itertuples(name=None):
        size, is_exact = sizes.loc[tuple(key)]
        by_chance = 0 if is_exact else differ / 2  # of the pairs that differ, half have more
        verdict = Difference.BETTER if differ else Difference.SAME
        if more > by_chance:
            verdict = Difference.WORSE
        if differ and not is_exact:
            tests[len(changes)] = paired_sign_test(int(more), int(differ))
        changes.append(
            ComparedValue(
                ComparedCell(*key),
                kind,
                before=old / size,
                after=new / size,
                verdict=verdict,
                pairs=(int(differ), int(size)),
            )
        )

    corrected = holm_correction(list(tests.values()), 1)
    for place, p in zip(tests, corrected, strict=True):
        if not p < ALPHA:  # nor if it is NaN
            changes[place] = replace(changes[place], verdict=Difference.CHANGED)
    return changes, _find_fixed(before, after, pairs)


def _count_messages(before: Results, after: Results, pairs: pd.DataFrame) -> pd.DataFrame:
    """Sum the messages of all paired trials, by cell and message type.

    Columns: `old` and `new`, the messages in both runs; `differ`, the number of pairs in which they
    differ; and `more`, the number in which the second run has more.
    """
    sides = []
    for run, trial in ((before, "trial_a"), (after, "trial_b")):
        is_election = run.kinds["class"] != "detector"
        partners = pairs[["pair", "algorithm", trial]]
        sides.append(run.kinds[is_election].merge(partners, left_on="trial", right_on=trial))
    renamed = pair_kinds(*sides)
    sent = [side.groupby(["pair", "kind"], sort=False)["count"].sum() for side in renamed]
    both = pd.concat(sent, axis=1, keys=["old", "new"])
    counts = both.fillna(0).reset_index()
    counts["differ"] = counts["new"] != counts["old"]
    counts["more"] = counts["new"] > counts["old"]

    trials = counts.merge(pairs, on="pair")
    cells = trials.groupby([*PAIRED_COLUMNS, "kind"], sort=False)
    sums = cells[["old", "new", "differ", "more"]].sum()
    was_sent = sums["old"] + sums["new"] > 0
    return sums[was_sent]


def _find_fixed(before: Results, after: Results, pairs: pd.DataFrame) -> set[ComparedCell]:
    """Return the cells in which the theorem fixes the counts of all finished trials."""
    fixed = pairs[pairs["exact"]].groupby(PAIRED_COLUMNS).size()
    old = before.finished.groupby(PAIRED_COLUMNS).size().reindex(fixed.index)
    new = after.finished.groupby(PAIRED_COLUMNS).size().reindex(fixed.index)
    whole = (fixed == old) | (fixed == new)
    return {ComparedCell(*key) for key in fixed.index[whole]}


# -- samples, cell by cell -----------------------------------------------------------------------


def _compare_measures(
    before: Results, after: Results, exact: set[ComparedCell]
) -> list[ComparedValue]:
    """Compare counts and times as samples; not the messages of cells whose counts are `exact`."""
    gated = [column for column in GATED if before.trials[column].notna().any()]
    reported = []
    for column in COMPARED:
        is_measured = any((run.finished[column] > 0).any() for run in (before, after))
        if is_measured and column not in GATED:
            reported.append(column)

    changes = []
    # Each family shares a level of significance, so that a new measure does not weaken the gate
    for family in (gated, reported):
        for column in family:
            without = exact if column == MESSAGES.column else set()
            changes += compare_measure(before, after, column, without, len(family))
    return changes


class SamplePair(NamedTuple):
    """The values of both runs in one cell."""

    cell: ComparedCell
    old: Sample
    new: Sample
    grown: bool  # whether the new ones are higher
    delta: float  # how many times as long nodes wait in the second run


def compare_measure(
    before: Results,
    after: Results,
    column: str,
    without: set[ComparedCell],
    measures: int,
) -> list[ComparedValue]:
    """Compare one of several `measures`, cell by cell, as two samples.

    Cells of `without` are left out, and so are those with too few trials.
    """
    samples = []
    tests: list[Significance] = []
    for cell, old_trials, new_trials in pair_cells(before.finished, after.finished):
        old = old_trials[column].dropna().to_numpy(float)
        new = new_trials[column].dropna().to_numpy(float)
        if cell in without or not len(old) or not len(new):
            continue
        delta = 1.0
        if column in TIME_COLUMNS:
            if not old.any() and not new.any():  # it took no time in either run
                continue
            delta = _delta_ratio(old_trials, new_trials)
        significance, grown = rank_test(old, new)
        samples.append(SamplePair(cell, old, new, grown, delta))
        tests.append(significance)

    margin = _slowdown_margin(before, after)
    corrected = holm_correction(tests, measures)
    return [
        _judge_samples(both, column, p, margin)
        for both, p in zip(samples, corrected, strict=True)
        if not np.isnan(p)
    ]


def _judge_samples(samples: SamplePair, column: str, p: float, margin: float) -> ComparedValue:
    """Decide whether a measure changed in a cell by more than noise and the machine explain.

    A machine may be `margin` times as fast or slow, and nodes wait for multiples of δ.
    """
    cell, old, new, grown, delta = samples
    ratio = hodges_lehmann(old.clip(NEARLY_ZERO), new.clip(NEARLY_ZERO))
    longest = margin * max(1.0, delta)
    shortest = min(1.0, delta) / margin
    # No machine makes an algorithm send more messages, or take more hops
    is_count = COMPARED[column] in (MESSAGES, HOPS)
    explained = not is_count and ratio.low <= longest and ratio.high >= shortest
    if not old.any() or max(ratio.high, 1 / ratio.low) > MAX_RATIO:
        ratio = Ratio(np.nan, np.nan, np.nan)

    if p >= ALPHA or explained:
        verdict = Difference.SAME
    elif column in GATED:
        verdict = Difference.WORSE if grown else Difference.BETTER
    elif column in (*TIME_COLUMNS, HOPS.column):
        verdict = Difference.SLOWER if grown else Difference.FASTER
    else:
        verdict = Difference.CHANGED
    return ComparedValue(
        cell,
        column,
        before=float(np.median(old)),
        after=float(np.median(new)),
        verdict=verdict,
        ratio=ratio.value,
        low=ratio.low,
        high=ratio.high,
        p=p,
    )


def _delta_ratio(before: pd.DataFrame, after: pd.DataFrame) -> float:
    """Return δ of the second run divided by δ of the first.

    It is 1 if no node waits for multiples of δ.
    """
    for rows in (before, after):
        is_waiting = has_heartbeats(rows) | (rows["timeouts"] > 0)
        if is_waiting.any():
            return float(after["delta_s"].median() / before["delta_s"].median())
    return 1.0


# -- safety and liveness -------------------------------------------------------------------------


def compare_safety(before: Results, after: Results) -> list[ComparedValue]:
    """Compare the fractions of failed trials, for each kind of failure in `FAILURES`.

    A violated property is never noise, so any larger fraction is a regression. Outside the
    algorithm's model, Fisher's exact test decides for the other failures.
    """
    pairs = list(pair_cells(_valid_trials(before), _valid_trials(after)))
    changes: list[ComparedValue] = []
    for what, mark_failed in FAILURES.items():
        found = [_count_failed(pair, what, mark_failed) for pair in pairs]
        if what != BROKEN:
            found = _discount_noise(found)
        changes += found
    return changes


def _compare_outcomes(before: Results, after: Results) -> Iterator[OutcomeChange]:
    """Yield the cells whose outcome differs between the tables of two runs."""
    old: dict[Any, Ending] = list_endings(before, PAIRED_COLUMNS)
    new = list_endings(after, PAIRED_COLUMNS)
    for key, ending in old.items():
        if key in new and new[key].outcome is not ending.outcome:
            yield OutcomeChange(ComparedCell(*key), ending, new[key])


def _count_failed(pair: CellPair, what: str, mark_failed: MarkFailed) -> ComparedValue:
    """Count the trials of a cell that violated a property, in both runs."""
    cell, old_trials, new_trials = pair
    old = int(mark_failed(old_trials).sum())
    bad = new_trials.loc[mark_failed(new_trials), "trial"]
    new = len(bad)
    sizes = len(old_trials), len(new_trials)
    growth = new / len(new_trials) - old / len(old_trials)
    verdict = Difference.BETTER if growth else Difference.SAME
    if growth > 0:
        verdict = Difference.WORSE
    elif growth < 0 and mark_outcome(new_trials, Outcome.NOT_TESTED).any():
        verdict = Difference.CHANGED  # what was not tested has not been fixed
    seen_in = int(bad.iloc[0]) if new else None
    return ComparedValue(cell, what, old, new, verdict, trials=sizes, seen_in=seen_in)


def _discount_noise(changes: list[ComparedValue]) -> list[ComparedValue]:
    """Mark changes in failure rates as insignificant where noise can explain them."""
    tests = []
    for change in changes:
        old_size, new_size = change.trials
        tests.append(fisher_test(int(change.before), old_size, int(change.after), new_size))
    # Split brain and failed elections share the level; `two leaders` is a part of the former
    corrected = holm_correction(tests, 2)
    judged = []
    for change, p in zip(changes, corrected, strict=True):
        if not p < ALPHA:  # nor if it is NaN
            _, size = change.trials
            all_fail = not change.before and change.after == size
            change = replace(change, verdict=Difference.UNCLEAR if all_fail else Difference.SAME)
        judged.append(change)
    return judged


def _describe_inconclusive(
    changes: list[ComparedValue], elections: ElectionKinds
) -> Iterator[Omission]:
    """Describe what seems worse, but has too few trials to show it."""
    unclear = [change for change in changes if change.verdict == Difference.UNCLEAR]
    if not unclear:
        return
    first = max(unclear, key=lambda change: change.after / change.trials[1])
    cell = first.cell
    old, new = first.trials
    where = f"{cell.algorithm}, n = {cell.n}, {describe_election(elections, cell)}"
    counts = f"{first.before:g} of {old} trials before and {first.after:g} of {new} after"
    more = f" ({len(unclear)} such cells)" if len(unclear) > 1 else ""
    few = "so few trials cannot show whether that is noise"
    text = f"{first.what}: {counts} in {where}{more}; {few}, so run more with --trials"
    yield Omission(text, is_gap=True)
