"""What was written is kept: a table or a page is not replaced by one that holds less."""

import re
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest

from bench import BadInputError
from bench.runs.storage.reader import read_rows
from bench.trial.row import SCHEMA
from tests.helpers.in_process import invoke, succeed

GRID = ("-a", "chang_roberts", "-n", "4", "-f", "none,leader-crash", "-t", "2", "-e", "simulate")


def replace_cells(column: str, value: str, most: int = 1) -> Callable[[bytes], bytes]:
    """A function that writes the same into a column of the first rows."""

    def change(data: bytes) -> bytes:
        head, *rows = data.decode().splitlines()
        place = head.split(",").index(column)
        lines = [head]
        for row in rows[:most]:
            cells = re.findall(r'(?:^|,)("[^"]*"|[^,]*)', row)
            cells[place] = value
            lines.append(",".join(cells))
        return "\n".join([*lines, *rows[most:], ""]).encode()

    return change


def add_column(data: bytes) -> bytes:
    head, *rows = data.decode().splitlines()
    return "\n".join([f"{head},remark", *(f"{row},mine {at}" for at, row in enumerate(rows)), ""]).encode()


# What is wrong with which file, and what the commands that follow from the rows say of it
DAMAGE: dict[str, tuple[str, Callable[[bytes], bytes], str]] = {
    "a date in a spare column": ("trials.csv", replace_cells("load", "1. Feb"), ""),
    "a date in every row": ("trials.csv", replace_cells("n", "1. Feb", 4), "line 2: n is '1. Feb', not a whole number"),
    "a date": ("trials.csv", replace_cells("elect_s", "1. Feb"), "line 2: elect_s is '1. Feb', not a number"),
    "a word": ("trials.csv", replace_cells("within_model", "often"), "within_model is 'often', not True or False"),
    "a huge number": ("trials.csv", replace_cells("messages", "1E+999"), "messages is '1E+999', not a whole number"),
    "an empty cell": ("trials.csv", replace_cells("seed", ""), "line 2: seed is empty, not a whole number"),
    "a fault of a later version": ("trials.csv", replace_cells("fault", "quake"), "line 2: fault is 'quake', not a"),
    "a cell too many": ("trials.csv", lambda data: data[:-1] + b",7\n", "line 5: it is damaged: it has"),
    "an open quote": ("trials.csv", lambda data: data[:-1] + b',"\n', "line 5: it is damaged: "),
    "another encoding": ("trials.csv", replace_cells("error", "?"), ""),
    "no first line": ("trials.csv", lambda data: data.partition(b"\n")[2], "its first line is damaged: "),
    "a renamed column": ("trials.csv", lambda data: data.replace(b"messages", b"message", 1), "write 'messages' if"),
    "a column of the user's": ("trials.csv", add_column, ""),
    "half a line": ("trials.csv", lambda data: data[:-30], ""),
    "a count that is a word": ("kinds.csv", replace_cells("count", "many"), "line 2: count is 'many', not a whole"),
    "no manifest": ("manifest.json", lambda data: data[:90], "cannot read "),
    "a later schema": ("manifest.json", lambda data: re.sub(rb'"schema": \d', b'"schema": 99', data), "has schema 99"),
    "events": ("events/0.jsonl.gz", lambda data: data[:50], ""),
}
DAMAGE["another encoding"] = (
    "trials.csv",
    lambda data: DAMAGE["a word"][1](data).replace(b"often", b"\xfcber"),
    "line 2: it is not in UTF-8",
)


@pytest.fixture(scope="module")
def stored(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Two runs, and a report of the first."""
    folder = tmp_path_factory.mktemp("stored")
    for name, seed in (("run", "1"), ("other", "2")):
        assert invoke("run", *GRID, "-s", seed, "--no-report", "-o", str(folder / name)).exit_code == 0
        (folder / name / "report.html").write_text(f"the page of {name}")
        text = (folder / name / "manifest.json").read_text()
        (folder / name / "manifest.json").write_text(text.replace('"finished": true', '"finished": false'))
    return folder


def test_a_run_with_a_changed_spare_column_is_whole_but_not_written_again(stored: Path, tmp_path: Path) -> None:
    run = shutil.copytree(stored / "run", tmp_path / "run")
    rows = read_rows(run)
    (run / "trials.csv").write_bytes(replace_cells("load", "1. Feb", 4)((run / "trials.csv").read_bytes()))
    assert read_rows(run) == rows
    refused = invoke("run", "--resume", "--no-report", "-o", str(run)).exception
    reason = "line 2: load is '1. Feb', not a number (and 3 more lines); nothing was written"
    assert str(refused).startswith(f"cannot read '{run / 'trials.csv'}': {reason}")


@pytest.mark.parametrize("left", [None, b"", b"schema,run\n"])
def test_a_finished_run_without_its_table_keeps_its_page(stored: Path, tmp_path: Path, left: bytes | None) -> None:
    run = shutil.copytree(stored / "run", tmp_path / "run")
    manifest = (run / "manifest.json").read_text().replace('"finished": false', '"finished": true')
    (run / "manifest.json").write_text(manifest)
    (run / "trials.csv").unlink()
    if left is not None:
        (run / "trials.csv").write_bytes(left)
    assert isinstance(invoke("report", str(run)).exception, BadInputError)
    assert (run / "report.html").read_text() == "the page of run"


def test_a_copy_keeps_what_a_table_is_written_without(
    stored: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("fcntl.flock", lambda *given: None)  # a command holds its run until its process ends
    run = shutil.copytree(stored / "run", tmp_path / "run")
    former = add_column((run / "trials.csv").read_bytes())
    (run / "trials.csv").write_bytes(former)
    for _ in range(2):
        succeed("run", "--resume", "--no-report", "-o", str(run))
    copies = sorted(run.glob("*.csv.*"))
    assert [copy.name for copy in copies] == ["trials.csv.1"], "and no copy if nothing is lost"
    assert copies[0].read_bytes() == former
    assert f'"schema": {SCHEMA}' in (run / "manifest.json").read_text()
