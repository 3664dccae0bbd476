"""Build the HTML report of a run, with its figures, from stored rows alone."""

from pathlib import Path
from typing import Any

from bench._support.atomic_write import make_folder, replace_file
from bench._support.plural import pluralize
from bench._support.shared_paths import sharing
from bench._support.shell_commands import format_command
from bench.report.compare.by_algorithm import describe_algorithms
from bench.report.compare.comparison import Comparison
from bench.report.compare.output import judge_comparison
from bench.report.compare.since import Against, read_against
from bench.report.data.load import load_for_report
from bench.report.data.points import list_points, name_point
from bench.report.data.results import Results
from bench.report.data.winners import list_measures
from bench.report.narrative.hosts_network import describe_network
from bench.report.narrative.run_metadata import (
    format_repeat,
    list_facts,
    list_left_out,
    list_meanings,
    list_reasons,
)
from bench.report.page.all_cells import suggest_filter, tabulate_everything
from bench.report.page.embedded_traces import pack_traces
from bench.report.page.page_folds import collect_folded_tables
from bench.report.page.page_rendering import render_page
from bench.report.page.page_views import format_run_styles, list_colours
from bench.report.plots.placement import group_by_place
from bench.report.plots.render import draw_in_background
from bench.report.systems.advice import answer_service, has_locks
from bench.report.systems.failover_matrix import MAX_WATCHED, Matrix, list_matrices
from bench.report.systems.failover_race import BUTTONS
from bench.report.systems.race_svg import format_race
from bench.report.table.axis_summary import AxisSummary, summarise_sweep
from bench.report.table.caveats import describe_measured_values
from bench.report.table.cluster_projection import describe_projections, list_projection_tables
from bench.report.table.cut_chart import list_cut_charts, list_cut_notes
from bench.report.table.entries import explain_outcomes
from bench.report.table.explained import list_explained, select_cells
from bench.report.table.findings import list_findings
from bench.report.table.grids import Grid, make_grid
from bench.report.table.growth import GROWTH_NOTE
from bench.report.table.overview import explain_graph, make_overview
from bench.report.table.pattern_grids import list_pattern_grids
from bench.report.table.patterns import format_open_headline
from bench.report.table.ratio_grids import explain_ratios, list_ratio_grids
from bench.report.table.warnings import list_warnings
from bench.report.text.summary_csv import write_summary
from bench.trace.player import format_script_data
from bench.trial.format_names_and_units import ENGINE_LABELS, format_ms


def _view_traces(book: Results) -> dict[str, Any]:
    """Return the packed players, and the faults and algorithms that have one."""
    measured = book.plotted
    begin, end, plays = pack_traces(book)
    names = dict.fromkeys(name for players in plays.values() for name in players)
    return {
        "faults": {fault: measured.conditions(fault).title for fault in plays},
        "algorithms": {name: book.variant(name).label for name in names},
        "data": format_script_data({"begin": begin, "end": end, "between": plays}),
    }


def _suggest_trace(results: Results) -> str:
    """Return the command that shows the last of the explained trials, or an empty string."""
    book = results.textbook
    cells = select_cells(book, list_explained(book, False)[-1:], needs_events=False)
    if cells.valid.empty:
        return ""
    shown = cells.valid.iloc[0]
    points = list_points(results.select(results.trials["n"] == shown["n"]))
    (point,) = (it for it in points if shown["trial"] in it.trials)
    return format_command("trace", results.folder, *name_point(point, points))


def _describe_run(results: Results) -> str:
    """Return how many elections ran, on which engines, and when."""
    engines = results.trials.loc[~results.trials["real"], "engine"].unique()
    places = [ENGINE_LABELS[engine] for engine in engines]
    if results.trials["real"].any():
        places.append("of real systems")
    what = f"{pluralize(len(results.trials), 'election')} {' and '.join(places)}"
    day = results.metadata.created[:10]
    name = results.metadata.run or results.folder.name
    return " · ".join(filter(None, [what, day, f"run {name}"]))


def _tabulate_calibration(results: Results) -> Grid:
    """Tabulate the calibrated hop latency (ms), alone and in a burst, by number of nodes."""
    measured = sorted(results.metadata.calibration.items())
    rows = [(str(n), format_ms(it.delta_s), format_ms(it.burst_s)) for n, it in measured]
    return make_grid(["n", "δ", "Burst"], rows)


def _view_open_part(results: Results) -> dict[str, Any]:
    """Return the sentences and tables that a reader sees without a click."""
    book = results.textbook
    sweep = summarise_sweep(results, is_brief=True)
    # The tables of a sweep replace the overview, but do not show an older run
    overview = None if sweep.is_complete and results.before is None else make_overview(book)
    headline = format_open_headline(overview) if overview else sweep.headline
    if overview:  # which has the same numbers
        sweep = AxisSummary()
    tables = [overview.grid] if overview and overview.groups else []
    findings = list_findings(book)
    notes = [*sweep.notes, *(overview.notes if overview else ())]
    notes += explain_outcomes([*sweep.grids, *tables], [finding.text for finding in findings])
    notes += explain_graph(book.main)
    notes += describe_measured_values(results)
    has_systems = not results.systems.trials.empty
    return {
        "headline": headline,
        # The findings say which algorithms failed
        "warnings": list(list_warnings(results, counts_failures=has_systems)),
        "findings": findings,
        "ratio_tables": list_ratio_grids(book),
        "ratio_notes": list(explain_ratios(book)),
        "sweep_tables": sweep.grids,
        "tables": tables,
        "notes": list(dict.fromkeys(notes)),
        # Their figure has no room for the values of an older run
        "compared_patterns": list_pattern_grids(overview) if overview and book.before else [],
        "cut_charts": list_cut_charts(results.cuts),
        # The heading and the opening lines describe the other trials
        "folds_cuts": len(results.cuts.trials) < len(results.trials),
        "cut_notes": list_cut_notes(results.cuts),
    }


def _view_comparison(comparison: Comparison) -> dict[str, Any]:
    """Return the verdict of `compare`, and its line for each algorithm that changed."""
    return {"verdict": judge_comparison(comparison), "lines": describe_algorithms(comparison)}


def _make_context(results: Results, advice: bool) -> dict[str, Any]:
    """Return the template's variables, except for the figures."""
    book = results.textbook
    older = results.before
    projections = list_projection_tables(book.main)
    projection_notes = []
    if projections and book.projections:
        projection_notes = describe_projections(book.projections)
    matrices = list_matrices(results.systems)
    everything = tabulate_everything(results)
    return {
        **_view_open_part(results),
        "folded": collect_folded_tables(results),
        "colours": list_colours(results),
        "name": results.metadata.run or results.folder.name,
        "about": _describe_run(results),
        "against": older and (older.metadata.run or older.folder.name),
        "network": describe_network(results),
        "measures": list_measures(results),
        "growth_note": GROWTH_NOTE,
        "traces": _view_traces(book),
        "trace_command": _suggest_trace(results),
        "matrices": matrices,
        "run_styles": format_run_styles(matrices),
        "most_watched": MAX_WATCHED,
        "hits": BUTTONS,
        "service": answer_service(results) if advice or has_locks(results) else None,
        "projections": projections,
        "projection_notes": projection_notes,
        "left_out": list_left_out(results),
        "everything": everything,
        "filter_example": suggest_filter(everything),
        "reasons": list_reasons(results.systems),
        "meanings": list_meanings(results),
        "facts": list_facts(results),
        "command": format_repeat(results),
        "rebuild": format_command("report", results.folder),
        "calibration": _tabulate_calibration(results),
    }


def build_report(
    run: Path | Results,
    against: Path | Against | None = None,
    every: bool = False,
    advice: bool = False,
) -> Path:
    """Write the HTML report of a run, its figures and its summary, and return the report's path.

    Only stored rows are read.

    Parameters:
        run: the run, or its directory; `figures/`, `summary.csv` and `report.html` are replaced.
        against: an older run to show as the baseline.
        every: also draw the figures that the page does not show.
        advice: recommend a lock or lease for a service, from a stored comparison if the run
            has none.

    Raises:
        BadInputError: if `run` or `against` is not a run, or cannot be read.
    """
    if isinstance(run, Path):
        run = load_for_report(run.resolve(), is_compared=against is not None)
    if isinstance(against, Path):
        against = read_against(against.resolve(), run)
    results = run if against is None else against.overlaid
    folder = results.folder
    with sharing(results.viewpoint):
        with draw_in_background(results, every) as wait:
            context = _make_context(results, advice)
            context["comparison"] = against and _view_comparison(against.comparison)
            write_summary(results)
            context["figures"] = group_by_place(wait())
        if every:
            _write_race(folder, context["matrices"])
        drawn = (folder / "figures").glob("*.[ps][nv]g")
        context["files"] = sorted(file.name for file in drawn)

        page = folder / "report.html"
        replace_file(page, render_page(context).encode())
    return page


def _write_race(folder: Path, matrices: list[Matrix]) -> None:
    """Write the animation of the first failover race, if any system recovered in it."""
    for matrix in matrices:
        if matrix.race:
            if film := format_race(matrix.race):
                replace_file(make_folder(folder / "figures") / "race.svg", film.encode())
            return
