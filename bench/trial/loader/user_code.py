"""Tell the user's code from that of Python, libraries and the suite."""

import os
import sys
from collections.abc import Iterator
from functools import cache
from types import CodeType

from bench._support.own_packages import SUITE_ROOT
from bench.trial.loader.added_files import is_added_file


@cache
def list_foreign() -> tuple[str, ...]:
    """List the directories of code that is not the user's."""
    from sysconfig import get_path

    folders = [os.path.join(SUITE_ROOT, part) for part in ("algorithms", "bench")]
    folders += [get_path(part) for part in ("stdlib", "purelib", "platlib")]
    folders += [os.path.realpath(folder) for folder in folders]
    return tuple(os.path.join(folder, "") for folder in folders)


def is_users_file(path: str) -> bool:
    """Return whether a file is the user's, and not part of Python, a library or the suite."""
    if not {"site-packages", "dist-packages"}.isdisjoint(path.split(os.sep)):
        return False
    return not path.startswith(list_foreign()) or is_added_file(path)


def is_users_class(kind: type) -> bool:
    """Return whether a class is the user's."""
    module = sys.modules.get(kind.__module__)
    file = getattr(module, "__file__", None)
    return file is not None and is_users_file(file)


def list_code(code: CodeType) -> Iterator[CodeType]:
    """Yield the code of a function, and that of the functions within it."""
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from list_code(constant)


def find_names(code: CodeType) -> set[str]:
    """Return the globals and attributes that a function or its nested functions name."""
    return {name for part in list_code(code) for name in part.co_names}
