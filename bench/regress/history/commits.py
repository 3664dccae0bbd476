"""List the commits of a range."""

import re
from pathlib import Path
from typing import NamedTuple

from bench._support.git import call_git, git_text
from bench.errors import BadInputError

EXAMPLE = "write a range such as v1.0..HEAD, or HEAD for all commits"
UNSHALLOW = "this clone is shallow; get the earlier commits with: git fetch --unshallow"
PULL_REQUEST_MERGE = re.compile(r"refs/remotes/.+/\d+/merge")  # as actions/checkout fetches it


class Commit(NamedTuple):
    revision: str
    short: str  # as git abbreviates it
    date: str
    subject: str
    is_start: bool = False  # whether the comparison begins anew here, as at the A of A..B

    def __str__(self) -> str:
        return f"{self.short} ({self.subject})"


def list_commits(top: Path, span: str) -> list[Commit]:
    """List a range A..B along the first parents of B, oldest first.

    A comes before the commits that contain it, and in any case before B. Commits of B's branch that
    lack A come first, after the commit from which they branch off, and are not compared with A.
    If B is the temporary merge of a pull request, the commits of that are listed, too.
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
    start = excluded[0] if excluded else None
    *earlier, last = commits
    if not is_temporary_merge(top, last.revision):
        return insert_start(top, start, commits)

    base = f"{last.revision}^1"
    proposed = read_log(top, f"{last.revision}^2", "--not", base, *excluded)
    if not earlier:
        return insert_start(top, start, [*proposed, last])
    target_branch = insert_start(top, start, earlier)
    fork, *pull_request = insert_start(top, base, [*proposed, last])
    if fork.revision == earlier[-1].revision:
        return [*target_branch, *pull_request]
    return [*target_branch, fork._replace(is_start=True), *pull_request]


def is_temporary_merge(top: Path, revision: str) -> bool:
    """Return whether a commit is a merge into a branch, and is itself on none."""
    parents = git_text(top, "rev-parse", f"{revision}^@").split()
    return len(parents) == 2 and is_on_branch(top, parents[0]) and not is_on_branch(top, revision)


def is_on_branch(top: Path, revision: str) -> bool:
    """Return whether a local or remote branch, or a tag, contains a commit."""
    kinds = ("refs/heads", "refs/remotes", "refs/tags")
    refs = git_text(top, "for-each-ref", "--format=%(refname)", "--contains", revision, *kinds)
    return any(not PULL_REQUEST_MERGE.fullmatch(ref) for ref in refs.split())


def insert_start(top: Path, revision: str | None, commits: list[Commit]) -> list[Commit]:
    """Return the commits of a range with its start, if it has one, as `list_commits` describes."""
    if revision is None:
        return commits
    (start,) = read_log(top, "-1", revision)
    span = f"{revision}..{commits[-1].revision}"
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
