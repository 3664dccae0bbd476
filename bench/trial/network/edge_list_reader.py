"""Read a graph from an edge list: `source,target`, and perhaps `delay_ms`."""

import ast
import re
from collections.abc import Hashable
from typing import Any

from bench.trial.network.cell_reader import (
    NUMBER,
    Row,
    find_ends,
    is_header,
    normalize_name,
    pad,
    split_cells,
    trim,
)
from bench.trial.network.graph_builder import Attributes, Direction, Link, build_graph
from bench.trial.network.matrix_reader import looks_like_matrix, repeats_headings
from bench.trial.network.measurements import GivenGraph

EXPECTED = "write a link per line, as in source,target,delay_ms"
DICTIONARY = re.compile(
    r"[ \t,;](\{(?:['\"].*)?\})\s*$"
)  # as networkx's write_edgelist ends a line
NUMPY_NUMBER = re.compile(r"np\.\w+\(([^()]*)\)")
NO_NAME = re.compile(r"|nan|NaN|n/a|N/A|#[A-Z/0]+[!?]?")  # NA may be North America
PAIRED_TITLES = re.compile(r"u,v|(node|vertex|site|host|id)([ _]?)(1,\1\2[2]|a,\1\2b)")


def parse_edge_list(text: str) -> GivenGraph:
    """Read an edge list, or raise ValueError with the reason."""
    lines = text.splitlines()
    dictionaries = {number: DICTIONARY.search(line) for number, line in enumerate(lines, 1)}
    plain = "\n".join(DICTIONARY.sub("", line) for line in lines)
    rows = trim(split_cells(plain, is_edge_list=True).rows)
    if not rows:
        raise ValueError(f"it has no links; {EXPECTED}")
    has_link_titles = find_ends(rows[0][1]) and not repeats_headings(rows)
    if not has_link_titles and not any(dictionaries.values()) and looks_like_matrix(rows):
        raise ValueError(f"it is a matrix; give round trips as --latency, or {EXPECTED}")

    titles = take_titles(rows, lines)
    notes = []
    if titles is None:
        titles = ["source", "target", "delay_ms"]
        if any(cells[2:] for _, cells in rows):
            notes.append("it has no header, so the third column is taken as delay_ms")
    links = [read_link(row, titles) for row in rows]
    for at, (number, _) in enumerate(rows):
        if found := dictionaries[number]:
            links[at] = links[at]._replace(attributes=parse_dictionary(number, found[1]))

    nodes: dict[Hashable, Attributes] = {end: {} for link in links for end in link[:2]}
    notes += describe_similar_names(list(map(str, nodes)))
    # Gephi has a column for it
    is_directed = any(link.attributes.get("Type") == "Directed" for link in links)
    return build_graph(nodes, links, Direction.ONE_WAY if is_directed else Direction.EITHER, notes)


def take_titles(rows: list[Row], lines: list[str]) -> list[str] | None:
    """Remove the header from the rows and return it, with titles that name the ends of a link."""
    number, first = rows[0]
    if find_ends(first):
        return rows.pop(0)[1]
    start = 0 if first[0] else 1  # pandas gives its index no title
    names = first[start : start + 2]
    has_titled_values = is_header(first[start + 2 :])
    occurs_again = any(set(names) & set(cells) for _, cells in rows[1:])
    is_paired = PAIRED_TITLES.fullmatch(",".join(names).lower())
    is_numbered = len(rows) > 2 and all(NUMBER.fullmatch(cells[-1]) for _, cells in rows[1:])
    is_titled = has_titled_values or is_paired or (is_numbered and len(first) == start + 2)
    if len(rows) > 1 and is_header(names) and is_titled and not occurs_again:
        del rows[0]
        return [*first[:start], "source", "target", *first[start + 2 :]]
    if start and first[1:3] == ["0", "1"]:  # pandas' titles of columns that have none
        raise ValueError(f"its columns are only numbered; {EXPECTED}")
    # NumPy writes the header as a comment
    commented = re.findall(r"[^\s,;#%]+", lines[number - 2]) if number > 1 else []
    return commented if find_ends(commented) and len(commented) == len(first) else None


def read_link(row: Row, titles: list[str]) -> Link:
    number, cells = row
    if any(cells[len(titles) :]):
        hint = "give each column a title, and quote a name or a number that has the separator in it"
        raise ValueError(f"line {number} has {len(cells)} cells, not {len(titles)}; {hint}")
    cells = pad(cells, len(titles))
    ends = find_ends(titles) or (0, 1)
    source, target = (normalize_name(cells[at]) for at in ends)
    if NO_NAME.fullmatch(source) or NO_NAME.fullmatch(target):
        raise ValueError(f"line {number} does not name two nodes; {EXPECTED}")
    others = [at for at, title in enumerate(titles) if title and at not in ends]
    return Link(source, target, {titles[at]: cells[at] for at in others})


def parse_dictionary(number: int, text: str) -> dict[Any, Any]:
    """Parse the attributes of a link, written as in Python."""
    literal = re.sub(r"(?<=: )(nan|-?inf)\b", r"'\1'", NUMPY_NUMBER.sub(r"\1", text))
    try:
        return dict(ast.literal_eval(literal))
    except (ValueError, SyntaxError, TypeError, RecursionError):
        hint = "write for example {'delay_ms': 3}"
        raise ValueError(
            f"line {number} has {text[:40]!r}, which is no dictionary; {hint}"
        ) from None


def describe_similar_names(names: list[str]) -> list[str]:
    """Name two nodes that differ only in case, since one may be a typing error."""
    seen: dict[str, str] = {}
    for name in names:
        other = seen.setdefault(name.casefold(), name)
        if other != name:
            return [f"{other!r} and {name!r} are two nodes"]
    return []
