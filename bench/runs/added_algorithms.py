"""Load the algorithms that a user has added to the checkout's `algorithms/`."""

import sys
from collections.abc import Iterable
from contextlib import redirect_stdout
from pathlib import Path
from typing import NamedTuple

import bench.services as services
from algorithms import ALGORITHMS
from algorithms.model import Node
from bench._support.notices import print_note
from bench.errors import BadInputError, LoadError
from bench.trial.algorithm_names import normalize_name
from bench.trial.loader.added_files import PREFIX, get_added_stem, list_added_files
from bench.trial.loader.import_graph import OURS, ImportGraph, read_imports
from bench.trial.loader.infer_class_name import list_algorithm_classes
from bench.trial.loader.user_classes import check_source, load_class
from bench.trial.resolve import find_algorithm


class Added(NamedTuple):
    """What the added files hold."""

    names: list[str]  # of the algorithms that can run
    problems: list[str]  # a line for each file that cannot


def load_added() -> Added:
    """Load the algorithms of all added files."""
    added = Added([], [])
    for file in list_added_files():
        try:
            # What a file prints while it loads would break `--json`
            with redirect_stdout(sys.stderr):
                added.names.extend(_load_file(file))
        except (BadInputError, ValueError) as error:
            added.problems.append(f"algorithms/{file.name} cannot run: {error}")
    return added


def load_added_or_warn() -> list[str]:
    """Return the added algorithms that can run, and print a line for each file that cannot."""
    added = load_added()
    for problem in added.problems:
        print_note(problem)
    return added.names


def find_added(word: str) -> list[str]:
    """Load the algorithms of the added file that a word such as `lcr` names, if there is one."""
    for file in list_added_files():
        if _is_named(file, word) and not _is_suite_name(word):
            return _load_file(file)
    return []


def find_one_added(word: str) -> str | None:
    """Load the only algorithm of the added file that a word names; None if it names no file."""
    names = find_added(word)
    if len(names) > 1:
        raise LoadError(f"{word} has several algorithms; write {' or '.join(names)}")
    return names[0] if names else None


def shorten_added(name: str, added: Iterable[str]) -> str:
    """Return the name of an added algorithm's file, unless that holds further algorithms."""
    stem = get_added_stem(name)
    is_alone = [*map(get_added_stem, added)].count(stem) == 1
    return stem if stem and is_alone else name


def _is_named(file: Path, word: str) -> bool:
    return normalize_name(file.stem) == normalize_name(word)


def _is_suite_name(word: str) -> bool:
    """Return whether `--algorithms` has a meaning of its own for a word."""
    known = ("all", *ALGORITHMS, *services.list_recipes(), *services.list_systems())
    return normalize_name(word) in map(normalize_name, known)


def _load_file(file: Path) -> list[str]:
    """Load and check the algorithms of a file, and return their names."""
    check_source(str(file))
    classes = list_algorithm_classes(str(file))
    if not classes or not _may_hold_node(file):
        return []
    _check_file_name(file)
    names = [f"{PREFIX}{file.stem}:{class_name}" for class_name in classes]
    nodes = [name for name in names if issubclass(load_class(name), Node)]
    # A base class may leave the model to its subclasses. If no class has one, that is the error
    algorithms = [name for name in nodes if hasattr(load_class(name), "model")] or nodes
    for name in algorithms:
        find_algorithm(name)
    return algorithms


def _may_hold_node(file: Path) -> bool:
    """Return whether a file is worth running: a mere script may have classes, too."""
    imported = ImportGraph(file, file.parent, [file.parent]).files
    packages = {it.words[0] for each in imported for it in read_imports(each) if it.words}
    # A file that lacks the import should get its error
    return not packages.isdisjoint(OURS) or b"(Node)" in file.read_bytes()


def _check_file_name(file: Path) -> None:
    """Refuse a file that `--algorithms` could not name."""
    if any(sign in file.stem for sign in ".,:="):
        raise LoadError("its name has a dot, comma, colon or equals sign; rename the file")
    first, *_ = (it for it in list_added_files() if _is_named(it, file.stem))
    if first != file or _is_suite_name(file.stem):
        raise LoadError(f"the name {file.stem!r} is taken; rename the file")
