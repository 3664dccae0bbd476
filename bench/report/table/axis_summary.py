"""Summarise a run along its main axis, in grids and findings, for the page and for text."""

from collections import defaultdict
from collections.abc import Sequence
from itertools import groupby
from typing import NamedTuple

from bench._support.formula_finder import CANNOT_TELL
from bench.report.data.axes import Value
from bench.report.data.results import Results
from bench.report.table.by_axis import AxisTable, Panel
from bench.report.table.captions import describe_caveats, name_measure
from bench.report.table.estimators import ELECTED, FRACTIONS
from bench.report.table.findings import Finding
from bench.report.table.grids import Entry, Grid, GridColumn, make_axis_grid
from bench.report.table.questions import count_successes, list_size_tables, list_sweep_tables
from bench.report.table.sections import rank
from bench.report.table.sheets import Sheet
from bench.trial.format_names_and_units import format_range, join_names, name_some

MAX_GRIDS = 6
MAX_FINDINGS = 3


class AxisSummary(NamedTuple):
    """What a report says along the main axis of a run."""

    table: AxisTable | None = None  # None if the run has no sweep
    grids: Sequence[Grid] = ()
    findings: Sequence[Finding] = ()
    notes: Sequence[str] = ()
    is_complete: bool = False  # whether it has every cell, so that a sheet would only repeat it


def summarise_sweep(results: Results, is_brief: bool = False) -> AxisSummary:
    """Summarise the main sweep of a whole run; briefly, in one measure and without intervals."""
    tables = list_sweep_tables(results)
    if not tables:
        return AxisSummary()
    tables = _lead_with_answer(tables)[: 1 if is_brief else None]
    panels = [panel for table in tables for panel in table.panels]
    shown = tables[0].keep(panels[:MAX_GRIDS])
    notes = describe_caveats(shown)
    if len(panels) > MAX_GRIDS:
        notes.append(f"Shown: {MAX_GRIDS} of {len(panels)} tables; report --export writes any.")
    # Both fractions give the same finding
    findings = list(dict.fromkeys(filter(None, map(_find, _drop_constant(shown.panels)))))
    cells = {point.key for panel in shown.panels for point in panel.points}
    is_complete = cells == shown.coordinates.places.keys() and not results.trials["real"].any()
    grids = _make_grids(shown, has_intervals=not is_brief)
    return AxisSummary(shown, grids, findings[:MAX_FINDINGS], notes, is_complete)


def _lead_with_answer(tables: Sequence[AxisTable]) -> list[AxisTable]:
    """Put the table first that answers a sweep alone. That of a cost also counts the failures."""
    first, *others = count_successes(tables)
    return [*others, first] if first.panels[0].measure is ELECTED else [first, *others]


def list_size_grids(sheet: Sheet) -> list[Grid]:
    """List the messages by size, unless a run asks about failure patterns.

    With fixed ids the counts are exact, so in any case readers compare each size with a formula.
    """
    if sheet.patterns and all(section.setup.has_random_ids for section in sheet.scorecard):
        return []
    tables = list_size_tables(sheet.results)
    grids = []
    for table in tables:
        for panel in table.panels:
            grid = make_axis_grid(table, panel, has_intervals=False)
            growth = sheet.list_growth(panel.sections[-1])
            if set(growth.values()) - {CANNOT_TELL}:
                orders = [Entry(growth.get(curve.name, "")) for curve in panel.curves]
                grid.columns.append(GridColumn("", "Growth", orders))
            grids.append(grid)
    return grids


def _make_grids(table: AxisTable, has_intervals: bool) -> list[Grid]:
    return [make_axis_grid(table, panel, has_intervals) for panel in table.panels]


# -- findings ------------------------------------------------------------------------------------


def _drop_constant(panels: Sequence[Panel]) -> list[Panel]:
    """Leave out the costs that the axis does not change, if it changes another."""
    changed = {panel.measure for panel in panels if not panel.is_flat}.difference(FRACTIONS)
    return [panel for panel in panels if not changed or panel.measure in (*FRACTIONS, *changed)]


def _find(panel: Panel) -> Finding | None:
    if panel.measure in FRACTIONS:
        return _find_survivors(panel)
    if sum(not curve.is_level for curve in panel.curves) == 1:
        return _find_best_value(panel)
    return _find_best_curves(panel)


def _find_survivors(panel: Panel) -> Finding | None:
    """Say at which values no trial of each curve failed."""
    survived = {}
    for curve in panel.curves:
        tested = [it for it in curve.points if it.cell.ending.is_tested]
        sound = {point.x for point in tested if not point.has_failures}
        if sound and not curve.is_level:
            survived[curve.label] = [x for x in panel.x_values if x in sound]
    return _compare_curves(panel, "No trial failed", survived) if survived else None


def _find_best_curves(panel: Panel) -> Finding | None:
    """Say at which values each curve is in the first place, if the ranking tells any apart."""
    leads = defaultdict[str, list[Value]](list)
    undecided = []
    for x, column in panel.columns.items():
        rivals, best, _ = rank(column)
        if best == rivals or len({column[label].text for label in best}) != 1:
            undecided.append(x)
            continue
        for label in best:
            leads[label].append(x)
    if not leads:
        return None
    finding = _compare_curves(panel, _name_best(panel), leads)
    rest = f"; no clear winner at {_describe_values(panel, undecided)}" if undecided else ""
    if any(point.has_failures and point.cell.has_value for point in panel.points):
        rest += "; a cell with failed trials does not win"
    return finding._replace(detail=finding.detail + rest)


def _find_best_value(panel: Panel) -> Finding | None:
    """Say at which value the only curve that depends on the axis is lowest."""
    (curve,) = (curve for curve in panel.curves if not curve.is_level)
    column = {panel.x.format(point.x or 0): point.cell for point in curve.points}
    rivals, best, _ = rank(column)
    if not best:
        return None
    lowest, *tied = best
    detail = f"{column[lowest].quantity} at {panel.x.words} {lowest}"
    if tied:
        detail += f", but no clear difference at {join_names(tied)}"
    else:
        others = format_range([column[name].value for name in rivals[1:]], panel.measure.format)
        detail += f", against {others} {panel.measure.unit} at the other values"
    return Finding(_name_best(panel), panel.title, curve.label, detail)


def _name_best(panel: Panel) -> str:
    return panel.measure.least or f"Fewest {name_measure(panel.measure)}"


def _compare_curves(panel: Panel, topic: str, values: dict[str, list[Value]]) -> Finding:
    """Name the curves with the most values as the answer, and the others as the detail."""
    labels = defaultdict[str, list[str]](list)
    for label in sorted(values, key=lambda label: -len(values[label])):
        labels[_describe_values(panel, values[label])].append(label)
    (where, names), *others = labels.items()
    parts = [f"at {where}", *(f"{name_some(names)} at {where}" for where, names in others)]
    return Finding(topic, panel.title, name_some(names), "; ".join(parts))


def _describe_values(panel: Panel, chosen: Sequence[Value]) -> str:
    """Describe some values of the axis, with neighbours as a range: `loss 1% to 10% and 50%`."""
    ranges = []
    for is_chosen, group in groupby(panel.x_values, lambda x: x in chosen):
        texts = [*map(panel.x.format, group)]
        if is_chosen:
            ranges.append(" to ".join(dict.fromkeys([texts[0], texts[-1]])))
    return f"{panel.x.words} {join_names(ranges)}"
