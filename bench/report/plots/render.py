"""Select the figures of a run, and render them to files and for the page."""

import os
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path

from matplotlib.figure import Figure

from bench._support.atomic_write import make_folder, replace_file
from bench._support.host.fork import is_fork_safe
from bench._support.host.forked_call import call_in_fork
from bench._support.host.info import count_cores
from bench.plotting.figure_style_and_save import format_svg, save_figure
from bench.report.data.results import Results
from bench.report.plots.drawing.layout import ReportFigure
from bench.report.plots.drawing.style import in_report_style
from bench.report.plots.drawing.svg_panels import FigurePanel, cut_panels
from bench.report.plots.figure_spec import FigureFamily, FigureSpec, Place
from bench.report.plots.page import FIGURES
from bench.report.plots.placement import RenderedFigure, split_figure

Figures = list[tuple[FigureSpec, Results]]  # each with the subset that it draws
Job = Callable[[], list[RenderedFigure]]
MAX_FORKED_TRIALS = 200_000  # with more, a second process would nearly double the memory
MAX_FORKS = 4  # with more, the page's tables would take longer than its figures


def list_figures(results: Results) -> Figures:
    """List the figures for which a run has trials, each at its final place, from the top down."""
    found = dict[str, tuple[FigureSpec, Results]]()
    for entry in FIGURES:
        part = entry.select(results)
        if part.trials.empty:
            continue
        for spec in entry.expand(part) if isinstance(entry, FigureFamily) else [entry]:
            if spec.stem not in found and spec.has_trials(part):
                place = spec.place if spec.when is None or spec.when(part) else spec.otherwise
                if spec.replaced_by in found and place.is_open:
                    place = Place.FILES
                found[spec.stem] = (replace(spec, place=place), part)
    return sorted(found.values(), key=lambda figure: list(Place).index(figure[0].place))


def _list_jobs(results: Results, every: bool) -> list[Job]:
    """List a job for each figure, in the order of the page."""
    jobs: list[Job] = []
    for spec, part in list_figures(results):
        if every or spec.place is not Place.ON_REQUEST:
            jobs.append(partial(_draw_figure, results.folder, spec, part, every))
    return jobs


def _draw_figure(
    folder: Path, spec: FigureSpec, part: Results, every: bool
) -> list[RenderedFigure]:
    """Draw a figure into its files, and return the parts of it that the page shows."""
    figure = spec.plot(part)
    assert isinstance(figure, ReportFigure)
    svg = _save_formats(folder, spec.stem, figure, every)
    if spec.place in (Place.CUTS, Place.FILES, Place.ON_REQUEST):
        return [RenderedFigure(spec.stem, spec.caption, [], figure.heading.title, [], spec.place)]
    first, *others = split_figure(spec, figure, _cut(figure, svg))
    if spec.on_phone:
        narrow = in_report_style(spec.on_phone)(part)
        first = first._replace(phone_panels=_cut(narrow, format_svg(narrow, letters=True)))
    return [first, *others]


def _cut(figure: Figure, svg: str) -> list[FigurePanel]:
    assert isinstance(figure, ReportFigure)
    return cut_panels(svg, [(str(axes.get_label()), box) for axes, box in figure.boxes.items()])


def _save_formats(folder: Path, stem: str, figure: Figure, every: bool) -> str:
    """Save a figure as SVG and PNG, with `every` also as PDF, and return the SVG."""
    path = make_folder(folder / "figures") / stem
    svg = format_svg(figure, letters=True)
    replace_file(path.with_suffix(".svg"), svg.encode())
    save_figure(figure, path.with_suffix(".png"))
    if every:
        save_figure(figure, path.with_suffix(".pdf"))
    return svg


@contextmanager
def draw_in_background(
    results: Results, every: bool
) -> Iterator[Callable[[], list[RenderedFigure]]]:
    """Start drawing on other cores, and yield a function that joins in and returns the figures."""
    jobs = _list_jobs(results, every)
    done = dict[int, list[RenderedFigure]]()

    def finish() -> list[RenderedFigure]:
        drawn = (done[number] if number in done else job() for number, job in enumerate(jobs))
        return [part for parts in drawn for part in parts]

    if len(jobs) < 2 or len(results.trials) > MAX_FORKED_TRIALS or not is_fork_safe():
        yield finish
        return
    # A pipe holds the numbers of the jobs that are left. The slowest figure is among the first
    queue, writer = os.pipe()
    os.write(writer, bytes(range(len(jobs))))
    os.close(writer)
    take_jobs = partial(_take_jobs, jobs, queue)
    count = min(count_cores() - 1, len(jobs) - 1, MAX_FORKS)
    with ExitStack() as stack:
        stack.callback(os.close, queue)
        forks = [stack.enter_context(call_in_fork(take_jobs)) for _ in range(count)]

        def wait() -> list[RenderedFigure]:
            done.update(take_jobs())
            for wait_for_fork in forks:
                done.update(wait_for_fork())
            return finish()

        yield wait


def _take_jobs(jobs: list[Job], queue: int) -> dict[int, list[RenderedFigure]]:
    """Run jobs until the pipe `queue` is empty, and return their results by number."""
    done = {}
    while taken := os.read(queue, 1):
        (number,) = taken
        done[number] = jobs[number]()
    return done
