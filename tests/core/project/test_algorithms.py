"""No algorithm lacks a part."""

from algorithms import ALGORITHMS
from tests import ROOT

SOURCES = sorted(path for path in (ROOT / "algorithms").glob("[!_]*/*.py") if path.name != "__init__.py")


def test_each_algorithm_has_its_line() -> None:
    listed = {node.__module__ for node in ALGORITHMS.values()}
    assert {f"algorithms.{path.parent.name}.{path.stem}" for path in SOURCES} == listed, "see algorithms/__init__.py"
