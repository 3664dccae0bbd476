"""`compare` on simulated runs: equal runs show no difference, and every planted difference is found."""

import csv
import json
import shutil
from pathlib import Path

import pytest

from bench import BadInputError
from bench.report.diff.compare import compare_runs
from bench.report.diff.comparison import Comparison
from bench.report.diff.output import changed_table, format_markdown, plot_ratios_by_cell
from bench.trial.row import SCHEMA
from tests.core.report import test_compare as sample
from tests.core.report.test_compare import LOSSY, Row, add, change, compare, simulate
from tests.core.report.test_compare import first as first
from tests.core.report.test_compare import second as second
from tests.helpers.commands import bench
from tests.helpers.fake_runs import make_trial, write_run


@pytest.fixture(scope="module")
def other_seed(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return simulate(tmp_path_factory.mktemp("compare") / "other", seed=2)


def found(comparison: Comparison) -> list[tuple[str, str, int, str]]:
    """The quantities that changed, each with algorithm, n and verdict."""
    return [(it.what, it.cell[0], it.cell[2], it.verdict) for it in comparison.changes if it.verdict != "same"]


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


def test_doubled_counts_are_seen_though_the_seeds_are_others(first: Path, other_seed: Path, tmp_path: Path) -> None:
    louder = Path(shutil.copytree(other_seed, tmp_path / "louder"))
    for table in ("kinds.csv", "trials.csv"):
        change(louder, table, double)
    comparison = compare_runs(first, louder)
    worse = {(what, name, n) for what, name, n, verdict in found(comparison) if verdict == "worse"}
    assert worse >= {("Election", "bully", 3), ("Election", "bully", 5), ("messages", "randomized", 5)}
    assert comparison.fails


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


@pytest.mark.parametrize(("more", "verdict", "code"), [(1, "worse", 1), (-1, "better", 0)])
def test_one_message_of_one_trial_is_seen(first: Path, second: Path, more: int, verdict: str, code: int) -> None:
    change(second, "kinds.csv", add("count", more, trial="0", kind="Election"))
    assert found(compare_runs(first, second)) == [("Election", "bully", 3, verdict)]
    said = compare(first, second)
    assert said.exit_code == code
    assert "in 1 of 8 trials" in said.stdout
    assert said.stdout.splitlines()[-1].startswith("FAIL: Election messages of Bully" if code else "PASS: ")


def test_json_has_the_verdict_and_every_value(first: Path, second: Path) -> None:
    change(second, "kinds.csv", add("count", 8, trial="0", kind="Election"))
    answer = json.loads(bench("compare", str(first), str(second), "--json", code=1).stdout)
    assert (answer["verdict"], answer["not_compared"]) == ("FAIL", [])
    (worse,) = (value for value in answer["values"] if value["change"] != "same")
    assert (worse["algorithm"], worse["n"], worse["measure"], worse["p"]) == ("bully", 3, "Election", None)
    assert worse["after"] == worse["before"] + 1


def test_what_the_schedule_decides_is_changed_and_no_error(first: Path, second: Path) -> None:
    with (first / "trials.csv").open(newline="") as file:
        trial = next(
            row["trial"] for row in csv.DictReader(file) if row["fault"] == LOSSY and row["verdict"] == "elected"
        )
    change(second, "kinds.csv", lambda row: row["trial"] == trial and row.update(count=str(int(row["count"]) + 1)))
    comparison = compare_runs(first, second)
    assert {verdict for *_, verdict in found(comparison)} == {"changed"}
    assert not comparison.fails


def test_more_messages_of_a_sample_are_worse(first: Path, second: Path) -> None:
    change(second, "trials.csv", add("messages", 100, fault=LOSSY, algorithm="randomized", n="3"))
    comparison = compare_runs(first, second)
    assert found(comparison) == [("messages", "randomized", 3, "worse")]
    assert comparison.fails


def test_times_are_told_and_no_error(first: Path, second: Path) -> None:
    def slow(row: Row) -> None:
        if row["algorithm"] == "randomized" and row["fault"] == "none" and row["elect_s"]:
            row["elect_s"] = str(float(row["elect_s"]) * 3 + float(row["agree_s"]) * 2)

    change(second, "trials.csv", slow)
    comparison = compare_runs(first, second)
    assert found(comparison) == [("latency_s", "randomized", 3, "slower"), ("latency_s", "randomized", 5, "slower")]
    changed = [it for it in comparison.changes if it.verdict == "slower"]
    assert all(it.low < 3 < it.high and it.p < 0.01 for it in changed)
    assert not comparison.fails
    assert {verdict for *_, verdict in found(compare_runs(second, first))} == {"faster"}


def test_a_broken_promise_is_worse(first: Path, second: Path) -> None:
    change(second, "trials.csv", lambda row: row["trial"] == "7" and row.update(verdict="split"))
    comparison = compare_runs(first, second)
    ((what, _, _, verdict),) = found(comparison)
    assert (what, verdict) == ("broken promises", "worse")
    assert comparison.fails
    assert compare(second, first).exit_code == 0


def test_fewer_elections_are_worse(first: Path, second: Path) -> None:
    nobody = {"verdict": "no_leader", "within_model": "False"}
    change(
        second, "trials.csv", lambda row: row["fault"] == LOSSY and row["algorithm"] == "bully" and row.update(nobody)
    )
    comparison = compare_runs(first, second)
    assert {("failed elections", "bully", n, "worse") for n in (3, 5)} <= {*found(comparison)}
    assert comparison.fails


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


def test_heartbeats_alone_are_compared(tmp_path: Path) -> None:
    rows = [make_trial(k, "omega", messages=0, detector_messages=60, wall_s=None) for k in range(20)]
    quiet = write_run(tmp_path / "quiet", rows)
    assert compare(quiet, quiet).exit_code == 0
    for row in rows:
        row.detector_messages *= 2
    assert found(compare_runs(quiet, write_run(tmp_path / "loud", rows))) == [("heartbeats", "omega", 8, "worse")]


def test_two_leaders_outside_the_model_may_be_chance(first: Path, second: Path) -> None:
    change(second, "trials.csv", lambda row: row["fault"] == LOSSY and row.update(within_model="False"))
    change(second, "trials.csv", add("violations", 1, fault=LOSSY, algorithm="bully", n="3", rep="0"))
    assert found(compare_runs(first, second)) == []
    change(second, "trials.csv", add("violations", 1, fault=LOSSY, algorithm="bully", n="3"))
    comparison = compare_runs(first, second)
    assert found(comparison) == [(what, "bully", 3, "worse") for what in ("split brain", "two leaders")]
    assert comparison.fails


def test_markdown_is_a_table_and_the_figure_is_drawn(first: Path, second: Path, tmp_path: Path) -> None:
    change(second, "kinds.csv", add("count", 1, trial="0", kind="Election"))
    said = compare(first, second, "--markdown", "-o", str(tmp_path / "times.svg"))
    lines = said.stdout.splitlines()
    assert lines[0] == "- **Worse:** Election messages of Bully, 3 nodes, first election"
    assert lines[1].endswith("% in 1 of 8 trials")
    assert lines[2].endswith(f"election-bench report {second} --against {first}`")
    assert lines[4] == "### `first` and `second`: worse"
    table = [line for line in lines if line.startswith("|")]
    assert len(table) == 3
    assert {line.count("|") for line in table} == {9}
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


@pytest.mark.parametrize("lost", ["the file", "half of it"])
def test_counts_that_kinds_csv_has_lost_are_not_zero(first, second, lost):
    sample.test_counts_that_kinds_csv_has_lost_are_not_zero(first, second, lost)
