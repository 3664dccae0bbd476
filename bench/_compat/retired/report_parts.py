"""Functions of the report that it no longer calls."""

from collections.abc import Sequence
from typing import NamedTuple

import matplotlib as mpl
import pandas as pd
from matplotlib.figure import Figure

from bench._compat.retired.textbook_claims import judge_claims
from bench.report.all_cells import EMPTY_CELL, _list_algorithms, align_lines, list_lines
from bench.report.data.grouping import needs_quorum
from bench.report.data.results import Results
from bench.report.plots.latex import make_systems_grid
from bench.report.plots.latex_tabular import format_tabular
from bench.report.plots.paper import SYSTEM_FAULTS
from bench.report.plots.placement import RenderedFigure
from bench.report.plots.render import _list_jobs
from bench.report.plots.timeline import Strip, plot_timelines
from bench.report.table.grids import Entry, Grid, GridColumn
from bench.trace.figure_style_and_save import FIGURE_STYLE
from bench.trial.events import Log
from bench.trial.format_names_and_units import algorithm_label, fault_title


class Table(NamedTuple):
    """A table of the page: its id, its heads, and as many cells as heads in each row."""

    name: str
    heads: Sequence[str]
    rows: list[list[str]]


def name_place(delay: float) -> str:
    """Name the kind of network that has a one-way `delay` (s)."""
    time = f"{1e3 * delay:g} ms"
    if delay <= 0.002:
        return f"data centre, {time}"
    if delay < 0.05:
        return f"{time} apart"
    return f"continents, {time}"


def format_ratio(most: float, least: float) -> str:
    """Format the ratio of `most` to `least`."""
    if least == 0:
        return "∞"
    ratio = most / least
    if ratio >= 9.95:
        return f"{ratio:,.0f}"
    return f"{ratio:.1f}"


def format_algorithm_tables(everything: Table) -> dict[str, str]:
    """Format the messages and latencies of a table from `list_algorithms`, for each size."""
    lines = pd.DataFrame(everything.rows, columns=list(everything.heads))
    if lines.empty:
        return {}
    sizes: dict[str, list[Grid]] = {}
    for (n, election), own in lines.groupby(["Nodes", "Election"], sort=False):
        columns = [_read_column(own, head) for head in ("Elected", "Messages", "Latency, ms")]
        grid = Grid(str(election), list(own["Algorithm"]), columns)
        sizes.setdefault(str(n).replace(",", ""), []).append(grid)
    return {n: format_tabular(grids) for n, grids in sizes.items()}


def _read_column(lines: pd.DataFrame, head: str) -> GridColumn:
    heads = [head, f"{head.removesuffix(', ms')}, interval"]
    pairs = lines.reindex(columns=heads, fill_value=EMPTY_CELL).to_numpy()
    entries = [Entry(text, interval=span.removeprefix(EMPTY_CELL)) for text, span in pairs]
    return GridColumn("", head, entries)


def format_systems_table(chosen: dict[str, pd.DataFrame]) -> str:
    """Format the result of `choose_systems` as a LaTeX table."""
    return format_tabular([make_systems_grid(SYSTEM_FAULTS[it], chosen[it]) for it in chosen])


def draw_figures(results: Results, every: bool) -> list[RenderedFigure]:
    """Draw the figures that the page shows, and return them.

    With `every`, draw all others, too, among them a stored election of each algorithm.
    """
    figures = []
    for job in _list_jobs(results, every):
        parts = job()
        figures.append(parts[0]._replace(panels=[it for part in parts for it in part.panels]))
    return figures


@mpl.rc_context(FIGURE_STYLE)
def plot_leaders_by_time(logs: Sequence[Log]) -> Figure:
    """Plot who leads over time, in trials of different algorithms under one fault."""
    strips = []
    for log in logs:
        name = log.scenario.algorithm
        strips.append(Strip(log.label or algorithm_label(name), log, needs_quorum(name)))
    scenario = logs[0].scenario
    title = f"{fault_title(scenario.fault)}, n = {scenario.n}"
    return plot_timelines({title: strips}, "One trial of each algorithm.")


def list_claims(results: Results) -> Table:
    """Tabulate the textbook claims, each with the run's verdict."""
    signs = {"confirmed": "✓", "partly": "◐", "refuted": "✗", "not measured": "–"}
    lines = []
    for claim, measured, verdict in judge_claims(results):
        missing = f"not in this run; this measures it: {claim.command}"
        lines.append(
            {
                "Algorithm": algorithm_label(claim.algorithm),
                "It is said": f"“{claim.says}”",
                "Rule": claim.rule,
                "Measured": "\n".join(measured) or missing,
                "Verdict": f"{signs[verdict]} {verdict}",
            }
        )
    return Table("claims", *align_lines(lines))


class SummaryRow(NamedTuple):
    """A row of the summary table."""

    label: str
    fields: list[str]  # its texts
    elected: int  # of the valid trials
    valid: int


def list_algorithms(book: Results) -> Table:
    """Tabulate every algorithm under every fault at every size."""
    return Table("algorithms", *align_lines([*_list_algorithms(book)]))


def list_everything(results: Results) -> Table:
    """Tabulate every algorithm or system under every fault at every size."""
    return Table("everything", *align_lines(list_lines(results)))
