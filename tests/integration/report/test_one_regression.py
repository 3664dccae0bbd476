"""Follow one real regression from its rows into every answer that a user acts on.

The tests share two small runs of a user's algorithm, which sends each message once in the first, and twice in the
second. The runs have different seeds, so their counts can only be compared as samples.
"""

import re
import shutil

import pytest

from bench import api
from bench.report.compare.compare import compare_results
from bench.report.compare.comparison import Difference
from bench.report.compare.paired_cells import overlay_runs
from bench.report.page.html_report import build_report
from bench.report.text.markdown_summary import list_markdown_parts
from tests.helpers.projects import CALLER

SIZES = (4, 5, 7, 9)


@pytest.fixture(scope="module")
def runs(tmp_path_factory):
    folder = tmp_path_factory.mktemp("regression")
    options = {"profile": "pipes", "nodes": SIZES, "faults": "leader-crash", "trials": 8, "engine": "simulate"}
    runs = []
    for copies in (1, 2):
        (folder / "call.py").write_text(CALLER.format(f"def copies(): return {copies}"))
        algorithms = [f"{folder}/call.py", "bully"]
        runs.append(api.run(algorithms=algorithms, **options, seed=copies, out=folder / str(copies)))
    return runs


def test_the_table_has_the_counts_of_the_survivors(runs):
    frame = api.table(runs[0], "messages", "n", algorithm="call.py")
    assert list(frame["value"]) == [(n - 1) * (n - 2) for n in SIZES]


def test_a_formula_has_the_n_of_the_headings_or_another_letter_for_the_survivors(runs):
    before, after = ("\n".join(list_markdown_parts(run)) for run in runs)
    assert "| found n² − 3n + 2 |" in before
    assert "| found 2m² − 2m, with m live nodes |" in after


def test_compare_fails_for_the_changed_algorithm_alone(runs):
    before, after = runs
    worse = [it for it in compare_results(before, after).shown if it.verdict is Difference.WORSE]
    assert {(it.cell.algorithm.rpartition(":")[2], it.cell.n, it.what) for it in worse} == {
        ("Caller", n, "messages") for n in SIZES
    }
    assert not compare_results(after, before).fails


@pytest.mark.nightly
@pytest.mark.usefixtures("no_figures")
def test_a_report_against_the_other_run_shows_the_older_value(runs):
    before, after = runs
    for newer, older, expected in ((after, before, ("112", "56")), (before, after, ("56", "112"))):
        page = build_report(overlay_runs(newer, older)).read_text()
        changes = re.findall(r">\s*([\d,]+)(?:</strong>)?\s*<br>\s*<small>was ([\d,]+)</small>", page)
        assert expected in changes


@pytest.mark.usefixtures("no_figures")
def test_a_report_does_not_pass_against_a_run_that_has_lost_the_regressed_trials(runs, tmp_path):
    before, after = runs
    damaged = shutil.copytree(before.folder, tmp_path / "damaged")
    rows = (damaged / "trials.csv").read_text().splitlines(keepends=True)
    (damaged / "trials.csv").write_text("".join(row for row in rows if "Caller" not in row))
    page = build_report(after.folder, against=damaged).read_text()
    assert "<strong>INCONCLUSIVE:</strong> damaged has rows that are missing or cannot be read" in page
