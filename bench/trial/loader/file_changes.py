"""Say which files an audit event is about to change."""

import os
import sys
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import parse_qsl, unquote, urlsplit

WRITE_FLAGS = os.O_WRONLY | os.O_RDWR | os.O_CREAT | os.O_TRUNC
STANDARD_STREAMS = ("/dev/stdout", "/dev/stderr", "/dev/fd/1", "/dev/fd/2")
File = str | bytes | os.PathLike[str] | int  # a path or a descriptor


class Operand(NamedTuple):
    """Where the arguments of an event name a file that it changes."""

    verb: str
    path_at: int = 0
    dir_fd_at: int | None = None
    follows_link: bool = False


OPERANDS = {
    "os.mkdir": [Operand("creates", 0, 2)],
    "os.remove": [Operand("deletes", 0, 1)],
    "os.rmdir": [Operand("deletes", 0, 1)],
    "shutil.rmtree": [Operand("deletes", 0, 1)],
    "os.rename": [Operand("renames", 0, 2), Operand("writes", 1, 3)],
    # The node could write to a real file through its hard link
    "os.link": [Operand("links to", 0, 2, follows_link=True), Operand("creates", 1, 3)],
    "os.symlink": [Operand("creates", 1, 2)],
    "os.truncate": [Operand("writes", follows_link=True)],
    "os.chmod": [Operand("changes the mode of", 0, 2, follows_link=True)],
    "os.chown": [Operand("changes the owner of", 0, 3, follows_link=True)],
    "os.utime": [Operand("changes the times of", 0, 3, follows_link=True)],
    "os.chflags": [Operand("changes the flags of", follows_link=True)],
    "os.setxattr": [Operand("changes the attributes of", follows_link=True)],
    "os.removexattr": [Operand("changes the attributes of", follows_link=True)],
    "_winapi.CopyFile2": [Operand("writes", 1, follows_link=True)],
}
FILE_EVENTS = frozenset({"open", "sqlite3.connect", *OPERANDS})


class Change(NamedTuple):
    verb: str
    path: str  # as the program has written it, or else as its descriptor tells
    real_path: str


def list_changes(event: str, arguments: tuple[Any, ...]) -> list[Change]:
    """List what one of `FILE_EVENTS` changes; nothing if it only reads."""
    if event == "open":
        file, _, flags = arguments
        # A descriptor was checked when it was opened
        if isinstance(file, int) or not flags & WRITE_FLAGS or is_device(os.fsdecode(file)):
            return []
        return [make_change("writes", file, follows_link=True)]
    if event == "sqlite3.connect":
        database = find_writable_database(os.fsdecode(arguments[0]))
        return [make_change("writes", database, follows_link=True)] if database else []
    changes = []
    for verb, path_at, dir_fd_at, follows_link in OPERANDS[event]:
        if isinstance(arguments[path_at], int) and sys.platform == "win32":
            continue  # only a descriptor that is open for writing can change a file there
        dir_fd = None if dir_fd_at is None else arguments[dir_fd_at]
        changes.append(make_change(verb, arguments[path_at], dir_fd, follows_link))
    return changes


def make_change(
    verb: str, file: File, dir_fd: int | None = None, follows_link: bool = False
) -> Change:
    path = name_descriptor(file) if isinstance(file, int) else os.fsdecode(file)
    if dir_fd is not None and dir_fd >= 0:
        path = os.path.join(name_descriptor(dir_fd), path)
    parent, name = os.path.split(path)
    if follows_link or name in ("", os.curdir, os.pardir):
        return Change(verb, path, os.path.realpath(path))
    return Change(verb, path, os.path.join(os.path.realpath(parent), name))


def name_descriptor(descriptor: int) -> str:
    """Return the path of an open file or directory."""
    if sys.platform == "darwin":
        import fcntl

        return os.fsdecode(fcntl.fcntl(descriptor, fcntl.F_GETPATH, bytes(1024)).rstrip(b"\0"))
    return os.readlink(f"/proc/self/fd/{descriptor}")


def is_device(path: str) -> bool:
    """Return whether a path leads to the null device, a terminal or the command's own output."""
    return path in STANDARD_STREAMS or Path(path).is_char_device()


def find_writable_database(name: str) -> str | None:
    """Return the file that SQLite opens for writing under a name, which may be a URI."""
    if name.startswith("file:"):
        uri = urlsplit(name)
        options = dict(parse_qsl(uri.query))
        if options.get("mode") in ("ro", "memory") or options.get("immutable") == "1":
            return None
        name = unquote(uri.path)
    return None if name in ("", ":memory:") else name
