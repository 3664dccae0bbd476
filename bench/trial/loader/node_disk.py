"""Give a node a disk of its own, which survives a crash and goes with the trial."""

import errno
import os
import shutil
from contextlib import suppress

from bench._support.host.guard import make_scratch_directory
from bench.errors import DiskFullError

DIRECTORY = "data"  # `self.directory`
TEMPORARY = "tmp"  # what `tempfile` uses
MIN_FREE_BYTES = 65_536  # a file system may refuse a write before its last block is used
NO_ROOM = (errno.ENOSPC, errno.EDQUOT)


class NodeDisk:
    """The only place where a program may change files.

    Attributes:
        root: its real path; empty until the program asks for one of its directories.
        has_written: whether the node has written to it in this step.
    """

    def __init__(self) -> None:
        self.root = ""
        self.has_written = False

    def open(self, part: str) -> str:
        """Return the path of `DIRECTORY` or `TEMPORARY`, which exists from now on."""
        try:
            if not self.root:
                self.root = os.path.realpath(make_scratch_directory())
                self.has_written = True  # so that it is saved, and a restart finds it
            path = os.path.join(self.root, part)
            os.makedirs(path, exist_ok=True)
        except OSError as error:
            raise DiskFullError(error.filename) from None
        return path

    def holds(self, real_path: str) -> bool:
        return bool(self.root) and real_path.startswith(os.path.join(self.root, ""))

    def is_full(self, error: BaseException | None) -> bool:
        """Return whether a write has failed with `error`, or may have failed, for lack of room."""
        if not self.root:
            return False
        if isinstance(error, OSError) and error.errno in NO_ROOM:
            return True
        return shutil.disk_usage(self.root).free < MIN_FREE_BYTES

    def remove(self) -> None:
        if self.root:
            shutil.rmtree(self.root, ignore_errors=True)


def release_files(root: str) -> None:
    """Replace a disk with a copy, of which no file is open or locked."""
    crashed = f"{root}-crashed"
    with suppress(PermissionError):  # Windows cannot move a file that is open
        os.rename(root, crashed)
        try:
            shutil.copytree(crashed, root, symlinks=True, copy_function=copy_file)
        except OSError:
            raise DiskFullError(root) from None
        finally:
            shutil.rmtree(crashed)


def copy_file(source: str, target: str) -> None:
    """Copy a regular file, and move any other, such as a named pipe."""
    if os.path.isfile(source):
        shutil.copy2(source, target)
    else:
        os.rename(source, target)
