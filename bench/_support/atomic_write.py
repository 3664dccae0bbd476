"""Write the files of a run atomically.

No failure leaves a half-written file. Symbolic links are never followed, because those in an
untrusted run could point anywhere.
"""

import os
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from itertools import count
from pathlib import Path

from bench.errors import BadInputError, HarnessError

NOFOLLOW = getattr(os, "O_NOFOLLOW", 0)  # Windows has no such flag
LOCK_TIMEOUT_S = 10  # a lock is held only while a file is read and written once
LOCK_POLL_S = 0.02


class WriteError(HarnessError, OSError):
    """A file of a run could not be written. Its previous content is intact."""

    def __str__(self) -> str:
        return f"cannot write {self.filename!r}: {self.strerror}"


@contextmanager
def _writing(path: Path) -> Iterator[None]:
    """Add the path to any OSError, which otherwise has one only if `open` failed."""
    try:
        yield
    except OSError as error:
        raise WriteError(error.errno, error.strerror, str(path)) from None


def make_folder(path: Path) -> Path:
    """Create a directory inside a run, unless it exists."""
    if path.is_symlink():
        raise BadInputError(
            f"{str(path)!r} is a symbolic link, and a run is never written through one; remove it"
        )
    path.mkdir(exist_ok=True)
    return path


@contextmanager
def locking(path: Path) -> Iterator[None]:
    """Keep other commands from replacing a file meanwhile.

    The lock is a file beside it, as in git, because every system can create one exclusively.
    """
    lock = path.with_name(f"{path.name}.lock")
    deadline = time.monotonic() + LOCK_TIMEOUT_S
    while True:
        try:
            lock.touch(exist_ok=False)
            break
        # Windows denies access to a file that is just being deleted
        except (FileExistsError, PermissionError) as error:
            if time.monotonic() > deadline:
                hint = f"if no other command writes to it, remove {str(lock)!r}"
                problem = f"cannot lock {str(path)!r}: {error.strerror}"
                raise BadInputError(f"{problem}; {hint}") from None
            time.sleep(LOCK_POLL_S)
        except OSError as error:
            raise WriteError(error.errno, error.strerror, str(path)) from None
    try:
        yield
    finally:
        lock.unlink(missing_ok=True)


def replace_file(
    path: Path, data: bytes, keep: bool = False, mode: int | None = None
) -> Path | None:
    """Replace a file atomically: it has either its old content or the new one.

    A symbolic link at `path` is replaced, never followed. With `keep`, the old content is saved as
    a numbered backup, whose path is returned. Both files get the permissions `mode`, if given.
    """
    backup = next_backup_path(path) if keep else None
    temporary = path.with_name(f".{path.name}.new")
    with _writing(path):
        # A killed command may have left one behind
        temporary.unlink(missing_ok=True)
        try:
            write_and_sync(temporary, data, mode)
            if backup:
                write_and_sync(backup, path.read_bytes(), mode)
            temporary.replace(path)
        finally:
            temporary.unlink(missing_ok=True)
    return backup


def write_and_sync(path: Path, data: bytes, mode: int | None = None) -> None:
    """Create a file and fsync it. If that fails, remove it, lest a part pass for the whole."""
    file = path.open("xb")
    try:
        with file:
            if mode is not None:
                # Some file systems, such as FAT, have no permissions
                with suppress(OSError):
                    path.chmod(mode)
            file.write(data)
            file.flush()
            # Otherwise a power cut could leave neither the old file nor the new one
            os.fsync(file.fileno())
    except BaseException:
        path.unlink()
        raise


def next_backup_path(path: Path) -> Path:
    """Return the first unused backup name for a file, such as `trials.csv.1`."""
    names = (path.with_name(f"{path.name}.{number}") for number in count(1))
    return next(name for name in names if not os.path.lexists(name))


def move_to_backup(path: Path) -> Path:
    """Rename a file or directory to its next backup name, and return that."""
    with _writing(path):
        return path.rename(next_backup_path(path))


def append_to_file(path: Path, data: bytes) -> None:
    """Append to an existing file. If that fails, truncate it to its previous size."""
    with _writing(path):
        descriptor = os.open(path, os.O_WRONLY | os.O_APPEND | NOFOLLOW)
        with open(descriptor, "ab", 0) as file:
            size = file.tell()
            try:
                # A nearly full disk accepts a partial write, and fails on the next one
                while data:
                    written = file.write(data)
                    data = data[written:]
            except BaseException:
                file.truncate(size)
                raise
