"""What the page ranks and averages, and in which unit."""

import re
from pathlib import Path

import pytest

from bench import api
from bench.report.data.classification import Outcome
from bench.report.data.measures import LATENCY
from bench.report.page.html_report import build_report
from bench.report.systems.failover_matrix import list_matrices
from bench.report.systems.text_table import list_systems
from bench.report.table.sheets import default_sheet, list_sheets
from bench.trial.format_names_and_units import format_time
from tests.helpers.fake_runs import row_of
from tests.helpers.fake_system_runs import results_of, systems, timed
from tests.helpers.written_runs import run_of, trials

pytestmark = pytest.mark.usefixtures("no_figures")


@pytest.mark.parametrize(
    ("seconds", "text"), [(0.0056, "5.60 ms"), (0.9994, "999 ms"), (0.9996, "1.00 s"), (66.6, "66.6 s")]
)
def test_a_time_has_the_unit_that_people_read(seconds: float, text: str) -> None:
    assert format_time(seconds) == text


def test_several_settings_of_an_algorithm_are_never_pooled(tmp_path: Path) -> None:
    fast, slow = timed("bully", (1.0, 1, 1)), timed("bully", (9.0, 9, 9), parameters="coordinator=lower")
    book = results_of(tmp_path / "r", fast, slow).textbook
    assert [book.variant(it).label for it in book.algorithms] == ["Bully", "Bully [coordinator=lower]"]
    cells = default_sheet(list_sheets(book)).sections[0].columns[LATENCY]
    assert [format_time(cell.value) for cell in cells.values()] == ["1.00 ms", "9.00 ms"]


def test_the_page_has_mean_messages_and_a_table_names_its_median(tmp_path: Path) -> None:
    run = run_of(tmp_path / "r", trials(messages=[10, 10, 16]))
    page = build_report(run).read_text()
    assert row_of(page, "everything", "Bully")["Messages"] == "12"
    assert not re.search(r">(<strong>)?10\b[^<]*(</strong>)?</td>", page)
    assert api.table(run, "messages")[["statistic", "value"]].to_numpy().tolist() == [["median", 10]]


def test_the_page_counts_suspicions_without_the_heartbeats(tmp_path: Path) -> None:
    options = {"algorithms": "bully", "nodes": 5, "faults": "leader-crash", "trials": 2, "detector": "heartbeat"}
    run = api.run(profile="pipes", **options, engine="simulate", out=tmp_path / "r")
    mean = run.kinds.query("kind == 'Suspicion'")["count"].sum() / 2
    page = build_report(run).read_text()
    assert 0 < float(row_of(page, "everything", "Bully")["Suspicions"]) == mean < run.trials["detector_messages"].min()
    assert "detector messages" not in page.lower()


def test_what_never_elected_is_never_averaged_on_the_page_or_on_the_terminal(tmp_path: Path) -> None:
    """Five trials of a lock without time to live: three had a leader again after 3 s, two never did before the horizon."""
    rows = (
        systems(("redis-lock", "leader-crash", 3.0, 0, 0, 1.0))
        + systems(("redis-lock", "leader-crash", 40.0, 0, 0, 1.0))[:2]
    )
    for row in rows[3:]:
        row.stop, row.verdict = "horizon", "no_leader"
    results = results_of(tmp_path / "r", rows)
    (line,) = list_systems(results)
    assert line[3:6] == ["3/5", "3.00", "3.00 (3.00–3.00)"]
    (matrix,) = list_matrices(results.systems)
    ((_, ((_, (spot,)),)),) = matrix.groups
    assert spot is not None
    assert (spot.text, spot.more) == ("3.00 s", "2 of 5: > 40.0 s")
    row = row_of(build_report(results).read_text(), "everything", "redis-lock")
    assert (row["Leaderless, ms"], row["What went wrong"]) == ("3,001", "no leader in 2 of 5 (trials 3, 4)")


def test_lasting_split_brain_is_as_bad_as_no_leader(tmp_path: Path) -> None:
    rows = systems(("redlock", "leader-crash", 1.0, 0, 0, 1.0), verdict="split", stop="horizon")
    (matrix,) = list_matrices(results_of(tmp_path / "r", rows).systems)
    assert [cell.failure for cell in matrix.cells] == [Outcome.SPLIT_BRAIN]
    assert matrix.answer.startswith("redlock: split brain for more than")
