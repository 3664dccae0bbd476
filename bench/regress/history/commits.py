"""List the commits of a range."""

from pathlib import Path
from typing import NamedTuple

from bench._support.git import call_git, git_text
from bench.errors import BadInputError

EXAMPLE = "write a range such as v1.0..HEAD, or HEAD for all commits"
UNSHALLOW = "this clone is shallow; get the earlier commits with: git fetch --unshallow"


class Commit(NamedTuple):
    revision: str
    short: str  # as git abbreviates it
    date: str
    subject: str

    def __str__(self) -> str:
        return f"{self.short} ({self.subject})"


def list_commits(top: Path, span: str) -> list[Commit]:
    """List a range along first parents, oldest first, after the commit from which it starts."""
    # The two sides of A...B are not one line of development
    if span.startswith("-") or "..." in span:
        raise BadInputError(f"--history: cannot follow {span!r}; {EXAMPLE}")
    try:
        commits = read_log(top, span)
    except OSError:
        is_shallow = git_text(top, "rev-parse", "--is-shallow-repository") == "true"
        hint = UNSHALLOW if is_shallow else EXAMPLE
        raise BadInputError(f"--history: git does not know {span!r}; {hint}") from None
    if not commits:
        raise BadInputError(f"--history: there is no commit in {span!r}; {EXAMPLE}")
    start = git_text(top, "rev-parse", "--verify", f"{commits[0].revision}^")
    return read_log(top, "-1", start) + commits if start else commits


def read_log(top: Path, *selection: str) -> list[Commit]:
    options = ("--first-parent", "--reverse", "--no-show-signature", "--format=%H %h %cs %s")
    lines = call_git(top, "log", "-z", *options, *selection, "--").decode(errors="replace")
    return [Commit(*line.split(" ", 3)) for line in lines.split("\0")[:-1]]
