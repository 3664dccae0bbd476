"""Read a graph from an edge list: `source,target`, and perhaps `delay_ms`."""

import ast
import re
from collections.abc import Hashable
from typing import Any

from bench.trial.network.arrows import drop_arrows
from bench.trial.network.cell_reader import (
    NUMBER,
    Row,
    Table,
    find_ends,
    is_header,
    name_unit,
    pad,
    split_cells,
    trim,
)
from bench.trial.network.graph_builder import Attributes, Direction, Link, build_graph
from bench.trial.network.matrix_reader import looks_like_matrix, repeats_headings
from bench.trial.network.measurements import GivenGraph
from bench.trial.network.names import normalize_name

EXPECTED = "write a link per line, as in source,target,delay_ms"
DICTIONARY = re.compile(
    r"[ \t,;](\{(?:['\"].*)?\})\s*$"
)  # as networkx's write_edgelist ends a line
ENDS = ["source", "target"]
ROUND_TRIPS = re.compile(r"\brtts?\b|round.?trip", re.IGNORECASE)
TUPLES = re.compile(r"^(\([^()]*\)) (\([^()]*\))")  # the nodes of a grid in networkx
NUMPY_NUMBER = re.compile(r"np\.\w+\(([^()]*)\)")
NO_NAME = re.compile(r"|nan|NaN|n/a|N/A|#[A-Z/0]+[!?]?")  # NA may be North America
PAIRED_TITLES = re.compile(r"u,v|(node|vertex|site|host|id)([ _]?)(1,\1\2[2]|a,\1\2b)")


def parse_edge_list(text: str) -> GivenGraph:
    """Read an edge list, or raise ValueError with the reason."""
    lines, has_arrows = drop_arrows(text.splitlines())
    lines = [TUPLES.sub(quote_tuples, line) for line in lines]
    plain = "\n".join(DICTIONARY.sub("", line) for line in lines)
    table = split_cells(plain, is_edge_list=True)
    rows = trim(table.rows)
    if not rows:
        raise ValueError(f"it has no links; {EXPECTED}")
    notes = [*table.notes, *take_counts(rows)]
    if any(map(DICTIONARY.search, lines)):
        links = [read_with_dictionary(row, lines[row[0] - 1]) for row in rows]
    else:
        check_no_matrix(rows)
        titles = take_titles(rows, lines)
        if not titles:
            titles = [*ENDS, guess_third_title(table)]
            if any(cells[2:] for _, cells in rows):
                notes.append(f"it has no header, so the third column is taken as {titles[2]}")
        titles = [add_unit(title, table) for title in titles]
        links = [read_link(row, titles) for row in rows]

    nodes: dict[Hashable, Attributes] = {end: {} for link in links for end in link[:2]}
    notes += describe_similar_names(list(map(str, nodes)))
    # Gephi has a column for it
    is_directed = has_arrows or any(link.attributes.get("Type") == "Directed" for link in links)
    return build_graph(nodes, links, Direction.ONE_WAY if is_directed else Direction.EITHER, notes)


def quote_tuples(found: re.Match[str]) -> str:
    return " ".join(f'"{name.replace(",", "")}"' for name in found.groups())


def take_counts(rows: list[Row]) -> list[str]:
    """Remove a first row that counts the nodes and links below it, and return a note on it.

    Raises:
        ValueError: if it may be a link as well.
    """
    (number, first), *below = rows
    counts = [cell for cell in first if cell]
    links = {frozenset(cells[:2]) for _, cells in below}
    nodes = {node for link in links for node in link}
    n = str(len(nodes))
    # Matrix Market counts the rows and the columns
    if counts[:-1] not in ([n], [n, n]) or counts[-1] not in (str(len(below)), str(len(links))):
        return []
    if len(below) == 1:  # nobody counts a single link
        return []
    is_like_link = len(counts) == 2 and not any(below[0][1][2:])
    if is_like_link and not nodes.isdisjoint(counts):
        hint = "delete it if it counts, or else put the header source,target above it"
        raise ValueError(f"line {number} may count the nodes and links, or be a link; {hint}")
    del rows[0]
    return [f"line {number} counts the nodes and links"]


def guess_third_title(table: Table) -> str:
    """Return what the third column of a list without a header holds, by the text above it."""
    kind = "rtt" if ROUND_TRIPS.search(table.title) else "delay"
    return f"{kind}_{name_unit(table.unit or 1.0)}"


def add_unit(title: str, table: Table) -> str:
    """Return the title of a column, with the unit of the whole table if it lacks one."""
    kinds = ("rtt",) if ROUND_TRIPS.search(table.title) else ("rtt", "delay")
    return f"{title}_{name_unit(table.unit)}" if table.unit and title.lower() in kinds else title


def check_no_matrix(rows: list[Row]) -> None:
    has_link_titles = find_ends(rows[0][1]) and not repeats_headings(rows)
    if not has_link_titles and looks_like_matrix(rows):
        raise ValueError(f"it is a matrix; give round trips as --latency, or {EXPECTED}")


def take_titles(rows: list[Row], lines: list[str]) -> list[str] | None:
    """Remove the header from the rows and return it, with titles that name the ends of a link."""
    number, first = rows[0]
    if find_ends(first):
        return rows.pop(0)[1]
    start = 0 if first[0] else 1  # pandas gives its index no title, and numbers other columns
    if first[:3] == ["", "0", "1"] or is_other_header(first[start:], rows[1:]):
        del rows[0]
        return [*first[:start], "source", "target", *first[start + 2 :]]
    # NumPy writes the header as a comment
    commented = re.findall(r"[^\s,;#%]+", lines[number - 2]) if number > 1 else []
    return commented if find_ends(commented) and len(commented) == len(first) else None


def is_other_header(first: list[str], below: list[Row]) -> bool:
    """Return whether a first row is a header, although it does not say `source` and `target`."""
    occurs_again = any(set(first) & set(cells) - {""} for _, cells in below)
    if not below or occurs_again or not is_header(first[:2]):
        return False
    if first[2:]:
        return is_header(first[2:])
    are_numbers = len(below) > 1 and all(NUMBER.fullmatch(cells[-1]) for _, cells in below)
    return are_numbers or bool(PAIRED_TITLES.fullmatch(",".join(first).lower()))


def read_with_dictionary(row: Row, line: str) -> Link:
    link = read_link(row, ENDS)
    found = DICTIONARY.search(line)
    return link._replace(attributes=parse_dictionary(row[0], found[1])) if found else link


def read_link(row: Row, titles: list[str]) -> Link:
    number, cells = row
    if any(cells[len(titles) :]):
        hint = "quote a name or a number that has the separator in it, or title each column"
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
