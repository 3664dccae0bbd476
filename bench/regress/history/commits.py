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
    is_start: bool = False  # whether it is the A of a range A..B

    def __str__(self) -> str:
        return f"{self.short} ({self.subject})"


def list_commits(top: Path, span: str) -> list[Commit]:
    """List a range A..B along the first parents of B, oldest first.

    A comes before the commits that contain it, and in any case before B. Commits of B's branch that
    lack A come first, after the commit from which they branch off, and are not compared with A.
    """
    # The two sides of A...B are not one line of development
    if span.startswith("-") or "..." in span:
        raise BadInputError(f"--history: cannot follow {span!r}; {EXAMPLE}")
    try:
        commits = read_log(top, span)
    except OSError as error:
        is_shallow = git_text(top, "rev-parse", "--is-shallow-repository") == "true"
        hint = UNSHALLOW if is_shallow else EXAMPLE
        raise BadInputError(f"--history: git cannot list {span!r}: {error}; {hint}") from None
    if not commits:
        raise BadInputError(f"--history: there is no commit in {span!r}; {EXAMPLE}")
    excluded = [it[1:] for it in git_text(top, "rev-parse", span).split() if it.startswith("^")]
    if not excluded:
        return commits
    (start,) = read_log(top, "-1", excluded[0])
    after_start = git_text(top, "rev-list", "--ancestry-path", span, "--").split()
    side = [commit for commit in commits[:-1] if commit.revision not in after_start]
    fork = git_text(top, "rev-parse", "--verify", f"{commits[0].revision}^")
    branch = read_log(top, "-1", fork) + side if side and fork else side
    return [*branch, start._replace(is_start=True), *commits[len(side) :]]


def read_log(top: Path, *selection: str) -> list[Commit]:
    options = ("--first-parent", "--reverse", "--no-show-signature", "--format=%H %h %cs %s")
    lines = call_git(top, "log", "-z", *options, *selection, "--").decode(errors="replace")
    fields = (line.split(" ", 3) for line in lines.split("\0")[:-1])
    return [Commit(revision, short, date, subject) for revision, short, date, subject in fields]
