"""Plot the election latency that is projected onto a cluster."""

import math

from matplotlib.figure import Figure

from bench.report.data.measures import LATENCY
from bench.report.data.projected_latency import list_clusters, projected_sizes
from bench.report.data.results import Results
from bench.report.plots.drawing.page_figure import label_with_value, plot_table
from bench.report.table.by_axis import AxisTable, Curve, Panel, Point
from bench.report.table.captions import format_subtitle
from bench.report.table.cluster_projection import (
    DEPLOYMENT_LABELS,
    describe_model_error,
    describe_projections,
    format_projected,
)
from bench.report.table.questions import tabulate_by_size
from bench.runs.projection.deployments import Deployment


def plot_projected_latency_by_n(results: Results) -> Figure:
    """Plot the projected latency (ms) against n, with a panel for each fault and cluster."""
    assert results.projections is not None
    table = _tabulate_projected(results)
    panels = []
    for panel in table.panels:
        for cluster in list_clusters(results):
            words = (*panel.words, DEPLOYMENT_LABELS[cluster])
            panels.append(_project(results, panel, cluster)._replace(words=words))
    title = f"Projected election latency by {table.x.words}"
    trials, *_ = describe_projections(results.projections)
    error = describe_model_error(results.projections)
    subtitle = f"{trials.removesuffix('.')} · {error} · {LATENCY.omission}"
    return plot_table(table.keep(panels), title, subtitle, _label)


def _tabulate_projected(results: Results) -> AxisTable:
    faults = projected_sizes(results)
    is_projected = results.find_trials(lambda it: it.is_bare_fault and it.fault in faults)
    return tabulate_by_size(results.select(is_projected), [LATENCY])


def plot_beside_cluster(results: Results) -> Figure:
    """Plot each measured election latency beside its projection onto a machine for each node."""
    assert results.projections is not None
    clusters = list_clusters(results)
    cluster = Deployment.ZONES if Deployment.ZONES in clusters else clusters[0]
    here = f"measured: all nodes on {results.projections.cores} cores"
    there = f"projected: a machine each, {DEPLOYMENT_LABELS[cluster]}"
    table = _tabulate_projected(results)
    title = f"Election latency by {table.x.words}"
    is_single = len(table.panels) == 1
    if is_single:
        title += f": {table.panels[0].title}"
    panels = []
    for panel in table.panels:
        words = () if is_single else panel.words
        panels.append(panel._replace(words=(*words, here)))
        panels.append(_project(results, panel, cluster)._replace(words=(*words, there)))
    table = table.keep(panels)
    error = describe_model_error(results.projections)
    note = f"The projected intervals include the {error}."
    figure = plot_table(table, title, f"{format_subtitle(table)} · {error}", _label)
    figure.notes.append(note)
    return figure


def _project(results: Results, panel: Panel, cluster: Deployment) -> Panel:
    """Return a panel with the projected latencies in place of the measured ones."""
    assert results.projections is not None
    projected = {(cell.algorithm, cell.fault, cell.n): cell for cell in results.projections.cells}

    def project(point: Point) -> Point:
        value = low = high = math.nan
        fault = results.conditions(point.key.fault).fault
        if own := projected.get((point.key.algorithm, fault, point.key.n)):
            latency = own.project(cluster)
            value, low, high = latency.median, latency.low, latency.high
        cell = point.cell._replace(value=value, low=low, high=high, caveat=None, is_best=False)
        return point._replace(cell=cell._replace(extra=0.0))

    curves = [curve._replace(points=[*map(project, curve.points)]) for curve in panel.curves]
    return panel._replace(curves=curves, is_measured=False)


def _label(panel: Panel, curve: Curve) -> str:
    """Label a line with its last value. A projection has fewer digits than a measurement."""
    cells = [point.cell for point in curve.points if point.cell.has_value]
    if panel.is_measured or not cells:
        return label_with_value(panel, curve)
    return f"{curve.label} {format_projected(cells[-1].value)}"
