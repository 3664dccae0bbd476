"""Present the commits of a history: as a table, as notes, as JSON, and in one verdict."""

from collections.abc import Iterator, Sequence
from itertools import pairwise, takewhile

from rich.table import Column, Table

from bench._support.plural import pluralize
from bench._support.text_files import escape_controls
from bench._support.text_tables import make_table
from bench._support.verdict import Decision, Verdict
from bench.regress.case_lines import format_reason
from bench.regress.ci_files import case_as_json
from bench.regress.conclusion import warn_of_notes
from bench.regress.election_table import name_window
from bench.regress.history.measure import COLUMNS, Change, Step
from bench.regress.sampled.cases import SAMPLED_DELTA
from bench.regress.sampled.mean_comparison import format_count


def format_caption(nodes: int) -> str:
    return f"messages per election of {nodes} nodes"


def tabulate(steps: Sequence[Step]) -> Table:
    rows = []
    for step in steps:
        commit = step.commit
        counts = [format_count(step.messages.get(column)) for column in COLUMNS]
        change = step.change.upper() if step.fails else step.change
        rows.append([commit.short, commit.date, *counts, change, escape_controls(commit.subject)])
    numbers = [Column(column, justify="right") for column in COLUMNS]
    return make_table(["commit", "date", *numbers, "status", "subject"], rows)


def list_notes(steps: Sequence[Step], nodes: int, verbose: bool) -> Iterator[str]:
    """Yield what was counted, the renames, and why a commit fails or was not run."""
    yield from describe_windows(steps, nodes)
    for before, step in pairwise(step for step in steps if step.location):
        if before.location != step.location:
            yield f"{step.commit.short} renames {before.location} to {step.location}"
    for step in steps:
        if step.error:
            yield f"{step.commit.short} was not run: {step.error}"
        for note in warn_of_notes(step.cases):
            yield f"{step.commit.short}: {note}"
        failing = [case for case in step.cases if case.fails]
        failing.sort(key=lambda case: (not case.wrong, case.n))
        for case in failing if verbose else failing[:1]:
            reason = format_reason(case, brief=not verbose)
            yield f"{step.commit.short} is {case.status}: {case.name}: {reason}"


def describe_windows(steps: Sequence[Step], nodes: int) -> Iterator[str]:
    """Say for how long heartbeats were counted, if the table shows them. A timeout changes that."""
    last = None
    for step in steps:
        case = next((it for it in step.cases if it.name == f"under none n={nodes}"), None)
        if case is None or case.sampled is None or not case.sampled.counts_heartbeats:
            continue
        sample = case.count.sample
        if sample and sample.window != last:
            last = sample.window
            window = name_window(sample, SAMPLED_DELTA)
            yield f"from {step.commit.short}, the counts are heartbeats {window}"


def step_as_json(step: Step) -> dict[str, object]:
    return {
        "commit": step.commit.revision,
        "date": step.commit.date,
        "subject": step.commit.subject,
        "algorithm": str(step.location) if step.location else None,
        "status": step.change,
        "messages": step.messages,
        "error": step.error,
        "cases": list(map(case_as_json, step.cases)),
    }


def find_first_worse(steps: Sequence[Step]) -> Step | None:
    """Return the first commit that fails after a sound one; early drafts are no regression."""
    has_baseline = False
    for step in steps:
        has_baseline &= not step.commit.is_start
        if step.fails and has_baseline:
            return step
        has_baseline |= step.change == Change.FIRST
    return None


def judge_history(steps: Sequence[Step]) -> Verdict:
    """Name the first worse commit, or say how far it is known that there is none."""
    ran = [step for step in steps if step.change != Change.NOT_RUN]
    totals = pluralize(len(steps), "commit")
    if len(ran) < len(steps):
        totals += f", {len(steps) - len(ran)} not run"
    if first := find_first_worse(steps):
        earlier = reversed(steps[: steps.index(first)])
        suspects = [step.commit.short for step in takewhile(lambda it: it.error, earlier)]
        reason = f"the first {first.change} commit is {first.commit}"
        if suspects:
            reason += f", unless it is {' or '.join(suspects)}, which could not be run"
        return Verdict(Decision.FAIL, f"{totals}: {reason}")
    drafts = list(takewhile(lambda step: step.change != Change.FIRST, ran))
    if ran and len(drafts) == len(ran):
        return Verdict(Decision.FAIL, f"{totals}: broken from the start, {ran[0].commit}")
    for step in steps:
        if step.error and (step.commit.is_start or step is steps[-1]):
            end = "start" if step.commit.is_start else "end"
            reason = f"the {end} of the range, {step.commit.short}, was not run: {step.error}"
            return Verdict(Decision.INCONCLUSIVE, f"{totals}: {reason}")
    if len(ran) - len(drafts) < 2:
        return Verdict(Decision.INCONCLUSIVE, f"{totals}: a comparison needs two that work")
    return Verdict(Decision.PASS, f"{totals}: none is worse after {ran[len(drafts)].commit.short}")
