"""`regress --history` names the first worse commit, and says what it could not run."""

import math
from pathlib import Path
from typing import Any

import pytest

from bench.errors import BadInputError
from bench.regress.history.commits import Commit, list_commits
from bench.regress.history.main import run_history
from bench.regress.history.measure import Change, Step
from bench.regress.history.output import judge_history
from bench.regress.history.plot import draw_history
from tests.helpers.projects import CALLER, commit, git, write_files


def make_steps(changes: str) -> list[Step]:
    steps = []
    for at, change in enumerate(map(Change, changes.split(","))):
        step = Step(Commit(f"c{at}", f"c{at}", "", "subject"), None, change)
        is_missing = change == Change.NOT_RUN
        steps.append(step._replace(error="why") if is_missing else step._replace(messages={"no fault": at + 1}))
    return steps


@pytest.mark.parametrize(
    ("changes", "verdict"),
    [
        ("first,better,worse,worse,better", "FAIL: 5 commits: the first worse commit is c2 (subject)"),
        (
            "first,not run,broken",
            "FAIL: 3 commits, 1 not run: the first broken commit is c2 (subject), unless it is c1",
        ),
        ("broken,same code", "FAIL: 2 commits: broken from the start"),
        ("broken,first,not run,unchanged", "PASS: 4 commits, 1 not run: none is worse after c1"),
        ("first,unchanged,not run", "INCONCLUSIVE"),
        ("not run,broken,first", "INCONCLUSIVE"),
        ("not run", "INCONCLUSIVE"),
    ],
)
def test_the_verdict(changes: str, verdict: str) -> None:
    assert judge_history(make_steps(changes)).format_line().startswith(verdict)


def test_the_plot_has_a_gap_and_names_the_first_worse_commit() -> None:
    figure = draw_history(make_steps("first,not run,worse"), "mine.py")
    assert figure.axes[0].lines[0].get_ydata() == pytest.approx([1, math.nan, 3], nan_ok=True)
    assert [text.get_text() for text in figure.legends[0].texts] == ["no fault", "not run", "first worse: c2"]


def test_a_range_begins_with_its_start_and_has_a_merge_as_one_commit(tmp_path: Path) -> None:
    commit(tmp_path, "earlier", {})
    start = commit(tmp_path, "start", {})
    side = commit(tmp_path, "side", {})
    git(tmp_path, "reset", start)
    git(tmp_path, "merge", "--no-ff", "-m", "the merge", side)
    assert [it.subject for it in list_commits(tmp_path, f"{start}..")] == ["start", "the merge"]
    assert len(list_commits(tmp_path, "HEAD")) == 3


@pytest.mark.parametrize(
    ("options", "says"),
    [
        ({"history": "v9..HEAD"}, "git cannot list 'v9..HEAD': .*v9"),
        ({"history": "HEAD..HEAD"}, "there is no commit"),
        ({"history": "--all"}, "cannot follow"),
        ({"update": True}, "--update: this does not apply"),
        ({"plot": "plot.txt"}, "must end in"),
        ({"algorithms": None}, "this follows one algorithm"),
        ({}, "none of these commits has call.py:Caller"),
    ],
)
def test_bad_input_is_refused(tmp_path: Path, options: dict[str, Any], says: str) -> None:
    commit(tmp_path, "empty", {})
    write_files(tmp_path, {"call.py": CALLER})
    usual: dict[str, Any] = {"history": "HEAD", "algorithms": str(tmp_path / "call.py")}
    with pytest.raises(BadInputError, match=says):
        run_history(**usual | options)


def test_the_start_is_measured_although_a_merge_brought_it_in(tmp_path: Path) -> None:
    base = commit(tmp_path, "base", {})
    release = commit(tmp_path, "release", {})
    git(tmp_path, "reset", base)
    commit(tmp_path, "work", {})
    commit(tmp_path, "more work", {})

    def subjects() -> list[str]:
        return [it.subject.upper() if it.is_start else it.subject for it in list_commits(tmp_path, f"{release}..HEAD")]

    assert subjects() == ["base", "work", "RELEASE", "more work"]
    git(tmp_path, "merge", "--no-ff", "-m", "the merge", release)
    assert subjects() == ["base", "work", "more work", "RELEASE", "the merge"]


def test_a_start_that_cannot_be_run_is_no_pass() -> None:
    start, *later = make_steps("not run,first,unchanged")
    start = start._replace(commit=start.commit._replace(is_start=True))
    said = judge_history([start, *later]).format_line()
    assert said == "INCONCLUSIVE: 3 commits, 1 not run: the start of the range, c0, was not run: why"
