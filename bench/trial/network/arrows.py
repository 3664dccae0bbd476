"""Turn the lines of an edge list that are written as `Oslo -> Paris` into cells."""

import re

from bench.trial.network.cell_reader import COMMENT_AMONG_NAMES, MAX_TITLE_LINES, UNITS, find_ends

ONE_WAY_ARROWS = {"->", "-->", "=>", "→"}
ARROWS = "<->|↔|--?>|=>|→| -- "
# A line that begins with a name and has one arrow, as in `Oslo -> Paris`
ARROW = re.compile(
    rf"(?![^#]*(?:{ARROWS})[^#]*(?:{ARROWS}))"
    rf'(?P<source>\s*"[^"]+"\s*|[^"\t,;#%]+?)\t?(?P<arrow>{ARROWS})\s*'
)
# The name after it ends at a separator, a dictionary or a comment, and perhaps at a last number
END_OF_NAME = r"[\t,;]|: | [{#]|$"
LAST_NUMBER = rf" +-?[\d.,]+(?:e[-+]?\d+)? ?(?:{UNITS})?(?: +#.*)?$"
NAME = re.compile(rf'("[^"]*"|.*?(?={END_OF_NAME}|(?<=\d){LAST_NUMBER}))')
NAME_BEFORE_NUMBER = re.compile(rf'("[^"]*"|.*?(?={END_OF_NAME}|{LAST_NUMBER}))')


def drop_arrows(lines: list[str]) -> tuple[list[str], bool]:
    """Return the lines without the arrows between their nodes, and whether one points one way.

    An arrow elsewhere, as in a title or in a first column that names the links, stays.
    """
    filled = [line for line in lines if COMMENT_AMONG_NAMES.sub("", line).strip()]
    links = list(filter(None, map(ARROW.match, filled)))
    arrows = [found["arrow"] for found in links]
    has_header = any(find_ends(re.split(r'[\t,;" ]+', line)) for line in filled[:MAX_TITLE_LINES])
    if has_header or 2 * len(arrows) <= len(filled):
        return lines, False
    # In `Router 1 -> Router 2`, the last number is a part of the name
    has_numbers = any(re.search(r"\S +\d+\s*$", found["source"]) for found in links)
    target = NAME if has_numbers else NAME_BEFORE_NUMBER
    return [drop_arrow(line, target) for line in lines], not ONE_WAY_ARROWS.isdisjoint(arrows)


def drop_arrow(line: str, name: re.Pattern[str]) -> str:
    """Return a line such as `New York -> Paris 10` as cells between blanks, without its arrow."""
    found = ARROW.match(line)
    if not found:
        return line
    rest = line[found.end() :].rstrip("; ")
    target = name.match(rest)
    assert target is not None
    ends = (found["source"].strip(' "'), target[1].strip(' "'))
    if not all(ends):
        raise ValueError(f"{line[:40]!r} does not name two nodes; write for example Oslo -> Paris")
    others = re.sub(rf"(?<=\d) (?=({UNITS})\b)", "", rest[target.end() :].lstrip(" \t,;:"))
    return " ".join([*(f'"{end}"' for end in ends), others]).rstrip()
