"""Summarise a run along its main axis, in grids, for the page and for text."""

import math
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from bench.report.data.measures import ELECTED, IDLE_MESSAGES
from bench.report.data.results import Results, once
from bench.report.table.by_axis import AxisTable, Curve
from bench.report.table.captions import describe_caveats, describe_omissions
from bench.report.table.condition_phrases import format_headline
from bench.report.table.entries import define_terms
from bench.report.table.grids import Entry, Grid, GridColumn, make_axis_grid
from bench.report.table.ideas import describe_idea, explain_options
from bench.report.table.questions import (
    MAX_SIZE_ROWS,
    count_successes,
    list_size_rows,
    list_sweep_tables,
    tabulate_by_size,
)
from bench.report.table.sheets import Sheet
from bench.trial.format_names_and_units import (
    format_count,
    format_range,
    format_setting,
    format_trial_counts,
)

MAX_GRIDS = 6


class AxisSummary(NamedTuple):
    """What a report says along the main axis of a run."""

    table: AxisTable | None = None  # None if the run has no sweep
    grids: Sequence[Grid] = ()
    notes: Sequence[str] = ()
    is_complete: bool = False  # whether it has every cell, so that a sheet would only repeat it

    @property
    def headline(self) -> str | None:
        """Say where a sweep of algorithms ran, and with how many nodes."""
        if self.table is None or self.table.results.trials["real"].any():
            return None
        sections = self.table.sections
        sizes = format_range([section.n for section in sections], format_count)
        counts = [ending.trials for section in sections for ending in section.endings.values()]
        scope = f"{sizes} nodes · {format_trial_counts(counts)} each"
        return f"{format_headline(self.table.results, sections)} · {scope}"


@once
def summarise_sweep(results: Results, is_brief: bool = False) -> AxisSummary:
    """Summarise the main sweep of a whole run; briefly, without intervals.

    A brief summary has one measure, and the traffic of any idle cluster.
    """
    tables = list_sweep_tables(results)
    if not tables:
        return AxisSummary()
    tables = _lead_with_answer(tables)
    panels = [panel for table in tables for panel in table.panels]
    if is_brief:
        idle = [it for table in tables[1:] for it in table.panels if it.measure is IDLE_MESSAGES]
        panels = [*tables[0].panels, *idle]
    shown = tables[0].keep(panels[:MAX_GRIDS]).with_mean_messages()
    notes = [*describe_omissions(shown), *describe_caveats(shown)]
    if len(panels) > MAX_GRIDS:
        notes.append(f"Shown: {MAX_GRIDS} of {len(panels)} tables; report --export writes any.")
    cells = {point.key for panel in shown.panels for point in panel.points}
    is_complete = cells == shown.coordinates.cells.keys() and not results.trials["real"].any()
    grids = [make_axis_grid(shown, panel, has_intervals=not is_brief) for panel in shown.panels]
    if is_complete:  # then there is no overview to introduce the algorithms and the measure
        grids[0] = grids[0]._replace(ideas=_list_ideas(shown))
        terms = define_terms(shown.results, [shown.panels[0].measure.key])
        terms.append(explain_options(grids[0].ideas.values()))
        notes = [*filter(None, terms), *notes]
    return AxisSummary(shown, grids, notes, is_complete)


def _list_ideas(table: AxisTable) -> dict[str, str]:
    """Return the idea of each curve by its label, unless the axis changes it."""
    ideas = {}
    for curve in table.panels[0].curves:
        variants = [table.results.variant(point.key.algorithm) for point in curve.points]
        idea, *others = set(map(describe_idea, variants))
        if curve.is_level and not curve.is_default:
            ideas[curve.label] = _describe_level(curve)
        elif idea and not others:
            ideas[curve.label] = idea
    return ideas


def _describe_level(curve: Curve) -> str:
    """Say that a curve has none of the values on the axis, which may be other timeouts."""
    words = "not swept: one setting in all columns"
    timeout = curve.points[0].cell.detection.timeout_s
    if math.isnan(timeout):
        return words
    return f"{words}, with a timeout of {format_setting(timeout)} ms"


def _lead_with_answer(tables: Sequence[AxisTable]) -> list[AxisTable]:
    """Put the table first that answers a sweep alone. That of a cost also counts the failures."""
    first, *others = count_successes(tables)
    return [*others, first] if first.panels[0].measure is ELECTED else [first, *others]


def list_size_grids(sheet: Sheet) -> list[Grid]:
    """List for each pattern the messages by size, with any known growth, and then the time.

    The failure patterns have the failed trials.
    """
    grids = []
    for row in _choose_size_rows(sheet):
        messages, time = (
            make_axis_grid(row, it, has_intervals=False, has_outcomes=False) for it in row.panels
        )
        if growth := sheet.list_growth(row.sections[-1]):
            orders = [Entry(growth.get(curve.name, "")) for curve in row.panels[0].curves]
            messages.columns.append(GridColumn("", "Growth", orders))
        grids += [time] if row.panels[0].is_idle else [messages, time]
    return [*grids, *_list_idle_grids(sheet.results)]


def _list_idle_grids(results: Results) -> list[Grid]:
    """List the idle traffic by size, under each of its conditions that ran at several sizes."""
    idle = results.select(results.find_trials(lambda it: it.spec.only_watches))
    if idle.trials["n"].nunique() < 2:
        return []
    table = tabulate_by_size(idle, [IDLE_MESSAGES])
    panels = [panel for panel in table.panels if panel.has_lines and panel.has_values]
    return [make_axis_grid(table, it, has_intervals=False, has_outcomes=False) for it in panels]


def explain_size_grids(sheet: Sheet) -> Iterator[str]:
    """Yield where the other patterns are, if those grids do not have all."""
    shown = len(_choose_size_rows(sheet))
    count = len(list_size_rows(sheet.results))
    if shown < count:
        yield f"Shown by size: {shown} of {count} patterns; summary.csv has all."


def _choose_size_rows(sheet: Sheet) -> list[AxisTable]:
    """Choose the first patterns, and any further first election or leader crash."""
    rows = list_size_rows(sheet.results)
    return rows[:MAX_SIZE_ROWS] + [it for it in rows[MAX_SIZE_ROWS:] if it.sections[0].is_scored]
