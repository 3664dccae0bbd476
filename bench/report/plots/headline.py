"""Plot the table's messages and times by size: the two main plots, with nothing but the data."""

from collections.abc import Iterator, Sequence
from itertools import product
from typing import Any, NamedTuple

import matplotlib as mpl
import pandas as pd
from matplotlib.figure import Figure

from bench.report.data.projected_latency import list_clusters, projected_at, projected_sizes
from bench.report.data.results import Results
from bench.report.narrative.cluster_projection import (
    DEPLOYMENT_LABELS,
    describe_model_error,
    describe_projections,
    format_projected,
)
from bench.report.plots.drawing.curves import CurvePanel, group_algorithms
from bench.report.plots.drawing.layout import LineEnd, Margins, make_panel_figure
from bench.report.plots.drawing.style import SIMULATION, report_figure
from bench.report.table.findings import list_caveats
from bench.report.table.measures import LATENCY, MESSAGES, Caveat, Measure
from bench.report.table.sections import Section, list_sections, tabulate_sizes
from bench.report.table.sheets import describe_conditions
from bench.runs.project_cluster_latency import Deployment

# Two panels fill a page, and on a phone one still has letters of 10 px
FONTS: Any = {"font.size": 10.3, "axes.titlesize": 10.3}
DATA_SIZE = (2.7, 3.3)  # inches, like the next two
MARGINS = Margins(left=0.77, below=0.5, right=0.22, above=0.3)  # without the labels of lines
LABEL_CHARACTER = 0.083
CAPTION = (
    "Markers are medians, and whiskers their 95% intervals. A dotted line cannot be compared with "
    "the others; a dashed one lies on another."
)


class Curve(NamedTuple):
    """The line of one algorithm."""

    algorithm: str
    points: pd.DataFrame  # value, low and high by size, in the unit of the axis
    label: str
    is_comparable: bool


class Panel(NamedTuple):
    """The curves of one measure under one setup."""

    title: str
    fault: str
    measure: Measure
    curves: list[Curve]
    is_measured: bool = True


@report_figure("main", CAPTION, rank=1)
def plot_messages_by_n(results: Results) -> Figure:
    """Plot the messages against n on log scales, with a panel for each setup."""
    sections = list_sections(results)
    panels = []
    for own in _group_by_setup(sections):
        panels += _list_panels(results, own, MESSAGES, own[0].setup.title)
    return _plot(results, "Messages by cluster size", panels, _describe(results, sections, panels))


@report_figure("simulation.headline", CAPTION, rank=SIMULATION)
def plot_simulated_messages_by_n(results: Results) -> Figure:
    """Plot the messages of the simulated trials of a run that also has measured ones."""
    return plot_messages_by_n(results)


@report_figure("main", CAPTION, rank=2)
def plot_latency_by_n(results: Results) -> Figure:
    """Plot the time (ms) of each setup against n; with projections, beside that on a cluster."""
    sections = list_sections(results)
    if projected := projected_sizes(results):
        return _plot_beside_cluster(results, [it for it in sections if it.setup.name in projected])
    panels = []
    for own in _group_by_setup(sections):
        panels += _list_panels(results, own, own[0].time, own[0].setup.title)
    names = " and ".join(dict.fromkeys(panel.measure.name.lower() for panel in panels))
    title = f"{names.capitalize()} by cluster size"
    return _plot(results, title, panels, _describe(results, sections, panels))


@report_figure("projected", "Simulated with a machine for each node.")
def plot_projected_latency_by_n(results: Results) -> Figure:
    """Plot the projected latency (ms) against n, with a panel for each fault and cluster."""
    assert results.projections is not None
    panels = []
    for fault, cluster in product(projected_sizes(results), list_clusters(results)):
        title = f"{results.election(fault).title}: {DEPLOYMENT_LABELS[cluster]}"
        curves = list(_project(results, cluster, fault))
        panels.append(Panel(title, fault, LATENCY, curves, is_measured=False))
    subtitle = " ".join(describe_projections(results.projections))
    return _plot(results, "Projected election latency by cluster size", panels, subtitle)


def _plot_beside_cluster(results: Results, sections: list[Section]) -> Figure:
    """Plot each measured election latency beside its projection onto a machine for each node."""
    assert results.projections is not None
    clusters = list_clusters(results)
    cluster = Deployment.ZONES if Deployment.ZONES in clusters else clusters[0]
    groups = _group_by_setup(sections)
    panels = []
    for own in groups:
        setup = own[0].setup
        prefix = f"{setup.title}\n" if len(groups) > 1 else ""
        here = f"{prefix}measured: all nodes on {results.projections.cores} cores"
        there = f"{prefix}projected: a machine each, {DEPLOYMENT_LABELS[cluster]}"
        measured = _list_panels(results, own, LATENCY, here, skipped=Caveat.CPU_BOUND)
        curves = list(_project(results, cluster, setup.name))
        panels += [*measured, Panel(there, setup.name, LATENCY, curves, is_measured=False)]
    title = "Election latency by cluster size"
    if len(groups) == 1:
        title += f": {sections[0].setup.title}"
    error = describe_model_error(results.projections)
    subtitle = (
        f"{_describe(results, sections, panels)} The projected intervals include the {error}."
    )
    return _plot(results, title, panels, subtitle)


def _group_by_setup(sections: Sequence[Section]) -> list[list[Section]]:
    setups = dict.fromkeys(section.setup for section in sections)
    return [[section for section in sections if section.setup == setup] for setup in setups]


def _list_panels(
    results: Results,
    sections: Sequence[Section],
    measure: Measure,
    title: str,
    skipped: Caveat | None = None,
) -> list[Panel]:
    """List the panels of one setup: one, or with many algorithms one for each topology.

    A label has the value at the largest size, and its mark unless the title explains that caveat.
    """
    panels = []
    for topology, names in group_algorithms(results).items():
        curves = []
        for name in names:
            points = tabulate_sizes(sections, measure, name)
            if points.empty:
                continue
            (last,) = (it.columns[measure][name] for it in sections if it.n == points.index[-1])
            if last.caveat is skipped:
                last = last._replace(caveat=None)
            label = f"{results.variant(name).label} {last.text}"
            has_failed = last.ending.outcome.is_failure
            if has_failed:
                label += f", {last.ending.outcome.value}"
            is_comparable = last.caveat in (None, Caveat.CPU_BOUND) and not has_failed
            curves.append(Curve(name, points * measure.scale, label, is_comparable))
        heading = f"{title}, {topology}" if topology else title
        panels.append(Panel(heading, sections[0].setup.name, measure, curves))
    return panels


def _project(results: Results, cluster: Deployment, fault: str) -> Iterator[Curve]:
    """Yield the projected latencies of each algorithm."""
    by_size = {n: projected_at(results, cluster, fault, n) for n in projected_sizes(results)[fault]}
    cells = pd.concat(by_size, names=["size"]).dropna(subset="median")
    for name, own in cells.groupby(level="algorithm", sort=False):
        last = own.iloc[-1]
        mark = Caveat.TIMEOUT.mark if last["waits"] else ""
        label = f"{results.variant(str(name)).label} {format_projected(last['median'])}{mark}"
        points = own.droplevel("algorithm")[["median", "low", "high"]].astype(float)
        yield Curve(str(name), points * LATENCY.scale, label, not mark)


def _describe(results: Results, sections: Sequence[Section], panels: Sequence[Panel]) -> str:
    """Return the conditions of some panels, and what the marks in their labels mean."""
    shown = {(panel.fault, panel.measure) for panel in panels}
    columns = [
        it.columns[one] for it in sections for one in it.columns if (it.setup.name, one) in shown
    ]
    labels = "".join(curve.label for panel in panels for curve in panel.curves)
    caveats = [f"{note}." for note in list_caveats(results, columns) if note[0] in labels]
    return " ".join([describe_conditions(results, sections), *caveats])


def _plot(results: Results, title: str, panels: Sequence[Panel], subtitle: str) -> Figure:
    """Draw panels, two in a row. Those of one measure share their scale."""
    labels = [curve.label for panel in panels for curve in panel.curves]
    margins = MARGINS._replace(
        right=MARGINS.right + LABEL_CHARACTER * max(map(len, labels), default=0),
        above=MARGINS.above + 0.17 * max(panel.title.count("\n") for panel in panels),
    )
    width = margins.left + DATA_SIZE[0] + margins.right
    height = margins.below + DATA_SIZE[1] + margins.above
    with mpl.rc_context(FONTS):
        faults = [panel.fault for panel in panels]
        figure, axes = make_panel_figure(title, subtitle, faults, (width, height), 2, margins)
        for axis, panel in zip(axes, panels, strict=True):
            axis.set_title(panel.title)
            alike = [other for other in panels if other.measure is panel.measure]
            _draw(CurvePanel(axis, results, {}, panel.fault), panel, alike)
    return figure


def _draw(canvas: CurvePanel, panel: Panel, alike: Sequence[Panel]) -> None:
    measure = panel.measure
    ends = []
    for name, points, label, is_comparable in panel.curves:
        if panel.is_measured:
            canvas.draw_older_run(name, measure)
        # The clock error may widen an interval to 0, which a log axis would hide
        value, low, _ = (points[column] for column in points)
        shown = points.assign(**{str(low.name): low.mask(low == 0, value / 10)})
        line = "solid" if is_comparable else "dotted"
        canvas.draw_points(name, shown, f"n = {{}}: {{}} {measure.unit}", line)
        ends.append(LineEnd(name, label, value.iloc[-1]))
    has_positive = any(end.value > 0 for end in ends)
    curves = [curve for other in (alike if has_positive else [panel]) for curve in other.curves]
    values = pd.Series([it for curve in curves for it in curve.points.to_numpy().flat], dtype=float)
    unit = f"{measure.name.lower()} (ms)" if measure.is_time else measure.unit
    canvas.set_axes(unit, values.dropna(), ends, is_shared=True)
