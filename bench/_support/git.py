"""Ask git about a repository, without changing it."""

import os
import subprocess
from collections.abc import Sequence
from pathlib import Path

# In a hook, these would make git ignore the directory that it is given
SET_IN_HOOKS = ("GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE")


def call_git(folder: Path, *words: str, **variables: str) -> bytes:
    """Run git in `folder` and return its output; raise OSError with its message if it fails."""
    inherited = {name: value for name, value in os.environ.items() if name not in SET_IN_HOOKS}
    command = ["git", "--no-optional-locks", "--literal-pathspecs", "-C", str(folder), *words]
    try:
        done = subprocess.run(command, capture_output=True, check=False, env=inherited | variables)
    except FileNotFoundError:
        raise OSError("git is not on PATH; install it") from None
    if done.returncode:
        # A warning may precede the reason, and the remedy may follow it
        lines = done.stderr.decode(errors="replace").splitlines()
        said = "; ".join(line.strip().removeprefix("fatal: ") for line in lines if line.strip())
        raise OSError(said.replace(":; ", ": ") or f"git exited with code {done.returncode}")
    return done.stdout


def git_output(folder: Path, *words: str) -> bytes:
    """Run git in `folder` and return its output, which is empty if git fails."""
    try:
        return call_git(folder, *words)
    except OSError:
        return b""


def git_text(folder: Path, *words: str) -> str:
    """Return the output of git without its last newline, or an empty string if git fails."""
    return os.fsdecode(git_output(folder, *words)).rstrip("\n")


def get_repository(folder: Path) -> Path:
    """Return the top of the working tree that holds `folder`; raise OSError with git's reason."""
    top = call_git(folder, "rev-parse", "--show-toplevel")
    return Path(os.fsdecode(top).rstrip("\n")).resolve()


def is_shallow_boundary(folder: Path, revision: str) -> bool:
    """Return whether a commit has a parent that this clone lacks."""
    header, _, _ = git_text(folder, "cat-file", "commit", revision).partition("\n\n")
    return "\nparent " in header and not git_text(folder, "rev-parse", "--verify", f"{revision}^")


def describe_revision(files: Sequence[Path]) -> str | None:
    """Return the commit that is checked out, with + if one of the files differs from it.

    Return None if git does not track the first file.
    """
    folder = files[0].parent
    if not git_text(folder, "ls-files", "--", files[0].name):
        return None
    top = get_repository(folder)
    head = git_text(top, "rev-parse", "--short=12", "HEAD")
    if not head:
        return None
    return f"{head}+" if has_uncommitted(top, files) else head


def has_uncommitted(top: Path, files: Sequence[Path]) -> bool:
    """Return whether one of the files, of those in the working tree `top`, is edited or new."""
    inside = [str(file) for file in files if file.is_relative_to(top)]
    return bool(git_text(top, "status", "--porcelain", "--untracked-files", "--", *inside))
