"""Let the suite import its own `algorithms`, even if the user has a package of that name."""

import builtins
import os
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import ModuleType
from typing import Any

ROOT = os.path.abspath(os.path.join(__file__, os.pardir, os.pardir, os.pardir))
# A checkout keeps `election_bench` in `bench/package`; an installation has it beside `bench`
HOMES = {"election_bench": os.path.join(ROOT, "bench", "package"), "algorithms": ROOT}
our_algorithms: dict[str, ModuleType] = {}  # by name, if the user has a package of that name, too


class Finder:
    """The import hook, first in `sys.meta_path`."""

    @staticmethod
    def find_spec(
        name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """Return how to load one of our modules, or None for others."""
        # A directory of the same name in the working directory must not shadow these
        if name in HOMES:
            return find_ours(name)
        if not our_algorithms or not name.startswith("bench."):
            return None
        spec = PathFinder.find_spec(name, path)
        if spec is not None and isinstance(spec.loader, SourceFileLoader):
            spec.loader = WithOurAlgorithms(name, spec.loader.path)
        return spec


def find_ours(name: str) -> ModuleSpec | None:
    """Find a top-level package of the suite, whose files another distribution may have replaced."""
    spec = PathFinder.find_spec(name, [HOMES[name]])
    if name != "algorithms":
        return spec
    folder = os.path.join(ROOT, "algorithms")
    with suppress(OSError), open(os.path.join(folder, "__init__.py"), "rb") as catalogue:
        if b"ALGORITHMS" in catalogue.read():
            return spec
    overwritten = f"another distribution has overwritten {folder}"
    raise ImportError(f"{overwritten}; install election-bench in an environment of its own")


@contextmanager
def using_our_algorithms() -> Iterator[None]:
    """Let the name `algorithms` mean ours, and afterwards the user's package, if there is one.

    From then on, the modules of `bench` get ours from `import_ours`.
    """
    imported = sys.modules.get("algorithms")
    theirs = imported.__spec__ if imported else PathFinder.find_spec("algorithms")
    ours = os.path.join(ROOT, "algorithms", "__init__.py")
    # A directory without `__init__.py` counts only if it has been imported
    origin = getattr(theirs, "origin", None) or ("" if imported else ours)
    if theirs is None or os.path.realpath(origin) == os.path.realpath(ours):
        yield
        return
    their_modules = pop_algorithms()
    yield
    import_module("algorithms.reelection")  # the only module that the catalogue does not load
    our_algorithms.update(pop_algorithms())
    del HOMES["algorithms"]
    # Pickles and users' algorithms name our modules, too, which works unless the name is taken
    for name, module in our_algorithms.items():
        child, _, _ = name.removeprefix("algorithms.").partition(".")
        is_taken = PathFinder.find_spec(child, theirs.submodule_search_locations or [])
        if name != "algorithms" and not is_taken:
            sys.modules[name] = module
    sys.modules.update(their_modules)


def pop_algorithms() -> dict[str, ModuleType]:
    """Remove the package `algorithms` and its modules from `sys.modules`, and return them."""
    names = [name for name in sys.modules if name.partition(".")[0] == "algorithms"]
    return {name: sys.modules.pop(name) for name in names}


def import_ours(name: str, *rest: Any, **named: Any) -> ModuleType:
    """Import as `__import__` does, but take `algorithms` from `our_algorithms`."""
    return our_algorithms.get(name) or builtins.__import__(name, *rest, **named)


def install() -> None:
    """Install the import hook."""
    sys.meta_path.insert(0, Finder)


class WithOurAlgorithms(SourceFileLoader):
    """Loads a module of `bench`, whose imports of `algorithms` then get ours."""

    def exec_module(self, module: ModuleType) -> None:
        vars(module)["__builtins__"] = vars(builtins) | {"__import__": import_ours}
        super().exec_module(module)
