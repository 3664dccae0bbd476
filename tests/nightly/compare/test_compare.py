"""`compare` finds no difference between equal runs, also of many trials and on real processes."""

from dataclasses import replace
from pathlib import Path

from bench.report.data.load import load_results
from bench.report.data.results import Results
from bench.report.diff.compare import compare_results, compare_runs
from tests.core.report.test_compare import LOSSY, compare
from tests.core.report.test_compare import first as first
from tests.core.report.test_compare import second as second
from tests.helpers.commands import bench


def test_runs_of_which_no_count_can_be_compared_do_not_pass(tmp_path: Path) -> None:
    few = ("-a", "randomized", "-n", "4", "-t", "3", "-e", "simulate", "-f", "none", "--no-report")
    for seed in "12":
        bench("run", *few, "-s", seed, "-o", str(tmp_path / seed))
    said = compare(tmp_path / "1", tmp_path / "2")
    assert said.exit_code == 1
    assert said.stdout.splitlines()[-1].startswith("INCONCLUSIVE: no message count")
    assert compare(tmp_path / "1", tmp_path / "1").exit_code == 0

    advised = said.stdout.split()[-2:]
    assert advised[0] == "--trials"
    for seed in "12":
        bench("run", *few[:4], *few[6:], *advised, "-s", seed, "-o", str(tmp_path / f"more{seed}"))
    assert compare(tmp_path / "more1", tmp_path / "more2").exit_code == 0


def test_two_runs_of_the_quick_profile_pass(tmp_path: Path) -> None:
    for name, seed in (("first", "1"), ("same", "1"), ("other", "2")):
        bench("run", "--profile", "quick", "-e", "simulate", "-s", seed, "--no-report", "-o", str(tmp_path / name))
    for name in ("same", "other"):
        assert compare(tmp_path / "first", tmp_path / name).stdout.splitlines()[-1].startswith("PASS"), name


def part(run: Results, start: int, size: int) -> Results:
    """Some repetitions of a run, as a run of its own."""
    trials = run.trials[run.trials["rep"].between(start, start + size - 1)]
    return replace(run, trials=trials, kinds=run.kinds[run.kinds["trial"].isin(trials["trial"])])


def test_equal_runs_hardly_ever_differ(tmp_path: Path) -> None:
    pairs = 60
    grid = ("-a", "raft,bully,randomized", "-n", "3,5", "-f", f"none,{LOSSY}", "-t", str(20 * pairs), "-e", "simulate")
    bench("run", *grid, "--no-report", "-o", str(tmp_path / "run"))
    run = load_results(tmp_path / "run")
    compared = [compare_results(part(run, start, 10), part(run, start + 10, 10)) for start in range(0, 20 * pairs, 20)]
    assert all(any(it.what == "messages" and it.cell[0] == "raft" for it in one.changes) for one in compared)
    assert sum(any(it.verdict != "same" for it in one.changes) for one in compared) <= pairs // 20


def test_equal_runs_of_raft_on_real_processes_have_equal_counts(tmp_path: Path) -> None:
    for name in ("one", "two"):
        grid = ("-a", "raft", "-n", "3", "-f", "none", "-t", "12", "--delta", "5ms", "--no-report")
        bench("run", *grid, "-o", str(tmp_path / name))
    changes = compare_runs(tmp_path / "one", tmp_path / "two").changes
    assert [(it.what, it.verdict) for it in changes if it.pairs[1] or it.what == "messages"] == [("messages", "same")]
