"""Find the files that a user has added directly to the checkout's `algorithms/`.

Their algorithms have names such as `algorithms.lcr:LCR`. Unlike a relative path, such a name means
the same file in every working directory.
"""

import os
from pathlib import Path

from algorithms import ALGORITHMS
from bench._support.own_packages import IS_CHECKOUT, SUITE_ROOT

PREFIX = "algorithms."
SUITE_DIRECTORY = Path(SUITE_ROOT, "algorithms")
SUITE_MODULES = frozenset(
    "__init__ effects formula local_clock model node parameter payload reelection theorem".split()  # noqa: SIM905
)
# The suite's tests set it, so that they pass whatever a user has added
DIRECTORY_VARIABLE = "ELECTION_BENCH_TEST_ALGORITHMS"


def get_added_directory() -> Path | None:
    """Return the directory to which users add algorithms, or None in an installed wheel."""
    if not IS_CHECKOUT:
        return None
    return Path(os.environ.get(DIRECTORY_VARIABLE) or SUITE_DIRECTORY)


def is_suite_module(stem: str) -> bool:
    """Return whether a file directly in `algorithms/` is the suite's, or in its catalogue."""
    catalogued = {it.__module__ for it in ALGORITHMS.values()}
    return stem in SUITE_MODULES or PREFIX + stem in catalogued


def is_added_file(path: str) -> bool:
    """Return whether a user has put a file among the suite's modules, as an algorithm or helper."""
    file = Path(path)
    is_beside = file.suffix == ".py" and file.parent in (SUITE_DIRECTORY, SUITE_DIRECTORY.resolve())
    return is_beside and not is_suite_module(file.stem)


def list_added_files() -> list[Path]:
    """List the user's Python files in `algorithms/`, without helpers and hidden files."""
    directory = get_added_directory()
    if directory is None:
        return []
    files = (it for it in sorted(directory.glob("*.py")) if not it.name.startswith(("_", ".")))
    return [file for file in files if not is_suite_module(file.stem) and not file.is_dir()]


def get_added_stem(name: str) -> str | None:
    """Return `lcr` for `algorithms.lcr:LCR`, even if that file is gone; None for other names."""
    module, _, _ = name.partition(":")
    stem = module.removeprefix(PREFIX)
    is_added = stem != module and stem != "py" and "." not in stem and not os.path.dirname(stem)
    return stem if is_added and not is_suite_module(stem) else None


def find_added_file(name: str) -> Path | None:
    """Return the added file that the name of an algorithm refers to, if it exists."""
    stem = get_added_stem(name)
    directory = get_added_directory()
    if stem is None or directory is None:
        return None
    file = directory / f"{stem}.py"
    return file if os.path.isfile(file) else None
