"""What was written is kept: a table or a page is not replaced by one that holds less."""

import re
import shutil
from collections.abc import Callable, Iterator
from itertools import product
from pathlib import Path

import pytest

from bench.errors import BadInputError
from tests.helpers.damaged_runs import WRITING, add_column, replace_cells
from tests.helpers.damaged_runs import stored as stored
from tests.helpers.in_process import invoke
from tests.helpers.nightly import parametrize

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
    "a later schema": ("manifest.json", lambda data: re.sub(rb'"schema": \d+', b'"schema": 99', data), "has schema 99"),
    "events": ("events/0.jsonl.gz", lambda data: data[:50], ""),
}
DAMAGE["another encoding"] = (
    "trials.csv",
    lambda data: DAMAGE["a word"][1](data).replace(b"often", b"\xfcber"),
    "line 2: within_model is 'über'",
)
PAIRS = list(product(DAMAGE, WRITING))
SAMPLE = PAIRS[::5]


def list_lines(folder: Path) -> Iterator[tuple[str, bytes]]:
    """Every line of every table, and all other files that a run needs, by the file without the number of a copy."""
    for path in sorted(folder.rglob("*")):
        name = re.sub(r"\.\d+$", "", str(path.relative_to(folder)))
        if path.is_dir() or name.startswith(("figures", "report.html")):
            continue
        if name.endswith(".csv"):
            yield from ((name, line) for line in path.read_bytes().splitlines())
        elif name != "manifest.json":
            yield name, path.read_bytes()


@pytest.mark.usefixtures("few_figures")
@parametrize(("damage", "command"), SAMPLE, nightly=PAIRS)
def test_no_command_loses_what_it_cannot_read(damage: str, command: str, stored: Path, tmp_path: Path) -> None:
    shutil.copytree(stored, tmp_path, dirs_exist_ok=True)
    run = tmp_path / "run"
    name, change, says = DAMAGE[damage]
    (run / name).write_bytes(change((run / name).read_bytes()))
    before = {path: path.read_bytes() for path in run.rglob("*") if path.is_file()}
    lines = set(list_lines(run))

    places = {"RUN": str(run), "OTHER": str(tmp_path / "other"), "NEW": str(tmp_path / "new")}
    words = [re.sub("RUN|OTHER|NEW", lambda found: places[found[0]], word) for word in WRITING[command]]
    done = invoke(*words)

    assert lines <= set(list_lines(run)), "something that was written is gone"
    if done.exit_code not in (0, 1) or isinstance(done.exception, BadInputError):
        assert isinstance(done.exception, BadInputError), done.exception
        assert says in str(done.exception)
        assert "\n" not in str(done.exception)
        assert before == {path: path.read_bytes() for path in run.rglob("*") if path.is_file()}
        assert not (tmp_path / "new").exists()
    elif command in ("run", "report", "report, several"):
        assert not says, "it should have been refused"
