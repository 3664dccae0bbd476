"""Which module may import which: checked in the source, so that the architecture stays as described."""

import ast
import os
import re
from functools import cache
from graphlib import CycleError, TopologicalSorter
from pathlib import Path

import pytest

from bench.verify.conformance.static_checks import imported_modules
from tests import ROOT
from tests.helpers.sources import list_sources

SOURCES = sorted(path for path in (ROOT / "algorithms").glob("[!_]*/*.py") if path.name != "__init__.py")


parse = cache(ast.parse)  # several tests read all of the source


def imports(path: Path) -> set[str]:
    """Names of the modules that a file imports, at the top or inside functions."""
    return imported_modules(path.read_text())


@pytest.mark.parametrize("path", SOURCES, ids=lambda path: path.stem)
def test_an_algorithm_imports_the_model_and_mathematics_alone(path: Path) -> None:
    assert imports(path) - {"math"} == {"algorithms.model"}


def test_algorithms_never_import_the_bench() -> None:
    for path in list_sources("algorithms"):
        assert not {name for name in imports(path) if name.split(".")[0] == "bench"}, path


# from the ground up: each part imports only what stands below it, and modules of its own
FLOORS = (
    "errors run_options algorithms",
    "_support",
    "trial plotting",
    "engines",
    "services oracle",
    "runs",
    "trace",
    "report",
    "regress verify live",
    "tune",
    "play",
    "commands",
    "api",
    "cli",
    "__main__",
    "package",
    "tools",
)
FLOOR = {part: floor for floor, parts in enumerate(FLOORS) for part in parts.split()}


def part_of(module: str) -> str:
    """The folder or module of `bench` to which a module belongs, or `algorithms`; nothing for `bench` itself."""
    words = module.split(".")
    return words[0] if words[0] != "bench" else words[1] if len(words) > 1 else ""


def misplaced(module: str, source: str) -> set[str]:
    """What a module imports that does not stand below it."""
    own = part_of(module)
    ours = {name for name in imported_modules(source) if name.split(".")[0] in ("bench", "algorithms")}
    return {name for name in ours if part_of(name) not in ("", own) and FLOOR[part_of(name)] >= FLOOR[own]}


def test_no_import_points_upwards() -> None:
    modules = {".".join(path.relative_to(ROOT).with_suffix("").parts): path for path in (ROOT / "bench").rglob("*.py")}
    for module, path in modules.items():
        assert module.endswith("__init__") or not misplaced(module, path.read_text()), module
    assert misplaced("bench.runs.sweep", "from bench.report import document") == {"bench.report"}
    assert misplaced("bench.cli", "from bench.tools.docs import pages") == {"bench.tools.docs"}
    assert misplaced("bench.trial.row", "from bench.engines import director") == {"bench.engines"}


class Sources:
    """All modules of the suite, and what each needs to run.

    A package's `__init__.py` runs before each of its modules. Its functions may import when they are called, so each of
    them is a place of its own, such as `bench.services:find`. Whoever names a class as a text needs its module, too.
    """

    CLASS = re.compile(r"((?:bench|algorithms)[\w.]*):\w+")

    def __init__(self, sources: dict[str, str]) -> None:
        self.trees = {name: parse(text) for name, text in sources.items()}
        self.faces = sources.keys() & set().union(*map(parents, sources))
        self.functions = {
            f"{name}:{one.name}": one
            for name in self.faces
            for one in self.trees[name].body
            if isinstance(one, ast.FunctionDef)
        }
        self.needs = {name: self.read(one, name.partition(":")[0]) for name, one in self.functions.items()}
        functions = set(self.functions.values())
        for name, tree in self.trees.items():
            parts = [one for one in tree.body if one not in functions and not is_for_types(one)]
            self.needs[name] = set().union(*(self.read(one, name) for one in parts))

    def read(self, tree: ast.AST, home: str) -> set[str]:
        """What a part of the module `home` needs."""
        found: set[str] = set()
        for node in references(tree):
            if isinstance(node, ast.Import):
                found |= {alias.name for alias in node.names}
            elif isinstance(node, ast.ImportFrom):
                found |= {self.place(node.module or "", alias.name) for alias in node.names}
            elif isinstance(node, ast.Constant) and (text := self.CLASS.fullmatch(str(node.value))):
                found.add(text[1])
            elif isinstance(node, ast.Attribute) and isinstance(node.value, ast.Name):
                found.add(f"bench.{node.value.id}:{node.attr}")  # a function of a package, such as `services.find`
            elif isinstance(node, ast.Name):
                found.add(f"{home}:{node.id}")
        for name in found & self.trees.keys():
            found |= parents(name)
        return found - {home, *parents(home)}

    def place(self, module: str, name: str) -> str:
        """Where a name comes from: a module, a function of a package, or what defines it."""
        if f"{module}.{name}" in self.trees:
            return f"{module}.{name}"
        return f"{module}:{name}" if f"{module}:{name}" in self.functions else module

    def check(self) -> None:
        """A CycleError names a circle."""
        places = self.needs.keys()
        TopologicalSorter({name: needs & places for name, needs in self.needs.items()}).prepare()


@cache
def references(tree: ast.AST) -> list[ast.AST]:
    """Return the nodes of a tree that can name another module."""
    kinds = (ast.Import, ast.ImportFrom, ast.Constant, ast.Attribute, ast.Name)
    return [node for node in ast.walk(tree) if isinstance(node, kinds)]


@cache
def parents(module: str) -> frozenset[str]:
    """Return the packages that contain a module."""
    words = module.split(".")
    return frozenset(".".join(words[:length]) for length in range(1, len(words)))


def is_for_types(node: ast.stmt) -> bool:
    """Whether only mypy reads it."""
    return isinstance(node, ast.If) and isinstance(node.test, ast.Name) and node.test.id == "TYPE_CHECKING"


def read_sources() -> dict[str, str]:
    """The text of each module, by name."""
    found = {}
    for path in list_sources("bench", "algorithms"):
        words = path.relative_to(ROOT).with_suffix("").parts
        if {"docs", "package", "tools"}.isdisjoint(words):
            found[".".join(words).removesuffix(".__init__")] = path.read_text()
    return dict(sorted(found.items()))


def directory_imports(sources: dict[str, str]) -> dict[str, set[str]]:
    """Map each directory or module to those beside it that it imports, at every depth."""
    graph: dict[str, set[str]] = {}
    reader = Sources(sources)
    for module, tree in reader.trees.items():
        # The base class of all engines uses the simulator, so the simulator's own engine stands above both
        own = module.replace("simulate.engine", "simulate_engine").split(".")
        for imported in set().union(*(reader.read(part, module) for part in tree.body)) & sources.keys():
            other = imported.split(".")
            shared = len(Path(os.path.commonpath([Path(*own), Path(*other)])).parts)
            if shared < min(len(own), len(other)):
                graph.setdefault(".".join(own[: shared + 1]), set()).add(".".join(other[: shared + 1]))
    return graph


def test_imports_between_directories_run_one_way() -> None:
    sources = read_sources()
    TopologicalSorter(directory_imports(sources)).prepare()
    # No module imports this one, so only the directories form a cycle
    sources["bench.report.data.planted"] = "from bench.report.plots import render"
    with pytest.raises(CycleError):
        TopologicalSorter(directory_imports(sources)).prepare()


def list_imported_names(source: str) -> set[str]:
    """Return every part of the names that a file imports, such as `os`, `path` and `join`."""
    statements = (it for it in ast.walk(parse(source)) if isinstance(it, ast.Import | ast.ImportFrom))
    return {word for statement in statements for word in re.findall(r"\w+", ast.unparse(statement))}


def imports_a_test(source: str) -> bool:
    return any(name.startswith("test_") for name in list_imported_names(source))


def test_nothing_imports_a_test_module() -> None:
    importers = [path for path in (ROOT / "tests").rglob("*.py") if imports_a_test(path.read_text())]
    assert importers == [], "move what they share to tests/helpers"


@pytest.mark.parametrize(
    "source",
    [
        "import tests.core.test_x",
        "from tests.core.test_x import run",
        "from tests.core import (\n    test_x as sample,\n)",
        "def run():\n    from .test_x import CASES",
    ],
)
def test_an_import_of_a_test_module_is_found(source: str) -> None:
    assert imports_a_test(source)


def test_no_imports_go_in_a_circle() -> None:
    Sources(read_sources()).check()


@pytest.mark.parametrize(
    ("module", "more"),
    [
        ("bench.trial.faults.plan", "from bench.trial.faults.catalogue import FAULTS"),
        ("bench.engines.base.interface", "ENGINE = 'bench.engines.simulate.engine:SimulateEngine'"),
        ("bench.services.catalogue", "from bench.services import get_adapter"),
        ("bench.services", "from bench.runs.engine_registry import ENGINES"),
    ],
    ids=["import", "name in a text", "function of a package", "package"],
)
def test_a_circle_is_found(module: str, more: str) -> None:
    sources = read_sources()
    sources[module] += f"\n{more}\n"
    with pytest.raises(CycleError):
        Sources(sources).check()
