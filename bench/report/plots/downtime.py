"""Plot the downtime after a fault: its distribution, and its growth with the cluster."""

from collections.abc import Mapping

import matplotlib as mpl
import numpy as np
import pandas as pd
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.lines import Line2D

from bench.report.data.grouping import Values
from bench.report.data.measures import DOWNTIME, MESSAGES
from bench.report.data.results import Results
from bench.report.plots.drawing.distribution import (
    Distribution,
    draw_distributions,
    find_limits,
    set_fraction_axis,
)
from bench.report.plots.drawing.layout import ALGORITHM_GID_PREFIX, ReportFigure, make_panel_figure
from bench.report.plots.drawing.page_figure import (
    CAPTION,
    DATA_HEIGHT,
    MARGINS,
    ROW_HEIGHT,
    enlarge_fonts,
    fit_panels,
    measure_labels,
    plot_table,
)
from bench.report.plots.drawing.panel import MANY_DOTS, MAX_DOTS, draw_trials
from bench.report.plots.drawing.scales import MARGIN, set_measure_scale
from bench.report.plots.drawing.style import FOLDED, Style, distinct_styles, report_figure
from bench.report.plots.failover import choose_faults
from bench.report.table.by_axis import tabulate
from bench.report.table.captions import label_measure
from bench.report.table.overview import make_overview
from bench.report.table.sections import list_sections
from bench.trial.format_names_and_units import format_count, format_range, format_trial_counts

MAX_SIZES = 2  # which stand side by side
LEGEND_LINE = 0.24  # inches
# What a simulated trial must share with a measured one to stand for it
SAME_CONDITIONS = ["algorithm", "n", "fault_spec", "detector", "link_delay", "delta_s", "starts"]


@report_figure("crashes", CAPTION, rank=5, time=DOWNTIME)
def plot_downtime_by_n(results: Results) -> Figure:
    """Plot the messages and the downtime (ms) after a leader crash against n."""
    return plot_table(tabulate(results, [MESSAGES, DOWNTIME], "n"))


def select_distributions(book: Results) -> Results:
    """Return the trials of one fault at its smallest sizes, and simulations of the same cells."""
    trials = _select_one_fault(book)
    return _add_simulated(book, trials[trials["n"].isin(sorted(trials["n"].unique())[:MAX_SIZES])])


def select_strips(book: Results) -> Results:
    """Return the same at one size: that of the overview, or else the largest."""
    trials = _select_one_fault(book)
    overview = make_overview(book)
    n = overview.sheet.n if overview else None
    if n not in trials["n"].to_numpy():
        n = trials["n"].max()
    return _add_simulated(book, trials[trials["n"] == n])


def _select_one_fault(book: Results) -> pd.DataFrame:
    plotted = book.plotted
    trials = plotted.trials.dropna(subset=DOWNTIME.column)
    return trials[trials["fault"].isin(choose_faults(plotted)[:1]) & ~trials["invalid"]]


def _add_simulated(book: Results, trials: pd.DataFrame) -> Results:
    simulated = book.simulation.trials
    cells = pd.MultiIndex.from_frame(trials[SAME_CONDITIONS])
    is_alike = pd.MultiIndex.from_frame(simulated[SAME_CONDITIONS]).isin(cells)
    chosen = trials.index.union(simulated.index[is_alike & ~simulated["invalid"]])
    return book.select(book.trials.index.to_series().isin(chosen))


@report_figure("strips", "Each dot is one trial.", rank=5, time=DOWNTIME)
def plot_downtime_by_trial(results: Results) -> Figure:
    """Plot the downtime (ms) of each trial, with a strip of dots for each algorithm."""
    (section,) = list_sections(results.main)
    strips = sorted(_list_distributions(results, section.n), key=lambda it: np.median(it.curve))
    margins = MARGINS._replace(left=measure_labels(strip.label for strip in strips))
    height = max(ROW_HEIGHT * len(strips), min(DATA_HEIGHT, 2 * ROW_HEIGHT * len(strips)))
    size, margins, titles = fit_panels([f"{section.title}, {section.n:,} nodes"], margins, height)
    caption = _describe_dots(strips)
    with mpl.rc_context(enlarge_fonts()):
        heading = ("How much the downtime varies", caption)
        figure, (axes,) = make_panel_figure(*heading, titles, size, 1, margins)
        _draw_strips(axes, strips, distinct_styles(results.main.algorithms))
        axes.set(title=titles[0], xlabel=label_measure(DOWNTIME))
    assert isinstance(figure, ReportFigure)
    figure.caption = caption
    figure.compares = any(len(strip.curve) > 1 for strip in strips)
    if any(len(strip.curve) > MAX_DOTS for strip in strips):
        figure.notes.append(MANY_DOTS)
    return figure


def _describe_dots(strips: list[Distribution]) -> str:
    counts = format_range([len(strip.curve) for strip in strips], format_count)
    kinds = {"simulated" if len(strip.dots) else "measured" for strip in strips}
    kind = "" if kinds == {"measured"} else f"{' or '.join(sorted(kinds))} "
    return f"Each dot is one {kind}trial, {counts} for each algorithm."


def _draw_strips(axes: Axes, strips: list[Distribution], styles: Mapping[str, Style]) -> None:
    """Draw a row of dots for each algorithm, and count the trials that ended without a leader."""
    headroom = MARGIN
    for row, strip in enumerate(strips):
        finite = strip.curve[np.isfinite(strip.curve)]
        ink = {"color": styles[strip.name].colour, "gid": ALGORITHM_GID_PREFIX + strip.name}
        draw_trials(axes, finite, row, 0.45, ink)
        if leaderless := len(strip.curve) - len(finite):
            edge = axes.get_yaxis_transform()
            axes.text(
                1, row, f"no leader in {leaderless:,}", transform=edge, ha="right", va="center"
            )
            headroom = 0.7
    set_measure_scale(axes, "x", np.concatenate([it.curve for it in strips]), np.inf, headroom)
    axes.set_xlim(left=-0.02 * axes.get_xlim()[1])  # so that a dot at 0 is whole
    axes.set_yticks(range(len(strips)), [strip.label for strip in strips])
    axes.set_ylim(len(strips) - 0.5, -0.5)
    axes.grid(axis="y", visible=False)


@report_figure(
    "distributions",
    "Read across at 50% for the median. A curve under another one is drawn wider.",
    rank=FOLDED,
    time=DOWNTIME,
)
def plot_downtime_by_share(results: Results) -> Figure:
    """Plot the distribution of the downtime (ms), with a panel for each size."""
    main = results.main
    sections = list_sections(main)
    panels = [_list_distributions(results, section.n) for section in sections]
    everything = [distribution for panel in panels for distribution in panel]
    titles = [f"{section.title}, n = {section.n:,}" for section in sections]
    key = _describe_trials(everything)

    height = max(DATA_HEIGHT, LEGEND_LINE * max(map(len, panels)))
    size, margins, titles = fit_panels(titles, MARGINS, height)
    subtitle = " ".join(key)
    styles = distinct_styles(main.algorithms)
    limits = find_limits(everything)
    with mpl.rc_context(enlarge_fonts()):
        heading = ("Distribution of the downtime", subtitle)
        figure, boxes = make_panel_figure(*heading, titles, size, 2, margins)
        for axes, title, panel in zip(boxes, titles, panels, strict=True):
            draw_distributions(axes, panel, styles, limits)
            set_fraction_axis(axes)
            axes.set(title=title, xlabel=label_measure(DOWNTIME), xlim=limits)
            axes.locator_params(axis="x", nbins=6, steps=[1, 2, 2.5, 5, 10])
            axes.xaxis.set_major_formatter("{x:,g}")
            _add_legend(axes, panel, styles)
    assert isinstance(figure, ReportFigure)
    figure.notes = key
    figure.compares = any(len(it.curve) > 1 for it in everything)
    return figure


def _add_legend(axes: Axes, panel: list[Distribution], styles: Mapping[str, Style]) -> None:
    """List the curves from left to right, in the corner that they leave empty."""
    handles = []
    for own in sorted(panel, key=lambda it: np.median(it.curve)):
        colour, marker, _ = styles[own.name]
        handles.append(Line2D([], [], color=colour, marker=marker, label=own.label))
    axes.legend(
        handles=handles, loc="lower right", frameon=False, fontsize="medium", labelspacing=0.3
    )


def _list_distributions(results: Results, n: int) -> list[Distribution]:
    """List the algorithms at one size. The measured trials are dots if more were simulated."""

    def read(part: Results, name: str) -> Values:
        trials = part.trials[(part.trials["n"] == n) & (part.trials["algorithm"] == name)]
        return DOWNTIME.scale * trials[DOWNTIME.column].to_numpy(dtype=float)

    distributions = []
    for name in results.main.algorithms:
        measured = read(results.main, name)
        simulated = read(results.simulation, name)
        samples = (simulated, measured) if len(simulated) > len(measured) else (measured,)
        if len(measured):
            distributions.append(Distribution(name, results.variant(name).label, *samples))
    return distributions


def _describe_trials(distributions: list[Distribution]) -> list[str]:
    """Say which trials the curves and the dots are."""
    simulated = [it for it in distributions if len(it.dots)]
    plain = [len(it.curve) for it in distributions if not len(it.dots)]
    sentences = []
    if simulated:
        curves = format_trial_counts([len(it.curve) for it in simulated])
        dots = format_trial_counts([len(it.dots) for it in simulated])
        sentences.append(f"Curves: {curves} in simulation. Dots: {dots} on real processes.")
    if plain:
        sentences.append(
            f"Curves{' without dots' if simulated else ''}: {format_trial_counts(plain)}."
        )
    if not all(np.isfinite(it.curve).all() for it in distributions):
        sentences.append("A curve stays below 100% by the trials that ended without a leader.")
    return sentences
