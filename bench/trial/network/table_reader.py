"""Read round trips from a spreadsheet or a script: a column, a matrix, or a row for each pair."""

import re
from itertools import zip_longest
from statistics import median

from bench.trial.network.cell_reader import (
    COMMENT,
    NO_VALUE,
    NUMBER,
    Row,
    attach_units,
    check_decimal_marks,
    find_ends,
    find_unit,
    is_header,
    name_unit,
    pad,
    split_cells,
    trim,
)
from bench.trial.network.matrix_reader import (
    EXPECTED,
    check_not_shifted,
    check_round_trips,
    find_square,
    find_used_unit,
    has_empty_diagonal,
    mark_zeros_lost,
    read_cell,
    read_pairs,
    read_square,
    repeats_headings,
)
from bench.trial.network.measurements import Reading, RoundTrips
from bench.trial.network.named_square import cut_named_square
from bench.trial.network.probe_order import is_counter, place_probes

TRIP_TITLE = re.compile("rtt|round.?trip|latency|delay|ping", re.IGNORECASE)
OTHER_TITLE = re.compile(r"(?i)loss|lost|jitter|stddev|mdev|ttl|bytes|status|success|\bcount\b")
MIN_UNITLESS = 0.1  # a smaller median is as likely in s as in ms
IS_GRAPH = "give it as --topology, or give round trips the title rtt_ms"


def parse_table(text: str) -> Reading:
    """Read a table, or raise ValueError with the line and the reason."""
    table = split_cells(text)
    check_round_trips(table.title)
    # A comment in the first line may be a header, whose unit is not marked as one
    comment = COMMENT.match(text)
    unit = table.unit or find_unit(comment[0] if comment else "")
    if all(len(cells) == 1 for _, cells in table.rows):
        _, values = split_header(table.rows)
        check_no_empty_line(text.splitlines(), values)
    reading = read_table(table.rows, unit)
    return reading._replace(notes=(*table.notes, *reading.notes))


def read_table(rows: list[Row], unit: float | None = None) -> Reading:
    """Read the cells of a table; `unit` (ms) holds unless they name another."""
    check_decimal_marks(cell for _, cells in rows for cell in cells)
    filled = trim(rows)
    titles, values = split_header(filled)
    if not values:
        raise ValueError(f"it has no values; {EXPECTED}")
    if not repeats_headings(filled) and (pairs := read_long_form(values, titles, unit)):
        return pairs
    if cut := cut_named_square(filled):
        rows, notes = cut
        reading = read_table(rows, unit)
        return reading._replace(notes=(*notes, *reading.notes))
    all_titles, all_values = split_header(rows)
    has_empty_rows = len(filled) < len(rows)
    # Half a matrix without its diagonal has an empty row and an empty column of its own
    if has_empty_diagonal(all_values) and (square := find_square(rows)):
        return read_square(square, unit)
    if square := find_square(filled):
        if has_empty_rows:
            check_not_shifted(square)
        return read_square(square, unit)
    # An empty row is a lost probe, unless numbers or times show which probes are missing
    if has_empty_rows and (column := read_column(values, titles, unit)).is_ordered:
        return column
    return read_column(all_values, all_titles, unit)


def split_header(rows: list[Row]) -> tuple[list[str], list[Row]]:
    """Return the titles of the columns, if there are any, and the rows below them."""
    start = next((at for at, (_, cells) in enumerate(rows) if any(cells)), 0)
    if rows and is_header(rows[start][1]):
        return rows[start][1], rows[start + 1 :]
    return [], rows


def read_unit(title: str) -> float | None:
    """Return the unit (ms) that the title of a column of round trips names, or None."""
    check_round_trips(title)
    if find_unit(title) is None and (unknown := re.search(r"[(\[](.+)[)\]]", title)):
        raise ValueError(f"the unit {unknown[1]!r} is unknown; write s, ms, us or ns")
    return find_unit(title)


def read_long_form(rows: list[Row], titles: list[str], unit: float | None) -> Reading | None:
    """Read `source,destination,rtt_ms`, or return None if the table is not of several pairs."""
    ends = find_ends(titles) or find_untitled_ends(rows)
    if not ends:
        return None
    width = max(len(titles), *(len(cells) for _, cells in rows))
    rows = [(number, pad(cells, width)) for number, cells in rows]
    titles = pad(titles, width)
    columns = [list(it) for it in zip(*(cells for _, cells in rows), strict=True)]
    others = [at for at in range(width) if at not in ends and (titles[at] or width == 3)]
    numeric = [at for at in others if any(map(NUMBER.fullmatch, columns[at]))]
    timed = [at for at in numeric if TRIP_TITLE.search(titles[at])] or numeric
    replies = [cells for _, cells in rows if not timed or NUMBER.fullmatch(cells[timed[0]])]
    pairs = {(cells[ends[0]], cells[ends[1]]) for cells in replies}
    if len(pairs) == 1 and len(rows) > 1:
        return None  # the probes of one link
    chosen = choose_pair_column(timed, titles)
    unit = read_unit(titles[chosen]) or unit
    values, notes = attach_units(columns[chosen], titles[chosen], zip(titles, columns, strict=True))
    for (_, cells), value in zip(rows, values, strict=True):
        cells[chosen] = value
    unit = confirm_unit(values, unit)
    reading = read_pairs(rows, titles, (*ends, chosen), unit)
    return reading._replace(notes=(*notes, *reading.notes))


def find_untitled_ends(rows: list[Row]) -> tuple[int, int] | None:
    """Return the first two of at most three columns, if they have names and share some."""
    if not all(len(cells) in (2, 3) for _, cells in rows):
        return None
    sources, targets = ({cells[at] for _, cells in rows} for at in (0, 1))
    return (0, 1) if (sources & targets) - {""} and is_header([*sources, *targets]) else None


def choose_pair_column(candidates: list[int], titles: list[str]) -> int:
    """Return the column that has the round trip of each pair."""
    found = [at for at in candidates if may_name_round_trips(titles[at])]
    found = [at for at in found if titles[at].lower() == "rtt_ms"] or found
    if not found:
        raise ValueError(f"it is an edge list without round trips; {IS_GRAPH}")
    if len(found) > 1:
        hint = "title only one of them rtt_ms"
        raise ValueError(f"{len(found)} of its columns could hold the round trips; {hint}")
    if titles[found[0]].lower().startswith("delay"):
        raise ValueError(f"it is an edge list, whose {titles[found[0]]} is one-way; {IS_GRAPH}")
    return found[0]


def may_name_round_trips(title: str) -> bool:
    is_time = TRIP_TITLE.search(title) or find_unit(title)
    return not title or bool(is_time and not OTHER_TITLE.search(title))


def check_no_empty_line(lines: list[str], rows: list[Row]) -> None:
    """Refuse an empty line between the values of a single column: it may be an empty cell."""
    for number in range(rows[0][0], rows[-1][0]) if rows else ():
        if not lines[number - 1].strip():
            raise ValueError(f"line {number} is empty; write `lost` for a lost probe, or delete it")


def confirm_unit(cells: list[str], unit: float | None) -> float | None:
    """Return the unit (ms) of the values, or else `unit`. Refuse small ones that have neither."""
    values = list(filter(None, map(NUMBER.fullmatch, cells)))
    unit = find_used_unit(cells, unit)
    replies = list(filter(None, (float(value[1].replace(",", ".")) for value in values)))
    is_unitless = unit is None and not any(value[2] for value in values)
    if replies and is_unitless and median(replies) < MIN_UNITLESS:
        raise ValueError(f"{median(replies):g} may be s or ms; title the column rtt_s or rtt_ms")
    return unit


def read_column(rows: list[Row], titles: list[str], unit: float | None) -> Reading:
    """Read the one column that holds round trips."""
    columns = [list(it) for it in zip_longest(*(cells for _, cells in rows), fillvalue="")]
    titles = [",".join(titles)] if len(columns) == 1 else titles + [""] * len(columns)
    chosen = choose_column(columns, titles)
    title, cells = titles.pop(chosen), columns.pop(chosen)
    unit = read_unit(title) or unit
    others = list(zip(titles, columns, strict=False))
    cells, notes = attach_units(cells, title, others)
    probes = [read_cell(at, cell, unit) for (at, _), cell in zip(rows, cells, strict=True)]
    if any(NO_VALUE.issuperset(map(str.lower, end)) for end in (cells[:2], cells[-2:])):
        hint = "delete them if nothing was measured, or write `lost`"
        raise ValueError(f"it begins or ends with rows that have no value; {hint}")
    probes = mark_zeros_lost(probes)
    unit = confirm_unit(cells, unit)

    placed = place_probes(probes, others)
    source = f"column {repr(title) if title else chosen + 1} in {name_unit(unit)}"
    return Reading(placed or RoundTrips.of(probes), source, placed is not None, notes)


def choose_column(columns: list[list[str]], titles: list[str]) -> int:
    """Return the index of the column of round trips, by its values and then by its title."""
    if len(columns) == 1:
        return 0
    found = []
    for at, cells in enumerate(columns):
        is_numeric = any(map(NUMBER.fullmatch, cells))
        if is_numeric and not is_counter(cells) and not OTHER_TITLE.search(titles[at]):
            found.append(at)
    found = [at for at in found if TRIP_TITLE.search(titles[at])] or found
    if len(found) != 1:
        hint = "title only one of them rtt_ms, or write a matrix with as many rows as columns"
        raise ValueError(f"{len(found)} of its columns could hold the round trips; {hint}")
    return found[0]
