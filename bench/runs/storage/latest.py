"""Keep `results/latest` pointing to the newest run.

It is a symbolic link. Where there are none, as for most Windows accounts, it is a file that holds
the run's name, which is also what git makes of a link there.
"""

import os
from contextlib import suppress
from pathlib import Path

from bench._support.atomic_write import move_to_backup
from bench._support.notices import print_note
from bench.errors import BadInputError
from bench.runs.storage.reader import follow_pointer, read_manifest


def point_latest(run: Path) -> None:
    """Make `latest` beside a run point to it, or say on stderr why it does not."""
    latest = run.absolute().with_name("latest")
    if run.name == latest.name:
        return
    new = latest.with_name(f".latest.{os.getpid()}")
    try:
        if is_copy(latest):
            backup = move_to_backup(latest)
            print_note(f"{latest} was a copy, and is now {backup.name}")
        if latest.exists() and not latest.is_symlink() and follow_pointer(latest) is None:
            raise FileExistsError(None, "it is no link to a run; move it away")
        new.unlink(missing_ok=True)
        with suppress(OSError):
            new.symlink_to(run.name, target_is_directory=True)
        if not new.is_symlink():  # Wine reports success without creating one
            new.write_text(run.name, encoding="utf-8")
        replace_link(new, latest)
    except OSError as error:
        with suppress(OSError):
            new.unlink()
        print_note(f"{latest} is not this run: {error.strerror}")


def replace_link(new: Path, old: Path) -> None:
    """Rename `new` to `old`, atomically where the system can."""
    try:
        new.replace(old)
    except PermissionError:  # Windows renames nothing over a link to a directory
        old.unlink(missing_ok=True)
        new.replace(old)


def is_copy(latest: Path) -> bool:
    """Return whether the link has become a copy of its run, as in a CI artifact or a zip file."""
    with suppress(BadInputError):
        return not latest.is_symlink() and read_manifest(latest).run != latest.name
    return False
