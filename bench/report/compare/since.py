"""Compare a run with an earlier one, for its summary and its page."""

from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from bench._support.plural import pluralize
from bench.errors import BadInputError
from bench.report.compare.by_algorithm import describe_algorithms
from bench.report.compare.compare import compare_results, compare_runs
from bench.report.compare.comparison import Comparison
from bench.report.compare.output import list_caveats
from bench.report.compare.paired_cells import overlay_runs
from bench.report.data.frames import check_memory, is_large
from bench.report.data.load import load_results
from bench.report.data.results import Results
from bench.report.narrative.run_metadata import shorten_run_path
from bench.trial.format_names_and_units import name_some


class Against(NamedTuple):
    """A run that is shown against an older one."""

    overlaid: Results
    comparison: Comparison


def read_against(older: Path, newer: Results) -> Against:
    """Read what is left of an older run, and compare it with a newer one.

    Raises:
        BadInputError: if `older` is no run, or the two share no cell.
    """
    try:
        before = load_results(older, complete=True)
        lost = []
    except BadInputError:
        before = load_results(older)
        # The lost rows may be those that show a regression
        lost = [f"{older.name} has rows that are missing or cannot be read"]
    overlaid = overlay_runs(newer, before)
    comparison = compare_results(before, newer)
    return Against(overlaid, replace(comparison, gaps=[*lost, *comparison.gaps]))


def compare_with_run(older: Path, newer: Path, read: Results | None) -> Comparison:
    """Do what `compare_runs` does, without reading the newer run again if it was `read`."""
    if read is None or is_large(newer):  # which may have been read with fewer digits
        return compare_runs(older, newer)
    check_memory([older, newer])
    return compare_results(load_results(older, complete=True), read)


def describe_since(comparison: Comparison) -> list[str]:
    """Return the opening lines of `compare`, or one line if no algorithm's results differ."""
    older, _ = comparison.folders
    lines = describe_algorithms(comparison) or [_describe_no_change(comparison)]
    # Under `--against`, they may be why a time has changed, or why that does not count
    lines = [*comparison.other_options, *lines]
    return [f"Since {shorten_run_path(older)}: {line}" for line in lines]


def _describe_no_change(comparison: Comparison) -> str:
    """Say that no value differs, and what that does not rule out."""
    line = f"no difference in {pluralize(len(comparison.counted), 'compared value')}"
    if comparison.edited_files:
        line = f"{name_some(comparison.edited_files)} changed, with {line}"
    if comparison.gaps:
        return f"{line}; not compared: {comparison.gaps[0]}"
    return "; ".join([line, *list_caveats(comparison)])
