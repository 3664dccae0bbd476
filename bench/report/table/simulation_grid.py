"""Tabulate the simulated algorithms of a run in one table, with a column for each fault."""

from typing import NamedTuple

from bench._support.plural import pluralize
from bench.report.data.measures import LATENCY, MESSAGES, Measure
from bench.report.table.baseline import Baseline
from bench.report.table.entries import (
    NO_VALUE,
    Entries,
    define_terms,
    explain_outcomes,
    fill_columns,
    list_values,
    note_symptoms,
)
from bench.report.table.grids import Grid, GridColumn, Tone
from bench.report.table.overview import Overview
from bench.report.table.patterns import make_pattern_chart
from bench.report.table.sections import Section, list_sections
from bench.report.table.warnings import describe_disconnection
from bench.trial.format_names_and_units import capitalize_title


class SimulationTable(NamedTuple):
    """That table, with the texts around it."""

    headline: str
    grid: Grid
    notes: list[str]


def tabulate_simulation(overview: Overview) -> SimulationTable:
    """Return the first elections, also at the largest size, and how each fault went."""
    chart = make_pattern_chart(overview.book)
    assert chart is not None
    overview = overview._replace(names=list(chart.labels))
    baseline = Baseline(overview.book.before)
    firsts = [section for section in overview.scored if section.conditions.is_first]
    shown = list(firsts)
    columns = list[GridColumn]()

    def add(title: str, entries: dict[str, Entries]) -> None:
        telling = {head: own for head, own in entries.items() if _has_values(own)}
        columns.extend(fill_columns(capitalize_title(title), telling, overview.names))

    for section in firsts:
        latencies = _list_times(section, LATENCY, baseline)
        messages = list_values(section, MESSAGES, baseline)
        add(section.title, {"messages": messages, "election latency": latencies})
    for section in firsts[-1:]:
        largest = _find_largest(overview, section)
        if largest.n > section.n:
            shown.append(largest)
            messages = list_values(largest, MESSAGES, baseline)
            messages = note_symptoms(messages, largest.endings)
            add(f"Among {pluralize(largest.n, 'node')}", {"messages": messages})
    for section in overview.idle:
        shown.append(section)
        idle = overview.groups[section.key]
        add(idle.title, idle.columns)
    for pattern in chart.patterns:
        section = pattern.section
        if all(section.key != it.key for it in firsts):
            shown.append(section)
            time = chart.time if pattern.has_fault else LATENCY
            add(pattern.title, {time.name.lower(): _list_times(section, time, baseline)})

    grid = overview.grid._replace(columns=columns)
    notes = [*overview.notes, *define_terms(overview.book, [column.head for column in columns])]
    notes += explain_outcomes([grid])
    notes += filter(None, [describe_disconnection(overview.sheet.results)])
    return SimulationTable(overview.format_headline(shown), grid, list(dict.fromkeys(notes)))


def _find_largest(overview: Overview, section: Section) -> Section:
    """Return the section with the same conditions at the largest size."""
    alike = [it for it in list_sections(overview.book) if it.conditions == section.conditions]
    return max(alike, key=lambda it: it.n)


def _has_values(entries: Entries) -> bool:
    return any(entry.text not in ("", NO_VALUE) or entry.second for entry in entries.values())


def _list_times(section: Section, time: Measure, baseline: Baseline) -> Entries:
    """Return a time of each algorithm. Any outcome other than one leader stands above it."""
    entries = list_values(section, time, baseline)
    for name, cell in section.show(time).items():
        if not cell.ending.is_uneventful:
            entry = entries[name]
            # The last one is that of two leaders, which matters most
            outcome, *others = reversed(cell.ending.phrases)
            value = f"{time.name.lower()} {entry.text}" if cell.has_value else ""
            below = "\n".join(filter(None, [*others, value, entry.second]))
            tone = Tone.FAILURE if cell.ending.is_wrong else Tone.PLAIN
            entries[name] = entry._replace(text=outcome, second=below, tone=tone)
    return entries
