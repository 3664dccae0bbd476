"""One base class catches every error of the suite."""

import ast
import builtins

from tests import ROOT

# These are not an `Exception`, on purpose: a user's handler must not catch them by accident
UNCATCHABLE = {"HandlerTimeoutError", "RefusedCallError"}


def list_bases() -> dict[str, set[str]]:
    """Return the names of the bases of each class of the suite, by its name."""
    bases = dict[str, set[str]]()
    for path in (ROOT / "bench").rglob("*.py"):
        text = path.read_text()
        if path.relative_to(ROOT).parts[1] in ("docs", "tools") or "class " not in text:
            continue
        for node in ast.walk(ast.parse(text)):
            if isinstance(node, ast.ClassDef):
                names = {ast.unparse(base).rpartition(".")[2] for base in node.bases}
                bases.setdefault(node.name, set()).update(names - {node.name})
    return bases


def list_ancestors(name: str, bases: dict[str, set[str]]) -> set[str]:
    direct = bases.get(name, set())
    return direct.union(*(list_ancestors(base, bases) for base in direct))


def is_error(name: str) -> bool:
    builtin = getattr(builtins, name, None)
    if isinstance(builtin, type):
        return issubclass(builtin, BaseException) and not issubclass(builtin, Warning)
    return name.endswith(("Error", "Exception"))


def test_every_error_derives_from_the_base_class_and_is_named_as_one() -> None:
    bases = list_bases()
    ancestors = {name: list_ancestors(name, bases) for name in bases}
    errors = {name for name in bases if any(map(is_error, ancestors[name]))} - {"ElectionBenchError"}
    assert {"BadInputError", "ExternalKillError"} <= errors
    assert {name for name in errors if "ElectionBenchError" not in ancestors[name]} == UNCATCHABLE
    assert [name for name in errors if not name.endswith("Error")] == []
