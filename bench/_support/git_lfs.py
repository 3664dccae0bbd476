"""Give files in Git LFS their content, from the objects of a clone. Nothing is downloaded.

The pointer and the store are described in https://github.com/git-lfs/git-lfs/blob/main/docs/spec.md
"""

import re
from pathlib import Path
from shutil import copyfile

from bench._support.git import git_text

# Options with which git writes pointers, whether git-lfs is installed or not
WITHOUT_LFS_FILTER = (
    *("-c", "filter.lfs.process=", "-c", "filter.lfs.required=false"),
    *("-c", "filter.lfs.smudge=", "-c", "filter.lfs.clean="),
)
POINTER = re.compile(rb"version https://git-lfs\S+\s.*?^oid sha256:([0-9a-f]{64})\s", re.M | re.S)
MAX_POINTER_BYTES = 1024
# Each commit gets a copy, and a repository may hold data sets that no algorithm reads
MAX_COPIED_MB = 50


def find_lfs_store(repository: Path) -> Path:
    """Return the directory that holds the LFS objects of a clone, if it has any."""
    git_directory = repository / git_text(repository, "rev-parse", "--git-common-dir")
    return git_directory / (git_text(repository, "config", "lfs.storage") or "lfs") / "objects"


def fill_lfs_pointer(file: Path, store: Path) -> str | None:
    """Replace a file by its content if it is a pointer; if that is impossible, return why."""
    is_small = file.is_file() and file.stat().st_size < MAX_POINTER_BYTES
    pointer = POINTER.match(file.read_bytes()) if is_small else None
    if pointer is None:
        return None
    oid = pointer[1].decode()
    content = store / oid[:2] / oid[2:4] / oid
    if not content.is_file():
        return "this clone lacks its content; get it with: git lfs fetch --all"
    if content.stat().st_size > MAX_COPIED_MB * 1e6:
        return f"only files of up to {MAX_COPIED_MB} MB are checked out from there"
    copyfile(content, file)
    return None
