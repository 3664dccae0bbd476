"""Put users' directories on `sys.path` without letting them shadow other modules.

They come last in `sys.path`. But libraries also try to import modules of other platforms, such as
`msvcrt`, and would then load a user's `msvcrt.py`.
"""

import os
import sys
from collections.abc import Iterable, Sequence
from importlib.machinery import ModuleSpec, PathFinder
from types import ModuleType
from typing import Any

from bench._support.own_packages import SUITE_ROOT

folders = set[str]()  # users' directories on `sys.path`
# Where users' algorithms come from (`trial/loader/origin.py`); children get it with the path
origins: dict[str, Any] = {}
# These try optional imports such as `pyarrow`, and never mean a user's file
USED_LIBRARIES = frozenset(
    ("pandas", "numpy", "matplotlib", "scipy", "rich", "jinja2", "click", "PIL", "dateutil")
)


class StdlibFinder:
    """A finder that skips users' directories for the standard library and for libraries."""

    @staticmethod
    def find_spec(
        name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        if path is not None:
            return None
        if name not in sys.stdlib_module_names and importing_package() not in USED_LIBRARIES:
            return None
        others = [folder for folder in sys.path if folder not in folders]
        spec = PathFinder.find_spec(name, others)
        if spec is None and PathFinder.find_spec(name, [*folders]) is not None:
            raise ModuleNotFoundError(f"No module named {name!r}", name=name)
        return spec


def importing_package() -> str:
    """Return the top-level package whose code is executing the current import."""
    frame = sys._getframe(2)
    while frame.f_back is not None:
        package, _, _ = str(frame.f_globals.get("__name__")).partition(".")
        if package != "importlib":
            return package
        frame = frame.f_back
    return ""


def add_folder(folder: str) -> None:
    """Append a user's directory to `sys.path`."""
    if folder not in sys.path:
        set_path([*sys.path, folder], {*folders, folder})


def set_path(path: Iterable[str], of_users: Iterable[str]) -> None:
    """Set `sys.path`, and record which of its entries are `of_users`."""
    sys.path[:] = path
    folders.update(of_users)
    if StdlibFinder not in sys.meta_path:
        # After the finders of built-in and frozen modules
        place = sys.meta_path.index(PathFinder) if PathFinder in sys.meta_path else 0
        sys.meta_path.insert(place, StdlibFinder)


def add_working_directory() -> None:
    """Append the working directory to the import path, last: it may have a `random.py`."""
    try:
        here = os.getcwd()
    except FileNotFoundError:  # the folder was deleted
        return
    # A checkout that is not installed is found by its folder
    if here != SUITE_ROOT:
        sys.path[:] = [path for path in sys.path if path not in ("", here)]
        add_folder(here)
    elif "" not in sys.path and here not in sys.path:
        sys.path.append(here)
