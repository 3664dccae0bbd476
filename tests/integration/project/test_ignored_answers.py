"""No line asks a question and ignores the answer. Ruff finds that for a comparison (B015), but not for a call."""

import ast
import re

import pytest

from tests.helpers.sources import list_sources

# Functions that only answer, by the convention of their names or because they are well known
QUESTION = r"(?:is_\w+|has_\w+|all|any|endswith|startswith|exists|isinstance|inner_text|text_content|approx)"
# Parsing takes long, and few files have a line that could be wrong
SUSPECT = re.compile(rf"^ *(?:[\w)][^ \n]*(?:\(.*)?\.)?{QUESTION}\(.*[()]$", re.MULTILINE)


def find_ignored_answers(source: str) -> list[int]:
    """The lines of statements that are nothing but such a call."""
    if not SUSPECT.search(source):
        return []
    lines = []
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.Expr(ast.Call(ast.Name(name) | ast.Attribute(attr=name))) if re.fullmatch(QUESTION, name):
                lines.append(node.lineno)
    return lines


def test_no_answer_is_ignored() -> None:
    paths = list_sources("algorithms", "bench", "tests")
    found = [f"{path}:{line}" for path in paths for line in find_ignored_answers(path.read_text())]
    assert found == [], "is `assert` missing? If the call is made for its effect, assign its result to `_`"


@pytest.mark.parametrize(
    ("source", "lines"),
    [
        ('page.get_by_label("10", exact=True).is_disabled()', [1]),
        ("page.locator(\n    'li'\n).is_visible()", [1]),
        ("rows = []\nall(row.ok for row in rows)", [2]),
        ('assert page.get_by_label("10").is_disabled()', []),
        ("assert (\n    path.exists()\n)", []),
        ("page.click()", []),
    ],
)
def test_what_counts_as_ignored(source, lines) -> None:
    assert find_ignored_answers(source) == lines
