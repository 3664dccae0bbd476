"""Let the suite import its own packages, also beside another package named `algorithms`.

Usually ours has that name. If a user's directory or another distribution has such a package, that
keeps the name, and the modules of `bench` get ours from an `__import__` of their own. No other
import changes.
"""

import builtins
import os
import sys
from collections.abc import Sequence
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from importlib.util import find_spec
from types import ModuleType
from typing import Any

# The directory of `bench` and `algorithms`: a checkout, or an installed `election_bench`
SUITE_ROOT = os.path.abspath(os.path.join(__file__, os.pardir, os.pardir, os.pardir))
IS_CHECKOUT = os.path.isdir(os.path.join(SUITE_ROOT, "bench", "package", "election_bench"))
# The directory from which `election_bench` is imported
API_HOME = (
    os.path.join(SUITE_ROOT, "bench", "package") if IS_CHECKOUT else os.path.dirname(SUITE_ROOT)
)

our_algorithms: dict[str, ModuleType] = {}  # by name; empty unless another package has the name


def install() -> None:
    """Make our packages importable, whatever is on `sys.path`."""
    theirs = find_other_algorithms()
    sys.meta_path.insert(0, Finder)
    if theirs is not None:
        load_beside(theirs)


def find_other_algorithms() -> list[str] | None:
    """Return the directories of the other package named `algorithms`, or None if there is none."""
    imported = sys.modules.get("algorithms")
    if imported is not None:
        folders = list(getattr(imported, "__path__", ()))
        ours = os.path.realpath(os.path.join(SUITE_ROOT, "algorithms"))
        return None if ours in map(os.path.realpath, folders) else folders
    spec = find_spec("algorithms")
    if spec is None:
        return None
    folders = list(spec.submodule_search_locations or ())
    # Ours also replaces that of another copy of the suite, such as a clone in the working directory
    is_suite = any(os.path.exists(os.path.join(folder, "reelection.py")) for folder in folders)
    return None if is_suite else folders


def load_beside(their_folders: Sequence[str]) -> None:
    """Load all our algorithms, and leave the other package every name that it has a module for."""
    their_modules = pop_algorithms()
    try:
        import_module("algorithms.reelection")  # the only module that the catalogue does not load
    finally:
        our_algorithms.update(pop_algorithms())
        sys.modules.update(their_modules)
    for name, module in our_algorithms.items():
        _, *words = name.split(".")
        if words and not has_module(their_folders, words):
            sys.modules[name] = module
        else:
            rename(module, f"election_bench.{name}")


def has_module(folders: Sequence[str], words: Sequence[str]) -> bool:
    """Return whether the package in `folders` has the module with this dotted name."""
    *packages, last = words
    inner = [os.path.join(folder, *packages) for folder in folders]
    return PathFinder.find_spec(last, inner) is not None


def rename(module: ModuleType, name: str) -> None:
    """Let `pickle` and `inspect` find the classes of a module under another name."""
    sys.modules[name] = module
    for value in vars(module).values():
        if isinstance(value, type) and value.__module__ == module.__name__:
            value.__module__ = name


def pop_algorithms() -> dict[str, ModuleType]:
    """Remove the package `algorithms` and its modules from `sys.modules`, and return them."""
    names = [name for name in list(sys.modules) if name.partition(".")[0] == "algorithms"]
    return {name: sys.modules.pop(name) for name in names}


def means_ours(name: str, members: Sequence[str]) -> bool:
    """Return whether `from name import members` means our `algorithms`, and not the other."""
    if name not in our_algorithms:
        return False
    module = our_algorithms[name]
    if members and "*" not in members:
        return all(hasattr(module, member) for member in members)
    # An algorithm has no use for a whole package of ours
    return not hasattr(module, "__path__")


def import_ours(
    name: str, globals: Any = None, locals: Any = None, fromlist: Any = (), level: int = 0
) -> ModuleType:
    """Import as `__import__` does, but prefer our `algorithms` to the other."""
    if level or not means_ours(name, fromlist or ()):
        return builtins.__import__(name, globals, locals, fromlist, level)
    # `from a.b import c` needs a.b, but `import a.b` needs a
    return our_algorithms[name if fromlist else "algorithms"]


class Finder:
    """Finds our packages. It is first in `sys.meta_path`."""

    @staticmethod
    def find_spec(
        name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """Return how to load one of our modules, or None for others."""
        if name == "election_bench":
            return PathFinder.find_spec(name, [API_HOME])
        if name == "algorithms" and not our_algorithms:
            return PathFinder.find_spec(name, [SUITE_ROOT])
        if name.startswith("bench.") and our_algorithms:
            spec = PathFinder.find_spec(name, path)
            if spec is not None and isinstance(spec.loader, SourceFileLoader):
                spec.loader = WithOurAlgorithms(name, spec.loader.path)
            return spec
        return None


class WithOurAlgorithms(SourceFileLoader):
    """Loads a module of `bench`, whose imports of `algorithms` then get ours."""

    def exec_module(self, module: ModuleType) -> None:
        vars(module)["__builtins__"] = vars(builtins) | {"__import__": import_ours}
        super().exec_module(module)
