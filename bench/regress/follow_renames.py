"""Find an algorithm in earlier commits, in which its file or its class may have another name."""

import re
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from bench._support.git import git_output, git_text
from bench._support.text_files import decode_text
from bench.trial.loader.infer_class_name import parse_algorithm_classes
from bench.trial.loader.origin import read_content

Revision = str | None  # None is the working tree


class Location(NamedTuple):
    """Where a commit has an algorithm."""

    path: str  # from the top of the repository
    class_name: str  # empty for a program

    def __str__(self) -> str:
        return f"{self.path}:{self.class_name}" if self.class_name else self.path


def follow_back(top: Path, now: Location, revisions: Sequence[str]) -> dict[str, Location]:
    """Return the location in each of `revisions`, oldest first, that has the algorithm."""
    # Step by step, because git recognises a renamed file only while it is still similar
    later = git_text(top, "rev-list", "--first-parent", f"{revisions[-1]}..HEAD").split()
    found = dict[str, Location]()
    newer: Revision = None
    for revision in (*later, *reversed(revisions)):
        source = read_file(top, revision, now.path)
        former = (
            now if has_class(source, now.class_name) else find_former(top, revision, newer, now)
        )
        if former is not None:
            found[revision] = now = former
            newer = revision
    return found


def read_file(top: Path, revision: Revision, path: str) -> bytes:
    """Return a file as it is in a revision, or empty bytes if it is missing."""
    if revision is None:
        return read_content(top / path)
    return git_output(top, "cat-file", "blob", f"{revision}:{path}")


def has_class(source: bytes, class_name: str) -> bool:
    """Return whether a file, which may not compile, has a class; a program only has to exist."""
    if not class_name:
        return bool(source)
    name = re.escape(class_name.rpartition(".")[2])
    binding = rf"^\s*(class {name}\b|from .* import .*\b{name}\b|{name} =|{name},$)"
    return bool(re.search(binding, decode_text(source), re.MULTILINE))


def list_differences(top: Path, older: str, newer: Revision) -> Iterator[tuple[str, str]]:
    """List the files that differ between two revisions, each with its old and its new path."""
    both = [older] if newer is None else [older, newer]
    # Neither the configuration nor .gitmodules may hide a change
    options = ("--name-status", "--find-renames", "--ignore-submodules=none", "-z")
    listed = git_text(top, "diff", *options, *both, "--")
    fields = iter(listed.split("\0")[:-1])
    for status in fields:
        old = next(fields)
        yield old, next(fields) if status.startswith("R") else old


def find_former(top: Path, older: str, newer: Revision, now: Location) -> Location | None:
    """Return the one algorithm that vanished as `now` appeared, and shares its file or class."""
    likeness = dict[Location, tuple[bool, bool]]()
    for old, new in list_differences(top, older, newer):
        is_same_file = new == now.path
        if not (is_same_file or old.endswith(".py")):
            continue
        source = read_file(top, older, old)
        if is_same_file and has_class(source, now.class_name):
            return Location(old, now.class_name)
        for name in parse_algorithm_classes(source):
            if name not in parse_algorithm_classes(read_file(top, newer, new)):
                likeness[Location(old, name)] = (name == now.class_name, is_same_file)
    most = max(likeness.values(), default=())
    best = [location for location, shared in likeness.items() if shared == most]
    return best[0] if len(best) == 1 and any(most) else None
