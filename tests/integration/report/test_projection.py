"""Test how a report shows projections: with their uncertainty, and without a winner."""

from pathlib import Path

import pytest

from bench.report.data.figure_subsets import select_projected
from bench.report.data.load import load_results
from bench.report.page.html_report import build_report
from bench.report.plots.projected import plot_projected_latency_by_n
from bench.report.table.cluster_projection import describe_projections, format_projected, list_projection_tables
from bench.report.text.terminal_summary import summary_table
from tests.helpers.fake_runs import make_trial, read
from tests.helpers.projected_run import projected_run
from tests.tools.fuzz_claims import rows as stored_rows
from tests.tools.fuzz_claims.doubts import doubt
from tests.tools.fuzz_claims.search import list_claims


def test_a_projection_has_two_digits_and_the_range_of_its_error(tmp_path: Path) -> None:
    book = load_results(projected_run(tmp_path / "r", error=0.25)).textbook.main
    first, after_crash = list_projection_tables(book)
    assert first.title == "first election, 8 nodes"
    assert [column.head for column in first.columns] == ["one zone (ms)", "five regions (ms)"]
    label, entries = first.rows[2]
    assert (label, [it.lines for it in entries]) == ("Chang–Roberts", [["16 (13–20)"], ["1,600 (1,300–2,000)"]])
    assert [label.endswith("(waits)") for label in after_crash.labels] == [True, False, False]
    assert [format_projected(time) for time in (0.00104, 0.000096, 0.00996, 3.21)] == ["1.0", "0.096", "10", "3,200"]


def test_the_notes_say_what_a_projection_lacks(tmp_path: Path) -> None:
    good, bad = (load_results(projected_run(tmp_path / str(error), error)).projections for error in (0.1, 0.3))
    assert "median 10%" in " ".join(describe_projections(good))
    assert "lacks the CPU time of TCP" in " ".join(describe_projections(good)), "it has no three zones, so it is older"
    assert [any("badly" in note for note in describe_projections(it)) for it in (good, bad)] == [False, True]


def test_the_figure_of_projections_counts_their_own_trials(tmp_path: Path) -> None:
    """It gave the number of measured trials, of which the projection had a sixth."""
    folder = projected_run(tmp_path / "r")
    rows = folder / "projections" / "data-centre" / "trials.csv"
    rows.write_text("".join(rows.read_text().splitlines(keepends=True)[:-3]))
    book = load_results(folder).textbook
    assert "4 to 5 trials" in plot_projected_latency_by_n(select_projected(book.main)).heading.subtitle


@pytest.mark.parametrize(
    ("cores", "other_load", "cpu_s", "is_bound"),
    [(2, 0, 0.004, True), (2, 0, 0.002, False), (8, 0, 0.004, False), (8, 6, 0.004, True)],
)
def test_a_cell_is_cpu_bound_if_the_free_cores_were_busy_for_half_its_latency(
    tmp_path: Path, cores: int, other_load: float, cpu_s: float, is_bound: bool
) -> None:
    trial = make_trial(0, cpu_s=cpu_s)  # it takes 3 ms
    results = read(tmp_path / "r", [trial], machine={"cores": cores}, other_load=other_load)
    assert results.summary["cpu_bound"].tolist() == [is_bound]


def test_no_claim_about_a_projected_run_is_wrong(tmp_path: Path) -> None:
    folder = projected_run(tmp_path / "r")
    rows = [row | {"planned": "0"} for row in stored_rows.read(folder)]
    assert [(said, reason) for said, claim in list_claims(folder) for reason in doubt(claim, rows)] == []


@pytest.mark.nightly
@pytest.mark.usefixtures("few_figures")
@pytest.mark.usefixtures("no_figures")
def test_a_report_says_when_its_machine_was_busy(tmp_path: Path) -> None:
    idle, busy = (projected_run(tmp_path / str(load), other_load=load) for load in (0.05, 1.5))
    assert "was busy" not in build_report(idle).read_text()
    assert "used 1.5 cores" in build_report(busy).read_text()
    assert "used 1.5 cores" in str(summary_table(busy).caption)
    older = read(tmp_path / "older", [make_trial(0)], machine={"cores": 2, "load": [6.3, 8.5, 9.7]})
    assert "load average 6.3" in str(summary_table(older).caption)
