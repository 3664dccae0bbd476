"""Load a user's file with the modules of its own project.

They become a package of their own, so two projects may each have a `helper.py`.
"""

import builtins
import importlib.util
import os
import sys
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import cache
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from pathlib import Path
from types import CodeType, ModuleType
from typing import Any, NoReturn

from bench._support.import_path import add_folder
from bench._support.own_packages import import_ours
from bench._support.text_files import decode_text
from bench.trial.loader.import_graph import INIT, ImportGraph, provides
from bench.trial.loader.origin import Origin, hash_content, make_origin


def package_of(module: str) -> str:
    """Return the name of the package to which a module belongs."""
    return module.partition(".")[0]


def keep_lines(path: str, source: str) -> None:
    """Keep the lines of a file, for tracebacks and for checks that read its source.

    Python would read it again, and refuse it if it is not in UTF-8.
    """
    import linecache

    lines = source.splitlines(keepends=True)
    # Without a time of its last change, this entry stays until the file is loaded again
    # Functions know the path as it was typed, and their module the absolute one
    for name in (path, os.path.abspath(path)):
        linecache.cache[name] = (len(source), None, lines, name)


# -- how a file finds its neighbours -------------------------------------------------------------


class UserModuleLoader(SourceFileLoader):
    """Loads a file of such a package.

    The file gets an `__import__` of its own. With Python's, `import helper` would look through
    `sys.path`, and the first `helper` that anything has loaded would be that of all folders. So
    students who hand in a folder each would run the code of whoever came first.
    """

    def exec_module(self, module: ModuleType) -> None:
        package = UserModuleFinder.packages[package_of(module.__name__)]
        own = vars(builtins) | {"__import__": make_import(package)}
        module.__dict__["__builtins__"] = own
        super().exec_module(module)

    def get_code(self, fullname: str) -> CodeType:
        """Compile the file once for each time that its package is loaded.

        Stored bytecode counts as fresh even if the file has changed within the same second.
        """
        package = UserModuleFinder.packages[package_of(fullname)]
        if fullname not in package.code:
            path = self.get_filename(fullname)
            data = self.get_data(path)
            # A function may import it long after the algorithm was loaded
            package.origin.check_content(os.path.abspath(path), data)
            source = decode_text(data)
            keep_lines(path, source)
            package.code[fullname] = self.source_to_code(source, path)
        return package.code[fullname]


class UserModuleFinder:
    """Finds the files of such packages."""

    packages: dict[str, "UserPackage"] = {}

    @classmethod
    def find_spec(
        cls,
        name: str,
        path: Sequence[str] | None = None,
        target: object = None,
    ) -> ModuleSpec | None:
        if package_of(name) not in cls.packages:
            return None
        spec = PathFinder.find_spec(name, path)
        if spec is not None and isinstance(spec.loader, SourceFileLoader):
            spec.loader = UserModuleLoader(name, spec.loader.path)
        return spec


class UserPackage:
    """A file and its project's modules. The `folders` are to them what `sys.path` is to others."""

    def __init__(self, origin: Origin, folders: Sequence[Path]) -> None:
        self.origin = origin
        self.file = Path(origin.file).absolute()
        self.root = Path(origin.root).absolute()
        self.folders = list(map(str, folders))
        # Pickle writes it into messages, so it has no path, and the same length for all algorithms
        self.name = f"_{hash_content(os.fsencode(origin.name))[:8]}"
        self.path_before: Counter[str] | None = None  # `sys.path`, while the file is loading
        self.typed_path = origin.file
        self.code = dict[str, CodeType]()  # by module; each asyncio node runs it again
        # A handler may import at each event
        self.provides = cache(self.search)

    def search(self, name: str, members: tuple[str, ...] = ()) -> bool:
        """Return whether `from name import members` means a module of this package."""
        words = name.split(".")
        self.follow_sys_path()
        folders = list(map(Path, self.folders))
        if self.root / words[0] in self.file.parents:
            folders.append(self.root)
        imports = [[*words, member] for member in members] or [words]
        return any(provides(folder, it) for folder in folders for it in imports)

    def follow_sys_path(self) -> None:
        """Search first in the directories that the loading file has added to `sys.path`."""
        if self.path_before is not None:
            added = Counter(sys.path) - self.path_before
            self.folders[:] = dict.fromkeys([*map(os.path.realpath, added), *self.folders])

    def list_modules(self) -> list[str]:
        return [name for name in list(sys.modules) if package_of(name) == self.name]

    def load(self, path: str) -> ModuleType:
        """Load the file, which was typed as `path`, in place of an earlier version."""
        for earlier in self.list_modules():
            del sys.modules[earlier]
        UserModuleFinder.packages[self.name] = self
        if UserModuleFinder not in sys.meta_path:
            sys.meta_path.insert(0, UserModuleFinder)
        add_folder(str(self.root))  # for what it imports by other means than `import`
        self.path_before = Counter(sys.path)
        self.typed_path = path
        with catching_exit():
            module = self.run()
        self.follow_sys_path()
        self.path_before = None
        return module

    def run(self) -> ModuleType:
        """Run the file, and before it the packages around it; none is in `sys.modules` yet."""
        module = self.load_packages()
        if self.file.name != INIT or self.file.parent == self.root:
            module = load_child(module, self.file.stem, self.typed_path)
        return module

    def load_packages(self) -> ModuleType:
        """Load the packages from the root down to the file, and return the innermost."""
        module = sys.modules[self.name] = ModuleType(self.name)
        module.__path__ = self.folders
        folder = self.root
        for part in self.file.parent.relative_to(self.root).parts:
            folder /= part
            module = load_child(module, part, str(folder / INIT))
        return module

    def complete_origin(self) -> Origin:
        """Return the origin with the modules that only loading has revealed."""
        graph = ImportGraph(self.file, self.root, map(Path, self.folders))
        for name in self.list_modules():
            file = getattr(sys.modules[name], "__file__", None)
            if file and Path(file).resolve() != self.file:
                graph.add(Path(file))
        return make_origin(self.origin.name, graph)


def load_child(parent: ModuleType, child: str, path: str) -> ModuleType:
    """Load a module of a package, unless that has done so. A missing `__init__.py` is empty."""
    name = f"{parent.__name__}.{child.replace('.', ',')}"  # a dot would lead to another package
    if name in sys.modules:
        return sys.modules[name]
    if os.path.exists(path):
        loader = UserModuleLoader(name, path)
        spec = importlib.util.spec_from_file_location(name, path, loader=loader)
        assert spec is not None
        module = sys.modules[name] = importlib.util.module_from_spec(spec)
        loader.exec_module(module)
    else:
        module = sys.modules[name] = ModuleType(name)
        module.__path__ = [os.path.dirname(path)]
    setattr(parent, child, module)
    return module


def make_import(package: UserPackage) -> Callable[..., Any]:
    """Create the `__import__` function for the files of a user's directory."""

    def import_beside(
        name: str,
        globals: Any = None,
        locals: Any = None,
        fromlist: Any = (),
        level: int = 0,
    ) -> Any:
        wanted = fromlist or ()
        first = package_of(name)
        if level or not package.provides(name, tuple(wanted)):
            found = import_ours(name, globals, locals, wanted, level)
            return make_importlib(package) if found is importlib else found
        found = builtins.__import__(f"{package.name}.{name}", globals, locals, wanted)
        # `from a.b import c` needs a.b, but `import a.b` needs a
        return found if wanted else sys.modules[f"{package.name}.{first}"]

    return import_beside


def make_importlib(own: UserPackage) -> ModuleType:
    """Create an `importlib` whose `import_module` resolves names as `import` does there."""

    def import_module(name: str, package: str | None = None) -> ModuleType:
        name = importlib.util.resolve_name(name, package)
        if package_of(name) != own.name and own.provides(name):
            name = f"{own.name}.{name}"
        return importlib.import_module(name)

    ours = ModuleType("importlib")
    vars(ours).update(vars(importlib) | {"import_module": import_module})
    return ours


@contextmanager
def catching_exit() -> Iterator[None]:
    """Turn the hardest way to end Python, `os._exit`, into `SystemExit`, which can be reported."""
    here = os.getpid()
    end = os._exit

    def leave(status: int) -> NoReturn:
        # A child that the file has forked may end
        if os.getpid() != here:
            end(status)
        raise SystemExit(status)

    os._exit = leave
    try:
        yield
    finally:
        os._exit = end
