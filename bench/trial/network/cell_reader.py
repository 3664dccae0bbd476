"""Split a table into cells, however a person, a script or a spreadsheet has saved it.

Matrices, columns of round trips and edge lists all come through here.
"""

import csv
import re
import unicodedata
from collections.abc import Sequence
from itertools import takewhile
from typing import NamedTuple

from bench.trial.network.measurements import MAX_TRIP_MS
from bench.trial.network.probe_order import is_counter

Row = tuple[int, list[str]]  # a line's number and its cells
Line = tuple[int, str]  # its number and its text

MS_IN = {
    "s|secs?|seconds?": 1e3,
    "ms|msecs?|millis|milliseconds?": 1.0,
    "[uµμ]s|[uµμ]secs?|micros|microseconds?": 1e-3,
    "ns|nsecs?|nanos|nanoseconds?": 1e-6,
}
UNITS = "|".join(MS_IN)
NO_VALUE = {"", "nan", "na", "n/a", "#n/a", "null"}
LOST_WORDS = {*NO_VALUE, "-", "*", "lost", "timeout"}
NUMBER = re.compile(rf"(\d+[.,]?\d*(?:e[-+]?\d\d?)?|\.\d+)\s?({UNITS})?", re.IGNORECASE)
AMBIGUOUS_COMMA = re.compile(r"[1-9]\d{0,2},\d{3}")
NO_UNIT = re.compile(r"(-|\bto |\bfrom )us\b|\bus-|'s\b", re.IGNORECASE)  # as in us-east

COMMENT = re.compile(r"#(?![A-Z/0]+[!?]|N/A).*")  # not an error of a spreadsheet, such as #REF!
COMMENT_AMONG_NAMES = re.compile(rf"^\s*(%.*|{COMMENT.pattern})|\s#\s.*")  # not `Router #1`
SEPARATOR_LINE = re.compile(r'"?sep=(.)"?[,;\t]*', re.IGNORECASE)  # for Excel
DELIMITERS = "\t;,"
SPACED = (  # numbers, or names and then a number
    re.compile(r"[\d.]+( +[\d.]+| +lost)+"),
    re.compile(r"([^\s,;]+ +){2,}[\d.]+(,\d+)?"),
)
DECIMAL_COMMA = re.compile(rf"[^,]*|\d+,\d*(e[-+]?\d+)?\s?({UNITS})?\s*", re.IGNORECASE)
MAX_TITLE_LINES = 10

# The titles of the two ends of a link, such as `From` or `dst_region`
END_TITLE = r"(?:(?:node|region|site|zone|host)\W?_?)?(?:{})(?:[\W_]?(?:{}))?"
PLACES = "id|name|node(?:id)?|region|site|zone|az|host|city|location|ip"
SOURCE_TITLE = re.compile(END_TITLE.format("source|src|from|origin|sender|sending", PLACES))
TARGET_TITLE = re.compile(END_TITLE.format("target|destination|de?st|to|receiv(?:er|ing)", PLACES))


class Table(NamedTuple):
    """The cells of a file, and the title above them."""

    rows: list[Row]  # with those whose cells are all empty
    title: str = ""


def split_cells(text: str, *, is_edge_list: bool = False) -> Table:
    """Split the lines that are neither blank, a comment nor a title, or raise ValueError.

    An edge list has at least two columns, so `1,5` is two cells there, and blanks may separate.
    """
    comment = COMMENT_AMONG_NAMES if is_edge_list else COMMENT
    numbered = enumerate((comment.sub("", line) for line in text.splitlines()), 1)
    lines = [(number, line.strip(" ")) for number, line in numbered if line.strip()]
    declared = SEPARATOR_LINE.fullmatch(lines[0][1]) if lines else None
    if declared:
        del lines[0]
    start = find_start(lines, is_edge_list)
    title = " ".join(line.strip(DELIMITERS + '"') for _, line in lines[:start])
    texts = [line for _, line in lines[start:]]
    delimiter = declared[1] if declared else choose_delimiter(texts, is_edge_list)
    return Table([(at, split_line(at, line, delimiter)) for at, line in lines[start:]], title)


def split_line(number: int, line: str, delimiter: str) -> list[str]:
    reader = csv.reader([line], delimiter=delimiter, skipinitialspace=True, strict=True)
    try:
        return [cell.strip() for cell in next(reader)]
    except csv.Error as error:
        reason = (
            "a cell is too long" if "limit" in str(error) else "its quotation marks do not match"
        )
        raise ValueError(f"line {number} cannot be split into cells: {reason}") from None


def choose_delimiter(lines: list[str], is_edge_list: bool) -> str:
    """Return the character between the cells of a table that has no title."""
    first, *others = lines or [""]
    if are_spaced(others):
        return " "
    delimiter = next((sign for sign in DELIMITERS if sign in first), " " if is_edge_list else ";")
    if delimiter != "," or is_edge_list or is_header(first.split(",")):
        return delimiter
    # Unless the first number counts the lines, 18,5 has a decimal comma
    pairs = [re.fullmatch(r"(\d+)(,\d*)?|\D+", line) for line in lines]
    wholes = [pair[1] for pair in pairs if pair and pair[1]]
    return ";" if len(pairs) > 2 and all(pairs) and not is_counter(wholes) else ","


def find_start(lines: list[Line], is_edge_list: bool) -> int:
    """Return the index of the line at which the table begins, below any title."""
    delimiter = guess_delimiter([line for _, line in lines], is_edge_list)
    top = []
    for number, line in lines[: MAX_TITLE_LINES + 1]:
        cells = next(csv.reader([line[:1000]], delimiter=delimiter, skipinitialspace=True))
        if any(cells):
            top.append((number, [cell.strip() for cell in cells]))
    titles = 0
    while titles + 1 < len(top) and is_title(top[titles], top[titles + 1 :], is_edge_list):
        titles += 1
    # What stands above `source,target` is a title, whatever it looks like
    titles = next((at for at, (_, cells) in enumerate(top) if find_ends(cells)), titles)
    return [number for number, _ in lines].index(top[titles][0]) if titles else 0


def guess_delimiter(lines: list[str], is_edge_list: bool) -> str:
    """Return the delimiter that the last lines have, since a title may have any punctuation."""
    last = lines[len(lines) // 2 :][-9:]
    if are_spaced(last):
        return " "
    usual = (sign for sign in DELIMITERS if 2 * sum(sign in line for line in last) > len(last))
    delimiter = next(usual, " " if is_edge_list else ";")
    if delimiter != "," or is_edge_list or len(lines) < 4:
        return delimiter
    # Below a single title, 18,5 has a decimal comma
    *_, header = "", *takewhile(lambda line: is_header(line.split(",")), lines)
    return ";" if "," not in header and all(map(DECIMAL_COMMA.fullmatch, last)) else ","


def are_spaced(lines: list[str]) -> bool:
    """Return whether blanks separate the cells of all lines."""
    return bool(lines) and any(all(map(form.fullmatch, lines)) for form in SPACED)


def is_title(row: Row, below: list[Row], is_edge_list: bool) -> bool:
    """Return whether a row is a title above the table, and neither its header nor a part of it."""
    number, cells = row
    first = next(filter(None, cells))
    if NUMBER.fullmatch(first) or first.lower() in LOST_WORDS or not any(map(str.isalpha, first)):
        return False
    # The first row below that is no further line of the title
    next_number, next_cells = next((it for it in below if any(it[1][1:])), below[0])
    has_header = is_header(next_cells)
    is_set_apart = next_number > number + 1
    if not any(next_cells[1:]):
        return has_header and is_set_apart
    if not any(cells[1:]):
        return len(cells) == 1 or has_header or is_set_apart or is_edge_list
    return has_header and len(cells) < len(list(filter(None, next_cells)))


def trim(rows: list[Row]) -> list[Row]:
    """Drop the empty rows, and the empty columns at the left and the right."""
    filled = [(number, cells) for number, cells in rows if any(cells)]
    used = {at for _, cells in filled for at, cell in enumerate(cells) if cell}
    return [(number, cells[min(used) : max(used) + 1]) for number, cells in filled]


def pad(cells: list[str], width: int) -> list[str]:
    return cells + [""] * (width - len(cells))


def is_header(cells: Sequence[str]) -> bool:
    """Return whether cells are titles: some have words, and none is a value."""
    words = [cell for cell in cells if cell]
    is_value = (NUMBER.fullmatch(cell) or cell.lower() in LOST_WORDS for cell in words)
    return not any(is_value) and any(re.match(r"[^\d#-]", cell) for cell in words)


def find_ends(titles: Sequence[str]) -> tuple[int, int] | None:
    """Return the columns of the source and the target of a link, if the titles name them."""
    lower = [title.lower() for title in titles]
    sources = [at for at, title in enumerate(lower) if SOURCE_TITLE.fullmatch(title)]
    targets = [at for at, title in enumerate(lower) if TARGET_TITLE.fullmatch(title)]
    return (sources[0], targets[0]) if sources and targets else None


def normalize_name(name: str) -> str:
    """Return one spelling for names that look alike. A data frame may have turned 1 into 1.0."""
    return re.sub(r"^(\d+)\.0+$", r"\1", unicodedata.normalize("NFKC", name))


def find_unit(title: str) -> float | None:
    """Return the ms in the unit that a title names, such as `rtt_seconds`, or None."""
    for word in reversed(re.findall(r"[A-Z]?[a-zµμ]+|[A-Z]+", NO_UNIT.sub("", title))):
        for pattern, factor in MS_IN.items():
            if re.fullmatch(pattern, word.lower()):
                return factor
    return None


def name_unit(unit: float | None) -> str:
    """Name a unit, given in ms."""
    return {1e3: "s", 1.0: "ms", 1e-3: "us", 1e-6: "ns", None: "ms (assumed)"}[unit]


def parse_ms(cell: str, unit: float | None) -> float | None:
    """Return the ms in a cell, or None if it has no time. `unit` is that of its column, in ms.

    Raises:
        ValueError: if it may be read in two ways or is too long. The message lacks its subject.
    """
    value = NUMBER.fullmatch(cell)
    if not value:
        return None
    if AMBIGUOUS_COMMA.fullmatch(value[1]):
        hint = "write a decimal point, and no separator of thousands"
        raise ValueError(f"has {cell!r}, whose comma is ambiguous; {hint}")
    time = float(value[1].replace(",", ".")) * (find_unit(value[2] or "") or unit or 1.0)
    if time > MAX_TRIP_MS:
        raise ValueError(f"has {cell[:40]!r}, which is over a day; name the unit")
    return time
