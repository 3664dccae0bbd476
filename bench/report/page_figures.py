"""Decide where on the page each figure stands, and which of its panels."""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from enum import StrEnum, auto
from typing import NamedTuple

from bench.report.data.results import Results
from bench.report.plots.drawing.layout import PanelInfo
from bench.report.plots.drawing.svg_panels import FigurePanel
from bench.report.plots.render import RenderedFigure
from bench.report.table.overview import make_overview


class Place(StrEnum):
    """A part of the page, from the top down. The first three are open."""

    TOP = auto()  # above the table
    OPENING = auto()
    DOWNTIME = auto()
    PATTERNS = auto()
    FAULTS = auto()
    GROWTH = auto()
    SIMULATION = auto()
    RESOURCES = auto()


OPEN_PLACES = (Place.TOP, Place.OPENING, Place.DOWNTIME)
MAX_TOP_PANELS = 4  # more would push the table far down
# Any other figure is at `Place.OPENING`, or if it is folded at `Place.GROWTH`
PLACES = {
    "by_parameter": Place.TOP,
    "wins_by_node": Place.TOP,
    "downtime_by_trial": Place.DOWNTIME,
    "failover_by_trial": Place.DOWNTIME,
    "downtime_by_share": Place.FAULTS,
    "leaders_by_time": Place.FAULTS,
    "simulated_succeeded_by_loss": Place.FAULTS,
    "bytes_by_n": Place.RESOURCES,
    "cost_by_n": Place.RESOURCES,
    "idle_traffic_by_n": Place.RESOURCES,
}
# The panels of these are placed one by one, since they may show several faults and measures
BY_SIZE = re.compile(r"(messages|latency|downtime|failover|leader_\w+)_by_n")


class PlacedFigure(NamedTuple):
    """The panels of a figure that stand in one place."""

    id: str
    title: str
    panels: list[FigurePanel]
    caption: str
    notes: list[str]

    @property
    def is_broad(self) -> bool:
        """Return whether it takes the whole width, as a figure does that has no separate panels."""
        return len(self.panels) > 1 or not self.panels[0].shows


def place_figures(
    figures: Iterable[RenderedFigure], book: Results
) -> dict[Place, list[PlacedFigure]]:
    """Return the figures that the page shows, by their place on it."""
    places: dict[Place, list[PlacedFigure]] = {place: [] for place in Place}
    for figure in figures:
        numbers = defaultdict[Place, list[int]](list)
        for number, place in _place_panels(figure, book):
            numbers[place].append(number)
        for count, place in enumerate(it for it in Place if it in numbers):
            name = f"{figure.stem}-{place}" if count else figure.stem
            places[place].append(_select_panels(figure, numbers[place], name))
    return places


def _place_panels(figure: RenderedFigure, book: Results) -> Iterator[tuple[int, Place]]:
    """Yield the number and the place of each panel that has something to compare."""
    usual = PLACES.get(figure.stem, Place.GROWTH if figure.is_folded else Place.OPENING)
    if figure.is_simulation:
        usual = Place.SIMULATION
    for number, panel in enumerate(figure.panels):
        if usual is Place.TOP and number >= MAX_TOP_PANELS:
            usual = Place.GROWTH
        if not figure.infos:
            yield number, usual
            continue
        info = figure.infos[number]
        place = usual
        if BY_SIZE.fullmatch(figure.stem) and not figure.is_folded:
            place = _place_by_size(book, panel.shows, info, figure.panels[0].shows)
        # On the open page, that the algorithms do not differ is the answer
        if info.compares and (place in OPEN_PLACES or not info.coincides):
            yield number, place


def _place_by_size(book: Results, fault: str, info: PanelInfo, first_fault: str) -> Place:
    """Open with the messages and time of the overview's first stage, then a crash's downtime."""
    overview = make_overview(book)
    scored = {
        it.conditions.name: it.conditions.stage for it in (overview.scored if overview else ())
    }
    opening = [name for name, stage in scored.items() if stage == min(scored.values())]
    if fault in (opening or [first_fault]):
        return Place.OPENING
    if fault in scored and info.is_time and info.has_lines:
        return Place.DOWNTIME
    return Place.GROWTH if book.conditions(fault).is_first else Place.FAULTS


def _select_panels(figure: RenderedFigure, numbers: Sequence[int], name: str) -> PlacedFigure:
    """Return some panels of a figure. What their values leave out is the caption, if anything."""
    infos = [figure.infos[number] for number in numbers if figure.infos]
    titles = {info.title for info in infos}
    title = titles.pop() if len(titles) == 1 else figure.title
    omissions = [text for info in infos for text in info.omissions]
    notes = [*figure.notes, *(text for info in infos for text in info.notes)]
    caption = figure.caption
    if len(infos) == 1 and omissions:
        caption = omissions.pop()
    panels = [figure.panels[number] for number in numbers]
    return PlacedFigure(name, title, panels, caption, [*dict.fromkeys([*omissions, *notes])])
