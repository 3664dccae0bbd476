"""Select the figures of a run, and render them to files and for the page."""

import os
import warnings
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import partial
from multiprocessing import get_context
from pathlib import Path

from matplotlib.figure import Figure

from bench._support.atomic_write import make_folder, replace_file
from bench._support.host.fork import is_fork_safe
from bench._support.host.worker_pool import worker_main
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
CaughtWarning = tuple[str, type[Warning], str, int]  # its text, category, file and line
MAX_FORKED_TRIALS = 200_000  # with more, a second process would nearly double the memory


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
    """Start drawing on another core, and yield a function that joins in and returns the figures.

    The process is forked, because importing everything again takes longer than drawing.
    """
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
    context = get_context("fork")
    pipe, there = context.Pipe()
    task = (there, partial(_take_jobs_quietly, jobs), [queue], os.getpid())
    process = context.Process(target=worker_main, args=task, daemon=True)  # type: ignore[attr-defined, unused-ignore]
    process.start()
    there.close()

    def wait() -> list[RenderedFigure]:
        done.update(_take_jobs(jobs, queue))
        with suppress(EOFError):  # it was killed, for example because memory was short
            answer = pipe.recv()
            if isinstance(answer, Exception):
                raise answer
            ((drawn, caught),) = answer
            done.update(drawn)
            for warning in caught:
                warnings.warn_explicit(*warning)
        return finish()

    try:
        yield wait
    finally:
        process.kill()
        process.join()
        pipe.close()
        os.close(queue)


def _take_jobs(jobs: list[Job], queue: int) -> dict[int, list[RenderedFigure]]:
    """Run jobs until the pipe `queue` is empty, and return their results by number."""
    done = {}
    while taken := os.read(queue, 1):
        (number,) = taken
        done[number] = jobs[number]()
    return done


def _take_jobs_quietly(
    jobs: list[Job], queue: int
) -> tuple[dict[int, list[RenderedFigure]], list[CaughtWarning]]:
    """Run jobs in a child, and return their warnings too: only the parent knows which are new."""
    with warnings.catch_warnings(record=True) as caught:
        done = _take_jobs(jobs, queue)
    return done, [(str(it.message), it.category, it.filename, it.lineno) for it in caught]
