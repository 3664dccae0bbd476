"""Cut a drawn figure into the parts that stand in the places of the page.

`page.py` names the place of each figure. This module then moves surplus panels into a fold, and
links a figure that is too large for its fold. It omits a panel that compares nothing, and in a fold
also one whose curves mostly coincide.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from bench._support.plural import pluralize
from bench.report.data.measures import SUSPICIONS
from bench.report.plots.drawing.layout import PanelInfo, ReportFigure
from bench.report.plots.drawing.svg_panels import FigurePanel
from bench.report.plots.figure_spec import FigureSpec, Place
from bench.report.table.captions import describe_caveats, describe_omissions
from bench.report.table.entries import TERMS

MAX_TOP_PANELS = 4  # more would push the table far down
# A fold links a larger figure, so that the page can be mailed. That of six more failure patterns
# has 800,000 characters for all 22 algorithms, and grows with each further pattern
MAX_FOLDED_CHARS = 500_000
INTERVAL_KEY = "A thin bar is a 95% confidence interval."


class RenderedFigure(NamedTuple):
    """The panels of a figure that stand in one place."""

    stem: str  # the name of its files; a further part of the figure adds its number
    caption: str  # how to read it
    panels: list[FigurePanel]
    title: str
    notes: list[str]  # what explains its values
    place: Place
    phone_panels: Sequence[FigurePanel] = ()  # that replace the others on a narrow screen
    link: str | None = None  # to its file, in place of the panels
    has_small_panels: bool = False

    @property
    def is_broad(self) -> bool:
        """Return whether it takes the whole width, as a figure does that has no separate panels."""
        return len(self.panels) != 1 or not self.panels[0].shows


def list_places(spec: FigureSpec, figure: ReportFigure) -> list[Place]:
    """Return the place of each panel of a figure."""
    places = [spec.place] * max(1, len(figure.boxes))
    if spec.place is Place.TOP:
        places[MAX_TOP_PANELS:] = [spec.otherwise] * (len(places) - MAX_TOP_PANELS)
    panels = [info.table.panels[0] for info in figure.panel_infos]
    chosen = spec.panels(panels) if spec.panels else panels
    for number, info in enumerate(figure.panel_infos):
        if not any(panels[number] is panel for panel in chosen):
            places[number] = spec.otherwise
        # On the open page, that the algorithms do not differ is the answer
        is_dull = not info.compares or (info.coincides and not places[number].is_open)
        if is_dull and not figure.has_pairs:
            places[number] = Place.ON_REQUEST
    return places


def split_figure(
    spec: FigureSpec, figure: ReportFigure, panels: Sequence[FigurePanel]
) -> list[RenderedFigure]:
    """Return a part for each place. Of panels that were chosen, each measure has its own title."""
    groups = defaultdict[tuple[Place, str], list[int]](list)
    places = list_places(spec, figure)
    for number, place in enumerate(places):
        title = figure.panel_infos[number].title if spec.panels else figure.heading.title
        groups[place, title].append(number)

    parts = list[RenderedFigure]()
    for place, title in sorted(groups, key=lambda group: list(Place).index(group[0])):
        numbers = groups[place, title]
        infos = [figure.panel_infos[number] for number in numbers if figure.panel_infos]
        omissions, remarks = _explain_panels(infos)
        caption = spec.caption or figure.caption
        if not spec.caption and any(info.table.panels[0].has_intervals for info in infos):
            caption = f"{caption} {INTERVAL_KEY}".strip()
        # What the values of a single panel leave out matters more than how to read them
        if len(infos) == 1 and omissions:
            caption = omissions.pop()
        if place is Place.TOP and spec.otherwise in places:
            more = pluralize(places.count(spec.otherwise), "more panel")
            caption = f"{caption} A fold below has {more}.".strip()
        own = [panels[number] for number in numbers]
        notes = [*omissions, *figure.notes, *remarks]
        notes += _define_suspicions(own, [caption, *notes])
        stem = f"{spec.stem}-{len(parts) + 1}" if parts else spec.stem
        part = RenderedFigure(stem, caption, own, title, [*dict.fromkeys(notes)], place)
        part = part._replace(has_small_panels=figure.has_small_panels)
        parts.append(_link_if_large(part, f"figures/{spec.stem}.svg"))
    return parts


def _define_suspicions(panels: Sequence[FigurePanel], texts: Sequence[str]) -> list[str]:
    """Say what suspicions are, if some panels mention them and the texts below them do not."""
    is_mentioned = any("suspicion" in panel.svg.lower() for panel in panels)
    is_defined = any(SUSPICIONS in text for text in texts)
    return [TERMS["suspicions"]] if is_mentioned and not is_defined else []


def _link_if_large(part: RenderedFigure, file: str) -> RenderedFigure:
    size = sum(len(panel.svg) for panel in part.panels)
    if part.place.is_open or size <= MAX_FOLDED_CHARS:
        return part
    return part._replace(panels=[], link=file)


def _explain_panels(infos: Sequence[PanelInfo]) -> tuple[list[str], list[str]]:
    """Say once for some panels what their values leave out, and what else explains them."""
    if not infos:
        return [], []
    table = infos[0].table.keep(info.table.panels[0] for info in infos)
    keys = [key for info in infos for key in info.keys]
    return describe_omissions(table), [*keys, *describe_caveats(table, has_advice=False)]


def group_by_place(figures: Iterable[RenderedFigure]) -> dict[Place, list[RenderedFigure]]:
    places: dict[Place, list[RenderedFigure]] = {place: [] for place in Place}
    for figure in figures:
        places[figure.place].append(figure)
    return places
