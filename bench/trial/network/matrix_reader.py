"""Read the round trips between places: a square table, or a row for each pair."""

import re
from collections.abc import Mapping, Sequence
from itertools import combinations, product
from statistics import median
from typing import NamedTuple

from bench._support.plural import pluralize
from bench.trial.network.cell_reader import (
    LOST_WORDS,
    NUMBER,
    UNITS,
    Row,
    find_unit,
    is_header,
    name_unit,
    parse_ms,
)
from bench.trial.network.measurements import Matrix, Probe, Reading
from bench.trial.network.names import fold_place, is_numbering, normalize_name

EXPECTED = "write one round trip in ms per line, or `lost`, or save the output of ping"
IN_MATRIX = "write a round trip in ms, or leave the cell empty"
WITH_UNIT = re.compile(rf"^(.+?) *[(\[]({UNITS})[)\]]$")
Pair = tuple[str, str]  # a source and a destination


class Square(NamedTuple):
    """The parts of a square table."""

    rows: list[Row]  # without their labels
    labels: list[str]  # of the rows; empty if there are none
    headings: list[str]  # of the columns; likewise
    corner: str = ""

    @property
    def places(self) -> list[str]:
        """Return the name of each row. Names go before the default labels of a data frame."""
        is_default = is_numbering(self.labels) and is_header(self.headings)
        return self.headings if is_default else self.labels


def check_round_trips(title: str) -> None:
    if re.search("one.?way", title, re.IGNORECASE):
        raise ValueError(f"{title!r} is no round trip; double the values, and title them rtt")


def mark_zeros_lost(probes: list[Probe]) -> list[Probe]:
    """Replace each 0 by None, since scripts write it for a lost probe.

    It is a time only if the others are rounded to whole ms, and come close to it.
    """
    replies = [trip for trip in probes if trip]
    if replies and (min(replies) > 1 or not all(map(float.is_integer, replies))):
        return [trip or None for trip in probes]
    return probes


def read_cell(number: int, cell: str, unit: float | None, expected: str = EXPECTED) -> Probe:
    """Return the round trip (ms) in a cell of line `number`; `unit` is the column's, in ms."""
    if cell.lower() in LOST_WORDS:
        return None
    try:
        trip = parse_ms(cell, unit)
    except ValueError as error:
        raise ValueError(f"line {number} {error}") from None
    if trip is None:
        raise ValueError(f"line {number} has {cell[:40]!r}; {expected}")
    return trip


def find_square(rows: list[Row]) -> Square | None:
    """Take a table apart, or return None if it is not square. ValueError if that is ambiguous."""
    first = rows[0][1]
    body = rows[1:]
    widths = {len(cells) for _, cells in body}
    is_wider = len(body) > 1 and widths == {len(body) + 1}
    if is_wider and has_headings_and_labels(rows):
        # R writes no corner, and a spreadsheet pads a title with empty cells
        headings = [cell for cell in first if cell][-len(body) :] if any(first[1:]) else []
        corner = first[0] if any(first[len(body) :]) else ""
        return Square(drop_labels(body), list_labels(body), headings, corner)
    has_header = is_header(first) or (widths == {len(body)} and is_numbering(first))
    body = body if has_header else rows
    is_labelled = all(is_header(cells[:1]) for _, cells in body)
    if len(body) < 2 or {len(cells) - is_labelled for _, cells in body} != {len(body)}:
        return None
    corner = first[0] if has_header and len(first) > len(body) else ""
    if is_labelled:
        return Square(drop_labels(body), list_labels(body), [], corner)
    return Square(body, [], first if has_header and len(first) == len(body) else [], corner)


def list_labels(rows: list[Row]) -> list[str]:
    return [cells[0] for _, cells in rows]


def drop_labels(rows: list[Row]) -> list[Row]:
    return [(number, cells[1:]) for number, cells in rows]


def has_headings_and_labels(rows: list[Row]) -> bool:
    """Return whether the first row and the first column of a table name its places."""
    corner, *headings = map(normalize_name, rows[0][1])
    labels = [*map(normalize_name, list_labels(rows[1:]))]
    if is_header(rows[0][1]):
        return True
    if not all(headings) or not all(labels) or len(headings) != len(labels):
        return False
    names = [name for name in (*headings, *labels) if name.lower() not in LOST_WORDS]
    if is_header([corner]):
        return True
    if not all(map(NUMBER.fullmatch, names)):
        return not NUMBER.fullmatch(corner)
    if corner or not all(map(str.isdecimal, names)):
        return False
    # What remains has an empty corner and whole numbers, which may be labels or round trips
    are_alike = sorted(headings) == sorted(labels) and len(set(labels)) == len(labels)
    has_diagonal = any(cells[at] for at, (_, cells) in enumerate(rows))
    if are_alike and (has_diagonal or "0" in labels):
        return True
    if is_numbering(headings) or is_numbering(labels):
        hint = "write `site` into the first cell if they are labels, and 0 if they are round trips"
        raise ValueError(f"its first row and column may be labels or round trips; {hint}")
    return False


def repeats_headings(rows: list[Row]) -> bool:
    """Return whether the rows begin with the headings, as in a matrix. A place may be called TO."""
    headings = rows[0][1][1:]
    if len(headings) != len(rows) - 1:
        return False
    return sorted(map(fold_place, headings)) == sorted(map(fold_place, list_labels(rows[1:])))


def has_empty_diagonal(rows: list[Row]) -> bool:
    """Return whether rows, perhaps after their labels, form a square with an empty diagonal."""
    size = len(rows)
    is_square = all(len(cells) - is_header(cells[:1]) == size for _, cells in rows)
    return is_square and not any(cells[at - size] for at, (_, cells) in enumerate(rows))


def check_not_shifted(square: Square) -> None:
    """Refuse what may be half a matrix whose empty diagonal went with its empty rows."""
    cells = [cell for _, row in square.rows for cell in row]
    if not square.labels and not all(cells) and cells[0].strip("0.,"):
        hint = "fill in the diagonal, and delete the empty rows"
        raise ValueError(f"its empty rows may be a part of the matrix or not; {hint}")


def looks_like_matrix(rows: list[Row]) -> bool:
    """Return whether a square table has the same places on both sides, or a small even diagonal."""
    try:
        square = find_square(rows)
        matrix = read_square(square, None).measurement if square else None
    except ValueError:
        return False
    if square is None or not isinstance(matrix, Matrix):
        return False
    trips = matrix.round_trip_ms
    diagonal = {row[at] for at, row in enumerate(trips)}
    # In the matrix, the other direction has replaced a 0, which may be the name of a node
    least = 0 if any("0" in cells for _, cells in square.rows) else min(map(min, trips))
    return diagonal == {least} or (bool(square.labels) and repeats_headings(rows))


def read_square(square: Square, unit: float | None) -> Reading:
    """Read a square table, whose places are in the order of its rows."""
    check_round_trips(square.corner)
    square, in_headings = split_unit(square)
    unit = find_unit(square.corner) or in_headings or unit
    order = match_columns(square)
    trips = [[read_cell(at, cells[k], unit, IN_MATRIX) for k in order] for at, cells in square.rows]
    for source, target in product(range(len(trips)), repeat=2):
        if source != target and trips[source][target] is None and trips[target][source] is None:
            line, _ = square.rows[source]
            raise ValueError(f"line {line} lacks a round trip; fill in every link")
    unit = find_used_unit([cell for _, cells in square.rows for cell in cells], unit)
    return complete_matrix(trips, square.places, f"a matrix in {name_unit(unit)}")


def split_unit(square: Square) -> tuple[Square, float | None]:
    """Take off the unit (ms) with which all headings end, as in `Oslo (us)`."""
    found = [WITH_UNIT.fullmatch(heading) for heading in square.headings]
    units = {match[2] if match else "" for match in found}
    if len(units) != 1 or "" in units:
        return square, None
    labels, headings = ([WITH_UNIT.sub(r"\1", name) for name in it] for it in square[1:3])
    return square._replace(labels=labels, headings=headings), find_unit(units.pop())


def find_used_unit(cells: list[str], unit: float | None) -> float | None:
    """Return the unit (ms) of the values: `unit`, unless each that is not 0 names its own."""
    values = [it for it in map(NUMBER.fullmatch, cells) if it and (it[2] or it[1].strip("0.,"))]
    return find_unit(values[0][2]) if values and all(it[2] for it in values) else unit


def complete_matrix(
    trips: Sequence[Sequence[Probe]], places: Sequence[str], source: str
) -> Reading:
    """Return the matrix in which the other direction fills each empty cell and each 0."""
    size = range(len(trips))
    rows = tuple(tuple(trips[a][b] or trips[b][a] or 0.0 for b in size) for a in size)
    matrix = Matrix(rows, tuple(map(normalize_name, places)))
    notes = []
    if filled := sum(trips[a][b] == 0 < rows[a][b] for a, b in product(size, repeat=2)):
        notes.append(f"{pluralize(filled, 'zero')} replaced by the other direction")
    if instant := [pair for pair in combinations(size, 2) if not rows[pair[0]][pair[1]]]:
        one, other = map(matrix.name_place, instant[0])
        more = f", and in {pluralize(len(instant) - 1, 'more pair')}" if instant[1:] else ""
        notes.append(f"0 ms between the places {one[:40]!r} and {other[:40]!r}{more}")
    return Reading(matrix, source, notes=tuple(notes))


def match_columns(square: Square) -> list[int]:
    """Return, for each row, the column of the same place."""
    labels, headings = square.labels, square.headings
    if sorted(labels) != sorted(headings):
        labels, headings = [*map(fold_place, labels)], [*map(fold_place, headings)]
    if sorted(labels) == sorted(headings) and len(set(labels)) == len(labels) > 0:
        return [headings.index(label) for label in labels]
    # A data frame may have names on one side, and its default labels on the other
    is_half_named = any(
        is_numbering(one) and is_header(other)
        for one, other in ((labels, headings), (headings, labels))
    )
    if not labels or not headings or labels == headings or is_half_named:
        return list(range(len(square.rows)))
    lacking = (label for label in square.labels if headings.count(fold_place(label)) != 1)
    problem = f"the row {next(lacking, square.labels[0])[:40]!r} does not have exactly one column"
    raise ValueError(f"its rows and columns name different places: {problem}; use the same names")


def read_pairs(
    rows: list[Row], titles: list[str], columns: tuple[int, int, int], unit: float | None
) -> Reading:
    """Read a row for each pair. The `columns` are the source, the destination and the round trip.

    Places are in the order of their first appearance. Several rows of one pair give their median.
    """
    names: dict[str, str] = {}
    samples: dict[Pair, list[float]] = {}
    first_rows: dict[Pair, Row] = {}
    for number, cells in rows:
        source, target, cell = (cells[at] for at in columns)
        if not source or not target:
            raise ValueError(f"line {number} does not name two places; fill in both")
        pair = (
            names.setdefault(fold_place(source), source),
            names.setdefault(fold_place(target), target),
        )
        trip = read_cell(number, cell, unit, IN_MATRIX)
        if trip is not None:
            samples.setdefault(pair, []).append(trip)
            first = first_rows.setdefault(pair, (number, cells))
            check_same_kind(first, (number, cells), titles, columns)
    for pair, values in samples.items():
        samples[pair] = [trip for trip in mark_zeros_lost([*values]) if trip is not None]
    trips = {pair: median(values) for pair, values in samples.items()}
    source = f"a row for each pair in {name_unit(unit)}"
    if (most := max(map(len, samples.values()))) > 1:
        source += f" (the median of up to {most:,} rows)"
    if lost := len(rows) - sum(map(len, samples.values())):
        source += f", {pluralize(lost, 'row')} without a value left out"
    places = list(names.values())
    return complete_matrix(tabulate_pairs(places, trips), places, source)


def check_same_kind(one: Row, other: Row, titles: list[str], used: tuple[int, ...]) -> None:
    """Refuse two rows of a pair that differ in a word, such as `p50` and `p99`."""
    for at, (title, before, now) in enumerate(zip(titles, one[1], other[1], strict=False)):
        is_word = (
            before[:1].isalpha() or "percentile" in title.lower() or "quantile" in title.lower()
        )
        if at not in used and before != now and is_word:
            found = f"lines {one[0]} and {other[0]} are of one pair"
            differing = f"{title!r} is {before[:40]!r} and {now[:40]!r}"
            raise ValueError(f"{found}, but {differing}; keep one kind of row")


def tabulate_pairs(places: list[str], trips: Mapping[Pair, float]) -> list[list[Probe]]:
    """Return a row for each place, or raise ValueError if a pair has neither direction."""
    for source, target in product(places, repeat=2):
        if source != target and (source, target) not in trips and (target, source) not in trips:
            hint = "add a row for each pair, or give this file as --topology instead"
            raise ValueError(f"it has no round trip between {source!r} and {target!r}; {hint}")
    return [[trips.get((source, target)) for target in places] for source in places]
