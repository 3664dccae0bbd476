"""Plot a run against the numbers that it sweeps: a fault's value, a parameter, δ or the latency."""

from collections.abc import Iterator, Sequence

from matplotlib.figure import Figure

from bench.report.data.axes import find_axes
from bench.report.data.measures import TIME
from bench.report.data.results import Results
from bench.report.plots.drawing.page_figure import plot_table
from bench.report.plots.figure_spec import FigureSpec, Place
from bench.report.table.by_axis import AxisTable
from bench.report.table.questions import count_successes, select_sweep, tabulate_sweep

MAX_OPENING_PANELS = 4  # unless the main measure alone has more


def plot_by_parameter(results: Results) -> Figure:
    """Plot the main measures against the sweep with the most values."""
    tables = _choose_opening(count_successes(tabulate_sweep(results, find_axes(results).main)))
    joined = tables[0].keep(panel for table in tables for panel in table.panels)
    return plot_table(joined.with_mean_messages())


def _choose_opening(tables: Sequence[AxisTable]) -> list[AxisTable]:
    opening = list(tables)
    while len(opening) > 1 and sum(len(table.panels) for table in opening) > MAX_OPENING_PANELS:
        opening.pop()
    return opening


def list_sweep_figures(results: Results) -> Iterator[FigureSpec]:
    """Yield a figure for each sweep and measure, such as `elected_by_loss`."""
    for number, x in enumerate(find_axes(results).sweeps):
        tables = tabulate_sweep(results, x)
        opening = 0 if number else len(_choose_opening(tables))
        for position, table in enumerate(tables):
            yield _make_spec(table, Place.ON_REQUEST if position < opening else Place.GROWTH)
        # The failover time keeps its figure, although the page shows the downtime
        stems = {table.stem for table in tables}
        for table in tabulate_sweep(results, x, TIME) if results.has_downtime else ():
            if table.stem not in stems:
                yield _make_spec(table, Place.ON_REQUEST)


def _make_spec(table: AxisTable, place: Place) -> FigureSpec:
    shown = table.with_mean_messages()
    return FigureSpec(table.stem, select_sweep, kind=lambda _part: plot_table(shown), place=place)
