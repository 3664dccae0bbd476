"""The table "All cells" counts failed trials as the rest of the page does."""

from pathlib import Path

from bench.report.page.all_cells import tabulate_everything
from bench.report.table.outcomes import list_endings
from bench.report.table.warnings import describe_failures, explain_no_leader
from tests.helpers.fake_runs import read_lines
from tests.helpers.written_runs import FAILED, run_of, trials


def test_nodes_that_disagree_without_a_quorum_count_as_no_leader_everywhere(tmp_path: Path) -> None:
    run = run_of(tmp_path / "r", trials(verdict="split", within_model=False, serves_at_end=[True, False]))
    (line,) = read_lines(tabulate_everything(run))
    assert line["Outcome"] == "no leader in 1 of 2, disagreement in 1 of 2"
    assert line["What went wrong"] == "no leader in 1 of 2 (trial 1); disagreement in 1 of 2 (trial 0)"
    assert explain_no_leader(run).endswith(": no leader in 1, disagreement in 1")


def test_a_row_and_the_line_above_it_tell_a_guard_from_the_horizon(tmp_path: Path) -> None:
    run = run_of(tmp_path / "r", trials(**FAILED, guard=["", "", "1,000 messages"]))
    (line,) = read_lines(tabulate_everything(run))
    assert (
        "; 2 reached the horizon (trials 0, 1); 1 ran into the limit on messages and timers" in line["What went wrong"]
    )
    assert (describe_failures(run) or "").endswith("the horizon stopped 2")


def test_split_brain_without_an_overlap_does_not_cancel_a_stale_leader(tmp_path: Path) -> None:
    run = run_of(tmp_path / "r", trials("raft", violations=[1, 0], overlap_s=[0.0, 0.5]))
    (ending,) = list_endings(run).values()
    assert ending.text == "stale leader in 1 of 2, split brain in 1 of 2"
