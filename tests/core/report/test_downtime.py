"""Downtime from the rows to the table."""

import math

import election_bench as eb
import pytest

from bench.report.data.measures import DOWNTIME
from bench.report.table.sections import list_sections
from bench.report.text.markdown_summary import list_markdown_parts
from tests.helpers.crash_trials import crashes
from tests.helpers.written_runs import run_of


@pytest.mark.parametrize(
    ("leaderless", "median", "text"), [(0, 300, "300"), (2, 400, "400"), (4, math.inf, "no leader in 4 of 7")]
)
def test_a_trial_that_ends_without_a_leader_is_longer_than_all_others(tmp_path, leaderless, median, text):
    run = run_of(tmp_path / "run", crashes(leaderless=leaderless))
    assert eb.table(run, "downtime")["value"].item() == pytest.approx(median)
    assert eb.table(run, "downtime", statistic="mean")["value"].item() == pytest.approx(math.inf if leaderless else 300)
    (section,) = list_sections(run.textbook)
    assert section.columns[DOWNTIME]["bully"].text == text


def test_a_trial_with_an_uninformed_node_keeps_its_downtime(tmp_path):
    frame = eb.table(run_of(tmp_path / "run", crashes(verdict="split", within_model=False)), "downtime")
    assert frame[["value", "outcome"]].to_numpy().tolist() == [[pytest.approx(300), "disagreement"]]


def test_a_stale_leader_is_not_bold_and_shows_with_its_length(tmp_path):
    stale = crashes("raft", [0.1] * 5, overlap_s=[0.02, 0, 0, 0, 0])
    run = run_of(tmp_path / "run", stale, crashes("ring", [0.2] * 5), crashes("bully", [0.3] * 5))
    (section,) = list_sections(run.textbook)
    assert [name for name, cell in section.columns[DOWNTIME].items() if cell.is_best] == ["ring"]
    markdown = "".join(list_markdown_parts(run))
    assert "| 20.0 ms, stale leader in 1 of 5 |" in markdown
    assert "Raft sometimes had a stale leader" in markdown
