"""Tabulate what elections would take on a cluster, and say how far that can be trusted.

A projection names no winner: with costs from another run, the model is off by more than most
algorithms differ.
"""

import math
from typing import Any

from bench.report.data.grouping import read_cells
from bench.report.data.projected_latency import list_clusters, projected_at, projected_sizes
from bench.report.data.results import Results
from bench.report.table.grids import Entry, Grid, GridColumn
from bench.runs.projection.deployments import Deployment
from bench.runs.projection.projections import Projections
from bench.trial.format_names_and_units import FAILS, fault_title, format_count, format_range

WAITS_MARK = " (waits)"
DEPLOYMENT_LABELS = {
    Deployment.DATA_CENTRE: "one zone",
    Deployment.ZONES: "three zones",
    Deployment.REGIONS: "five regions",
}


def format_projected(seconds: float) -> str:
    """Format a projected time as ms with two significant digits, which is all that it has."""
    if math.isnan(seconds):
        return "—"
    milliseconds = float(f"{1e3 * seconds:.2g}")
    return f"{milliseconds:,.0f}" if milliseconds >= 10 else f"{milliseconds:#.2g}"


def _format_cell(cell: dict[Any, Any]) -> Entry:
    if math.isnan(cell["median"]):
        return Entry(FAILS)
    interval = f"{format_projected(cell['low'])}–{format_projected(cell['high'])}"
    median = format_projected(cell["median"])
    return Entry(median, interval="" if math.isnan(cell["low"]) else interval)


def list_projection_tables(results: Results) -> list[Grid]:
    """Return a table for each projected election; none if the run has no projections."""
    tables = []
    for fault, sizes in projected_sizes(results).items():
        n = sizes[-1]
        clusters = list_clusters(results)
        cells = {it: read_cells(projected_at(results, it, fault, n)) for it in clusters}
        labels = {}
        for name, cell in cells[clusters[0]].items():
            waits = WAITS_MARK if cell["waits"] else ""
            labels[name] = results.variant(name).label + waits
        columns = []
        for cluster in clusters:
            entries = [_format_cell(cells[cluster][name]) for name in labels]
            columns.append(GridColumn("", f"{DEPLOYMENT_LABELS[cluster]} (ms)", entries))
        tables.append(Grid(f"{fault_title(fault)}, {n} nodes", list(labels.values()), columns))
    return tables


def describe_model_error(projections: Projections) -> str:
    """Describe the model's error on the run's own measurements, to label a projection."""
    errors = f"median {projections.median_error:.0%}, worst {projections.worst_error:.0%}"
    return f"model error on this run: {errors}"


def describe_projections(projections: Projections) -> list[str]:
    """Return the sentences that must accompany a table of projections."""
    counts = [cell.project(Deployment.DATA_CENTRE).trials for cell in projections.cells]
    trials = format_range(counts, format_count)  # there may be fewer than were measured
    notes = [
        f"Simulated with a machine for each node: medians of {trials} trials.",
        "These election latencies exclude detection and any initial wait.",
        f"The ranges cover sampling and the {describe_model_error(projections)}.",
    ]
    if Deployment.ZONES in projections.delta_s:
        notes.append("Messages cost the CPU time of TCP, and neighbours share a zone or region.")
    else:
        notes.append("This older run lacks the CPU time of TCP, and separates all neighbours.")
    if any(cell.waits for cell in projections.cells):
        deltas = format_range([1e3 * it for it in projections.delta_s.values()], "{:.0f}".format)
        notes.append(
            f"A timeout that an algorithm waits for grows with the links: δ = {deltas} ms."
        )
    if not projections.is_reliable:
        notes.append("The model fits this run badly, as on a busy machine.")
    return [*notes, "The model was never checked against more than two cores or a real network."]
