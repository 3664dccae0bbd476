"""Summarise a run along its main axis, in grids, for the page and for text."""

import math
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from bench.report.data.measures import ELECTED, IDLE_MESSAGES, MESSAGES
from bench.report.data.results import Results, once
from bench.report.table.by_axis import AxisTable, Curve, Panel
from bench.report.table.captions import describe_caveats, describe_omissions
from bench.report.table.condition_phrases import format_headline
from bench.report.table.entries import define_terms
from bench.report.table.grids import Entry, Grid, GridColumn, group_panels, make_grouped_grid
from bench.report.table.ideas import describe_idea, explain_options
from bench.report.table.questions import (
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

MAX_PANELS = 6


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
    shown = tables[0].keep(panels[:MAX_PANELS]).with_mean_messages()
    notes = [*describe_omissions(shown), *describe_caveats(shown)]
    if len(panels) > MAX_PANELS:
        notes.append(f"Shown: {MAX_PANELS} of {len(panels)} panels; report --export writes any.")
    cells = {point.key for panel in shown.panels for point in panel.points}
    is_complete = cells == shown.coordinates.cells.keys() and not results.trials["real"].any()
    grids = [make_grouped_grid(shown, it, not is_brief) for it in group_panels(shown.panels)]
    if is_complete:  # then there is no overview to introduce the algorithms and the measure
        grids[0] = grids[0]._replace(ideas=_list_ideas(shown))
        terms = define_terms(shown.results, [shown.panels[0].measure.key])
        notes = [*terms, *explain_options(grids[0].ideas.values()), *notes]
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


def list_size_grids(sheet: Sheet) -> Iterator[Grid]:
    """Yield a table by size for each measure: the messages, with any known growth, and the times.

    The failure patterns have the failed trials.
    """
    results = sheet.results
    tables = [*list_size_rows(results)]
    idle = results.select(results.find_trials(lambda it: it.spec.only_watches))
    if idle.trials["n"].nunique() > 1:
        rates = tabulate_by_size(idle, [IDLE_MESSAGES])
        tables.append(rates.keep(it for it in rates.panels if it.has_lines and it.has_values))
    panels = [panel for table in tables for panel in table.panels]
    # The messages of a cluster that was only watched are those of its first election
    panels = [it for it in panels if not (it.is_idle and it.measure is MESSAGES)]
    for group in group_panels(panels):
        grid = make_grouped_grid(tables[0], group, has_intervals=False, has_outcomes=False)
        orders = [order for panel in group for order in _list_orders(sheet, panel)]
        if any(orders):
            grid.columns.append(GridColumn("", "Growth", [*map(Entry, orders)]))
        yield grid


def _list_orders(sheet: Sheet, panel: Panel) -> list[str]:
    """List how each curve of messages grows, with an empty string where that is unknown."""
    growth = sheet.list_growth(panel.sections[-1]) if panel.measure is MESSAGES else {}
    return [growth.get(curve.name, "") for curve in panel.curves]
