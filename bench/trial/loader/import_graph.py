"""Find the user's files that a Python file imports, without running any of them."""

import ast
import importlib.util
import os
import re
import stat
import sys
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from functools import lru_cache
from importlib.machinery import all_suffixes
from pathlib import Path
from typing import NamedTuple

from bench._support.own_packages import means_ours
from bench._support.text_files import decode_text
from bench.trial.loader.user_code import is_users_file

OURS = frozenset(("algorithms", "bench", "election_bench"))
PROJECT_MARKERS = (".git", "pyproject.toml", "setup.py")
INIT = "__init__.py"


class Import(NamedTuple):
    """An imported name: `from ..a import b` has level 2, and the words a and b."""

    level: int
    words: list[str]


def read_imports(file: Path) -> tuple[Import, ...]:
    """List the imports of a file, including those inside functions."""
    try:
        return parse_imports(file.read_bytes())
    except (OSError, SyntaxError, ValueError, RecursionError):
        return ()  # if the file is ever imported, that reports the error


@lru_cache  # each class of a file asks for them
def parse_imports(source: bytes) -> tuple[Import, ...]:
    return tuple(walk_imports(ast.parse(decode_text(source))))


def walk_imports(tree: ast.AST) -> Iterator[Import]:
    for node in ast.walk(tree):
        match node:
            case ast.Import():
                for alias in node.names:
                    yield Import(0, alias.name.split("."))
            case ast.ImportFrom():
                words = node.module.split(".") if node.module else []
                for alias in node.names:
                    yield Import(node.level, [*words, alias.name])
            case ast.Call(args=[ast.Constant(str(name)), *_]):
                if ast.unparse(node.func).endswith(("import_module", "__import__")):
                    bare = name.lstrip(".")
                    yield Import(len(name) - len(bare), bare.split("."))


def find_module_file(place: Path) -> Path | None:
    """Return the file of the package or module whose path, without a suffix, is `place`."""
    files = [place / INIT, *(Path(f"{place}{suffix}") for suffix in all_suffixes())]
    return next(filter(os.path.isfile, files), None)


def is_module(place: Path) -> bool:
    """Return whether `place` can be imported, if only as a namespace package."""
    return os.path.isdir(place) or find_module_file(place) is not None


def list_module_files(folder: Path, words: Iterable[str]) -> Iterator[Path]:
    """List the files that run when a dotted name is imported from `folder`."""
    for word in words:
        folder /= word
        if file := find_module_file(folder):
            yield file


def find_on_path(name: str) -> list[Path]:
    """Return the directories from which Python itself would import a top-level name."""
    with suppress(ImportError, ValueError):
        spec = importlib.util.find_spec(name)
        if spec is not None:
            file = [spec.origin] if spec.has_location and spec.origin else []
            return [Path(it).parent.resolve() for it in spec.submodule_search_locations or file]
    return []


def is_users_folder(folder: Path) -> bool:
    return is_users_file(os.path.join(folder, ""))


def list_project_folders(file: Path) -> list[Path]:
    """List where a file's imports are looked up: beside it, and upwards through its project."""
    above = []
    for folder in file.parents:
        # Anybody can put a module into a directory such as /tmp
        if folder.stat().st_mode & stat.S_ISVTX:
            break
        above.append(folder)
        if is_project(folder):
            break
    if above and not is_project(above[-1]):
        # Nothing marks the top, and what lies around the working directory is no part of it
        with suppress(FileNotFoundError):
            above = [folder for folder in above if folder not in Path.cwd().parents]
    folders = [file.parent]
    for folder in above:
        if is_project(folder) or not os.path.isfile(folder / INIT):
            folders += filter(os.path.isdir, (folder, folder / "src"))
    return list(dict.fromkeys(folders))


def is_project(folder: Path) -> bool:
    return any(os.path.exists(folder / marker) for marker in PROJECT_MARKERS)


def provides(folder: Path, words: Sequence[str]) -> bool:
    """Return whether an absolute import means a module in the user's `folder`.

    The standard library takes precedence. A directory without `__init__.py`, or with the name of
    one of the suite's packages, provides only what it contains.
    """
    first, *rest = words
    place = folder / first
    if first in sys.stdlib_module_names or not is_module(place):
        return False
    has_member = bool(rest) and is_module(place / rest[0])
    if first in OURS:
        # Classes must derive from the `Node` of the running suite, not of another copy
        is_suite = first == "election_bench" or (folder / "algorithms/reelection.py").exists()
        return not is_suite and (has_member or defines(place / INIT, rest))
    return has_member or find_module_file(place) is not None


def defines(file: Path, words: Sequence[str]) -> bool:
    """Return whether `words` is a single name that occurs in a file."""
    if len(words) != 1 or not file.is_file():
        return False
    return words[0] in re.findall(r"\w+", decode_text(file.read_bytes()))


class ImportGraph:
    """The files that `file` imports, also indirectly, and the directories that they come from."""

    def __init__(self, file: Path, root: Path, folders: Iterable[Path]) -> None:
        self.file = file
        self.root = root  # it rises if an import shows that the file is part of a package
        self.folders = list(folders)  # that are searched before Python's own path
        self.borrowed: list[Path] = []  # the user's directories on that path that were needed
        self.files = set[Path]()
        self.add(file)
        self.add_packages()

    def add(self, file: Path) -> None:
        """Add a file, and all that it imports."""
        waiting = [file]
        while waiting:
            importer = waiting.pop()
            if importer in self.files:
                continue
            self.files.add(importer)
            for level, words in read_imports(importer):
                if not level:
                    waiting += self.follow_absolute(words)
                elif level < len(importer.parents):
                    waiting += self.follow_relative(importer.parents[level - 1], words)

    def add_packages(self) -> None:
        """Add the `__init__.py` of each package around the file, which runs before it."""
        for folder in self.file.parents:
            if self.root in folder.parents and (folder / INIT).is_file():
                self.add(folder / INIT)

    def follow_relative(self, package: Path, words: list[str]) -> Iterator[Path]:
        # Plain neighbours can import each other without being a package
        if package != self.file.parent or (package / INIT).is_file():
            self.enclose(package)
        return list_module_files(package, words)

    def follow_absolute(self, words: list[str]) -> Iterator[Path]:
        own = [it.parent for it in self.file.parents if self.is_own_package(it, words)]
        is_ours = means_ours(".".join(words[:-1]), words[-1:])
        on_path = () if is_ours else filter(is_users_folder, find_on_path(words[0]))
        for folder in (*own, *self.folders, *on_path):
            if not provides(folder, words):
                continue
            if folder in own:
                self.enclose(folder / words[0])
            elif folder not in (*self.folders, *self.borrowed):
                self.borrowed.append(folder)
            return list_module_files(folder, words)
        return iter(())

    def is_own_package(self, folder: Path, words: list[str]) -> bool:
        """Return whether an import names `folder`, and not a module of its name inside it."""
        first, *rest = words
        if folder.name != first or (folder / first / INIT).is_file():
            return False
        if rest and is_module(folder / rest[0]):
            return True
        return (folder / INIT).is_file() and find_module_file(folder / first) in (None, self.file)

    def enclose(self, package: Path) -> None:
        """Raise the root above `package`, if the file lies in it."""
        if self.root.is_relative_to(package):
            self.root = package.parent
