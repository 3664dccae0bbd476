"""Split a table into cells, however a person, a script or a spreadsheet has saved it.

Matrices, columns of round trips and edge lists all come through here.
"""

import csv
import re
from collections.abc import Iterable, Sequence
from datetime import timedelta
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
AMBIGUOUS_POINT = re.compile(r"[1-9]\d{0,2}\.\d{3}")
# In a sentence, a unit is marked as one: `RTTs between US sites` has none
UNIT_IN_SENTENCE = re.compile(rf"(?:\bin |[(\[_]|, )({UNITS})\b(?![-'])")
# Such as `# RTT in Microseconds` or `unit: us`. A comment may name the units of other things, too
UNIT_OF_DELAYS = re.compile(
    r"(?i:rtt|round.?trip|latenc[iy]e?|delay|unit)s?(?:\W{1,3}(?=\w+\W*$)|.*?(?:\bin |[(\[_]))"
    rf"(?!US|S\b)((?i:{UNITS}))\b(?![-'])"
)
NO_UNIT = re.compile(r"(-|\bto |\bfrom )us\b|\bus-|'s\b", re.IGNORECASE)  # as in us-east

COMMENT = re.compile(r"#(?![A-Z/0]+[!?]|N/A).*")  # not an error of a spreadsheet, such as #REF!
COMMENT_AMONG_NAMES = re.compile(rf"^\s*(%.*|{COMMENT.pattern})|\s#\s.*")  # not `Router #1`
SEPARATOR_LINE = re.compile(r'"?sep=(.)"?[,;\t]*', re.IGNORECASE)  # for Excel
DELIMITERS = "\t;,"
SPACED = (  # numbers, or names and then a number
    re.compile(r"[\d.]+( +[\d.]+| +lost)+"),
    re.compile(r"([^\s,;]+ +){2,}[\d.]+(,\d+)?"),
)
# Two names and a number. A name may have commas, as Rocketfuel's `San+Jose,+CA4062`
SPACED_LINK = re.compile(r"([^\s,;]+(,[^\s,;]+)* +){2}[\d.]+")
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
    unit: float | None = None  # in ms, if the title or a comment above the cells names one
    notes: tuple[str, ...] = ()  # what was assumed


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
    rows = [(at, split_line(at, line, delimiter)) for at, line in lines[start:]]
    above = text.splitlines()[: rows[0][0] - 1] if rows else []
    in_title = UNIT_IN_SENTENCE.search(title)
    unit = find_unit(in_title[1]) if in_title else find_stated_unit(above)
    return Table(rows, title, unit, describe_separators(rows, texts, delimiter))


def find_stated_unit(sentences: Iterable[str]) -> float | None:
    """Return the ms in the unit that sentences give to delays or round trips, or None."""
    found = next(filter(None, map(UNIT_OF_DELAYS.search, sentences)), None)
    return find_unit(found[1].lower()) if found else None


def describe_separators(rows: list[Row], lines: list[str], delimiter: str) -> tuple[str, ...]:
    """Say how commas and points were understood, if there is another way."""
    if delimiter == " " and has_commas_in_names(lines):
        return ("blanks separate the cells, so commas are a part of the names",)
    if delimiter != ";" or not any(";" in line for line in lines):
        return ()
    # Where semicolons separate, a point may group thousands
    numbers = list_numbers(cell for _, cells in rows for cell in cells)
    pointed = [number for number in numbers if "." in number]
    if pointed and all(map(AMBIGUOUS_POINT.fullmatch, pointed)):
        return (f"the point in {pointed[0]} is taken as a decimal point",)
    return ()


def list_numbers(cells: Iterable[str]) -> list[str]:
    """Return the numbers among cells as they are written, without their units."""
    return [number[1] for number in map(NUMBER.fullmatch, cells) if number]


def find_ambiguous_point(cells: Iterable[str]) -> str | None:
    """Return a number such as 1.200 if others have a decimal comma, or None."""
    numbers = list_numbers(cells)
    if not any("," in number for number in numbers):
        return None
    return next(filter(AMBIGUOUS_POINT.fullmatch, numbers), None)


def check_decimal_marks(cells: Iterable[str]) -> None:
    """Raise ValueError if a point may separate thousands."""
    if number := find_ambiguous_point(cells):
        hint = f"write {number.replace('.', '')}, or use decimal points throughout"
        raise ValueError(f"it has {number} among decimal commas, which is ambiguous; {hint}")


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
    if are_spaced(others) or has_commas_in_names(lines):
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
    if are_spaced(last) or has_commas_in_names(lines):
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


def has_commas_in_names(lines: list[str]) -> bool:
    """Return whether blanks separate the cells of links, although some names have commas."""
    links = lines[1:] if lines and "," not in lines[0] else lines  # the first may be a header
    if not all(map(SPACED_LINK.fullmatch, links)):
        return False
    names = [name for line in links for name in line.split()[:2]]
    if not any("," in name and is_header([name]) for name in names):
        return False
    # `Router 1,Router 2` has two cells
    return ",+" in links[0] or {line.count(",") for line in lines} != {1}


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


def attach_units(
    values: Sequence[str], title: str, columns: Iterable[tuple[str, Sequence[str]]]
) -> tuple[list[str], tuple[str, ...]]:
    """Return the values with the unit of their row, if one of the titled `columns` has units.

    That overrules the unit in the `title` of the values, and a note says so.
    """
    for name, units in columns:
        if not is_unit_title(name):
            continue
        rows = list(zip(values, units, strict=True))
        cells = [value + unit if is_bare(value) else value for value, unit in rows]
        used = {find_unit(unit.lower()) for value, unit in rows if unit and is_bare(value)}
        titled = find_unit(title)
        if titled and used - {titled}:
            return cells, (f"the column {name!r} overrules the unit in {title!r}",)
        return cells, ()
    return list(values), ()


def is_unit_title(title: str) -> bool:
    return title.lower() in ("unit", "units")


def is_bare(cell: str) -> bool:
    """Return whether a cell is a number without a unit."""
    number = NUMBER.fullmatch(cell)
    return number is not None and not number[2]


def format_duration(value: object) -> object:
    """Return a `timedelta` as a cell with its unit, and any other value as it is."""
    return f"{value / timedelta(milliseconds=1)}ms" if isinstance(value, timedelta) else value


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
