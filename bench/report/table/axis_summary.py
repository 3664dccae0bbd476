"""Summarise a run along its main axis, in grids and findings, for the page and for text."""

from collections import defaultdict
from collections.abc import Sequence
from itertools import groupby
from typing import NamedTuple

from bench.report.data.axes import Value
from bench.report.data.results import Results
from bench.report.table.by_axis import AxisTable, Panel
from bench.report.table.captions import describe_marks, describe_trials, name_measure
from bench.report.table.estimators import FRACTIONS
from bench.report.table.findings import MAX_FINDINGS, Finding, capitalize
from bench.report.table.grids import Grid, make_axis_grid
from bench.report.table.questions import list_size_tables, list_sweep_tables
from bench.report.table.sections import rank
from bench.report.table.sheets import Sheet
from bench.trial.format_names_and_units import format_range, join_names

MAX_GRIDS = 6
MAX_NAMED = 6  # curves; of more, a finding gives the number


class AxisSummary(NamedTuple):
    """What a report says along the main axis of a run."""

    grids: Sequence[Grid] = ()
    findings: Sequence[Finding] = ()
    notes: Sequence[str] = ()
    is_complete: bool = False  # whether it has every cell, so that a sheet would only repeat it


def summarise_sweep(results: Results, has_intervals: bool = True) -> AxisSummary:
    """Summarise the main sweep of a whole run. Without one, the summary is empty."""
    tables = list_sweep_tables(results)
    if not tables:
        return AxisSummary()
    panels = [panel for table in tables for panel in table.panels]
    shown = tables[0].keep(panels[:MAX_GRIDS])
    notes = [" ".join([describe_trials(shown), *describe_marks(shown)])]
    if len(panels) > MAX_GRIDS:
        notes.append(f"Shown: {MAX_GRIDS} of {len(panels)} tables; report --export writes any.")
    # Both fractions give the same finding
    findings = list(dict.fromkeys(filter(None, map(_find, _drop_constant(shown.panels)))))
    cells = {point.key for panel in shown.panels for point in panel.points}
    is_complete = cells == shown.coordinates.places.keys() and not results.trials["real"].any()
    if not is_complete:
        notes.insert(0, f"In the tables by {shown.x.words}:")
    return AxisSummary(
        _make_grids(shown, has_intervals), findings[:MAX_FINDINGS], notes, is_complete
    )


def list_size_grids(sheet: Sheet) -> list[Grid]:
    """List the messages by size, unless a run asks about failure patterns.

    With fixed ids the counts are exact, so in any case readers compare each size with a formula.
    """
    if sheet.patterns and all(section.setup.has_random_ids for section in sheet.scorecard):
        return []
    tables = list_size_tables(sheet.results)
    return [grid for table in tables for grid in _make_grids(table, has_intervals=False)]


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


def _find_survivors(panel: Panel) -> Finding:
    """Say at which values no trial of each curve failed."""
    survived = {}
    for curve in panel.curves:
        tested = [point for point in curve.points if point.cell.has_value]
        sound = {point.x for point in tested if not point.has_failures}
        if not curve.is_level:
            survived[curve.label] = [x for x in panel.x_values if x in sound]
    return _compare_curves(panel, "No trial failed", survived)


def _find_best_curves(panel: Panel) -> Finding | None:
    """Say at which values each curve is in the first place, if the ranking tells any apart."""
    leads = defaultdict[str, list[Value]](list)
    undecided = defaultdict[str, list[Value]](list)
    unranked = dict[str, None]()
    for x in panel.x_values:
        column = {curve.label: point.cell for curve in panel.curves if (point := curve.at(x))}
        ranking = rank(column)
        if not ranking.best:
            undecided["no ranking"].append(x)
        elif ranking.best == ranking.rivals:
            undecided["no clear difference"].append(x)
        else:
            for label in ranking.best:
                leads[label].append(x)
                unranked |= dict.fromkeys(name for name in column if name not in ranking.rivals)
    if not leads:
        return None
    finding = _compare_curves(panel, _name_best(panel), leads)
    details = [finding.detail]
    details += [f"{why} at {_describe_values(panel, values)}" for why, values in undecided.items()]
    if unranked:
        details.append(f"not always ranked: {_join([*unranked])}")
    return finding._replace(detail="; ".join(details))


def _find_best_value(panel: Panel) -> Finding | None:
    """Say at which values the only curve that depends on the axis is lowest."""
    (curve,) = (curve for curve in panel.curves if not curve.is_level)
    column = {str(point.x): point.cell for point in curve.points}
    ranking = rank(column)
    if not ranking.best:
        return None
    best = [x for x in panel.x_values if str(x) in ranking.best]
    others = [name for name in ranking.rivals if name not in ranking.best]

    def format_values(names: list[str]) -> str:
        values = [column[name].value for name in names]
        return f"{format_range(values, panel.measure.format)} {panel.measure.unit}"

    answer = "No clear difference"
    detail = format_values(ranking.best)
    if others:
        answer = f"{curve.label} at {_describe_values(panel, best)}"
        detail += f"; at the other ranked values {format_values(others)}"
    return Finding(_name_best(panel), panel.title, answer, detail)


def _join(labels: Sequence[str]) -> str:
    return join_names(labels) if len(labels) <= MAX_NAMED else f"{len(labels)} algorithms"


def _name_best(panel: Panel) -> str:
    return panel.measure.least or f"Fewest {name_measure(panel.measure)}"


def _compare_curves(panel: Panel, topic: str, values: dict[str, list[Value]]) -> Finding:
    """Name the curves with the most values as the answer, and the others as the detail."""
    labels = defaultdict[str, list[str]](list)
    for label in sorted(values, key=lambda label: -len(values[label])):
        labels[_describe_values(panel, values[label])].append(label)
    answer, *others = (f"{_join(names)} at {where}" for where, names in labels.items())
    tried = f"tried: {_describe_values(panel, panel.x_values)}"
    return Finding(topic, panel.title, answer, capitalize("; ".join(others) or tried))


def _describe_values(panel: Panel, chosen: Sequence[Value]) -> str:
    """Describe some values of the axis, with neighbours as a range: `loss 1% to 10% and 50%`."""
    ranges = []
    for is_chosen, group in groupby(panel.x_values, lambda x: x in chosen):
        texts = [*map(panel.x.format, group)]
        if is_chosen:
            ranges.append(" to ".join(dict.fromkeys([texts[0], texts[-1]])))
    return f"{panel.x.words} {join_names(ranges)}" if ranges else "none of the values"
