"""Find the source files of an algorithm, and hash them.

The checksums show when a run would mix two versions of an algorithm.
"""

import os
from collections.abc import Mapping
from pathlib import Path

from algorithms import ALGORITHMS
from bench._support.own_packages import SUITE_ROOT
from bench.trial.loader.equivalent_code import canonical_checksum
from bench.trial.loader.origin import find_origin, hash_content, origins, read_content

Checksums = Mapping[str, Mapping[str, str]]  # by algorithm and file
BUILT_IN_ROOT = Path(SUITE_ROOT, "algorithms")
REELECTION = "reelection.py"  # part of the algorithms that it reruns
MAX_SHOWN = 60  # characters of a constant's value
EQUALS = " = "  # between a constant's label and its value, in place of a file's path


def find_sources(algorithm: str) -> dict[str, Path]:
    """Return the files of an algorithm's origin, by their paths below the directory of them all.

    Those paths are the same in every checkout. A real system has no files.
    """
    origin = find_origin(algorithm)
    if origin is None:
        return {}
    top = os.path.commonpath([file.parent for file in origin.files])
    if algorithm in ALGORITHMS:
        top = os.path.realpath(BUILT_IN_ROOT)
    return {Path(os.path.relpath(file, top)).as_posix(): file for file in origin.files}


def hash_sources(algorithm: str) -> dict[str, str]:
    """Return the SHA-256 of each file of an algorithm now, and of each constant set in Python."""
    contents = {name: read_content(path) for name, path in find_sources(algorithm).items()}
    if algorithm in origins:
        for label, literal in origins[algorithm].constants.items():
            contents[f"{label}{EQUALS}{literal[:MAX_SHOWN]}"] = literal.encode()
    return {name: hash_content(content) for name, content in contents.items()}


def hash_file(path: Path) -> str:
    return hash_content(read_content(path))


def has_constants(checksums: Checksums) -> bool:
    """Return whether a calling program had changed constants, which no file holds."""
    return any(EQUALS in name for names in checksums.values() for name in names)


def canonicalize(files: Mapping[str, str]) -> dict[str, str]:
    """Return checksums by file that are equal for versions which are known to behave alike."""
    return {file: canonical_checksum(checksum) for file, checksum in files.items()}


def find_changed(before: Checksums, now: Checksums) -> list[str]:
    """List the algorithm files that were changed, added or removed since `before`."""
    changed = set[str]()
    for algorithm in before.keys() & now.keys():
        old = canonicalize(before[algorithm])
        new = canonicalize(now[algorithm])
        different = {file for file, _ in old.items() ^ new.items()}
        if REELECTION not in old.keys() & new.keys():  # older runs did not store its checksum
            different.discard(REELECTION)
        changed |= different
    return sorted(changed)
