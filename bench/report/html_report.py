"""Build the HTML report of a run, with its figures, from stored rows alone."""

import math
import sys
from pathlib import Path
from typing import Any

import jinja2

from algorithms import ALGORITHMS
from bench._support.atomic_write import make_folder, replace_file
from bench._support.plural import pluralize
from bench._support.shell_commands import format_invocation
from bench.report.data.aggregates import MIN_INTERVAL_TRIALS
from bench.report.data.load import load_results
from bench.report.data.results import Results
from bench.report.diff.compare import overlay_runs
from bench.report.embedded_traces import pack_traces
from bench.report.narrative.cluster_projection import describe_latency_table, list_latency_tables
from bench.report.narrative.findings import describe_violations
from bench.report.narrative.headlines import answer_service, explain_no_leader
from bench.report.narrative.leaderless_time_panels import FaultPanel, list_panels
from bench.report.narrative.livelock import describe_livelocks
from bench.report.narrative.run_metadata import (
    format_busy_machine,
    format_delta,
    format_run_path,
    format_unfinished,
    list_facts,
    list_left_out,
    list_meanings,
    list_reasons,
)
from bench.report.narrative.tables import list_everything
from bench.report.plots.drawing.style import SIGNS, algorithm_style
from bench.report.plots.drawing.svg_panels import THEME_COLOURS
from bench.report.plots.render import draw_in_background, list_figures
from bench.report.systems.failover_matrix import MAX_WATCHED, Matrix, list_matrices
from bench.report.systems.failover_race import BUTTONS
from bench.report.systems.race_svg import format_race
from bench.report.terminal_summary import summary_table
from bench.report.views_by_filter import (
    add_baseline,
    default_view,
    list_controls,
    list_views,
)
from bench.trace.format_names_and_units import ENGINE_LABELS, SIMULATED_TIME_NOTE, format_ms
from bench.trace.player import format_script_data

__all__ = ["build_report", "list_figures", "summary_table"]


def _describe_algorithm(name: str) -> str:
    """Return the idea of a built-in algorithm in one sentence, or an empty string.

    It is the first paragraph of the module's docstring, after the name.
    """
    if name not in ALGORITHMS:
        return ""
    module = sys.modules[ALGORITHMS[name].__module__]
    first, _, _ = str(module.__doc__).partition("\n\n")
    _, _, idea = " ".join(first.split()).partition(": ")
    return idea[:1].upper() + idea[1:]


def _view_algorithms(book: Results) -> dict[str, Any]:
    """Return the data of the part of the page that the controls switch."""
    cells = list_views(book)
    if book.before and not book.before.finished.empty:
        add_baseline(cells, list_views(book.before), book.algorithms, book.before.algorithms)
    shown = {*book.primary.faults, *(cell.fault for cell in cells)}
    begin, end, plays = pack_traces(book, shown)
    return {
        "algorithms": [_view_algorithm(book, name) for name in book.algorithms],
        "groups": list_controls(cells),
        "cells": cells,
        "start": default_view(cells),
        "least": MIN_INTERVAL_TRIALS,
        "plays": {"begin": begin, "end": end, "between": plays},
    }


def _view_algorithm(book: Results, name: str) -> dict[str, str | bool]:
    """Return the label, colour, marker and description of an algorithm."""
    colour, marker, _ = algorithm_style(name, book.variants)
    return {
        "name": name,
        "label": book.variant(name).label,
        "colour": THEME_COLOURS.get(colour, colour),
        "sign": SIGNS[marker],
        "idea": _describe_algorithm(name),
        "primary": name in book.primary.algorithms,
    }


def _longest_bar(panels: list[FaultPanel]) -> float:
    """Return the duration (s) of the longest bar in `panels`."""
    rows = [row for panel in panels for row in panel.rows]
    times = [row.nobody + row.two for row in rows if row.nobody >= 0]
    return max(times, default=0) or 1


def _describe_run(results: Results) -> str:
    """Return how many elections ran, on which engines, and when."""
    engines = results.textbook.trials["engine"].unique()
    places = [ENGINE_LABELS[engine] for engine in engines]
    if not results.systems.trials.empty:
        places.append("of real systems")
    what = f"{pluralize(len(results.trials), 'election')} {' and '.join(places)}"
    day = str(results.manifest.get("created", ""))[:10]
    return f"{what} · {day}" if day else what


def _group_fault_panels(book: Results) -> list[tuple[bool, float, list[FaultPanel]]]:
    """Group the fault panels into detected and undetected faults, each with a scale."""
    panels = list_panels(book.primary)
    notices = []
    for noticed in (True, False):
        some = [panel for panel in panels if panel.noticed == noticed]
        if some:
            notices.append((noticed, _longest_bar(some), some))
    return notices


def _list_calibration(results: Results) -> list[tuple[int, str, str]]:
    """List the calibrated hop latency (ms), alone and in a burst, by number of nodes."""
    measured = results.manifest.get("calibration", {})
    hops = []
    for n, entry in sorted((int(n), entry) for n, entry in measured.items()):
        burst = entry.get("burst_s", math.nan)
        hops.append((n, format_ms(entry["delta_s"]), format_ms(burst)))
    return hops


def _make_context(results: Results, advice: bool) -> dict[str, Any]:
    """Return the template's variables, except for the figures."""
    book = results.textbook
    older = results.before
    view = None
    if not book.trials["invalid"].all():
        view = _view_algorithms(book)
    service = None
    if advice or not results.systems.trials.empty:
        service = answer_service(results)
    latencies = list_latency_tables(book.primary)
    broken = ""
    if book.trials["broken"].any():
        broken = describe_violations(book)
    return {
        "name": results.manifest.get("run", results.folder.name),
        "overview": _describe_run(results),
        "against": older and older.manifest.get("run", older.folder.name),
        "unfinished": format_unfinished(results),
        "nothing": explain_no_leader(results),
        "livelocks": describe_livelocks(book),
        "errors": [error for error in book.trials["error"].unique() if error][:3],
        "view": view,
        "data": format_script_data(view),
        "broken": broken,
        "notices": _group_fault_panels(book),
        "simulated": SIMULATED_TIME_NOTE if book.simulated and not book.trials.empty else "",
        "matrices": list_matrices(results.systems),
        "most_watched": MAX_WATCHED,
        "hits": BUTTONS,
        "service": service,
        "busy": format_busy_machine(results),
        "latencies": latencies,
        "latency_notes": describe_latency_table(book.primary) if latencies else [],
        "delta": format_delta(book.primary.disturbed.trials) or format_delta(book.primary.trials),
        "left_out": list_left_out(results),
        "everything": list_everything(results),
        "reasons": list_reasons(results.systems),
        "meanings": list_meanings(results),
        "facts": list_facts(results),
        "command": results.manifest.get("command"),
        "rebuild": f"{format_invocation()} report {format_run_path(results.folder)}",
        "calibration": _list_calibration(results),
    }


def build_report(
    run: Path | Results,
    against: Path | Results | None = None,
    every: bool = False,
    advice: bool = False,
) -> Path:
    """Write the HTML report of a run and its figures, and return the report's path.

    Only stored rows are read.

    Parameters:
        run: the run, or its directory; `figures/` and `report.html` are replaced.
        against: an older run to show as the baseline.
        every: also draw the figures that the page does not show.
        advice: recommend a lock or lease for a service, from a stored comparison if the run
            has none.

    Raises:
        BadInputError: if `run` or `against` is not a run, or cannot be read.
    """
    # A report of a partly readable run must not replace a complete one
    results = _load(run, complete=True)
    older = None if against is None else _load(against)
    if older is not None:
        results = overlay_runs(results, older)
    folder = results.folder
    with draw_in_background(results, every) as wait:
        context = _make_context(results, advice)
        context["figures"] = [figure for figure in wait() if figure.panels]
    if every:
        _write_race(folder, context["matrices"])
    drawn = (folder / "figures").glob("*.[ps][nv]g")
    context["files"] = sorted(file.name for file in drawn)

    environment = jinja2.Environment(
        loader=jinja2.FileSystemLoader(Path(__file__).parent),
        autoescape=True,
        undefined=jinja2.StrictUndefined,
        trim_blocks=True,
    )
    html = environment.get_template("report.html.j2").render(context)
    page = folder / "report.html"
    replace_file(page, html.encode())
    return page


def _load(run: Path | Results, complete: bool = False) -> Results:
    if isinstance(run, Path):
        return load_results(run.resolve(), complete=complete, compact=True)
    return run


def _write_race(folder: Path, matrices: list[Matrix]) -> None:
    """Write the animation of the first failover race, if any system recovered in it."""
    for matrix in matrices:
        if matrix.race:
            if film := format_race(matrix.race):
                replace_file(make_folder(folder / "figures") / "race.svg", film.encode())
            return
