"""Store small runs, and damage their files."""

import re
from collections.abc import Callable
from pathlib import Path

import pytest

from tests.helpers.in_process import invoke

GRID = ("-a", "chang_roberts", "-n", "4", "-f", "none,leader-crash", "-t", "2", "-e", "simulate")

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


@pytest.fixture(scope="module")
def stored(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Two runs, and a report of the first."""
    folder = tmp_path_factory.mktemp("stored")
    for name, seed in (("run", "1"), ("other", "2")):
        assert (
            invoke("run", "--profile", "pipes", *GRID, "-s", seed, "--no-report", "-o", str(folder / name)).exit_code
            == 0
        )
        (folder / name / "report.html").write_text(f"the page of {name}")
        text = (folder / name / "manifest.json").read_text()
        (folder / name / "manifest.json").write_text(text.replace('"finished": true', '"finished": false'))
    return folder
