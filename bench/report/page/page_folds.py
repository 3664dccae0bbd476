"""Collect the tables in the folds of the page."""

from collections.abc import Iterator
from typing import NamedTuple

from bench.report.data.figure_subsets import (
    drop_simulated,
    select_other_simulated,
    select_simulated_loss,
)
from bench.report.data.results import Results
from bench.report.narrative.clocks import describe_clock_check
from bench.report.table.condition_phrases import Phrases, list_conditions
from bench.report.table.details import make_detail_grid
from bench.report.table.grids import Grid
from bench.report.table.growth import explain_growth
from bench.report.table.overview import make_overview
from bench.report.table.sheets import Sheet, default_sheet, list_sheets, make_growth_grid
from bench.report.table.simulation_grid import SimulationTable, tabulate_simulation
from bench.report.table.warnings import describe_failures


class FoldedTables(NamedTuple):
    """The tables and notes of the folds, in their order."""

    growth: Grid | None
    growth_notes: list[str]
    simulation: SimulationTable | None  # of the simulated trials beside measured ones
    conditions: Phrases
    bare_pipes: list[Grid]
    failures: str | None  # how many trials of the whole run failed


def collect_folded_tables(results: Results) -> FoldedTables:
    """Tabulate what the open page leaves out."""
    book = results.textbook
    sheets = list_sheets(book.main)
    growth = make_growth_grid(sheets)
    orders = [entry.text for column in growth.columns for entry in column.entries] if growth else []
    simulation = make_overview(_select_simulation(book))
    return FoldedTables(
        growth=growth,
        growth_notes=list(explain_growth(orders)),
        simulation=tabulate_simulation(simulation) if simulation else None,
        conditions=_list_conditions(book.main, sheets),
        bare_pipes=list(_list_details(book.bare_pipes)),
        failures=describe_failures(book),
    )


def _list_details(results: Results) -> Iterator[Grid]:
    """Yield a table for each fault: at the size of the overview, or else at its largest one."""
    sheets = list_sheets(results)
    seen = set()
    for sheet in [default_sheet(sheets), *reversed(sheets)] if sheets else []:
        for section in sheet.sections:
            if section.conditions not in seen:
                seen.add(section.conditions)
                yield make_detail_grid(sheet, section)


def _select_simulation(book: Results) -> Results:
    """Return the simulated trials that no other part of the page shows."""
    others = select_other_simulated(book)
    # Without its lossy trials, a sweep is no more than their control
    if others.trials.index.isin(select_simulated_loss(book).trials.index).all():
        return drop_simulated(book, book.simulation.trials)
    return others


def _list_conditions(main: Results, sheets: list[Sheet]) -> Phrases:
    """List the conditions of the trials, and what each algorithm assumes."""
    if not sheets:
        return {}
    sections = [section for sheet in sheets for section in sheet.sections]
    conditions = list_conditions(main, sections, "Mean messages and median times")
    needs = {sheets[0].label(name): sheets[0].list_needs(name) for name in main.algorithms}
    if phrases := [f"{label} needs {', '.join(own)}" for label, own in needs.items() if own]:
        conditions["Assumptions"] = "; ".join(phrases)
    if check := describe_clock_check(main.metadata.clock_check):
        conditions["Clock check"] = check
    return conditions
