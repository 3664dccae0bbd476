"""Find the algorithm in a file that was named without `:Class`, without running the file."""

import ast
import builtins
import os
import re
import sys
from pathlib import Path

from bench._support.host.platforms import HAS_FORK
from bench._support.text_files import decode_text

IMPORTS_SUITE = re.compile(rb"^(from|import) (election_bench|algorithms\.model)\b", re.MULTILINE)
# The base classes of the suite that are no algorithms
OTHER_BASES = (
    *("Message", "Announcement", "Periodic", "Struct"),
    *("Adapter", "ClockedRecipe", "Recipe", "Server", "System"),
)
ASYNCIO_PAGE = Path(__file__).parents[2] / "docs" / "asyncio.md"
HOW_TO_WRITE = f"for asyncio code see {ASYNCIO_PAGE}, and otherwise write.md beside it"


def has_directory(name: str) -> bool:
    """Return whether a name is a path with a directory, such as `./elect`."""
    return bool(os.path.dirname(name))


def split_name(name: str) -> tuple[str, str]:
    """Split `path/to/file.py:Class` into the file or module and the class.

    The class is an empty string if the name has none. The colon of a directory or drive does not
    count.
    """
    place, _, attribute = name.rpartition(":")
    if not place or has_directory(attribute) or "\\" in attribute:
        return name, ""
    return place, attribute


def add_class_name(name: str) -> str:
    """Return `file.py:Class` for a file with a single algorithm, or else `name` itself."""
    if not name.endswith(".py") or is_script(name):
        return name
    classes = list_algorithm_classes(name)
    return f"{name}:{classes[0]}" if len(classes) == 1 else name


def explain_classless(path: str) -> str:
    """Say why a Python file that was named without a class is no algorithm."""
    classes = list_algorithm_classes(path)
    if not classes:
        return f"{path} has no subclass of Node; {HOW_TO_WRITE}"
    return f"{path} is a file; name its class, too, such as {path}:{classes[0]}"


def is_script(path: str) -> bool:
    """Return whether a Python file is meant to be started as an external program.

    The executable bit alone says little: on some file systems, every file has it.
    """
    if not (HAS_FORK and has_directory(path) and os.access(path, os.X_OK)):
        return False
    try:
        source = Path(path).read_bytes()
    except OSError:
        return True
    return source.startswith(b"#!") and not IMPORTS_SUITE.search(source)


def list_algorithm_classes(path: str) -> list[str]:
    """List the classes of a file that look like nodes; none if it cannot be parsed."""
    if not os.path.isfile(path):
        return []
    try:
        return parse_algorithm_classes(Path(path).read_bytes())
    except OSError:
        return []


def parse_algorithm_classes(source: bytes) -> list[str]:
    """List the classes in Python source that look like nodes; none if it cannot be parsed.

    If no class plainly is one, list those that may inherit an algorithm from another file.
    """
    try:
        module = ast.parse(decode_text(source))
    except (SyntaxError, ValueError, RecursionError):
        return []
    found = list[str]()
    for statement in module.body:
        if isinstance(statement, ast.ClassDef) and is_node(statement, found):
            found.append(statement.name)
    return found or list_subclasses(module)


def list_subclasses(module: ast.Module) -> list[str]:
    """List the classes that derive from an imported class, unless that cannot be a node."""
    no_nodes = {*dir(builtins), *OTHER_BASES, *list_standard_imports(module)}
    found = list[str]()
    for statement in module.body:
        if not isinstance(statement, ast.ClassDef):
            continue
        # Such as `abc.ABC` and `Generic[T]`
        bases = [ast.unparse(base).partition("[")[0].split(".") for base in statement.bases]
        is_message = any(keyword.arg == "frozen" for keyword in statement.keywords)
        if not is_message and any(map(no_nodes.isdisjoint, bases)):
            found.append(statement.name)
        else:
            no_nodes.add(statement.name)
    return found


def list_standard_imports(module: ast.Module) -> list[str]:
    """List the names that a module imports from the standard library."""
    names = list[str]()
    for statement in ast.walk(module):
        if not isinstance(statement, (ast.Import, ast.ImportFrom)):
            continue
        for alias in statement.names:
            source = getattr(statement, "module", None) or alias.name
            is_relative = getattr(statement, "level", 0) > 0
            if source.partition(".")[0] in sys.stdlib_module_names and not is_relative:
                names.append(alias.asname or alias.name.partition(".")[0])
    return names


def is_node(definition: ast.ClassDef, known: list[str]) -> bool:
    """Return whether a class derives from a node class, or overrides an imported one's handler."""
    bases = {ast.unparse(base).rpartition(".")[2] for base in definition.bases}
    if bases.intersection(("Node", "Replica", "AsyncioNode", *known)):
        return True
    methods = [part.name for part in definition.body if isinstance(part, ast.FunctionDef)]
    return bool(bases) and any(method.startswith("on_") for method in methods)
