"""Tell what a user has changed in `summary.csv` from what a spreadsheet changes by saving it."""

import csv
import math
from collections import Counter, defaultdict
from collections.abc import Sequence
from contextlib import suppress
from decimal import Decimal
from itertools import zip_longest
from pathlib import Path
from typing import NamedTuple

from bench._support.escaping import unescape_csv
from bench._support.plural import pluralize
from bench._support.shared_paths import share_text
from bench._support.text_files import decode_text
from bench.runs.storage.csv_values import EMPTY_WORDS, InvalidCellError, parse_float
from bench.runs.storage.tolerant_csv_reader import (
    MAX_CELL_CHARS,
    number_lines,
    read_file,
    split_header,
)

Row = dict[str, str]  # the cells by column
MAX_ROUNDING = 1e-5  # as a fraction; spreadsheets save at least six digits


class Sheet(NamedTuple):
    """The cells of a table."""

    columns: list[str]  # those that have a name or a value
    rows: list[Row]


def read_sheet(path: Path) -> Sheet:
    """Read a table however it was saved; it is empty if there is no file."""
    try:
        return parse_sheet(decode_text(read_file(path)))
    except OSError:
        return Sheet([], [])


def parse_sheet(text: str) -> Sheet:
    lines = [line for _, line in number_lines(text)]
    if not lines:
        return Sheet([], [])
    csv.field_size_limit(MAX_CELL_CHARS)
    names, delimiter, _ = split_header(lines[0])
    rows = list(csv.reader(lines[1:], delimiter=delimiter, skipinitialspace=True))
    columns = [column[0] for column in zip_longest(names, *rows, fillvalue="") if any(column)]
    return Sheet(columns, [dict(zip(names, map(_read_text, it), strict=False)) for it in rows])


def _read_text(cell: str) -> str:
    # An earlier release wrote absolute paths
    return share_text(unescape_csv(cell.strip()))


def describe_edit(found: Sheet, written: Sequence[Sheet]) -> str | None:
    """Name how a table differs from the first that reports wrote; None if it is one of them."""
    if not found.columns:
        return None
    differences = [_describe_difference(found, sheet) for sheet in written if sheet.columns]
    return differences[0] if all(differences) else None


def _describe_difference(found: Sheet, written: Sheet) -> str | None:
    """Name a difference other than the order of rows and columns, or return None."""
    # A second column with one of our names is the user's, too
    if added := Counter(found.columns) - Counter(written.columns):
        names = ", ".join(repr(name) if name else "one without a name" for name in added)
        return f"columns that no report writes ({names})"
    if deleted := len(written.columns) - len(found.columns):
        return f"{pluralize(deleted, 'column')} deleted"
    unmatched = defaultdict[tuple[str, str], list[Row]](list)
    for row in written.rows:
        unmatched[_name_row(row)].append(row)
    for row in found.rows:
        candidates = unmatched[_name_row(row)]
        same = next((other for other in candidates if _is_same_row(row, other)), None)
        if same is None:
            name = ", ".join(row.get(column, "") for column in ("pattern", "algorithm", "n"))
            return f"a row that was added or edited ({name!r})"
        candidates.remove(same)
    if deleted := len(written.rows) - len(found.rows):
        return f"{pluralize(deleted, 'row')} deleted"
    return None


def _name_row(row: Row) -> tuple[str, str]:
    return row.get("pattern", ""), row.get("algorithm", "")


def _is_same_row(saved: Row, written: Row) -> bool:
    return all(_is_same_cell(saved.get(name, ""), cell) for name, cell in written.items())


def _is_same_cell(saved: str, written: str) -> bool:
    """Return whether a cell holds what was written, in any spelling of its number."""
    if saved == written:
        return True
    if not written:
        return saved.lower() in EMPTY_WORDS
    if written in ("inf", "true", "false"):
        return saved.lower() == written
    with suppress(InvalidCellError, ValueError):
        # The comma in 1,234 may be a decimal one or not, and so may the point in 1.234
        readings = {parse_float("", saved, comma=True)}
        if "." not in written and saved[-4:-3] in (",", "."):
            readings.add(parse_float("", saved.replace(saved[-4], ""), comma=True))
        return any(_is_rounded(it, float(written)) for it in readings)
    return False


def _is_rounded(saved: float, written: float) -> bool:
    """Return whether a number is another, apart from digits that a spreadsheet does not show."""
    exponent = int(Decimal(f"{saved:.12g}").as_tuple().exponent)
    is_rounding = abs(saved - written) <= 0.51 * 10.0**exponent
    return is_rounding and math.isclose(saved, written, rel_tol=MAX_ROUNDING)
