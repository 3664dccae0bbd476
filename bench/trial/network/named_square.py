"""Find the square of round trips in a table that has more, such as row numbers or remarks."""

import re

from bench.trial.network.cell_reader import NUMBER, Row, is_header, pad
from bench.trial.network.matrix_reader import WITH_UNIT
from bench.trial.network.names import fold_place, is_numbering

# The titles of rows and columns that may have numbers, and yet are no place
NO_PLACE = re.compile(
    r"(mean|average|avg|median|min(imum)?|max(imum)?|sum|total|remarks?|notes?|comments?)\b.*",
    re.IGNORECASE,
)


def cut_named_square(rows: list[Row]) -> tuple[list[Row], tuple[str, ...]] | None:
    """Return the rows and columns that name the same places, and a note on the others.

    Return None if a table has no such part, or is just that part.

    Raises:
        ValueError: if a further row or column may be a place.
    """
    width = max(len(cells) for _, cells in rows)
    (first, headings), *body = [(number, pad(cells, width)) for number, cells in rows]
    titles = [*map(_fold, headings)]
    columns = [[cells[at] for _, cells in body] for at in range(width)]
    named = [_find_places(columns[at], titles[at], titles) for at in range(width)]
    places = max(named, key=len)
    start = named.index(places)  # the column of the labels
    # A header without a corner, as R writes it, stands above the wrong columns
    if len(places) < 2 or titles[start] in map(_fold, columns[start]):
        return None
    kept = [at for at in range(width) if titles[at] in places]
    other_columns = [at for at in range(width) if at not in (start, *kept)]
    other_rows = [row for row in body if _fold(row[1][start]) not in places]
    if not start and not other_columns and not other_rows:
        return None

    # Row numbers count, or else stand before all other columns
    later = [at for at in other_columns if at > min(start, *kept) and not is_numbering(columns[at])]
    lone_columns = [headings[at] for at in later if _is_place(headings[at], columns[at])]
    lone_rows = [it[start] for _, it in other_rows if _is_place(it[start], [it[at] for at in kept])]
    _refuse_lone(lone_rows, lone_columns)

    square = [(first, headings), *(row for row in body if row not in other_rows)]
    square = [(number, [cells[at] for at in (start, *kept)]) for number, cells in square]
    left_out = [f"column {_name(headings, at)}" for at in other_columns]
    left_out += [f"line {number}" for number, _ in other_rows]
    return square, (f"left out: {', '.join(left_out)}",) if left_out else ()


def _fold(name: str) -> str:
    return fold_place(WITH_UNIT.sub(r"\1", name))


def _find_places(column: list[str], title: str, titles: list[str]) -> set[str]:
    """Return the names in a column that are also titles."""
    names = {_fold(cell) for cell in column if cell}.intersection(titles)
    # Round trips may happen to equal the numbers in a header
    are_names = title == "site" or any(is_header([name]) for name in names)
    return names if are_names else set()


def _is_place(title: str, cells: list[str]) -> bool:
    """Return whether a row or a column may have the round trips of a place."""
    filled = list(filter(None, cells))
    numbers = list(filter(NUMBER.fullmatch, filled))
    return 2 * len(numbers) > len(filled) and not NO_PLACE.fullmatch(title)


def _refuse_lone(rows: list[str], columns: list[str]) -> None:
    """Refuse the places that have only a row, or only a column."""
    if rows and columns:
        problem = f"the row {rows[0][:40]!r} does not have exactly one column; use the same names"
        raise ValueError(f"its rows and columns name different places: {problem}")
    for names, what, counterpart in ((columns, "column", "row"), (rows, "row", "column")):
        if names:
            name = f"the {what} {names[0][:40]!r}" if names[0] else f"a {what} without a name"
            hint = f"add that {counterpart}, or delete the {what}"
            raise ValueError(f"{name} has numbers, but no {counterpart} of that place; {hint}")


def _name(headings: list[str], at: int) -> str:
    return repr(headings[at][:40]) if headings[at] else str(at + 1)
