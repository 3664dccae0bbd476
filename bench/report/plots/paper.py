"""Export figures for one column of a two-column paper, with tables and captions.

Each fault has its own figure, without a title, because a paper has captions. Text is as large as in
a caption. Algorithms differ in marker, fill and line style, so that they can be told apart in
greyscale.
"""

import re
from collections.abc import Iterable
from itertools import product
from pathlib import Path
from typing import Any

import matplotlib as mpl
import numpy as np
import pandas as pd
from matplotlib.colors import to_hex, to_rgb
from matplotlib.figure import Figure

from bench._support.atomic_write import make_folder, replace_file
from bench.report.data.results import Results
from bench.report.plots.drawing.curves import dodge_factors, error_lengths
from bench.report.plots.drawing.layout import set_node_axis, set_value_axis
from bench.report.plots.drawing.style import LINE_STYLES, MARKERS, Style, algorithm_style
from bench.report.plots.latex import (
    PREAMBLE,
    caption_figure,
    caption_systems,
    describe_run,
    format_figure,
    list_algorithm_tables,
    make_systems_table,
)
from bench.trace.figure_style_and_save import FIGURE_STYLE, save_figure

WIDTH = 3.33  # inches: a column of ACM; one of IEEE has 3.5
COLUMN_STYLE = FIGURE_STYLE | {
    "font.size": 8,
    "axes.labelsize": 8,
    "xtick.labelsize": 7.5,
    "ytick.labelsize": 7.5,
    "legend.fontsize": 7.5,
    "lines.linewidth": 1.0,
}
MAX_LUMINANCE = 0.22  # above this, a line is hard to see on white paper
SYSTEM_FAULTS = {  # the default faults, and their labels
    "leader-crash": "leader crash",
    "pause:leader": "leader paused",
    "partition:leader-alone": "leader isolated",
}
# The summary columns for the centre and the error bars, their scale, and the axis label
DRAWN_MEASURES = {
    "messages": ("messages", "messages_min", "messages_max", 1.0, "messages"),
    "latency": ("latency", "latency_low", "latency_high", 1e3, "election latency (ms)"),
}


def write_paper(results: Results) -> Path:
    """Write the figures, tables and captions of a run for a paper, and return their directory."""
    folder = make_folder(results.folder / "paper")
    book = results.textbook.primary
    systems = choose_systems(results.systems)
    floats = [PREAMBLE]
    with mpl.rc_context(COLUMN_STYLE):
        for fault, measure in product(book.headline.ran, DRAWN_MEASURES):
            stem = f"{measure}-{_file_stem(fault)}"
            figure = plot_column(book.headline, fault, measure)
            save_figure(figure, folder / f"{stem}.pdf")
            is_log_log = figure.axes[0].get_yscale() == "log"
            caption = caption_figure(book.headline, fault, measure, is_log_log)
            floats.append(format_figure(stem, caption))
        for fault, mine in systems.items():
            stem = f"systems-{_file_stem(fault)}"
            save_figure(plot_systems(mine), folder / f"{stem}.pdf")
            floats.append(format_figure(stem, caption_systems(SYSTEM_FAULTS[fault], mine)))
    tables = list_algorithm_tables(book)
    tables = [it._replace(caption=f"{it.caption} {describe_run(results)}".strip()) for it in tables]
    # All faults together would be longer than a page
    for place, (fault, mine) in enumerate(systems.items()):
        stem = f"table-systems-{_file_stem(fault)}" if place else "table-systems"
        tables.append(make_systems_table({fault: mine}, SYSTEM_FAULTS)._replace(stem=stem))
    for table in tables:
        replace_file(folder / f"{table.stem}.tex", table.tabular.encode())
        floats.append(table.format_float())
    replace_file(folder / "floats.tex", "\n".join(floats).encode())
    return folder


def _file_stem(fault: str) -> str:
    """Return a file name for a fault that LaTeX accepts."""
    if fault == "none":  # papers include the files by this name
        return "cold-start"
    return re.sub(r"[^a-z0-9]+", "-", fault.lower()).strip("-")


# -- figures -------------------------------------------------------------------------------------


def choose_styles(names: Iterable[str]) -> dict[str, Style]:
    """Choose print styles: no two algorithms share marker and line, and none is pale."""
    names = list(names)
    styles = {}
    for place, name in enumerate(names):
        lap, turn = divmod(place, len(MARKERS))
        marker = MARKERS[turn]
        # When the markers repeat, each gets another line style than before
        line = LINE_STYLES[(place + lap) % len(LINE_STYLES)]
        colour = darken(algorithm_style(name, names).colour)
        styles[name] = Style(colour, marker, line)
    return styles


def darken(colour: str) -> str:
    """Darken a colour enough for a thin line, also in greyscale."""
    parts = np.array(to_rgb(colour))
    light = float(parts**2.2 @ (0.2126, 0.7152, 0.0722))
    if light > MAX_LUMINANCE:
        parts *= (MAX_LUMINANCE / light) ** (1 / 2.2)
    red, green, blue = parts.tolist()
    return to_hex((red, green, blue))


def plot_column(results: Results, fault: str, measure: str) -> Figure:
    """Plot one measure against n under one fault: medians with error bars.

    Series are shifted a little along n, so that equal ones do not hide each other.
    """
    *columns, scale, label = DRAWN_MEASURES[measure]
    rows = -(-len(results.algorithms) // 3)
    height = 2.1 + 0.15 * rows
    figure = Figure(figsize=(WIDTH, height), layout="constrained")
    axis = figure.subplots()
    seen = []
    nudges = dodge_factors(results)
    for place, (name, style) in enumerate(choose_styles(results.algorithms).items()):
        cells = results.cells.over_n(name, fault)[columns] * scale
        if cells.empty:
            continue
        middle, low, high = (cells[column] for column in cells)
        axis.errorbar(
            cells.index * nudges[name],
            middle,
            error_lengths(middle, low, high),
            label=results.variant(name).label,
            color=style.colour,
            marker=style.marker,
            linestyle=style.line,
            markersize=4,
            markerfacecolor="white" if place % 2 else style.colour,
            elinewidth=0.7,
        )
        seen += [middle, high]
    set_node_axis(axis, results.sizes)
    set_value_axis(axis, "y", pd.concat(seen))
    axis.set_ylabel(label)
    # Without handles, matplotlib leaves out a name that begins with an underscore
    figure.legend(
        handles=axis.containers,
        loc="outside lower center",
        ncols=3,
        frameon=False,
        columnspacing=1.0,
    )
    return figure


def choose_systems(systems: Results) -> dict[str, pd.DataFrame]:
    """Return the real systems under each default fault, best first.

    Column `nobody` is the leaderless time and `two` the split brain (s). Only default settings are
    included, at the size that most systems have.
    """
    if systems.finished.empty:
        return {}
    cells = systems.system_summary.reset_index()
    cells = cells[cells["valid"] > 0]
    cells = cells[cells["parameters"] == ""]
    usual_n = cells["n"].mode().min()
    cells = cells[cells["n"] == usual_n]
    found = {}
    for fault in SYSTEM_FAULTS:
        has_met = cells["fault"].str.fullmatch(rf"{fault}(,for=[\w.]+)?")
        mine = cells[has_met].drop_duplicates("algorithm")
        mine = mine.set_index("algorithm")
        if mine.empty:
            continue
        nobody = mine["leaderless"].mask(mine["fails"]).fillna(0)
        two = mine["overlap"].mask(mine["fails"]).fillna(0)
        mine = mine.assign(nobody=nobody, two=two, both=nobody + two)
        found[fault] = mine.sort_values(["fails", "both"])
    return found


def plot_systems(mine: pd.DataFrame) -> Figure:
    """Plot the leaderless time and split brain of each real system under one fault."""
    height = 0.7 + 0.15 * len(mine)
    figure = Figure(figsize=(WIDTH, height), layout="constrained")
    axis = figure.subplots()
    axis.barh(mine.index, mine["nobody"], color="#777777", label="leaderless")
    double = mine[mine["two"] > 0]
    if not double.empty:
        look: Any = {
            "facecolor": "white",
            "edgecolor": "black",
            "hatch": "//////",
            "linewidth": 0.6,
        }
        axis.barh(double.index, double["two"], left=double["nobody"], label="two leaders", **look)
    for name in mine.index[mine["fails"]]:
        axis.text(0, name, " no single leader at the end", va="center", size=7.5)
    axis.invert_yaxis()
    axis.grid(axis="y", visible=False)
    axis.set_xlabel("median time (s)")
    figure.legend(loc="outside lower center", ncols=2, frameon=False)
    return figure
