"""Keep old import paths and names working, and serve `bench.*` as `election_bench.*`."""

import builtins
import os
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import partial, wraps
from importlib import import_module
from importlib.abc import Loader
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from importlib.util import find_spec
from operator import attrgetter
from types import ModuleType
from typing import Any

from bench._compat.deprecation import warn_once
from bench._compat.old_members import restore_members
from bench._compat.renames_lookup import has_submodules, lookup

ROOT = os.path.abspath(os.path.join(__file__, os.pardir, os.pardir, os.pardir))
# A checkout keeps `election_bench` in `bench/package`; an installation has it beside `bench`
HOMES = {"election_bench": os.path.join(ROOT, "bench", "package"), "algorithms": ROOT}
our_algorithms: dict[str, ModuleType] = {}  # by name, if the user has a package of that name, too
# Functions of `calls.tsv` that kept both their module and their name. Today's code calls them
# through a wrapper, so none may be in a hot path or in a node process
WRAPPED = {
    "bench.runs.sweep": ("sweep",),
    "bench.services.probe.result": ("list_tried_faults",),
    "bench.trace.diagram": ("draw_space_time",),
}


class Finder:
    """The import hook, first in `sys.meta_path`."""

    @staticmethod
    def find_spec(
        name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """Return how to load one of our modules under any of its names, or None for others."""
        # A directory of the same name in the working directory must not shadow these
        if name in HOMES:
            return find_ours(name)
        package, _, rest = name.partition(".")
        if package == "election_bench" and rest != "__main__":
            return find_alias(name, rest)
        if package != "bench":
            return None

        present = lookup(name)
        if present is None:
            return find_current(name, path)
        if has_submodules(name):
            return ModuleSpec(name, DissolvedPackage(present), is_package=True)
        return ModuleSpec(name, OldModule(present))


def find_alias(name: str, rest: str) -> ModuleSpec | None:
    """Find the module that `name` stands for, which is `election_bench.` and then `rest`."""
    if rest.partition(".")[0] == "algorithms":
        return ModuleSpec(name, Alias(rest))
    present = f"bench.{rest}"
    # Otherwise the error for a wrong name would be about `bench`, which the user never imported
    exists = present in sys.modules or find_spec(present)
    return ModuleSpec(name, Alias(present)) if exists else None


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


def find_current(name: str, path: Sequence[str] | None) -> ModuleSpec | None:
    """Find a module under its current name."""
    spec = PathFinder.find_spec(name, path)
    if spec is not None and isinstance(spec.loader, SourceFileLoader):
        spec.loader = WithOldNames(name, spec.loader.path)
    return spec


def load_old_calls() -> ModuleType:
    """Import the adapter and its table, which a program without old names never loads."""
    return import_module("bench._compat.old_calls")


def accept_old_call(old: str, current: Callable[..., Any]) -> Callable[..., Any]:
    """Wrap today's function, so that a call that it refuses goes to the adapter."""

    @wraps(current)
    def call(*arguments: Any, **keywords: Any) -> Any:
        try:
            return current(*arguments, **keywords)
        except TypeError as error:
            has_started = error.__traceback__ and error.__traceback__.tb_next
            if has_started:
                raise
        result = load_old_calls().adapt(old, current)(*arguments, **keywords)
        parameters = ", ".join(import_module("inspect").signature(current).parameters)
        warn_once(f"{old.replace(':', '.')} with its old arguments", f"{old}({parameters})")
        return result

    del call.__wrapped__  # it has two signatures, and `inspect` would show only today's
    vars(call)["current"] = current
    return call


def old_attribute(module: str, name: str, fallback: Callable[[str], Any] | None = None) -> Any:
    """Return what `module.name` used to be: a renamed definition or a moved submodule.

    `fallback` is the module's own `__getattr__`, if it has one.
    """
    if target := lookup(f"{module}:{name}"):
        warn_once(f"{module}.{name}", target)
        home, _, path = target.partition(":")
        return load_old_calls().adapt(f"{module}:{name}", attrgetter(path)(import_module(home)))
    if lookup(f"{module}.{name}"):
        return import_module(f"{module}.{name}")
    if fallback is not None:
        return fallback(name)
    raise AttributeError(f"module {module!r} has no attribute {name!r}")


def add_old_names(module: ModuleType) -> None:
    """Make the names that `module` and its classes used to have work again."""
    own = vars(module).get("__getattr__")
    vars(module)["__getattr__"] = partial(old_attribute, module.__name__, fallback=own)
    restore_members(module)
    for name in WRAPPED.get(module.__name__, ()):
        vars(module)[name] = accept_old_call(f"{module.__name__}:{name}", vars(module)[name])


def install() -> None:
    """Install the import hook, and add old names to the modules that were loaded before it."""
    sys.meta_path.insert(0, Finder)
    for name in ("bench", "bench.errors", __name__):
        add_old_names(sys.modules[name])


class WithOldNames(SourceFileLoader):
    """Loads a current module, and adds the names that it and its classes used to have."""

    def exec_module(self, module: ModuleType) -> None:
        if our_algorithms:
            vars(module)["__builtins__"] = vars(builtins) | {"__import__": import_ours}
        super().exec_module(module)
        add_old_names(module)


class DissolvedPackage(Loader):
    """Stands in for a package whose modules went to several places."""

    def __init__(self, present: str) -> None:
        self.present = present

    def exec_module(self, module: ModuleType) -> None:
        def find(name: str) -> Any:
            if lookup(f"{module.__name__}.{name}"):
                return import_module(f"{module.__name__}.{name}")
            found = getattr(import_module(self.present), name)
            # Tools such as `inspect` ask every loaded module for its `__file__`
            if not name.startswith("__"):
                warn_once(module.__name__, self.present)
            return found

        vars(module)["__getattr__"] = find


class Alias(Loader):
    """Gives a module a second name."""

    def __init__(self, present: str) -> None:
        self.present = present

    def exec_module(self, module: ModuleType) -> None:
        present = our_algorithms.get(self.present) or import_module(self.present)
        sys.modules[module.__name__] = present


class OldModule(Alias):
    """Serves a module under a name that it used to have."""

    def exec_module(self, module: ModuleType) -> None:
        old = module.__name__
        warn_once(old, self.present)
        super().exec_module(module)
        sys.modules[old] = load_old_calls().adapt_module(old, sys.modules[old])
