"""Build the HTML report of a run, with its figures, from stored rows alone."""

from pathlib import Path
from typing import Any

from bench._support.atomic_write import make_folder, replace_file
from bench._support.plural import pluralize
from bench._support.shell_commands import format_invocation
from bench.report.all_cells import list_everything
from bench.report.data.figure_subsets import (
    drop_simulated,
    select_other_simulated,
    select_simulated_loss,
)
from bench.report.data.load import load_results
from bench.report.data.results import Results
from bench.report.data.winners import list_measures
from bench.report.diff.paired_cells import overlay_runs
from bench.report.embedded_traces import pack_traces
from bench.report.narrative.cluster_projection import describe_projections, list_projection_tables
from bench.report.narrative.hosts_network import describe_network
from bench.report.narrative.run_metadata import (
    format_repeat,
    format_run_path,
    list_facts,
    list_left_out,
    list_meanings,
    list_reasons,
)
from bench.report.page_rendering import render_page
from bench.report.page_views import format_run_styles, make_helpers, place_figures
from bench.report.plots.render import draw_in_background, list_figures
from bench.report.systems.advice import answer_service
from bench.report.systems.failover_matrix import MAX_WATCHED, Matrix, list_matrices
from bench.report.systems.failover_race import BUTTONS
from bench.report.systems.race_svg import format_race
from bench.report.table.axis_summary import list_size_grids, summarise_sweep
from bench.report.table.condition_phrases import list_conditions
from bench.report.table.findings import list_findings
from bench.report.table.growth import GROWTH_NOTE
from bench.report.table.sections import Section
from bench.report.table.sheets import Sheet, default_sheet, list_sheets
from bench.report.table.warnings import list_warnings
from bench.report.terminal_summary import summary_table
from bench.trace.player import format_script_data
from bench.trial.format_names_and_units import ENGINE_LABELS, format_ms

__all__ = ["build_report", "list_figures", "summary_table"]


def _view_traces(book: Results) -> dict[str, Any]:
    """Return the packed players, and the faults and algorithms that have one."""
    measured = book.plotted
    begin, end, plays = pack_traces(measured)
    names = dict.fromkeys(name for players in plays.values() for name in players)
    return {
        "faults": {fault: measured.conditions(fault).title for fault in plays},
        "algorithms": {name: book.variant(name).label for name in names},
        "data": format_script_data({"begin": begin, "end": end, "between": plays}),
    }


def _describe_run(results: Results) -> str:
    """Return how many elections ran, on which engines, and when."""
    engines = results.textbook.trials["engine"].unique()
    places = [ENGINE_LABELS[engine] for engine in engines]
    if not results.systems.trials.empty:
        places.append("of real systems")
    what = f"{pluralize(len(results.trials), 'election')} {' and '.join(places)}"
    day = results.metadata.created[:10]
    name = results.metadata.run or results.folder.name
    return " · ".join(filter(None, [what, day, f"run {name}"]))


def _list_calibration(results: Results) -> list[tuple[int, str, str]]:
    """List the calibrated hop latency (ms), alone and in a burst, by number of nodes."""
    measured = sorted(results.metadata.calibration.items())
    return [(n, format_ms(it.delta_s), format_ms(it.burst_s)) for n, it in measured]


def _list_simulated_sheets(book: Results, sizes: list[int]) -> tuple[dict[int, Sheet], list[Sheet]]:
    """Return the sheets of loss that join the matrix of one of the `sizes`, and the other ones."""
    swept = select_simulated_loss(book)
    lossy = swept.select(swept.trials["n"].isin(sizes))
    others = select_other_simulated(book)
    # Without its lossy trials, a sweep is no more than their control
    if others.trials.index.isin(swept.trials.index).all():
        others = drop_simulated(book, lossy.trials)
    return {sheet.n: sheet for sheet in list_sheets(lossy)}, list_sheets(others)


def _is_disturbed(section: Section, is_swept: bool) -> bool:
    """Return whether a section is worth a matrix. The tables of a sweep have its leader crash."""
    return not section.is_scored or not (section.conditions.is_first or is_swept)


def _make_context(results: Results, advice: bool) -> dict[str, Any]:
    """Return the template's variables, except for the figures."""
    book = results.textbook
    older = results.before
    wants_advice = advice or not results.systems.trials.empty
    projections = list_projection_tables(book.main)
    projection_notes = []
    if projections and book.projections:
        projection_notes = describe_projections(book.projections)
    sheets = list_sheets(book.main)
    sections = [section for sheet in sheets for section in sheet.sections]
    sweep = summarise_sweep(results)
    lossy, simulated = _list_simulated_sheets(book, [sheet.n for sheet in sheets])
    matrices = list_matrices(results.systems)
    return {
        **make_helpers(book.before),
        "name": results.metadata.run or results.folder.name,
        "overview": _describe_run(results),
        "against": older and (older.metadata.run or older.folder.name),
        "warnings": list(list_warnings(results)),
        "network": describe_network(results),
        "sweep": sweep,
        "findings": list_findings(book),
        "conditions": list_conditions(book.main, sections) if sections else {},
        # The tables of a sweep replace them, but do not show an older run
        "scorecards": [] if sweep.is_complete and older is None else sheets,
        "size_grids": list_size_grids(default_sheet(sheets))
        if sheets and not sweep.is_complete
        else [],
        "sheets": sheets,
        "has_matrix": bool(lossy) or any(_is_disturbed(it, sweep.is_complete) for it in sections),
        "lossy": lossy,
        "bare_pipes": list_sheets(book.bare_pipes),
        "chosen": default_sheet(sheets) if sheets else None,
        "simulation": default_sheet(simulated) if simulated else None,
        "measures": list_measures(results),
        "growth_note": GROWTH_NOTE,
        "traces": _view_traces(book),
        "matrices": matrices,
        "run_styles": format_run_styles(matrices),
        "most_watched": MAX_WATCHED,
        "hits": BUTTONS,
        "service": answer_service(results) if wants_advice else None,
        "projections": projections,
        "projection_notes": projection_notes,
        "left_out": list_left_out(results),
        "everything": list_everything(results),
        "reasons": list_reasons(results.systems),
        "meanings": list_meanings(results),
        "facts": list_facts(results),
        "command": format_repeat(results),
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
        context["figures"] = place_figures(wait(), context["chosen"])
    if every:
        _write_race(folder, context["matrices"])
    drawn = (folder / "figures").glob("*.[ps][nv]g")
    context["files"] = sorted(file.name for file in drawn)

    page = folder / "report.html"
    replace_file(page, render_page(context).encode())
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
