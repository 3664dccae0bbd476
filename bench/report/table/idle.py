"""Tabulate what a cluster sends while no node fails."""

from collections.abc import Iterator

from bench.report.data.measures import IDLE_MESSAGES
from bench.report.data.results import Results
from bench.report.table.cells import Cell
from bench.report.table.entries import NO_VALUE, Entries, format_tooltip, note_symptoms
from bench.report.table.grids import Definition, Entry
from bench.report.table.pattern_cells import is_fault
from bench.report.table.sections import Section, list_sections
from bench.trial.failure_detector import read_detector_parameters
from bench.trial.format_names_and_units import format_setting
from bench.trial.parameter_units import is_duration, split_parameters

TRADE_OFF = "scales every timeout: a lower one gives less downtime, but more idle traffic"


def list_idle_sections(results: Results) -> list[Section]:
    """List the sections that watch a cluster, first those whose links are disturbed least."""
    sections = [it for it in list_sections(results) if it.conditions.spec.only_watches]
    return sorted(sections, key=lambda it: len(it.conditions.spec.link_faults))


def list_traffic(results: Results, section: Section) -> Entries:
    """Return the messages per second of each algorithm, or why there are none."""
    cells = section.show(IDLE_MESSAGES)
    return note_symptoms(
        {name: _format_rate(cell) for name, cell in cells.items()}, section.endings
    )


def _format_rate(cell: Cell) -> Entry:
    if cell.has_value:
        return Entry(cell.text, tooltip=format_tooltip(cell))
    if cell.has_failed:
        return Entry(NO_VALUE, second=cell.failures)
    has_heartbeats = cell.detection.timing or cell.detection.owner
    return Entry(NO_VALUE, second="not measured" if has_heartbeats else "no heartbeats")


def explain_delta(results: Results, section: Section) -> Iterator[str]:
    """Yield how to trade the traffic for downtime, if δ sets all heartbeats and timeouts."""
    has_rates = all(cell.has_value for cell in section.show(IDLE_MESSAGES).values())
    if is_fault(section.conditions.spec) or not has_rates:
        return
    trials = results.trials
    values = list[str]()
    for parameters in trials["parameters"].unique():
        values += split_parameters(parameters).values()
    for detector in trials["option_detector"].unique():
        values += read_detector_parameters(detector.partition(":")[2]).values()
    if any(map(is_duration, values)) or results.metadata.in_seconds:
        return
    delta, *others = trials["delta_s"].unique()
    flag = "--delta" if others else f"--delta ({format_setting(delta)} ms)"
    yield Definition.of("Idle", f"{flag} {TRADE_OFF}.")
