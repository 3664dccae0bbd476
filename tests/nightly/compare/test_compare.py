"""`compare` finds no difference between equal runs of many trials, and draws and names what it finds."""

from dataclasses import replace
from pathlib import Path

from bench.report.data.load import load_results
from bench.report.data.results import Results
from bench.report.diff.compare import compare_results, compare_runs
from bench.report.diff.output import plot_ratios_by_cell
from tests.core.report.test_compare import LOSSY, add, change, compare
from tests.core.report.test_compare import first as first
from tests.core.report.test_compare import second as second
from tests.helpers.commands import bench
from tests.helpers.fake_runs import make_trial, read, write_run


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


def test_users_algorithms_have_their_labels_and_different_colours(tmp_path: Path) -> None:
    def mine(run: str) -> Path:
        names = [f"{run}/own.py:Mine{number}" for number in range(3)]
        rows = [make_trial(k, names[k % 3]) for k in range(30)]
        return write_run(tmp_path / run, rows, labels={names[0]: f"Quorum Call, {run}"})

    (axis,) = plot_ratios_by_cell(compare_runs(mine("old"), mine("new"))).axes
    labels = [label.get_text().removesuffix(", n = 8") for label in axis.get_yticklabels()]
    assert labels == ["Quorum Call, new", "Mine1", "Mine2"]
    assert len({line.get_color() for line in axis.lines if line.get_marker() == "o"}) == 3


def test_markdown_begins_with_a_trial_that_broke_a_promise(first: Path, second: Path) -> None:
    change(second, "kinds.csv", add("count", 9, trial="0", kind="Election"))
    change(second, "trials.csv", add("violations", 1, trial="9"))
    what, how_much, command = compare(first, second, "--markdown").stdout.splitlines()[:3]
    assert what.startswith("- **Worse:** property violations of ")
    assert how_much == "- By how much: in 1 of 8 trials, before in 0 of 8"
    assert command.endswith(f"election-bench replay {second} 9`")
    assert compare(first, first, "--markdown").stdout.startswith("- **Nothing worse**\n")


def test_runs_without_times_are_drawn_all_the_same(tmp_path: Path) -> None:
    """A first election is over before any clock moves."""
    rows = [make_trial(number, elect_s=0.0, agree_s=0.0, leaderless_s=0.0) for number in range(3)]
    found = compare_results(read(tmp_path / "a", rows), read(tmp_path / "b", rows))
    assert "no times that could be compared" in str(plot_ratios_by_cell(found).get_suptitle())
