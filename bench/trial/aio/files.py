"""Give a node its directory, and keep its state out of files that other nodes would see."""

import os
import shutil
from collections import defaultdict
from contextlib import suppress
from enum import Flag, auto
from typing import Any

from bench._support.host.guard import make_scratch_directory
from bench.trial.loader.io_guard import refuse

SHARED_STATE = "which all nodes and trials would share; keep its state in self.directory"


class Use(Flag):
    """What a program has done with a file."""

    READ = auto()
    WRITE = auto()


USE_BY_MODE = {os.O_RDONLY: Use.READ, os.O_WRONLY: Use.WRITE, os.O_RDWR: Use.READ | Use.WRITE}


def make_uses() -> defaultdict[str, Use]:
    """Return an empty record of what the nodes of a program have done with each path."""
    return defaultdict(lambda: Use(0))


class Files:
    """The files of one node.

    A file outside its directory may be read, like a configuration, or written, like a log.
    It may not be both.

    Attributes:
        directory: its path; empty until the program asks for it.
        temporary: the files and directories that this node has created anew, as `tempfile` does.
        has_written: whether the node has written to its directory in this step.
    """

    def __init__(self, uses: defaultdict[str, Use]) -> None:
        self.uses = uses
        self.directory = ""
        self.temporary = set[str]()
        self.has_written = False

    def open_directory(self) -> str:
        if not self.directory:
            self.directory = make_scratch_directory()
            self.has_written = True  # so that it is saved, and a restart finds it
        return self.directory

    def remove_directory(self) -> None:
        if self.directory:
            shutil.rmtree(self.directory, ignore_errors=True)

    def watch(self, event: str, *arguments: Any) -> None:
        """Follow an audit event about a file."""
        match event, arguments:
            case "tempfile.mkdtemp", [path]:
                self.temporary.add(os.path.abspath(os.fsdecode(path)))
            case "open", [path, _, flags] if flags & os.O_EXCL and not isinstance(path, int):
                self.note_use(path, Use.WRITE)
                self.temporary.add(os.path.abspath(os.fsdecode(path)))
            case "open", [path, _, flags] if not isinstance(path, int):
                self.note_use(path, USE_BY_MODE[flags & (os.O_WRONLY | os.O_RDWR)])
            case "os.rename", [_, path, *_]:
                self.note_use(path, Use.WRITE)
            case "sqlite3.connect", [path] if os.fsdecode(path) not in ("", ":memory:"):
                self.note_use(path, Use.READ | Use.WRITE)

    def note_use(self, given: Any, use: Use) -> None:
        path = os.path.abspath(os.fsdecode(given))
        if self.directory and is_within(path, self.directory):
            self.has_written |= Use.WRITE in use
            return
        is_private = any(is_within(path, it) for it in self.temporary)
        if is_private or "__pycache__" in path or path == os.devnull or os.path.isdir(path):
            return
        self.uses[path] |= use
        if self.uses[path] == Use.READ | Use.WRITE:
            refuse(f"reads and writes {os.fsdecode(given)}", SHARED_STATE)


def release_files(directory: str) -> None:
    """Replace a directory with a copy, of which no file is open or locked."""
    crashed = f"{directory}-crashed"
    with suppress(PermissionError):  # Windows cannot move a file that is open
        os.rename(directory, crashed)
        shutil.copytree(crashed, directory, symlinks=True)
        shutil.rmtree(crashed)


def is_within(path: str, directory: str) -> bool:
    return path == directory or path.startswith(os.path.join(directory, ""))
