"""The tables of a run as editors and spreadsheets save them: the same rows, or a line that names what is wrong."""

import csv
import io
import re
import shutil

import pytest

from bench import api
from bench.runs.storage.csv_values import InvalidCellError, parse_cell
from bench.runs.storage.reader import KINDS_TABLE, read_kinds, read_rows
from bench.runs.storage.tolerant_csv_reader import scan_table
from bench.runs.storage.writer import Run
from tests.helpers.in_process import succeed


@pytest.fixture(scope="module")
def stored(tmp_path_factory):
    folder = tmp_path_factory.mktemp("runs") / "run"
    grid = ("-a", "chang_roberts", "-n", "4", "-f", "none,leader-crash", "-t", "2", "-e", "simulate")
    succeed("run", "--profile", "pipes", *grid, "--no-report", "-o", str(folder))
    return folder


def save_again(data, delimiter=",", quoting=csv.QUOTE_MINIMAL, index=False, decimal="."):
    """A table as another program writes it."""
    file = io.StringIO()
    writer = csv.writer(file, delimiter=delimiter, quoting=quoting, lineterminator="\n")
    for number, row in enumerate(csv.reader(io.StringIO(data.decode()))):
        cells = [re.sub(r"^(\d+)\.(\d+)$", rf"\1{decimal}\2", cell) for cell in row]
        writer.writerow([*([number - 1 if number else ""] if index else []), *cells])
    return file.getvalue().encode()


FORMS = {
    "utf-8 with a mark": lambda data: b"\xef\xbb\xbf" + data,
    "utf-16": lambda data: data.decode().encode("utf-16"),
    "windows line ends": lambda data: data.replace(b"\n", b"\r\n"),
    "old mac line ends": lambda data: data.replace(b"\n", b"\r"),
    "no last line end": lambda data: data[:-1],
    "everything quoted": lambda data: save_again(data, quoting=csv.QUOTE_ALL),
    "an index column": lambda data: save_again(data, index=True),
    "tabs": lambda data: save_again(data, "\t"),
    "semicolons and decimal commas": lambda data: save_again(data, ";", decimal=","),
    "a line for Excel": lambda data: b"sep=;\n" + save_again(data, ";", decimal=","),
    "a comma in the name of an added column": lambda data: re.sub(
        rb"(?m)$(?<=.)", b";remark, mine", save_again(data, ";", decimal=",")
    ),
    "a remark in Windows-1252": lambda data: re.sub(rb"(?m)$(?<=.)", b",gepr\xfcft", data),
    "capitals in the first line": lambda data: data.partition(b"\n")[0].upper() + b"\n" + data.partition(b"\n")[2],
    "blanks after commas": lambda data: re.sub(rb",(?=[^ ])", b", ", data),
    "truth in German": lambda data: data.replace(b",True,", b",WAHR,").replace(b",False,", b",FALSCH,"),
    "a column that was added": lambda data: re.sub(rb"(?m)$(?<=.)", b",remark", data),
    "lines without cells": lambda data: data.replace(b"\n", b"\n\n") + b",,,\n",
    "thousands separated": lambda data: re.sub(
        rb"(?<=,)\d{4,}(?=,)", lambda cell: b'"%s"' % f"{int(cell[0]):,}".encode(), data
    ),
}


@pytest.mark.parametrize("form", FORMS)
def test_a_table_saved_by_another_program_has_the_same_rows(stored, tmp_path, form):
    shutil.copytree(stored, tmp_path / "run")
    for name in ("trials.csv", "kinds.csv"):
        path = tmp_path / "run" / name
        path.write_bytes(FORMS[form](path.read_bytes()))
    assert read_rows(tmp_path / "run") == read_rows(stored)
    assert read_kinds(tmp_path / "run") == read_kinds(stored)


@pytest.mark.parametrize(
    ("kind", "text", "comma", "value"),
    [
        (int, "1,234", False, 1234),
        (int, "1.234.567", True, 1234567),
        (int, "12 345", False, 12345),
        (int, "1'234", False, 1234),
        (int, "3.0", False, 3),
        (int, "4,0", True, 4),
        (int, "1.23E+05", False, 123000),
        (int, "NaN", False, None),
        (float, "1,234.5", False, 1234.5),
        (float, "1.234,5", True, 1234.5),
        (float, "0,25", False, 0.25),
        (float, "1,234", True, 1.234),
        (bool, "ИСТИНА", False, True),
        (bool, "faux", False, False),
    ],
)
def test_a_cell_has_the_value_that_was_meant(kind, text, comma, value):
    assert parse_cell("cell", text, kind, comma) == value


@pytest.mark.parametrize(
    ("kind", "text", "comma", "says"),
    [
        (int, "1.000", True, "not clear: it may be 1 or 1000"),
        (float, "1,234", False, "not clear: it may be 1.234 or 1234"),
        (int, "1E+999", False, "not a whole number"),
        (int, "1.5", False, "not a whole number"),
        (int, "9" * 400, False, "not a whole number"),
        (float, "1. Feb", False, "not a number"),
        (bool, "perhaps", False, "not True or False"),
    ],
)
def test_a_cell_that_cannot_be_read_says_what_would_be_right(kind, text, comma, says):
    with pytest.raises(InvalidCellError, match=says):
        parse_cell("cell", text, kind, comma)


def test_a_seed_that_a_spreadsheet_has_shortened_costs_no_trial(stored, tmp_path):
    shutil.copytree(stored, tmp_path / "run")
    path, rows = tmp_path / "run" / "trials.csv", read_rows(stored)
    text = path.read_text()
    for row in rows:
        text = text.replace(f",{row.seed},", f",{row.seed:.5E},")
    path.write_text(text)
    for before, after in zip(rows, read_rows(tmp_path / "run"), strict=True):
        assert after.seed == pytest.approx(before.seed, rel=1e-5)
        assert (after.messages, after.leader) == (before.messages, before.leader)


def test_half_a_line_of_a_killed_run_is_not_a_trial(stored, tmp_path):
    shutil.copytree(stored, tmp_path / "run")
    run = Run.resume(tmp_path / "run")
    run.manifest.finished = False
    run.write_manifest()
    run.close()
    path = tmp_path / "run" / "kinds.csv"
    path.write_bytes(path.read_bytes()[:-2])  # the last count lacks a digit
    assert read_kinds(tmp_path / "run") == read_kinds(stored)[:-1]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16"])
def test_half_a_character_of_a_killed_run_changes_no_other_line(stored, tmp_path, encoding):
    text = (stored / "kinds.csv").read_text(encoding="utf-8").replace("Leader", "Élu")
    (tmp_path / "kinds.csv").write_bytes(f"{text}9,É".encode(encoding)[:-1])
    rows, problems = scan_table(tmp_path / "kinds.csv", KINDS_TABLE, whole=False)
    assert (len(rows), problems) == (len(read_kinds(stored)), [])
    assert "Élu" in {row.kind for row in rows}


def test_a_run_is_also_found_by_a_file_in_it(stored):
    whole = api.read(stored).trials
    for name in ("trials.csv", "manifest.json"):
        assert api.read(stored / name).trials.equals(whole)
        assert "elected" in succeed("replay", str(stored / name), "0").stdout
