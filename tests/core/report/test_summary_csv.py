"""A report renews its `summary.csv` however that was saved, and loses no edit of its user."""

import errno
import os
from dataclasses import replace

import pytest

from bench.errors import ElectionBenchWarning, HarnessError
from bench.report.text.summary_csv import ORIGINAL, write_summary
from bench.report.text.summary_edits import describe_edit, parse_sheet
from tests.helpers.written_runs import run_of, trials

pytestmark = pytest.mark.filterwarnings("error")

OLD = "pattern,algorithm,n,trials\nFirst election,Bully,8,99\n"
ADDED = "pattern,algorithm,n,remark\nFirst election,Bully,8,checked\n"
SAVED = {
    "plain": lambda text: text.encode(),
    "bom": lambda text: text.replace("\n", "\r\n").encode("utf-8-sig"),
    "utf-16": lambda text: text.replace(",", "\t").encode("utf-16"),
    "semicolons": lambda text: ("sep=;\n" + text.replace(",", ";")).encode(),
    "quotes": lambda text: "".join('"' + '","'.join(line.split(",")) + '"\n' for line in text.splitlines()).encode(),
    "reordered": lambda text: "\n".join(",".join(line.split(",")[::-1]) for line in text.splitlines()).encode(),
    "typed": lambda text: ("\n" + text.replace("pattern", "Pattern").replace(",", ", ")).encode(),
    "empty columns": lambda text: text.replace("\n", ",,\n").encode(),
}


@pytest.fixture(scope="module")
def results(tmp_path_factory):
    return run_of(tmp_path_factory.mktemp("summary") / "run", trials(parameters="suspects=skip"))


@pytest.fixture
def path(results):
    for left in results.folder.glob("*summary.*"):
        left.unlink()
    return results.folder / "summary.csv"


def read_copies(path):
    return {copy.name: copy.read_bytes() for copy in path.parent.glob("*summary.csv.*")}


@pytest.mark.parametrize("saved", SAVED)
def test_a_summary_that_was_only_saved_again_is_renewed(results, path, saved):
    path.with_name(ORIGINAL).write_text(OLD)
    path.write_bytes(SAVED[saved](OLD))
    write_summary(results)
    assert b"mean_messages" in path.read_bytes()
    assert read_copies(path) == {}


@pytest.mark.parametrize("saved", SAVED)
def test_an_added_column_is_kept_in_a_copy(results, path, saved):
    path.write_bytes(SAVED[saved](ADDED))
    with pytest.warns(ElectionBenchWarning, match=r"\('remark'\); .*summary\.csv\.1$"):
        write_summary(results)
    write_summary(results)
    assert b"mean_messages" in path.read_bytes()
    assert read_copies(path) == {"summary.csv.1": SAVED[saved](ADDED)}


@pytest.mark.parametrize(
    "header", ["pattern,algorithm,n,note,", "pattern,algorithm,n,note", "pattern,algorithm,n,note,Note"]
)
def test_a_column_needs_no_name_of_its_own_and_an_earlier_copy_stays(results, path, header):
    path.with_name("summary.csv.1").write_bytes(b"earlier")
    former = f"{header}\nFirst election,Bully,8,,checked\n".encode()
    path.write_bytes(former)
    with pytest.warns(ElectionBenchWarning, match=r"summary\.csv\.2$"):
        write_summary(results)
    assert read_copies(path) == {"summary.csv.1": b"earlier", "summary.csv.2": former}


def test_a_summary_of_fewer_trials_causes_no_copy(results, path, tmp_path):
    earlier = run_of(tmp_path / "run", trials(n=4, parameters="suspects=retry"))
    write_summary(replace(earlier, folder=results.folder))
    write_summary(results)
    assert read_copies(path) == {}


def test_a_summary_whose_original_is_gone_is_compared_with_the_new_one(results, path):
    write_summary(results)
    path.with_name(ORIGINAL).unlink()
    write_summary(results)
    assert read_copies(path) == {}


@pytest.mark.parametrize(
    "edit",
    [
        lambda text: text + text.splitlines()[1].replace("Bully", "From the paper") + "\n",
        lambda text: text + text.splitlines()[1].replace("Bully,8", "Bully,9") + "\n",
        lambda text: text + "measured on Monday\n",
        lambda text: text.replace("suspects=skip", "checked"),
    ],
    ids=["another algorithm", "another size", "a remark below", "a value"],
)
def test_an_added_or_edited_row_is_kept_in_a_copy(results, path, edit):
    write_summary(results)
    edited = edit(path.read_text()).encode()
    path.write_bytes(edited)
    with pytest.warns(ElectionBenchWarning, match="a row that was added or edited"):
        write_summary(results)
    write_summary(results)
    assert read_copies(path) == {"summary.csv.1": edited}


TWO_ROWS = "pattern,algorithm,n,trials\na,Bully,8,99\na,Bully,9,99\n"


@pytest.mark.parametrize(
    ("edited", "what"),
    [
        ("pattern,algorithm,n,trials\na,Bully,9,99\n", "1 row deleted"),
        ("pattern,algorithm,n,trials\n", "2 rows deleted"),
        ("pattern,algorithm,n\na,Bully,8\na,Bully,9\n", "1 column deleted"),
        (TWO_ROWS.replace("Bully,9", "Bully,8"), "a row that was added or edited"),
        (TWO_ROWS.replace("9,99", "9"), "a row that was added or edited"),
    ],
    ids=["a row", "all rows", "a column", "a row for another", "the last cell"],
)
def test_a_summary_from_which_something_was_deleted_is_kept_in_a_copy(results, path, edited, what):
    path.with_name(ORIGINAL).write_text(TWO_ROWS)
    path.write_text(edited)
    with pytest.warns(ElectionBenchWarning, match=what):
        write_summary(results)
    assert read_copies(path) == {"summary.csv.1": edited.encode()}


def test_to_sort_the_rows_is_no_edit():
    head, first, second = TWO_ROWS.splitlines(keepends=True)
    assert describe_edit(parse_sheet(head + second + first), [parse_sheet(TWO_ROWS)]) is None


@pytest.mark.parametrize(
    ("written", "saved", "is_edit"),
    [
        ("0.0350", "0,035", False),
        ("15", "15.0", False),
        ("1234", "1.234", False),
        ("1234.5", "1,234.50", False),
        ("1.2345", "1,2345", False),
        ("0.0001234567891", "0.000123457", False),
        ("1.234567891e-05", "1.23457E-05", False),
        ("0.3", "0.30000000000000004", False),
        ("inf", "Inf", False),
        ("", "NA", False),
        ("'=x", "=x", False),
        ("97.5", "98", True),
        ("1234567", "1234568", True),
        ("1234567.5", "1234570", True),
        ("15", "", True),
        ("", "0", True),
        ("15", "15?", True),
    ],
)
def test_another_spelling_of_a_value_is_no_edit(written, saved, is_edit):
    original, found = (parse_sheet(f"pattern;algorithm;n;time_ms\na;b;3;{cell}\n") for cell in (written, saved))
    assert (describe_edit(found, [original]) is not None) == is_edit


@pytest.mark.parametrize("content", [b"my,notes\n", b"algorithm,n\nBully,8\n", b'PK\x03\x04\0\xff\n"\0'])
def test_a_file_without_the_key_columns_is_left(results, path, content):
    path.write_bytes(content)
    with pytest.warns(ElectionBenchWarning, match="left as it is"):
        write_summary(results)
    assert (path.read_bytes(), read_copies(path)) == (content, {})


@pytest.mark.parametrize("room", [0, 1], ids=["for no file", "for one file"])
def test_a_full_disk_loses_no_column_and_leaves_no_partial_copy(results, path, monkeypatch, room):
    written = []

    def sync(descriptor):
        if len(written) == room:
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
        written.append(descriptor)

    path.write_text(ADDED)
    monkeypatch.setattr(os, "fsync", sync)
    with pytest.raises(HarnessError, match="cannot write"):
        write_summary(results)
    assert (path.read_text(), read_copies(path)) == (ADDED, {})
