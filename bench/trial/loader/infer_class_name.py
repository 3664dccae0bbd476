"""Find the algorithm in a file that was named without `:Class`, without running the file."""

import ast
import os
from pathlib import Path

from bench._support.host.platforms import HAS_FORK


def has_directory(name: str) -> bool:
    """Return whether a name is a path with a directory, such as `./elect`."""
    return bool(os.path.dirname(name))


def add_class_name(name: str) -> str:
    """Return `file.py:Class` for a file with a single algorithm, or else `name` itself."""
    # On Windows, every file counts as executable
    is_program = HAS_FORK and has_directory(name) and os.access(name, os.X_OK)
    if is_program or not name.endswith(".py"):
        return name
    classes = list_algorithm_classes(name)
    return f"{name}:{classes[0]}" if len(classes) == 1 else name


def list_algorithm_classes(path: str) -> list[str]:
    """List the classes of a file that look like nodes; none if it cannot be parsed."""
    if not os.path.isfile(path):
        return []
    try:
        module = ast.parse(Path(path).read_bytes())
    except (OSError, SyntaxError, ValueError, RecursionError):
        return []
    found = list[str]()
    for statement in module.body:
        if isinstance(statement, ast.ClassDef) and is_node(statement, found):
            found.append(statement.name)
    return found


def is_node(definition: ast.ClassDef, known: list[str]) -> bool:
    """Return whether a class derives from a node class, or overrides an imported one's handler."""
    bases = {ast.unparse(base).rpartition(".")[2] for base in definition.bases}
    if bases.intersection(("Node", "Replica", *known)):
        return True
    methods = [part.name for part in definition.body if isinstance(part, ast.FunctionDef)]
    return bool(bases) and any(method.startswith("on_") for method in methods)
