"""Keep absolute paths out of the files that users pass on, such as pages, figures and tables.

A path is spelled from the directory in which its run was started, or from `~`, so that it still
works there. Each format calls `share_text` where it takes text in: see `escaping.py`.

Write the files of a run inside `sharing(results.viewpoint)`, which supplies that directory.
"""

import os
import re
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from functools import lru_cache
from pathlib import Path, PurePath, PureWindowsPath
from typing import Any, NamedTuple

import msgspec

# A path begins a word, follows a short option as in `-o/tmp/run`, or is that of a file's URL
IN_URL = r"(?:(?<=://)|(?<=:///))(?=/[^/])"
BEFORE_PATH = rf"(?:(?<![\w.~/\\…+)\]}}*-])|(?<=\s-[a-z])|(?<=^-[a-z])|{IN_URL})"
AFTER_NAME = r"(?![\w-]|\.\w)"
TOP = r"(?:[A-Za-z]:|\.\.|(?=/))"  # a drive, the parent directory, or the root
PART = r"""[/\\]{1,2}[^\s/\\'"`<>|,:;=()\[\]]+"""  # `repr` doubles a backslash
# These say nothing about a user, and a parameter such as `/run/lock` need not mean the file
SYSTEM_DIRECTORIES = ("/dev", "/etc", "/proc", "/run/lock", "/sys", "/var/lock")


class Viewpoint(NamedTuple):
    """The place from which paths are spelled."""

    start: Path  # the working directory of a run, without symbolic links
    # The absolute paths that the run names. They may have blanks, or be of another machine
    named: tuple[str, ...] = ()


_viewpoint = ContextVar[Viewpoint | None]("viewpoint", default=None)


@contextmanager
def sharing(viewpoint: Viewpoint | None = None) -> Iterator[None]:
    """Spell paths and commands for a file that is passed on; by default from here."""
    token = _viewpoint.set(viewpoint or get_viewpoint())
    try:
        yield
    finally:
        _viewpoint.reset(token)


def is_sharing() -> bool:
    return _viewpoint.get() is not None


def get_viewpoint() -> Viewpoint:
    return _viewpoint.get() or Viewpoint(Path.cwd())


def is_absolute(path: str) -> bool:
    """Return whether a path is absolute on any system."""
    return bool(PureWindowsPath(path).root)


def share_path(path: Path) -> Path:
    """Return a path of this machine as seen from the start, without spelling the home directory."""
    start = get_viewpoint().start
    home = Path(os.path.expanduser("~"))
    real_home = Path(os.path.realpath(home))
    path = Path(os.path.abspath(path))
    if path.is_relative_to(home):
        path = real_home / path.relative_to(home)
    # Follow a link that leads into the start or the home directory, but none that leads out
    real = Path(os.path.realpath(path.parent), path.name)
    if any(real.is_relative_to(it) and not path.is_relative_to(it) for it in (start, real_home)):
        path = real
    if path.is_relative_to(real_home) and not start.is_relative_to(real_home):
        return Path("~", path.relative_to(real_home))
    with suppress(ValueError):  # on another drive
        return Path(os.path.relpath(path, start))
    return Path("…", path.name)


def passes_root(path: Path) -> bool:
    """Return whether a result of `share_path` climbs to the root, and so is as good as absolute."""
    climbed = path.parts.count(os.pardir)
    return path.parts[:1] == ("…",) or 0 < climbed == len(get_viewpoint().start.parents)


def share_text(text: str) -> str:
    """Respell the paths in a text. What only looks like one, such as a key of etcd, stays."""
    if "/" not in text and "\\" not in text:
        return text
    pattern = _compile_paths(get_viewpoint(), os.path.expanduser("~"))
    return pattern.sub(lambda found: _respell(found[0]), text)


def share_data(data: Any) -> Any:
    """Respell the paths in all strings of plain types, as JSON has them."""
    match data:
        case str():
            return share_text(data)
        case dict():
            return {share_data(key): share_data(value) for key, value in data.items()}
        case list() | tuple():
            return type(data)(map(share_data, data))
    return data


def share_json(data: Any) -> bytes:
    """Encode data as JSON, with its paths respelled."""
    encoded = msgspec.json.encode(data)
    if b"/" not in encoded and b"\\\\" not in encoded:
        return encoded
    return msgspec.json.encode(share_data(msgspec.to_builtins(data)))


@lru_cache(maxsize=8)
def _compile_paths(viewpoint: Viewpoint, home: str) -> re.Pattern[str]:
    """Return the pattern of a path. It ends at a blank, except inside a known directory."""
    directories = [viewpoint.start, Path(home), *(Path(it).parent for it in viewpoint.named)]
    known = {str(above) for it in directories for above in (it, *it.parents) if above.name}
    with suppress(ValueError):  # on another drive
        if (climb := os.path.relpath(home, viewpoint.start)).startswith(os.pardir + os.sep):
            known.add(climb)
    starts = [re.escape(it) + AFTER_NAME for it in sorted(known, key=len, reverse=True)]
    return re.compile(f"{BEFORE_PATH}(?:{'|'.join(starts)}|{TOP}{PART})(?:{PART})*")


def _respell(word: str) -> str:
    start, named = get_viewpoint()
    path = Path(os.path.normpath(start / word))
    is_here = os.path.isabs(word) or not is_absolute(word)
    if not is_here or not _is_of_this_machine(path):
        return _cut_directories(word, named)
    shared = share_path(path)
    # Only a directory tells a program from the name of an algorithm
    needs_directory = len(shared.parts) == 1 and shared.name not in ("~", os.pardir)
    return f"./{shared}" if needs_directory else shared.as_posix()


def _is_of_this_machine(path: Path) -> bool:
    """Return whether a path leads to a file here, or into a directory of the user or the run."""
    start, named = get_viewpoint()
    own = [start, Path(os.path.expanduser("~"))]
    own += [it for it in (Path(file).parent for file in named) if os.path.isdir(it)]
    spellings = (path, Path(os.path.realpath(path)))
    if any(it.is_relative_to(top) for it in spellings for top in own if top.name):
        return True
    is_of_system = any(path.is_relative_to(it) for it in SYSTEM_DIRECTORIES)
    return not is_of_system and os.path.lexists(path)


def _cut_directories(word: str, named: Iterable[str]) -> str:
    """Shorten a path from the machine of a stored run to what tells it from its namesakes."""
    path = PureWindowsPath(word)  # which splits at either separator
    others = [PureWindowsPath(it) for it in named if not _is_of_this_machine(Path(it))]
    if not any(other.parts[:2] == path.parts[:2] for other in others):
        return word
    namesakes = [other for other in others if other.name == path.name]
    shared: PurePath = path.parent
    while shared.name and not all(other.is_relative_to(shared) for other in namesakes):
        shared = shared.parent
    return f"…/{path.relative_to(shared).as_posix()}"
