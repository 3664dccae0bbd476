"""`compare` on stored runs: equal runs show no difference, a planted one is found, and a lost row is none."""

import csv
import json
import re
import shutil
from collections.abc import Callable
from dataclasses import replace
from os.path import relpath
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from bench import api
from bench.cli import cli
from bench.errors import BadInputError
from bench.report.compare.compare import compare_results, compare_runs
from bench.report.compare.comparison import Comparison
from bench.report.compare.output import changed_table, format_markdown
from bench.report.compare.ratio_plot import plot_ratios_by_cell
from bench.report.data.load import load_results
from bench.report.data.results import Results
from bench.trial.row import SCHEMA
from tests.helpers.commands import bench
from tests.helpers.fake_runs import make_trial, read, write_run
from tests.helpers.nightly import parametrize

LOSSY = "leader-crash+loss:0.05"  # whose counts the schedule decides
Row = dict[str, str]


def simulate(folder: Path, seed: int = 1) -> Path:
    grid = {
        "profile": "pipes",
        "algorithms": "bully,randomized",
        "nodes": "3,5",
        "trials": 8,
        "faults": f"none,{LOSSY}",
    }
    api.run(**grid, engine="simulate", seed=seed, out=folder)
    return folder


@pytest.fixture(scope="module")
def first(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return simulate(tmp_path_factory.mktemp("compare") / "first")


@pytest.fixture
def second(first: Path, tmp_path: Path) -> Path:
    """A copy of the first run, which a test may change."""
    return Path(shutil.copytree(first, tmp_path / "second"))


def change(folder: Path, name: str, edit: Callable[[Row], object]) -> None:
    with (folder / name).open(newline="") as file:
        rows = list(csv.DictReader(file))
    for row in rows:
        edit(row)
    with (folder / name).open("w", newline="") as file:
        writer = csv.DictWriter(file, rows[0], lineterminator="\n")
        writer.writeheader()
        writer.writerows(rows)


def add(column: str, more: int, **where: str) -> Callable[[Row], object]:
    """Add to a column in the rows where other columns have these values."""

    def edit(row: Row) -> None:
        if all(row[key] == value for key, value in where.items()):
            row[column] = str(int(row[column]) + more)

    return edit


def compare(first: Path, second: Path, *words: str) -> Result:
    return CliRunner().invoke(cli, ["compare", str(first), str(second), *words])


@parametrize("lost", ["one row"], nightly=["half of it", "the file"])
def test_counts_that_kinds_csv_has_lost_are_not_zero(first: Path, second: Path, lost: str) -> None:
    path = second / "kinds.csv"
    header, *rows = path.read_text().splitlines(keepends=True)
    path.write_text(header + "".join(rows[1:] if lost == "one row" else rows[len(rows) // 2 :]))
    if lost == "the file":
        path.unlink()
    comparison = compare_runs(second, first)
    assert {it.verdict for it in comparison.changes} == {"same"}
    assert any(note.startswith("kinds.csv of second lacks counts of ") for note in comparison.notes)
    change(second, "trials.csv", add("messages", 1, trial="0"))
    assert compare(first, second).exit_code == 1


def test_a_finished_run_that_has_lost_trials_is_refused_as_by_report(first: Path, second: Path) -> None:
    lines = (second / "trials.csv").read_text().splitlines(keepends=True)
    (second / "trials.csv").write_text("".join(lines[:12]))
    refusal = str(CliRunner().invoke(cli, ["report", str(second)]).exception)
    assert "has only 11 of 64 trials" in refusal
    assert [str(compare(*pair).exception) for pair in ((first, second), (second, first))] == [refusal] * 2


@pytest.fixture(scope="module")
def other_seed(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return simulate(tmp_path_factory.mktemp("compare") / "other", seed=2)


def found(comparison: Comparison) -> list[tuple[str, str, int, str]]:
    """The quantities that changed, each with algorithm, n and verdict."""
    return [(it.what, it.cell[0], it.cell[2], it.verdict) for it in comparison.changes if it.verdict != "same"]


@pytest.mark.nightly
def test_a_run_equals_itself(first: Path) -> None:
    said = compare(first, first)
    assert said.exit_code == 0
    assert said.stdout.splitlines()[-1].startswith("PASS: ")
    changes = compare_runs(first, first).changes
    assert {it.verdict for it in changes} == {"same"}
    whats = {it.what for it in changes}
    assert whats >= {"Election", "Ok", "Coordinator", "messages", "latency_s", "leaderless_s", "broken promises"}


def test_runs_of_other_seeds_do_not_differ(first: Path, other_seed: Path) -> None:
    comparison = compare_runs(first, other_seed)
    assert found(comparison) == []
    exact = {it.cell[:4] for it in comparison.changes if it.pairs[1]}
    assert exact == {("bully", "", n, "none") for n in (3, 5)}, "only these counts are the same for all ids and draws"


def double(row: Row) -> None:
    """Double the messages of a row of either table."""
    row.update({name: str(2 * int(row[name])) for name in ("count", "messages") if row.get(name)})


@pytest.mark.nightly
def test_doubled_counts_are_seen_though_the_seeds_are_others(first: Path, other_seed: Path, tmp_path: Path) -> None:
    louder = Path(shutil.copytree(other_seed, tmp_path / "louder"))
    for table in ("kinds.csv", "trials.csv"):
        change(louder, table, double)
    comparison = compare_runs(first, louder)
    worse = {(what, name, n) for what, name, n, verdict in found(comparison) if verdict == "worse"}
    assert worse >= {("Election", "bully", 3), ("Election", "bully", 5), ("messages", "randomized", 5)}
    assert comparison.fails


@pytest.mark.nightly
def test_a_run_that_was_interrupted_does_not_pass(first: Path, second: Path) -> None:
    lines = (second / "trials.csv").read_text().splitlines(keepends=True)
    (second / "trials.csv").write_text("".join(lines[:12]))
    manifest = (second / "manifest.json").read_text()
    (second / "manifest.json").write_text(manifest.replace('"finished": true', '"finished": false'))
    for pair in ((first, second), (second, first)):
        said = compare(*pair)
        assert said.exit_code == 1
        assert (
            f"NOT COMPARED: second was interrupted after 11 trials; election-bench run --resume --out {second}"
            in said.stdout
        )


@parametrize(("more", "verdict", "code"), [(1, "worse", 1)], nightly=[(-1, "better", 0)])
def test_one_message_of_one_trial_is_seen(first: Path, second: Path, more: int, verdict: str, code: int) -> None:
    change(second, "kinds.csv", add("count", more, trial="0", kind="Election"))
    assert found(compare_runs(first, second)) == [("Election", "bully", 3, verdict)]
    said = compare(first, second)
    assert said.exit_code == code
    assert ("1 up and 0 down of 8" if code else "0 up and 1 down of 8") in said.stdout
    assert said.stdout.splitlines()[-1].startswith("FAIL: Election messages of Bully" if code else "PASS: ")


def test_json_has_the_verdict_and_every_value(first: Path, second: Path) -> None:
    change(second, "kinds.csv", add("count", 8, trial="0", kind="Election"))
    answer = json.loads(bench("compare", str(first), str(second), "--json", code=1).stdout)
    assert (answer["verdict"], answer["not_compared"]) == ("FAIL", [])
    (worse,) = (value for value in answer["values"] if value["change"] != "same")
    assert (worse["algorithm"], worse["n"], worse["measure"], worse["p"]) == ("bully", 3, "Election", None)
    assert worse["after"] == worse["before"] + 1


@pytest.mark.nightly
def test_what_the_schedule_decides_is_changed_and_no_error(first: Path, second: Path) -> None:
    with (first / "trials.csv").open(newline="") as file:
        trial = next(
            row["trial"] for row in csv.DictReader(file) if row["fault"] == LOSSY and row["verdict"] == "elected"
        )
    change(second, "kinds.csv", lambda row: row["trial"] == trial and row.update(count=str(int(row["count"]) + 1)))
    comparison = compare_runs(first, second)
    assert {verdict for *_, verdict in found(comparison)} == {"changed"}
    assert not comparison.fails


@pytest.mark.nightly
def test_more_messages_of_a_sample_are_worse(first: Path, second: Path) -> None:
    change(second, "trials.csv", add("messages", 100, fault=LOSSY, algorithm="randomized", n="3"))
    comparison = compare_runs(first, second)
    assert found(comparison) == [("messages", "randomized", 3, "worse")]
    assert comparison.fails


@pytest.mark.nightly
def test_times_are_told_and_no_error(first: Path, second: Path) -> None:
    def slow(row: Row) -> None:
        if row["algorithm"] == "randomized" and row["fault"] == "none" and row["elect_s"]:
            row["elect_s"] = str(float(row["elect_s"]) * 3 + float(row["agree_s"]) * 2)

    change(second, "trials.csv", slow)
    comparison = compare_runs(first, second)
    assert found(comparison) == [("latency_s", "randomized", 3, "slower"), ("latency_s", "randomized", 5, "slower")]
    changed = [it for it in comparison.changes if it.verdict == "slower"]
    assert all((it.low, it.high) == pytest.approx((3, 3)) and it.p < 0.01 for it in changed)
    assert not comparison.fails
    assert {verdict for *_, verdict in found(compare_runs(second, first))} == {"faster"}


@pytest.mark.nightly
def test_only_like_elections_are_compared(tmp_path: Path) -> None:
    folders = {}
    for name, settings in (("best", {"ids": "best"}), ("worst", {"ids": "worst"}), ("dead", {"ids": "worst"})):
        rows = [make_trial(number, dead="0" if name == "dead" else "") for number in range(5)]
        grid = {"algorithms": ["bully"], "nodes": [8], "faults": ["none"], "trials": 5}
        folders[name] = write_run(tmp_path / name, rows, settings=grid | settings)
    assert compare(folders["best"], folders["best"]).exit_code == 0
    with pytest.raises(BadInputError, match=r"--ids differs \(best in best, worst in worst\)"):
        compare_runs(folders["best"], folders["worst"])
    with pytest.raises(BadInputError, match="--dead differs"):
        compare_runs(folders["worst"], folders["dead"])


def test_two_checkouts_match(tmp_path: Path) -> None:
    folders = []
    for name, more in (("base", 0), ("pr", 9)):
        rows = [make_trial(k, f"{name}/elect.py:Elect", messages=64 + more) for k in range(20)]
        rows += [make_trial(k) for k in range(20, 40)]
        folders.append(write_run(tmp_path / name, rows))
    assert ("messages", "base/elect.py:Elect", 8, "worse") in found(compare_runs(*folders))


@pytest.mark.nightly
def test_heartbeats_alone_are_compared(tmp_path: Path) -> None:
    rows = [make_trial(k, "omega", messages=0, detector_messages=60, wall_s=None) for k in range(20)]
    quiet = write_run(tmp_path / "quiet", rows)
    assert compare(quiet, quiet).exit_code == 0
    for row in rows:
        row.detector_messages *= 2
    assert found(compare_runs(quiet, write_run(tmp_path / "loud", rows))) == [("heartbeats", "omega", 8, "worse")]


@pytest.mark.nightly
def test_two_leaders_outside_the_model_may_be_chance(first: Path, second: Path) -> None:
    change(second, "trials.csv", lambda row: row["fault"] == LOSSY and row.update(within_model="False"))
    change(second, "trials.csv", add("violations", 1, fault=LOSSY, algorithm="bully", n="3", rep="0"))
    assert found(compare_runs(first, second)) == []
    change(second, "trials.csv", add("violations", 1, fault=LOSSY, algorithm="bully", n="3"))
    comparison = compare_runs(first, second)
    assert found(comparison) == [(what, "bully", 3, "worse") for what in ("split brain", "two leaders")]
    assert comparison.fails


@pytest.mark.nightly
def test_markdown_is_a_table_and_the_figure_is_drawn(first: Path, second: Path, tmp_path: Path) -> None:
    change(second, "kinds.csv", add("count", 1, trial="0", kind="Election"))
    said = compare(first, second, "--markdown", "-o", str(tmp_path / "times.svg"))
    lines = said.stdout.splitlines()
    assert lines[0] == "- **Worse:** Election messages of Bully, 3 nodes, first election"
    assert lines[1].endswith("% in 1 of 8 trials")
    assert lines[2].endswith(f"election-bench report {relpath(second)} --against {relpath(first)}`")
    assert lines[4] == "### `first` and `second`: worse"
    table = [line for line in lines if line.startswith("|")]
    assert len(table) == 3
    assert {line.count("|") for line in table} == {10}
    assert "| Bully | 3 | first election | Election |" in table[2]
    assert table[2].endswith("| WORSE |")
    assert lines[-1].startswith("FAIL: ")
    assert (tmp_path / "times.svg").read_bytes().startswith(b"<?xml")
    assert len(plot_ratios_by_cell(compare_runs(first, second)).axes) == 2


def test_what_a_user_wrote_stays_text(tmp_path: Path) -> None:
    folders = []
    for name, more in (("a `b`", 0), ("[red]", 5)):
        rows = [
            make_trial(k, algorithm="my_x.py:_A*", parameters="by=[bold]|<b>", fault="loss:0.1", messages=k + 9 * more)
            for k in range(20)
        ]
        folders.append(write_run(tmp_path / name, rows))
    comparison = compare_runs(*folders)
    table = changed_table(comparison)
    assert str(table.title) == "a `b` and [red]"
    assert [str(cell) for cell in table.columns[0].cells] == ["_A* [by=[bold]|<b>]"]
    written = format_markdown(comparison)
    assert "\n### `` a `b` `` and `[red]`: worse\n" in written
    assert "| \\_A\\* [by=[bold]\\|\\<b>] |" in written


def test_bad_input_is_said_in_one_line(first: Path, second: Path, tmp_path: Path) -> None:
    for folder, said in ((tmp_path / "nowhere", "is not a run"), (second, "has schema 99; this version reads")):
        if folder == second:
            manifest = (second / "manifest.json").read_text()
            (second / "manifest.json").write_text(manifest.replace(f'"schema": {SCHEMA}', '"schema": 99'))
        for pair in ((first, folder), (folder, first)):
            error = compare(*pair).exception
            assert isinstance(error, BadInputError)
            assert said in str(error)
            assert "\n" not in str(error)
    error = compare(first, first, "-o", "x.jpg").exception
    assert isinstance(error, BadInputError)
    assert "x.jpg" in str(error)
    bench("compare", str(first), str(tmp_path / "nowhere"), code=2)


@pytest.mark.nightly
def test_runs_of_which_no_count_can_be_compared_do_not_pass(tmp_path: Path) -> None:
    few = ("-a", "randomized", "-n", "4", "-t", "3", "-e", "simulate", "-f", "none", "--no-report")
    for seed in "12":
        bench("run", "--profile", "pipes", *few, "-s", seed, "-o", str(tmp_path / seed))
    said = compare(tmp_path / "1", tmp_path / "2")
    assert said.exit_code == 1
    assert said.stdout.splitlines()[-1].startswith("INCONCLUSIVE: no message count")
    assert compare(tmp_path / "1", tmp_path / "1").exit_code == 0

    advised = said.stdout.split()[-2:]
    assert advised[0] == "--trials"
    for seed in "12":
        bench(
            "run", "--profile", "pipes", *few[:4], *few[6:], *advised, "-s", seed, "-o", str(tmp_path / f"more{seed}")
        )
    assert compare(tmp_path / "more1", tmp_path / "more2").exit_code == 0


@pytest.mark.nightly
def test_two_runs_of_the_quick_profile_pass(tmp_path: Path) -> None:
    for name, seed in (("first", "1"), ("same", "1"), ("other", "2")):
        bench("run", "--profile", "quick", "-e", "simulate", "-s", seed, "--no-report", "-o", str(tmp_path / name))
    for name in ("same", "other"):
        assert compare(tmp_path / "first", tmp_path / name).stdout.splitlines()[-1].startswith("PASS"), name


def part(run: Results, start: int, size: int) -> Results:
    """Some repetitions of a run, as a run of its own."""
    trials = run.trials[run.trials["rep"].between(start, start + size - 1)]
    return replace(run, trials=trials, kinds=run.kinds[run.kinds["trial"].isin(trials["trial"])])


@pytest.mark.nightly
def test_equal_runs_hardly_ever_differ(tmp_path: Path) -> None:
    pairs = 60
    grid = ("-a", "raft,bully,randomized", "-n", "3,5", "-f", f"none,{LOSSY}", "-t", str(20 * pairs), "-e", "simulate")
    bench("run", "--profile", "pipes", *grid, "--no-report", "-o", str(tmp_path / "run"))
    run = load_results(tmp_path / "run")
    compared = [compare_results(part(run, start, 10), part(run, start + 10, 10)) for start in range(0, 20 * pairs, 20)]
    assert all(any(it.what == "messages" and it.cell[0] == "raft" for it in one.changes) for one in compared)
    assert sum(any(it.verdict != "same" for it in one.changes) for one in compared) <= pairs // 20


@pytest.mark.nightly
def test_equal_runs_of_raft_on_real_processes_have_equal_counts(tmp_path: Path) -> None:
    for name in ("one", "two"):
        grid = ("-a", "raft", "-n", "3", "-f", "none", "-t", "12", "--delta", "5ms", "--no-report")
        bench("run", "--profile", "pipes", *grid, "-o", str(tmp_path / name))
    changes = compare_runs(tmp_path / "one", tmp_path / "two").changes
    assert [(it.what, it.verdict) for it in changes if it.pairs[1] or it.what == "messages"] == [("messages", "same")]


@pytest.mark.nightly
def test_users_algorithms_have_their_labels_and_different_colours(tmp_path: Path) -> None:
    def mine(run: str) -> Path:
        names = [f"{run}/own.py:Mine{number}" for number in range(3)]
        rows = [make_trial(k, names[k % 3]) for k in range(30)]
        return write_run(tmp_path / run, rows, labels={names[0]: f"Quorum Call, {run}"})

    (axis,) = plot_ratios_by_cell(compare_runs(mine("old"), mine("new"))).axes
    labels = [label.get_text().removesuffix(", n = 8") for label in axis.get_yticklabels()]
    assert labels == ["Quorum Call, new", "Mine1", "Mine2"]
    assert len({line.get_color() for line in axis.lines if line.get_marker() == "o"}) == 3


@pytest.mark.nightly
def test_markdown_begins_with_a_trial_that_broke_a_promise(first: Path, second: Path) -> None:
    change(second, "kinds.csv", add("count", 9, trial="0", kind="Election"))
    change(second, "trials.csv", add("violations", 1, trial="9"))
    what, how_much, command = compare(first, second, "--markdown").stdout.splitlines()[:3]
    assert what.startswith("- **Worse:** property violations of ")
    assert how_much == "- By how much: in 1 of 8 trials, before in 0 of 8"
    assert re.fullmatch(r"- See it: `election-bench replay [^/].*/second 9`", command)
    assert compare(first, first, "--markdown").stdout.startswith("- **Nothing worse**\n")


@pytest.mark.nightly
def test_runs_without_times_are_drawn_all_the_same(tmp_path: Path) -> None:
    """A first election is over before any clock moves."""
    rows = [make_trial(number, elect_s=0.0, agree_s=0.0, leaderless_s=0.0) for number in range(3)]
    found = compare_results(read(tmp_path / "a", rows), read(tmp_path / "b", rows))
    assert "no times that could be compared" in str(plot_ratios_by_cell(found).get_suptitle())
