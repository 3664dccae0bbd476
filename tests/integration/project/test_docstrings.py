"""Docstrings list attributes and parameters by name: each of them exists."""

import ast
import re

from tests import ROOT
from tests.helpers.sources import list_sources

# The head of a list of names, and an entry in it: `input, output: what it reads and writes`
HEAD = re.compile(r"(Attributes|Parameters):")
ENTRY = re.compile(r" {4}(\w+(?:, \w+)*): ")
Function = ast.FunctionDef | ast.AsyncFunctionDef


def listed_names(docstring: str) -> list[str]:
    """The attributes and parameters that a docstring explains."""
    names = []
    inside = False
    for line in docstring.splitlines():
        if HEAD.fullmatch(line):
            inside = True
        elif line and not line.startswith(" "):
            inside = False
        elif inside and (entry := ENTRY.match(line)):
            names += entry[1].split(", ")
    return names


def real_names(node: ast.ClassDef | Function) -> set[str]:
    """The arguments of a function, or the attributes of a class and the arguments that make one."""
    if not isinstance(node, ast.ClassDef):
        return {one.arg for one in ast.walk(node.args) if isinstance(one, ast.arg)}
    names = {one.attr for one in ast.walk(node) if isinstance(one, ast.Attribute)}
    for part in node.body:
        if isinstance(part, ast.AnnAssign) and isinstance(part.target, ast.Name):
            names.add(part.target.id)
        elif isinstance(part, Function):
            names.add(part.name)
            if part.name == "__init__":
                names |= real_names(part)
    return names


def invented_names(source: str) -> dict[str, set[str]]:
    """By class or function, the names that its docstring explains and that do not exist."""
    if not HEAD.search(source):  # parsing takes long
        return {}
    found = {}
    for node in ast.walk(ast.parse(source)):
        if not isinstance(node, ast.ClassDef | Function):
            continue
        listed = listed_names(ast.get_docstring(node) or "")
        if listed and not real_names(node).issuperset(listed):
            found[node.name] = set(listed) - real_names(node)
    return found


def test_a_docstring_explains_names_that_exist() -> None:
    sources = list_sources("algorithms", "bench")
    found = {
        str(path.relative_to(ROOT)): invented_names(path.read_text()) for path in sources if "docs" not in path.parts
    }
    assert {path: names for path, names in found.items() if names} == {}


def test_an_invented_name_is_found() -> None:
    source = '''
class Nodes:
    """The nodes.

    Attributes:
        pids, names: their process ids, and what they are called.
        dead: those that are not alive.

    Parameters:
        n: how many.
        many: also how many.
    """

    def __init__(self, n):
        self.pids = range(n)
'''
    assert invented_names(source) == {"Nodes": {"dead", "many", "names"}}
