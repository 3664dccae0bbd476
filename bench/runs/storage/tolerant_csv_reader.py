"""Read CSV tables as this suite, editors and spreadsheets write them."""

import csv
import math
import os
import re
import stat
from collections.abc import Callable, Collection, Hashable, Mapping
from difflib import get_close_matches
from itertools import compress
from pathlib import Path
from typing import Any, Generic, NamedTuple, TypeVar

import msgspec

from bench._support.escaping import unescape_csv
from bench._support.notices import print_note
from bench._support.text_files import decode_text
from bench.errors import BadInputError
from bench.runs.storage.csv_values import KIND_NAMES, InvalidCellError, parse_cell
from bench.runs.storage.lost_points import LostPointError, check_maxima, check_notation

Item = TypeVar("Item", bound=msgspec.Struct)
NOWAIT = getattr(os, "O_NONBLOCK", 0)  # Windows has no pipes among its files
MAX_CELL_CHARS = 1 << 30  # characters; the ids of 65,536 nodes are one cell
DELIMITERS = ",;\t"
SNIFFED_CHARS = 2000  # the sniffer takes quadratic time on a damaged line with many quotes
SIMILARITY_CUTOFF = 0.7  # difflib ratio above which an unknown column is taken for a misspelt one
MISSING = re.compile(r"missing required field `(\w+)`")  # in a message of msgspec


class Layout(NamedTuple, Generic[Item]):
    """The columns of a table, and how its lines become rows."""

    kinds: Mapping[str, type]  # the type of the cells in each column that it may have
    required: Collection[str]  # columns without which no row can be read
    # Columns that no figure needs: an invalid cell there does not drop the row
    optional: Collection[str]
    convert: Callable[[dict[str, Any]], Item]  # from cells by column, without the empty ones
    identify: Callable[[Item], Hashable]  # rows with equal keys count once
    floats: Collection[str] = ()  # the columns of that type
    maxima: Mapping[str, float] = {}  # of some of those, as the manifest has them


class Header(NamedTuple):
    """The parsed first line of a table."""

    names: list[str]  # of the columns; one without a name is not read
    delimiter: str
    unbounded: Collection[str] = ()  # the columns of floats that have no maximum


class ParseProblem(NamedTuple):
    """A line or cell that could not be read."""

    line: int  # from 1, as editors count
    reason: str
    drops_row: bool

    def __str__(self) -> str:
        return f"line {self.line}: {self.reason}"


class StoredTable(NamedTuple, Generic[Item]):
    """The rows of a file and the problems found in it."""

    rows: list[Item]
    problems: list[ParseProblem]


def read_file(path: Path | str) -> bytes:
    """Read a file of a run.

    Anything but a regular file raises OSError, because a pipe could block forever.
    """
    with open(path, "rb", opener=lambda name, flags: os.open(name, flags | NOWAIT)) as file:
        if not stat.S_ISREG(os.fstat(file.fileno()).st_mode):
            raise OSError(0, "not a regular file", str(path))
        return file.read()


def read_table(path: Path, layout: Layout[Item], whole: bool) -> list[Item]:
    """Read the valid rows of a table; a missing file has none.

    A warning names the first invalid line. If no line is valid, BadInputError is raised.
    """
    table = scan_table(path, layout, whole)
    if not table.problems:
        return table.rows
    if not table.rows:
        raise BadInputError(format_problems(path, table.problems))
    without = "left out" if table.problems[0].drops_row else "read without that"
    print_note(f"{format_problems(path, table.problems)}; {without}")
    return table.rows


def format_problems(path: Path, unread: Collection[ParseProblem]) -> str:
    """Describe the first problem in a file and count the others."""
    first = next(iter(unread))
    more = ""
    if len(unread) > 1:
        more = f" (and {len(unread) - 1} more lines)"
    return f"cannot read {str(path)!r}: {first}{more}"


def scan_table(path: Path, layout: Layout[Item], whole: bool) -> StoredTable[Item]:
    """Return the rows of a table and the problems found in it.

    Each row is one line, so damage is confined to that line. A killed run may leave a partial last
    line, which is ignored. In a `whole` table the last line counts even without a newline, as
    editors leave it.
    """
    csv.field_size_limit(MAX_CELL_CHARS)
    try:
        data = read_file(path)
    except FileNotFoundError:
        return StoredTable([], [])
    except OSError as error:
        raise BadInputError(f"cannot read {str(path)!r}: {error.strerror}") from None

    text = decode_text(data if whole else drop_partial_line(data))
    has_end = text.endswith("\n")
    lines = number_lines(text)
    if not lines:
        return StoredTable([], [])
    _, first = lines.pop(0)
    header = read_header(path, first, layout)

    rows = dict[Hashable, Item]()
    unread = list[ParseProblem]()
    for number, line in lines:
        try:
            row, wrong = parse_line(line, header, layout)
        except LostPointError as error:
            raise BadInputError(f"cannot read {str(path)!r}: line {number}: {error}") from None
        except (ValueError, csv.Error) as error:
            # Half of a line that an editor has closed
            is_half = not has_end and (number, line) == lines[-1]
            if not is_half:
                unread.append(ParseProblem(number, explain_line(error), drops_row=True))
            continue
        rows.setdefault(layout.identify(row), row)
        unread += [ParseProblem(number, str(cell), drops_row=False) for cell in wrong]
    return StoredTable(list(rows.values()), unread)


def drop_partial_line(data: bytes) -> bytes:
    """Drop what follows the last line ending.

    If that ended inside a character, the whole table would not be valid UTF-8.
    """
    end = max(data.rfind(b"\n"), data.rfind(b"\r")) + 1
    # In UTF-16, a zero byte may complete the line ending
    if end % 2 and data.startswith(b"\0", end):
        end += 1
    return data[:end]


def number_lines(text: str) -> list[tuple[int, str]]:
    """Return the non-empty lines with their numbers."""
    numbered = enumerate(text.split("\n"), 1)
    # Editors and spreadsheets add lines without a cell
    lines = [(number, line) for number, line in numbered if line.strip(' ,;\t"')]
    # Such a line tells a spreadsheet what separates cells
    if lines and lines[0][1].lower().startswith("sep="):
        del lines[0]
    return lines


def explain_line(error: Exception) -> str:
    """Explain why a line cannot be read."""
    if isinstance(error, InvalidCellError):
        return str(error)
    return f"it is damaged: {error}"


def sniff_delimiter(header: str) -> str:
    """Return what separates the names in the first line of a table."""
    sniffer = csv.Sniffer()
    # In a single line, any delimiter is consistent, even the comma in a user's column `time, ms`
    sniffer.preferred = sorted(DELIMITERS, key=header.count, reverse=True)
    try:
        return sniffer.sniff(header[:SNIFFED_CHARS], DELIMITERS).delimiter
    except csv.Error:
        return ","  # it has only one column


def split_header(line: str) -> Header:
    """Split the first line of a table into the names of all its columns."""
    delimiter = sniff_delimiter(line)
    cells = next(csv.reader([line], delimiter=delimiter, skipinitialspace=True), [])
    return Header([normalize_column(cell) for cell in cells], delimiter)


def normalize_column(name: str) -> str:
    return name.strip().lower().replace(" ", "_")


def read_header(path: Path, line: str, layout: Layout[Any]) -> Header:
    """Parse the first line of a table; unknown columns are ignored."""
    names, delimiter, _ = split_header(line)
    added = [name for name in names if name and name not in layout.kinds]
    lacking = [name for name in layout.kinds if name not in names]
    for name in added:
        # It may be a misspelt column of ours, whose cells would otherwise read as empty
        near = get_close_matches(name, lacking, 1, SIMILARITY_CUTOFF)
        if near:
            reason = f"there is no column {name!r}; write {near[0]!r} if that is meant"
            raise BadInputError(f"cannot read {str(path)!r}: its first line is damaged: {reason}")
    lost = [name for name in layout.required if name not in names]
    if lost:
        reason = f"it does not name the column {lost[0]!r}"
        raise BadInputError(f"cannot read {str(path)!r}: its first line is damaged: {reason}")
    unbounded = [name for name in layout.floats if name not in layout.maxima]
    return Header([name if name in layout.kinds else "" for name in names], delimiter, unbounded)


def parse_line(
    line: str, header: Header, layout: Layout[Item]
) -> tuple[Item, list[InvalidCellError]]:
    """Parse one line into a row, and list the optional cells that were invalid.

    An unreadable line raises ValueError or `csv.Error`, and one with a wrong scale LostPointError.
    """
    (texts,) = csv.reader([line], delimiter=header.delimiter, strict=True, skipinitialspace=True)
    if len(texts) != len(header.names):
        raise ValueError(f"it has {len(texts)} cells, and the first line has {len(header.names)}")
    # Without a Python loop over the cells, a run loads in five sixths of the time
    stripped = [*map(str.strip, texts)]
    cells: dict[str, Any] = dict(compress(zip(header.names, stripped, strict=True), stripped))
    cells.pop("", None)
    if "'" in line:
        cells |= {name: unescape_csv(text) for name, text in cells.items() if text[0] == "'"}
    if unbounded := header.unbounded:
        check_notation(cells, unbounded)
    row, wrong = convert_cells(cells, header, layout)
    check_maxima(row, layout.maxima)
    return row, wrong


def convert_cells(
    cells: dict[str, Any], header: Header, layout: Layout[Item]
) -> tuple[Item, list[InvalidCellError]]:
    """Convert the non-empty cells of a line into a row, and list the invalid optional ones."""
    # Fast path for a line as this suite wrote it
    if header.delimiter == ",":
        try:
            return check_counts(layout.convert(dict(cells))), []
        except ValueError:
            pass
    wrong = parse_cells(cells, layout, comma=header.delimiter != ",")
    try:
        return check_counts(layout.convert(cells)), wrong
    except msgspec.ValidationError as error:
        missing = MISSING.search(str(error))
        if missing is None:
            raise
        name = missing[1]
        raise InvalidCellError(name, "", KIND_NAMES.get(layout.kinds[name], "a text")) from None


def parse_cells(cells: dict[str, Any], layout: Layout[Any], comma: bool) -> list[InvalidCellError]:
    """Convert the cells of a line in place, and return the invalid optional ones."""
    wrong = list[InvalidCellError]()
    for name, text in list(cells.items()):
        try:
            value = parse_cell(name, text, layout.kinds[name], comma)
        except InvalidCellError as error:
            if name not in layout.optional:
                raise
            wrong.append(error)
            value = None
        if value is None:
            del cells[name]
        else:
            cells[name] = value
    return wrong


def check_counts(row: Item) -> Item:
    """Return the row, or raise InvalidCellError for an infinite or out-of-range number."""
    for name, value in zip(row.__struct_fields__, msgspec.structs.astuple(row), strict=True):
        if type(value) is float and math.isinf(value):
            raise InvalidCellError(name, str(value), KIND_NAMES[float])
        if type(value) is int and value >> 63:
            raise InvalidCellError(
                name, str(value), "a count: it is negative, or has more than 63 bits"
            )
    return row
