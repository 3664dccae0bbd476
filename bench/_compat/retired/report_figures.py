"""The functions that each drew one figure, which is an entry of `bench.report.plots.page` now."""

from collections.abc import Callable
from operator import attrgetter
from typing import NamedTuple

from matplotlib.figure import Figure

from bench.report.data.figure_subsets import select_leases
from bench.report.data.results import Results
from bench.report.plots import filters
from bench.report.plots.drawing.style import Plot, in_report_style
from bench.report.plots.figure_spec import FigureSpec, Filter, Place
from bench.report.plots.page import FIGURES

FOLDED = 6  # from this rank on, a figure was in a fold
ON_REQUEST = 9
PARTS: dict[str, Filter] = {
    "by_size": filters.elections,
    "main": filters.elections_of_all_detectors,
    "delayed": filters.link_delays,
    "patterns": filters.patterns,
    "leases": select_leases,
    "systems": attrgetter("systems"),
}


def _whole(results: Results) -> Results:
    return results


def _draws(stem: str, select: Filter = _whole) -> Plot:
    def plot(results: Results) -> Figure:
        specs = {it.stem: it for it in FIGURES if isinstance(it, FigureSpec)}
        return specs[stem].plot(select(results))

    plot.__name__ = plot.__qualname__ = f"plot_{stem}"
    return plot


plot_messages_by_n = _draws("messages_by_n")
plot_latency_by_n = _draws("latency_by_n")
plot_cost_by_n = _draws("cost_by_n", filters.first_fault(_whole))
plot_messages_by_kind = _draws("messages_by_kind")
plot_latency_by_delay = _draws("latency_by_delay")
plot_outage_by_ttl = _draws("outage_by_ttl")
plot_verdicts_by_fault = _draws("verdicts_by_fault")
plot_latency_by_share = _draws("latency_by_share", filters.largest(_whole))
plot_phases_by_algorithm = _draws("phases_by_algorithm", filters.largest(_whole))
plot_leaderless_by_fault = _draws("leaderless_by_fault", filters.largest(_whole))
plot_noticing_by_fault = _draws("noticing_by_fault", filters.largest(_whole))
plot_overlap_by_fault = _draws("overlap_by_fault", filters.largest(_whole))
plot_gaps_by_system = _draws("gaps_by_system", filters.largest(filters.systems))


class Shown(NamedTuple):
    """A figure as a function, the name of the subset that it draws, and a rank."""

    plot: Plot
    part: str
    caption: str
    needs: str  # a column that must be positive in some trial
    rank: int

    @property
    def stem(self) -> str:
        return self.plot.__name__.removeprefix("plot_")

    def as_entry(self) -> FigureSpec:
        select = PARTS.get(self.part, attrgetter(f"textbook.plotted.{self.part}"))
        select = filters.having(self.needs or "n", select)
        place = Place.OPENING if self.rank < FOLDED else Place.GROWTH
        if self.rank >= ON_REQUEST:
            place = Place.ON_REQUEST
        return FigureSpec(self.stem, select, kind=self.plot, place=place, caption=self.caption)


def report_figure(
    part: str, caption: str, needs: str = "", rank: int = ON_REQUEST
) -> Callable[[Plot], Plot]:
    """Add a function to the figures of the report. It draws the subset `part` of a run."""

    def register(plot: Plot) -> Plot:
        FIGURES.append(Shown(plot, part, caption, needs, rank).as_entry())
        return in_report_style(plot)

    return register


def get_rank(spec: FigureSpec) -> int:
    """Return a number that says whether a figure is open, folded or not on the page."""
    if spec.place is Place.ON_REQUEST:
        return ON_REQUEST
    return list(Place).index(spec.place) if spec.place.is_open else FOLDED
