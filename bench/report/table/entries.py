"""Format the cells of a section as the entries of a table, with one value in each."""

from collections.abc import Callable, Iterable, Mapping, Sequence

from bench.report.data.grouping import mark_faults
from bench.report.data.measures import MESSAGES, SUSPICIONS, Measure
from bench.report.data.results import Results
from bench.report.table.baseline import Baseline
from bench.report.table.cells import Cell
from bench.report.table.grids import Definition, Entry, Grid, GridColumn, Tone
from bench.report.table.outcomes import MEANINGS, Ending, Outcome
from bench.report.table.sections import Column, Section, list_sections
from bench.trial.format_names_and_units import format_trial_counts, name_some

Entries = dict[str, Entry]  # a column, by algorithm
ListEntries = Callable[[Results, Section], Entries]
NO_VALUE = "—"
NOT_RUN = Entry("not run", Tone.NOTE)
LATENCY_TERM = "Election latency: from the start of an election until all nodes know the leader."
TWO_LEADERS_HEAD = "two leaders in total, worst trial"
IDLE_HEAD = "messages/s"
# What the headings of columns mean
TERMS = {
    "latency": LATENCY_TERM,
    "election latency": LATENCY_TERM,
    "downtime": "Downtime: the time without a leader that a majority of {voters} follows{others}.",
    "failover": "Failover: from the fault until another node leads.",
    "suspicions": f"Suspicions: {SUSPICIONS}.",
    IDLE_HEAD: "Idle: the heartbeats of all nodes while no node fails, from the algorithm or its "
    "detector{suspicions}.",
    TWO_LEADERS_HEAD: "“–”: {unseen}.",
    "unfinished": "Unfinished: the trials without one stable leader that all live nodes follow.",
    "succeeded": "Succeeded: all nodes agreed on a stable leader, and there was no split brain.",
    "split_brain": f"Split brain: {MEANINGS[Outcome.SPLIT_BRAIN]}.",
    "spurious_elections": "Spurious elections: those that ended the term of a healthy leader.",
}


def define_terms(results: Results, heads: Iterable[str]) -> list[str]:
    """Define the headings that need it. Whose majority counts depends on the algorithm."""
    trials = results.main.trials
    names = trials.loc[trials["has_quorum"], "algorithm"].unique()
    voters = "the live nodes"
    others = ""
    if trials["has_quorum"].all():
        voters = "all nodes"
    elif len(names):
        others = f" ({name_some([results.variant(name).label for name in names])}: of all)"
    if mark_faults(trials, lambda fault: fault.impairs_links).any():
        others += "; a lossy or slow link counts as working"
    known = [head for head in dict.fromkeys(heads) if head in TERMS]
    unseen = explain_unseen(results)
    suspicions = ""
    if IDLE_HEAD in known and _has_idle_suspicions(results.main):
        suspicions = f", and the suspicions: {SUSPICIONS}"
    words = {"voters": voters, "others": others, "unseen": unseen, "suspicions": suspicions}
    texts = [TERMS[head].format_map(words) for head in known]
    return [Definition.of(text.partition(":")[0], text) for text in texts]


def _has_idle_suspicions(results: Results) -> bool:
    """Return whether a failure detector suspected a node of a cluster in which none failed."""
    idle = [it for it in list_sections(results) if it.conditions.spec.only_watches]
    return any(cell.omitted for it in idle for cell in it.show(MESSAGES).values())


def explain_unseen(results: Results) -> str:
    """Say what a dash means among the failure patterns."""
    text = "not seen in any trial"
    if any(it.spec.pauses or "random-pauses" in it.spec.names for it in results.list_conditions()):
        return f"{text}; a paused leader that steps down on waking does not count"
    return text


def list_values(section: Section, measure: Measure, baseline: Baseline) -> Entries:
    """Return the value of each algorithm, and below it that of an older run."""
    entries = {}
    for name, cell in section.show(measure).items():
        before = _format_before(baseline.compare(section, name, cell))
        tone = Tone.FAILURE if _shows_failures(cell) and cell.ending.is_wrong else Tone.PLAIN
        below = "\n".join(filter(None, [_format_wait(cell), before]))
        entries[name] = Entry(_format_value(cell), tone, below, format_tooltip(cell))
    return entries


def note_symptoms(entries: Entries, endings: Mapping[str, Ending]) -> Entries:
    """Say below each value what went wrong in its trials, unless the entry says so already."""
    noted = dict(entries)
    for name, ending in endings.items():
        entry = entries[name]
        lines = [line for line in map(ending.describe, ending.notable) if line not in entry.lines]
        if lines:
            tone = Tone.FAILURE if ending.is_wrong else entry.tone
            noted[name] = entry._replace(
                tone=tone, second="\n".join([*lines, entry.second]).strip()
            )
    return noted


def list_with_older(
    results: Results, section: Section, baseline: Baseline, list_entries: ListEntries
) -> Entries:
    """Return some entries of a section, and below each that of an older run, if it differs."""
    entries = list_entries(results, section)
    before = baseline.sections.get(section.key)
    older = list_entries(baseline.results, before) if baseline.results and before else {}
    for name, entry in entries.items():
        old = older.get(name, entry)
        if old.lines != entry.lines and old.text != NO_VALUE:
            was = _format_before(", ".join(old.lines))
            entries[name] = entry._replace(second=f"{entry.second}\n{was}".strip())
    return entries


def list_suspicions(cells: Column) -> Entries:
    """Return what the failure detector sent besides heartbeats; no entries if it sent nothing."""
    if not any(cell.omitted for cell in cells.values()):
        return {}
    return {
        name: Entry(cell.format_value(cell.omitted) if cell.has_value else NO_VALUE)
        for name, cell in cells.items()
    }


def fill_columns(
    group: str, columns: Mapping[str, Entries], names: Sequence[str]
) -> list[GridColumn]:
    """Return the columns that have entries, under one heading and with a row for each name."""
    return [
        GridColumn(group, head, [entries.get(name, NOT_RUN) for name in names])
        for head, entries in columns.items()
        if entries
    ]


def explain_outcomes(grids: Iterable[Grid], findings: Iterable[str] = ()) -> list[str]:
    """Say what each outcome in some tables means, and a stale leader also in a finding."""
    entries = [entry for grid in grids for column in grid.columns for entry in column.entries]
    text = " ".join(f"{entry.text} {entry.second}" for entry in entries)
    if any(Outcome.STALE_LEADER.value in finding for finding in findings):
        text += Outcome.STALE_LEADER.value
    seen = [it for it in Outcome if it.value in text and it is not Outcome.ONE_LEADER]
    return [Definition.of(it.value, f"{it.value.capitalize()}: {MEANINGS[it]}.") for it in seen]


def _shows_failures(cell: Cell) -> bool:
    """Return whether failed trials stand in for a time. The messages beside it get a dash."""
    return cell.has_failed and cell.measure.is_time


def _format_value(cell: Cell) -> str:
    if _shows_failures(cell):
        return cell.failures
    if not cell.quantity:
        return NO_VALUE
    return cell.quantity if cell.measure.is_time else cell.text


def _format_wait(cell: Cell) -> str:
    """Name the wait for a first timeout, which an election latency leaves out."""
    if cell.measure.is_time and cell.omitted:
        return f"after a {cell.format_value(cell.omitted)} ms timeout"
    return ""


def _format_before(text: str | None) -> str:
    return f"was {text}" if text else ""


def format_tooltip(cell: Cell) -> str:
    if not cell.has_value:
        return ""
    interval = cell.interval and f"95% interval {cell.interval}"
    statistic = f"{cell.statistic.name} of {format_trial_counts([cell.trials])}"
    parts = [statistic, interval, cell.explanation]
    return "; ".join(filter(None, parts))
