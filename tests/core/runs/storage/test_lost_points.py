"""Numbers survive a spreadsheet whose thousands separator is the point, or their file is refused."""

import json
import re
import shutil

import pytest

from bench import api
from bench._support.escaping import pad_decimals
from bench.errors import BadInputError
from bench.report.export import export
from bench.report.table.query import Question
from bench.runs.storage.reader import check_readable, read_rows
from bench.runs.storage.writer import Run
from tests import ROOT


@pytest.fixture(scope="module")
def stored(tmp_path_factory):
    grid = {"algorithms": "chang_roberts", "nodes": 8, "faults": "leader-crash", "trials": 2}
    out = tmp_path_factory.mktemp("runs") / "run"
    return api.run(profile="pipes", **grid, engine="simulate", latency="5ms,5.001ms", delta="25ms", out=out).folder


@pytest.fixture
def run(stored, tmp_path):
    return shutil.copytree(stored, tmp_path / "run")


def edit(path, pattern, new):
    """Replace the cells that match a pattern, and return their number."""
    text, count = re.subn(rf"(?<=,)(?:{pattern})(?=[,\n])", new, path.read_text())
    path.write_text(text)
    return count


def save_in_german(path):
    return edit(path, r"\d{1,3}(\.\d{3})+", lambda cell: str(int(cell[0].replace(".", ""))))


def make_older(run, delta):
    """Rewrite a run as versions wrote it that neither padded numbers nor stored maxima."""
    edit(run / "trials.csv", r"(\d+\.\d{3})0", r"\1")
    manifest = json.loads((run / "manifest.json").read_text().replace('"25ms"', f'"{delta}"'))
    del manifest["maxima"]
    (run / "manifest.json").write_text(json.dumps(manifest))


def test_only_numbers_with_three_decimals_get_a_zero():
    assert [*map(pad_decimals, ("0.035", "-12.345"))] == ["0.0350", "-12.3450"]
    assert all(pad_decimals(it) == it for it in ("0.04", "1234.567", "1.234e-05"))


def test_a_run_and_its_export_have_no_number_that_loses_its_point(run, tmp_path):
    assert save_in_german(run / "trials.csv") == 0
    assert read_rows(run)[0].delta_s == 0.025
    export([run], Question("failover", "latency", "median", {}), [tmp_path / "table.csv"], None)
    assert ",5.0010," in (tmp_path / "table.csv").read_text()
    assert save_in_german(tmp_path / "table.csv") == 0


@pytest.mark.parametrize("read", [read_rows, check_readable, api.read, Run.resume])
@pytest.mark.parametrize(
    ("delta", "says"), [("25ms", "manifest.json says at most 0.025"), ("auto", "the other times in its line")]
)
def test_an_older_table_that_lost_its_points_is_refused(run, read, delta, says):
    make_older(run, delta)
    assert len(read_rows(run)) == 4
    edit(run / "trials.csv", r"0\.025", "25")
    with pytest.raises(BadInputError, match=rf"trials.csv': line 2: delta_s is 25, but {says}"):
        read(run)


def test_a_number_far_above_all_that_the_run_stored_is_refused(run):
    assert edit(run / "trials.csv", r"0\.0050", "5.0")
    with pytest.raises(BadInputError, match=r"_s is 5, but manifest.json says at most 0\.0\d+; a spreadsheet"):
        api.read(run)


@pytest.mark.parametrize("name", ["tests/stored_runs/schema-1", "tests/stored_runs/schema-6"])
def test_whole_numbers_as_an_english_spreadsheet_saves_them_are_read(tmp_path, name):
    run = shutil.copytree(ROOT / name, tmp_path / "run")
    assert edit(run / "trials.csv", r"(\d+)\.0", r"\1")
    assert read_rows(run) == read_rows(ROOT / name)
