"""Read a table from a spreadsheet or a script: a column of round trips, or a square matrix."""

import csv
import re
from itertools import pairwise, zip_longest
from statistics import median_high

from bench.trial.network.measurements import (
    MAX_PROBES,
    MAX_TRIP_MS,
    Matrix,
    Measurement,
    Probe,
    RoundTrips,
)

Row = tuple[int, list[str]]  # a line's number and its cells

MS_IN = {
    "s|secs?|seconds?": 1e3,
    "ms|msecs?|millis|milliseconds?": 1.0,
    "[uµμ]s|[uµμ]secs?|micros|microseconds?": 1e-3,
    "ns|nsecs?|nanos|nanoseconds?": 1e-6,
}
LOST_WORDS = ("", "-", "*", "lost", "timeout", "nan", "na", "n/a", "#n/a", "null")
NUMBER = re.compile(rf"(\d+[.,]?\d*(?:e[-+]?\d\d?)?|\.\d+) ?({'|'.join(MS_IN)})?", re.IGNORECASE)
COMMENT = re.compile(r"#(?![A-Z/0]+[!?]|N/A).*")  # not an error of a spreadsheet, such as #REF!
NO_UNIT = re.compile(r"(-|\bto |\bfrom )us\b|\bus-|'s\b", re.IGNORECASE)  # as in us-east
TRIP_TITLE = re.compile("rtt|round|latency|delay|ping", re.IGNORECASE)
TIME_TITLE = re.compile(r"time|epoch|^ts$", re.IGNORECASE)
EXPECTED = "write one round trip in ms per line, or `lost`, or save the output of ping"


def parse_table(text: str) -> Measurement:
    """Read a column or a matrix, or raise ValueError with the line and the reason."""
    rows = split_cells(text)
    titles = list[str]()
    if rows and is_header(rows[0][1]):
        _, titles = rows.pop(0)
    if not rows:
        raise ValueError(f"it has no values; {EXPECTED}")
    # A comment in the first line may name the unit, too
    comment = COMMENT.match(text)
    unit = find_unit(comment[0] if comment else "") or 1.0
    is_labelled = all(cells[0] and is_header(cells[:1]) for _, cells in rows)
    if len(rows) > 1 and {len(cells) - is_labelled for _, cells in rows} == {len(rows)}:
        return read_square(rows, titles, is_labelled, unit)
    return read_column(rows, titles, unit)


def split_cells(text: str) -> list[Row]:
    """Split the lines that are neither blank nor a comment."""
    numbered = enumerate((COMMENT.sub("", line) for line in text.splitlines()), 1)
    lines = {number: line.strip(" ") for number, line in numbered if line.strip()}
    first = next(iter(lines.values()), "")
    delimiter = next((sign for sign in "\t;," if sign in first), ";")
    # Unless the first number counts the lines, 18,5 has a decimal comma
    pairs = [re.fullmatch(r"(\d+)(,\d*)?|\D+", line) for line in lines.values()]
    if delimiter == "," and not is_header(first.split(",")) and len(pairs) > 2 and all(pairs):
        wholes = [pair[1] for pair in pairs if pair and pair[1]]
        delimiter = "," if is_counter(wholes) else ";"
    if all(re.fullmatch(r"[\d.]+( +[\d.]+| +lost)+", line) for line in list(lines.values())[1:]):
        delimiter = " " if len(lines) > 1 else delimiter
    reader = csv.reader(lines.values(), delimiter=delimiter, skipinitialspace=True, strict=True)
    try:
        return [
            (at, [cell.strip() for cell in cells]) for at, cells in zip(lines, reader, strict=True)
        ]
    except (csv.Error, ValueError):
        raise ValueError(f"its quotation marks do not match; {EXPECTED}") from None


def is_header(cells: list[str]) -> bool:
    """Return whether cells are titles: some have words, and none is a value."""
    words = [cell for cell in cells if cell]
    is_value = (NUMBER.fullmatch(cell) or cell.lower() in LOST_WORDS for cell in words)
    return not any(is_value) and any(re.match(r"[^\d#-]", cell) for cell in words)


def is_counter(cells: list[str]) -> bool:
    """Return whether a column only ascends, as sequence numbers and timestamps do."""
    if not all(re.fullmatch(r"\d+\.?\d*", cell) for cell in cells):
        return False
    values = list(map(float, cells))
    return values == sorted(values) and len(set(values)) > len(values) / 2


def find_unit(title: str) -> float | None:
    """Return the ms in the unit that a title names, such as `rtt_seconds`, or None."""
    for word in reversed(re.findall(r"[A-Z]?[a-zµμ]+|[A-Z]+", NO_UNIT.sub("", title))):
        for pattern, factor in MS_IN.items():
            if re.fullmatch(pattern, word.lower()):
                return factor
    return None


def read_cell(number: int, cell: str, unit: float) -> Probe:
    """Return the round trip (ms) in a cell of line `number`; `unit` is the column's, in ms."""
    if cell.lower() in LOST_WORDS:
        return None
    value = NUMBER.fullmatch(cell)
    if not value:
        raise ValueError(f"line {number} has {cell[:40]!r}; {EXPECTED}")
    if re.fullmatch(r"[1-9]\d{0,2},\d{3}", value[1]):
        hint = "write a decimal point, and no separator of thousands"
        raise ValueError(f"line {number} has {cell!r}, whose comma is ambiguous; {hint}")
    trip = float(value[1].replace(",", ".")) * (find_unit(value[2] or "") or unit)
    if trip > MAX_TRIP_MS:
        raise ValueError(f"line {number} has {cell[:40]!r}, which is over a day; name the unit")
    return trip


def read_square(rows: list[Row], titles: list[str], is_labelled: bool, unit: float) -> Matrix:
    """Read a matrix. An empty cell takes the value of the opposite direction."""
    if is_labelled and titles and titles[-len(rows) :] != [cells[0] for _, cells in rows]:
        raise ValueError("its rows and columns name different places; list them in one order")
    if len(titles) > len(rows):
        unit = find_unit(titles[0]) or unit
    trips = [[read_cell(at, cell, unit) for cell in cells[is_labelled:]] for at, cells in rows]
    filled = []
    for source, row in enumerate(trips):
        row[source] = row[source] or 0.0
        known = [trips[at][source] if trip is None else trip for at, trip in enumerate(row)]
        if None in known:
            raise ValueError(f"line {rows[source][0]} lacks a round trip; fill in every link")
        filled.append(tuple(trip or 0.0 for trip in known))
    return Matrix(tuple(filled))


def read_column(rows: list[Row], titles: list[str], unit: float) -> RoundTrips:
    """Read the one column that holds round trips."""
    columns = [list(it) for it in zip_longest(*(cells for _, cells in rows), fillvalue="")]
    titles = [",".join(titles)] if len(columns) == 1 else titles + [""] * len(columns)
    chosen = choose_column(columns, titles)
    named = find_unit(titles[chosen])
    if named is None and (unknown := re.search(r"[(\[](.+)[)\]]", titles[chosen])):
        raise ValueError(f"the unit {unknown[1]!r} is unknown; write s, ms, us or ns")
    cells = zip(rows, columns[chosen], strict=True)
    probes = [read_cell(number, cell, named or unit) for (number, _), cell in cells]
    for title, column in zip(titles, columns, strict=False):
        # A gap in the sequence numbers is a lost probe
        if "seq" in title.lower() and all(map(str.isdecimal, column)):
            steps = [after - before for before, after in pairwise(map(int, column))]
            return RoundTrips.of(insert_losses(probes, steps))
    for at, (title, column) in enumerate(zip(titles, columns, strict=False)):
        if at != chosen and TIME_TITLE.search(title) and is_counter(column) and len(column) > 1:
            return place_in_time(probes, list(map(float, column)))
    return RoundTrips.of(probes)


def place_in_time(probes: list[Probe], times: list[float]) -> RoundTrips:
    """Read a hole in the timestamps as lost probes: many scripts write no row for those."""
    gaps = [after - before for before, after in pairwise(times)]
    usual = median_high(gaps)
    if not usual:
        return RoundTrips.of(probes)
    steps = [max(1, int(gap / usual + 0.25)) for gap in gaps]
    is_unix_time = 1e9 < times[0] < 1e10
    return RoundTrips.of(insert_losses(probes, steps), round(usual, 3) if is_unix_time else None)


def choose_column(columns: list[list[str]], titles: list[str]) -> int:
    """Return the index of the column of round trips, by its values or else by its title."""
    if len(columns) == 1:
        return 0
    numeric = [at for at, cells in enumerate(columns) if any(map(NUMBER.fullmatch, cells))]
    titled = [at for at in numeric if TRIP_TITLE.search(titles[at])]
    found = titled or numeric
    if len(found) > 1:
        found = [at for at in found if not is_counter(columns[at])]
    if len(found) != 1:
        hint = "title only one of them rtt_ms, or write a matrix with as many rows as columns"
        raise ValueError(f"{len(found)} of its columns could hold the round trips; {hint}")
    return found[0]


def insert_losses(probes: list[Probe], steps: list[int]) -> list[Probe]:
    """Insert a lost probe for each sequence number that the `steps` between probes skip."""
    if sum(map(abs, steps)) > MAX_PROBES:
        raise ValueError(f"its sequence numbers span more than {MAX_PROBES:,} probes; keep a part")
    complete = probes[:1]
    for step, probe in zip(steps, probes[1:], strict=True):
        complete += [*[None] * (step - 1), probe]
    return complete
