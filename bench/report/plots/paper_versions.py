"""Give each figure of the open page a version for a paper, unless the usual files have it."""

import re
from collections import Counter
from collections.abc import Hashable, Iterable, Iterator
from dataclasses import replace
from itertools import groupby
from typing import NamedTuple

from matplotlib.figure import Figure
from matplotlib.transforms import Bbox

from bench.report.data.results import Results
from bench.report.plots.drawing.layout import POINTS, ReportFigure
from bench.report.plots.figure_spec import Place
from bench.report.plots.latex import Caption
from bench.report.plots.placement import list_places
from bench.report.plots.render import Figures, list_figures
from bench.report.table.by_axis import AxisTable

SENTENCE_BREAK = re.compile(r"(?<=\.)\s")


class Excerpt(NamedTuple):
    """A part of a figure that is no query. It spans both columns of a paper."""

    figure: Figure
    box: Bbox  # inches
    caption: Caption


def list_paper_versions(
    results: Results, written: Iterable[AxisTable]
) -> Iterator[tuple[str, AxisTable | Excerpt]]:
    """Yield a name and each part of the open figures. Save each before asking for the next."""
    known = set(map(_identify, written))
    uses = Counter[str]()
    for spec, part in _list_shown(results):
        figure = spec.plot(part)
        assert isinstance(figure, ReportFigure)
        places = zip(figure.panel_infos, list_places(spec, figure), strict=False)
        shown = [info.table for info, place in places if place.is_open]
        missing = [table for table in shown if _identify(table) not in known]
        known.update(map(_identify, missing))
        versions: Iterable[AxisTable | Excerpt] = (
            missing if figure.panel_infos else _excerpt(figure)
        )
        for version in versions:
            # The panels of a figure by size may have several measures
            stem = version.stem if spec.panels and isinstance(version, AxisTable) else spec.stem
            uses[stem] += 1
            yield f"{stem}-{uses[stem]}" if uses[stem] > 1 else stem, version


def _list_shown(results: Results) -> Figures:
    """List the open figures, after those that they replace: papers include these by name."""
    figures = list_figures(results)
    replaced = [(it, part) for it, part in figures if it.place is Place.FILES]
    restored = [(replace(it, place=Place.OPENING), part) for it, part in replaced]
    return restored + [(it, part) for it, part in figures if it.place.is_open]


def _identify(table: AxisTable) -> Hashable:
    (panel,) = table.panels
    sections = frozenset(section.key for section in panel.sections)
    return panel.measure, sections, panel.shows_trials, panel.is_measured


def _excerpt(figure: ReportFigure) -> Iterator[Excerpt]:
    """Yield each row of panels, since all together may be longer than a page."""
    width, height = figure.get_size_inches()
    subtitle = f"{figure.heading.subtitle.removesuffix('.')}."
    conditions, *notes = SENTENCE_BREAK.split(subtitle, maxsplit=1)
    notes += [note for note in figure.notes if note not in subtitle]
    caption = Caption([f"{figure.heading.title}.", conditions], notes)
    for text in figure.texts:
        text.set_visible(False)
    if not figure.boxes:
        yield Excerpt(figure, Bbox.from_bounds(0, 0, width, height - figure.top), caption)
    for (top, down), row in groupby(figure.boxes, lambda axes: figure.boxes[axes][1::2]):
        shown = list(row)
        for axes in figure.boxes:
            axes.set_visible(axes in shown)
        bottom = height - (top + down) / POINTS
        yield Excerpt(figure, Bbox.from_bounds(0, bottom, width, down / POINTS), caption)
        caption = Caption([f"{figure.heading.title}, continued."], [])
