"""Say what a comparison could not decide, and whether that keeps it from passing."""

from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

from bench._support.plural import pluralize
from bench._support.shell_commands import format_command
from bench.report.compare.cell_samples import pair_samples
from bench.report.compare.comparison import (
    COMPARED,
    GATED,
    RATE,
    SIDE_MEASURES,
    TIME_COLUMNS,
    ComparedValue,
    Difference,
)
from bench.report.compare.exact_counts import find_lacking_kinds
from bench.report.compare.names import MEASURE_LABELS, name_measure
from bench.report.compare.paired_cells import (
    SWEEP_ADVICE,
    describe_election,
    explain_no_common_cell,
    list_unpaired,
)
from bench.report.compare.paired_trials import pair_trials
from bench.report.compare.samples import count_needed_trials
from bench.report.data.classification import BROKEN, FAILURES
from bench.report.data.conditions import NamedConditions
from bench.report.data.grouping import CellKey, find_cells
from bench.report.data.measures import DOWNTIME, FAILOVER, IDLE_MESSAGES, MESSAGES
from bench.report.data.results import Results
from bench.report.narrative.run_metadata import shorten_run_path
from bench.runs.storage.rerun_commands import format_resume
from bench.trial.format_names_and_units import format_count, name_some
from bench.trial.parameter_units import join_parameters, split_parameters


class Omission(NamedTuple):
    """Something that a comparison could not decide."""

    text: str
    is_gap: bool  # whether it keeps the comparison from passing


def describe_changed_rules(
    changes: list[ComparedValue], affected: set[CellKey], edited: set[str]
) -> Iterator[Omission]:
    """Describe the cells that the suite has changed. They cannot clear an algorithm's new code."""
    if not affected:
        return
    what = f"the suite itself may have changed {pluralize(len(affected), 'cell')} between the runs"
    gated = [it for it in changes if it.what not in TIME_COLUMNS]
    worse = {it.cell for it in gated if it.verdict in (Difference.WORSE, Difference.UNCLEAR)}
    if names := ", ".join(sorted(edited & {cell.algorithm for cell in affected})):
        is_gap = any(cell.algorithm in edited for cell in worse & affected)
        advice = "check out its older code, and repeat the older run with `replay`"
        yield Omission(f"{what}, and {names} has changed too; {advice}", is_gap)
    else:
        yield Omission(f"{what}, so a difference there is no regression", is_gap=False)


def describe_incomparable(before: Results, after: Results, cells: set[CellKey]) -> list[str]:
    """Explain why runs cannot pass if nobody knows what the suite has changed between them."""
    if not cells:
        return []
    where = f"the suite itself may have changed {pluralize(len(cells), 'cell')} between these runs"
    commands = []
    for run in (before, after):
        if run.past.is_long_past:
            own = run.metadata.settings.algorithm_arguments if run.metadata.settings else ()
            commands.append(format_command("replay", shorten_run_path(run.folder), *own))
    return [f"{where}; repeat the older trials with {' and '.join(commands)}"]


def describe_invalid(before: Results, after: Results, shared: set[CellKey]) -> Iterator[Omission]:
    old, new = (shared & find_cells(run.valid) for run in (before, after))
    if unjudged := shared - (old & new):
        text = f"a run has no valid trial in {len(unjudged)} of {len(shared)} cells"
        # A cell that is invalid in both runs hides no change
        yield Omission(text, is_gap=not old or old != new)


def describe_inconclusive(
    changes: list[ComparedValue], elections: NamedConditions
) -> Iterator[Omission]:
    """Describe the failure rates that seem worse, but have too few trials to show it."""
    unclear = [change for change in changes if change.verdict == Difference.UNCLEAR]
    unclear = [change for change in unclear if change.what in FAILURES]
    if not unclear:
        return
    first = max(unclear, key=lambda change: change.after / change.trials[1])
    old, new = first.trials
    where = _name_cell(elections, first.cell)
    counts = f"{first.before:g} of {old} trials before and {first.after:g} of {new} after"
    more = f" ({len(unclear)} such cells)" if len(unclear) > 1 else ""
    advice = "so few trials cannot show whether that is noise, so run more with --trials"
    if first.what == BROKEN:
        advice = "both runs have violations, so give both the same --seed and --trials"
    text = f"{MEASURE_LABELS.get(first.what, first.what)}: {counts} in {where}{more}; {advice}"
    yield Omission(text, is_gap=True)


def _name_cell(elections: NamedConditions, cell: CellKey) -> str:
    return f"{cell.algorithm}, n = {cell.n}, {describe_election(elections, cell)}"


def describe_disagreeing(
    changes: list[ComparedValue], elections: NamedConditions
) -> Iterator[Omission]:
    """Describe the traffic that has risen only on average, or only in most trials."""
    unclear = [it for it in changes if it.enough_trials and it.what not in TIME_COLUMNS]
    if not unclear:
        return
    first = unclear[0]
    what = f"{first.what} messages" if first.pairs[1] else name_measure(first)
    means = f"from {format_count(first.before)} to {format_count(first.after)} on average"
    where = _name_cell(elections, first.cell)
    if others := len({it.cell for it in unclear}) - 1:
        where += f" (and in {pluralize(others, 'more cell')})"
    up, down, pairs = first.moves
    counts = f"{up} of {pairs} paired trials send more, and {down or 'none'} less"
    counts = counts if pairs else "a few trials decide that mean"
    advice = f"to rule out chance, repeat both runs with --trials {first.enough_trials}"
    yield Omission(f"{what} went {means} in {where}: {counts}; {advice}", is_gap=True)


def describe_uncounted(
    before: Results,
    after: Results,
    changes: list[ComparedValue],
    exact: set[CellKey],
    excused: set[CellKey],
) -> Iterator[Omission]:
    """Describe the cells in which more messages could have gone unnoticed.

    A theorem settles the `exact` ones, and more messages in the `excused` ones fail nothing.
    """
    counted = find_cells(before.trials.dropna(subset="messages")) & find_cells(after.trials)
    decided = {(it.cell, it.what) for it in changes if it.verdict is not Difference.UNCLEAR}
    decided |= {(cell, MESSAGES.column) for cell in exact}
    # `describe_disagreeing` has these
    decided |= {(it.cell, it.what) for it in changes if it.enough_trials}
    sampled = set[CellKey]()
    # By column. All other traffic counts here only if it looks worse
    lacking = defaultdict[str, set[CellKey]](set)
    for change in changes:
        if change.what in GATED and (change.cell, change.what) not in decided:
            lacking[change.what].add(change.cell)
    electing = find_cells(before.trials[before.trials["messages"] > 0])
    for column in (MESSAGES.column, RATE):
        for samples in pair_samples(before, after, column):
            sampled.add(samples.cell)
            is_main = column == MESSAGES.column or samples.cell not in electing
            if is_main and not samples.is_equal and (samples.cell, column) not in decided:
                lacking[column].add(samples.cell)

    def describe(cells: set[CellKey], what: str = "no message count could be compared") -> str:
        what += f" in {len(cells)} of {len(counted)} cells"
        if cells == counted:
            return what
        return f"{what} (such as {_name_cell(dict(before.elections), min(cells))})"

    columns = [column for column in GATED if lacking[column] - excused]
    if columns:
        cells = lacking[columns[0]] - excused
        rise = f"{COMPARED[columns[0]].name.lower()} seem to have risen"
        is_count = columns[0] in (MESSAGES.column, RATE)
        what = describe(cells) if is_count else describe(cells, rise)
        yield Omission(f"{what}: {_advise(before, after, cells, columns[0])}", is_gap=True)
    if unfinished := counted - sampled:
        text = f"{describe(unfinished)}: most of their trials did not finish in one run or both"
        # A cell that had no count before hides no growth
        lost = (unfinished - excused) & find_cells(before.finished)
        yield Omission(text, is_gap=bool(lost) or not sampled)


def _advise(before: Results, after: Results, cells: set[CellKey], column: str) -> str:
    """Say what would let a measure of some cells be compared."""
    if before.engine != after.engine:
        return "they depend on the schedule; repeat one run on the engine of the other"
    needed = count_needed_trials(before, after, column)
    if any(cells & find_cells(run.trials[~run.trials["finished"]]) for run in (before, after)):
        needed *= 2  # a cell that has a count has finished at least half of its trials
    return f"they have too few trials; repeat both runs with --trials {needed}"


def describe_unmeasured(
    before: Results, after: Results, changes: list[ComparedValue]
) -> Iterator[str]:
    """Describe the cells whose payload or heartbeats were not compared, but do not look worse."""
    compared = {(change.cell, change.what) for change in changes}
    few = set[CellKey]()
    for column in GATED[1:]:
        samples = pair_samples(before, after, column)
        few |= {it.cell for it in samples if (it.cell, column) not in compared}
    if few:
        yield f"too few trials for the payload or heartbeats of {pluralize(len(few), 'cell')}"

    old, new = (
        find_cells(run.trials.dropna(subset=IDLE_MESSAGES.column)) for run in (before, after)
    )
    shared = find_cells(before.finished) & find_cells(after.finished)
    if lacking := len((old ^ new) & shared):
        yield f"idle rates not compared in {pluralize(lacking, 'cell')}: one run has none"
    # Under a fault, the time with a leader may hide a period that is a little shorter
    beating = {it.cell.algorithm for it in changes if it.what == RATE}
    measured = {cell.algorithm for cell in old | new}
    if others := sorted(beating - measured):
        whose = f" of {name_some(others)}" if measured else ""
        yield f"idle rates{whose} not compared: that needs new trials with -f none"


def describe_other_clock(cells: set[CellKey], shared: set[CellKey]) -> Iterator[str]:
    if cells:
        where = f"{len(cells)} of {len(shared)} cells"
        hint = "for times, give both runs the same --clock"
        yield f"the clocks differ, so only counts and outcomes are compared in {where}; {hint}"


def describe_lacking_kinds(*runs: Results) -> Iterator[Omission]:
    for run in runs:
        if lacking := len(find_lacking_kinds(run)):
            what = f"kinds.csv of {run.folder.name} lacks counts of {pluralize(lacking, 'trial')}"
            yield Omission(f"{what}, so their cells are compared by total messages", is_gap=False)


def describe_unpaired(before: Results, after: Results, cells: int) -> Iterator[Omission]:
    what = f"the trials of {pluralize(cells, 'simulated cell')} could not be paired"
    if cells and _lost_seeds(before, after):
        yield Omission(f"{what}: the runs had one --seed, but their rows share none", is_gap=True)
    elif cells:
        text = f"{what} (other seeds or settings), so a few more messages may pass"
        yield Omission(text, is_gap=False)


def find_unpaired(before: Results, after: Results) -> set[CellKey]:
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


def find_untimed(results: Results, changes: list[ComparedValue]) -> set[CellKey]:
    """Return the cells that have a time above 0 which is not decided among the `changes`."""
    changes = [it for it in changes if it.verdict is not Difference.UNCLEAR or it.enough_trials]
    cells = set[CellKey]()
    # These may be left out whatever the number of trials
    for column in set(TIME_COLUMNS) - set(SIDE_MEASURES):
        timed = find_cells(results.trials[COMPARED[column].evaluate(results.trials) > 0])
        # The downtime replaces the failover time, which a run lacks if its leader stayed
        standing_in = {column, DOWNTIME.column} if column == FAILOVER.column else {column}
        cells |= timed - {change.cell for change in changes if change.what in standing_in}
    return cells


def find_one_sided_elections(before: Results, after: Results) -> set[CellKey]:
    """Return the cells in which one run always kept its leader, and the other held elections."""
    old, new = _find_kept_leaders(before), _find_kept_leaders(after)
    return (old & _find_electing(after)) | (new & _find_electing(before))


def _find_kept_leaders(run: Results) -> set[CellKey]:
    trials = run.valid
    is_kept = trials["elected"] & (trials["leader_changes"] == 0) & trials["elect_s"].isna()
    return find_cells(trials) - find_cells(trials[~is_kept])


def _find_electing(run: Results) -> set[CellKey]:
    return find_cells(run.valid.dropna(subset="elect_s"))


def describe_one_sided_elections(
    before: Results, after: Results, cells: set[CellKey]
) -> Iterator[str]:
    """Say in how many of these cells the leader is no longer replaced, or only now."""
    if kept := len(cells & _find_electing(before)):
        yield f"the leader is no longer replaced in {pluralize(kept, 'cell')}"
    if contested := len(cells & _find_electing(after)):
        yield f"there is now an election after the fault in {pluralize(contested, 'cell')}"


def describe_other_parameters(before: set[CellKey], after: set[CellKey]) -> dict[str, str]:
    """Say by algorithm how the parameters differ, if no other condition keeps cells apart."""
    newer = defaultdict[CellKey, set[str]](set)
    for cell in after - before:
        newer[cell._replace(parameters="")].add(cell.parameters)
    found = {}
    for cell in sorted(before - after):
        if others := newer.get(cell._replace(parameters="")):
            old = _list_own(cell.parameters, min(others))
            new = _list_own(min(others), cell.parameters)
            found[cell.algorithm] = f"{old} before, and {new} after"
    return found


def _list_own(parameters: str, others: str) -> str:
    """Format those of some parameters that the `others` do not share."""
    own = split_parameters(parameters).items() - split_parameters(others).items()
    return join_parameters(dict(sorted(own))) or "the default"


def describe_left_out(
    before: Results, after: Results, other_parameters: dict[str, str]
) -> Iterator[str]:
    """Explain why runs cannot pass if both have an algorithm, but it escapes the comparison."""
    for name, difference in other_parameters.items():
        yield f"{name} has other parameters: {difference}; {SWEEP_ADVICE}"
    compared = {cell.algorithm for cell in find_cells(before.trials) & find_cells(after.trials)}
    for name in before.algorithms:
        if name in after.algorithms and name not in (*compared, *other_parameters):
            own = (run.select(run.trials["algorithm"] == name) for run in (before, after))
            yield f"for {name}, {explain_no_common_cell(*own)}"


def find_ambiguous(before: Results, after: Results, aliases: dict[str, str]) -> list[str]:
    """Explain why runs cannot pass if a renamed algorithm may have escaped the comparison."""
    old = ", ".join(list_unpaired(before, aliases.values()))
    new = ", ".join(list_unpaired(after, aliases))
    if not old or not new:
        return []
    return [f"cannot tell which of {old} became which of {new}; keep a file's or a class's name"]


def find_interrupted(results: Results) -> list[str]:
    """Explain why an interrupted run cannot pass."""
    if not results.metadata.is_interrupted:
        return []
    command = format_resume(results.folder, results.metadata)
    trials = pluralize(len(results.trials), "trial")
    return [f"{results.folder.name} was interrupted after {trials}; {command} finishes it"]


def find_copy(before: Results, after: Results) -> list[str]:
    """Explain why a run cannot pass against a `latest` that is only a stale copy of it."""
    manifest = before.metadata
    is_same = after.folder.name == "latest" and manifest.as_stored() == after.metadata.as_stored()
    if not is_same or not before.trials.equals(after.trials):
        return []
    both = f"{before.folder.name} and {after.folder.name}"
    return [f"{both} are the same run, begun at {manifest.created}; compare it with a newer one"]
