"""Whatever is wrong with a run, no command that writes loses any of it: each damage and each command at least once."""

import re
import shutil
from collections.abc import Iterator
from itertools import product
from pathlib import Path

import pytest

from bench import BadInputError
from bench.cli import cli
from tests.core.runs.storage.test_no_data_loss import DAMAGE
from tests.core.runs.storage.test_no_data_loss import stored as stored
from tests.helpers.in_process import invoke

# Every command that can write, with a run of others and a new folder
WRITING = {
    "run": ("run", "--resume", "--no-report", "-o", "RUN"),
    "report": ("report", "RUN"),
    "report, several": ("report", "RUN", "OTHER", "-o", "NEW"),
    "report, against": ("report", "OTHER", "--against", "RUN"),
    "trace": ("trace", "RUN", "0", "-o", "NEW.txt"),
    "compare": ("compare", "RUN", "OTHER", "-o", "NEW.svg"),
    "replay": ("replay", "RUN", "0"),
}
PAIRS = list(product(DAMAGE, WRITING))
SAMPLE = PAIRS[::5]
# They write to no stored run
OTHERS = {"list", "live", "calibrate", "regress", "verify", "try", "play", "tune"}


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


def test_every_command_is_tried_here() -> None:
    assert {name.partition(",")[0] for name in WRITING} | OTHERS == {*cli.commands}


@pytest.mark.usefixtures("few_figures")
@pytest.mark.parametrize(("damage", "command"), SAMPLE)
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
