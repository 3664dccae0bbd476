"""Find the source files of an algorithm, and hash them.

The checksums show when a run would mix two versions of an algorithm.
"""

import ast
import sys
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path

from algorithms import ALGORITHMS
from bench.trial.loader.infer_class_name import has_directory
from bench.trial.loader.user_classes import split_name
from bench.trial.loader.user_modules import OURS

Checksums = Mapping[str, Mapping[str, str]]  # by algorithm and file


def _find_imports(path: Path, home: Path) -> Iterator[tuple[Path, list[str]]]:
    """List a Python file's imports, each as a directory to search and the name's parts."""
    for node in ast.walk(ast.parse(path.read_bytes())):
        match node:
            case ast.Import():
                for alias in node.names:
                    yield home, alias.name.split(".")
            case ast.ImportFrom():
                words = node.module.split(".") if node.module else []
                # Each dot is a folder upwards
                folder = path.parents[node.level - 1] if node.level else home
                for alias in node.names:
                    yield folder, [*words, alias.name]


def _find_imported(path: Path, home: Path) -> Iterator[Path]:
    """List the files that a Python file imports, from `home` or by relative imports."""
    for folder, words in _find_imports(path, home):
        # The manifest has the version of ours
        if folder == home and words[0] in OURS:
            continue
        place = folder
        for word in words:
            place /= word
            for file in (place.with_name(f"{word}.py"), place / "__init__.py"):
                if file.is_file():
                    yield file


def _find_file(algorithm: str) -> tuple[Path, Path, Path] | None:
    """Return an algorithm's file, its import root and its package's directory.

    Return None if it has no file.
    """
    name, its_class = split_name(algorithm)
    is_path = name.endswith((".py", ".toml")) or (not its_class and has_directory(name))
    if is_path:
        file = Path(name).absolute()
        return file, file.parent, file.parent
    if name in ALGORITHMS:
        name = ALGORITHMS[name].__module__
    module = sys.modules.get(name)
    known = getattr(module, "__file__", None)
    if module is None or not known:
        return None
    file = Path(known)
    package, *deeper = module.__name__.split(".")
    home = file.parents[len(deeper)]
    if deeper:
        return file, home, home / package
    return file, home, home


def find_sources(algorithm: str) -> dict[str, Path]:
    """Return the files of an algorithm, by path relative to its directory or package.

    The name is as `find_algorithm` takes it. Its own file comes first, then those beside or below
    it that it imports, also indirectly. A program is one file. A class defined in a notebook has
    none.
    """
    places = _find_file(algorithm)
    if places is None:
        return {}
    file, home, inside = places
    found: list[Path] = []
    waiting = [file]
    while waiting:
        one = waiting.pop()
        if one in found or not one.is_relative_to(inside):
            continue
        found.append(one)
        if one.suffix == ".py":
            # It may be for another version of Python, and never be imported here
            with suppress(SyntaxError, ValueError):
                waiting += _find_imported(one, home)
    ordered = [*found[:1], *sorted(found[1:])]
    return {one.relative_to(inside).as_posix(): one for one in ordered}


def hash_sources(algorithm: str) -> dict[str, str]:
    """Return the SHA-256 of each file of an algorithm, as `sha256sum` prints it.

    A real system has no files.
    """
    from hashlib import sha256  # node processes do not need it

    sources = find_sources(algorithm)
    return {name: sha256(path.read_bytes()).hexdigest() for name, path in sources.items()}


def find_changed(before: Checksums, now: Checksums) -> list[str]:
    """List the algorithm files that were changed, added or removed since `before`."""
    changed = set[str]()
    for algorithm in before.keys() & now.keys():
        different = before[algorithm].items() ^ now[algorithm].items()
        changed.update(file for file, _ in different)
    return sorted(changed)
