"""Format and parse the Markdown of the pages."""

import math
import re
from collections.abc import Iterable
from pathlib import Path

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


def rewrite_section(page: Path, name: str, text: str) -> None:
    """Replace what a page has between `<!-- name -->` and the next `<!-- end -->`."""
    marked = rf"(?s)(?<=<!-- {name} -->\n).*?(?=<!-- end -->)"
    page.write_text(re.sub(marked, lambda _: text, page.read_text(), count=1))


def format_number(number: float) -> str:
    """Format a number with two significant digits, or as an integer if it is larger; NaN is a dash."""
    if math.isnan(number):
        return "—"
    return f"{number:,.0f}" if number >= 9.95 else f"{number:#.2g}"
