"""Tabulate the failure patterns that the overview lacks: the downtime, or else what failed."""

from collections.abc import Iterator
from typing import NamedTuple

from bench._support.plural import pluralize
from bench.report.data.figure_subsets import select_simulated_loss
from bench.report.data.results import Results
from bench.report.table.baseline import Baseline
from bench.report.table.entries import NOT_RUN, Entries, list_outcomes, list_values
from bench.report.table.grids import Grid, GridColumn, Tone
from bench.report.table.overview import Overview, count_failures
from bench.report.table.sections import Section, list_sections
from bench.report.table.sheets import list_sheets
from bench.trial.failure_detector import Detector
from bench.trial.format_names_and_units import capitalize_title

MAX_PATTERN_COLUMNS = 5  # more become rows, if the algorithms are fewer


class Pattern(NamedTuple):
    """A failure pattern at one size."""

    title: str
    section: Section
    outcomes: Entries


def make_pattern_grid(overview: Overview) -> Grid | None:
    """Return one table for such patterns at all sizes, or None if there are none."""
    baseline = Baseline(overview.book.before)
    shown = {section.key for section in overview.sections}
    patterns = [it for it in _list_patterns(overview.book, baseline) if it.section.key not in shown]
    if not patterns:
        return None
    corner = overview.sheet.time.name
    if len({pattern.section.n for pattern in patterns}) == 1:
        corner = _add_size(corner, patterns[0])
    else:
        patterns = [it._replace(title=_add_size(it.title, it)) for it in patterns]
    grid = _make_grid(overview, corner, patterns, baseline)
    return _transpose(grid) if len(patterns) > max(len(grid.labels), MAX_PATTERN_COLUMNS) else grid


def _add_size(title: str, pattern: Pattern) -> str:
    return f"{title}, {pluralize(pattern.section.n, 'node')}"


def _list_patterns(book: Results, baseline: Baseline) -> Iterator[Pattern]:
    """Yield the patterns. A first election or a leader crash is one if a trial failed."""
    elections = {section.key for sheet in list_sheets(book.main) for section in sheet.sections}
    for section in list_sections(book.main):  # which has the sizes of each fault together
        if section.key in elections and not (section.is_scored and section.is_uneventful):
            yield Pattern(section.short_title, section, list_outcomes(section, baseline))
    # The sentence on termination names the highest rate. It is counted as in the overview
    for sheet in list_sheets(select_simulated_loss(book)):
        section = max(sheet.sections, key=lambda it: it.conditions.spec.loss)
        outcomes = list_outcomes(section, baseline)
        for name, count in count_failures(sheet, section).items():
            if count.tone is Tone.FAILURE:
                outcomes[name] = count._replace(text=f"failed in {count.text}")
        yield Pattern(f"{section.short_title} (simulated)", section, outcomes)


def _make_grid(
    overview: Overview, corner: str, patterns: list[Pattern], baseline: Baseline
) -> Grid:
    book = overview.book
    ran = [name for pattern in patterns for name in pattern.outcomes]
    names = [name for name in dict.fromkeys([*overview.names, *ran]) if name in ran]
    columns = []
    for pattern in patterns:
        entries = _list_entries(pattern, baseline)
        for name in set(names) - set(entries):
            reason = explain_gap(book, name, pattern.section.conditions.name)
            entries[name] = NOT_RUN._replace(tooltip=reason)
        columns.append(
            GridColumn("", capitalize_title(pattern.title), [entries[it] for it in names])
        )
    return Grid(corner, [book.variant(name).label for name in names], columns)


def _list_entries(pattern: Pattern, baseline: Baseline) -> Entries:
    """Return what failed, or else the time. A stale leader is no failure, but stands below it."""
    section = pattern.section
    entries = {}
    for name, time in list_values(section, section.time, baseline).items():
        outcome = pattern.outcomes[name]
        remark = "" if section.endings[name].is_uneventful else outcome.text
        below = "\n".join(filter(None, [time.second, remark, outcome.second]))
        entries[name] = outcome if outcome.tone is Tone.FAILURE else time._replace(second=below)
    return entries


def _transpose(grid: Grid) -> Grid:
    columns = [GridColumn("", label, list(entries)) for label, entries in grid.rows]
    return Grid(grid.title, [column.head for column in grid.columns], columns)


def explain_gap(results: Results, algorithm: str, fault: str) -> str:
    """Say why a cell has no trials: its fault does not apply, or it was not run."""
    conditions = results.conditions(fault)
    stored = conditions.delayed_fault or conditions.fault
    engines = results.trials.loc[results.trials["fault"] == fault, "engine"]
    engine = next(iter(engines), results.engine)
    cell = (engine, results.variant(algorithm).algorithm, stored, conditions.beats)
    for it in results.metadata.not_applicable:
        if (it.engine, it.algorithm, it.fault, it.detector != Detector.PERFECT) == cell:
            return it.reason
    return "not run"
