"""Format and parse the Markdown of the pages."""

import math
import re
from collections.abc import Iterable

LINK = re.compile(r"(?<=\]\()[^)#:\s]+(?=[)#])")  # the path of a relative Markdown link


def heading_anchor(title: str) -> str:
    """Return the anchor that code hosts give a heading."""
    return re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-")


def format_table(head: Iterable[str], rows: Iterable[Iterable[object]]) -> str:
    """Format a Markdown table. A `|` in a cell is escaped, and its lines are joined."""
    titles = list(head)
    lines = []
    for row in (titles, ["---"] * len(titles), *rows):
        cells = [str(cell).replace("|", r"\|").replace("\n", " ") for cell in row]
        lines.append(f"| {' | '.join(cells)} |")
    return "\n".join(lines)


def format_number(number: float) -> str:
    """Format a number with two significant digits, or as an integer if it is larger; NaN is a dash."""
    if math.isnan(number):
        return "—"
    return f"{number:,.0f}" if number >= 9.95 else f"{number:#.2g}"
