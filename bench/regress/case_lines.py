"""Describe a case in one line, and choose the cases that stand for the others."""

from collections.abc import Iterable

from bench._support.text_files import escape_controls
from bench.regress.case_result import CaseResult, Status
from bench.regress.election_table import name_without_size
from bench.regress.measurements import ExactMeasurement
from bench.regress.reported_counts import baseline_count, current_count, explain_count
from bench.regress.sampled.paired_comparison import Direction, z_score

FAILING = (Status.BROKEN, Status.WORSE)
MAIN_SAMPLED_CASES = (" under none", " under leader-crash")
MARKS = {  # that begin the line of a case
    Status.BROKEN: "FAIL",
    Status.WORSE: "WORSE",
    Status.INVALID: "INVALID",
    Status.BETTER: "moved",
    Status.GONE: "gone",
    Status.LEFT_OUT: "left out",
}


def describe_case(result: CaseResult, brief: bool = False) -> str:
    """Format the result of a case as one line, with only its main reason if `brief`."""
    mark = MARKS.get(result.status, "ok  ")
    if result.deferred and not result.fails:
        mark = "warning"
    line = f"{mark} {result.name}: "
    line += format_reason(result, brief) or format_agreement(result)
    return escape_controls(line).replace("\n", "\\n")


def format_reason(result: CaseResult, brief: bool = False) -> str:
    """Describe how a case deviates, and in which scenario; an empty string if it does not."""
    if result.status == Status.GONE:
        return "only the baseline has it"
    if result.status == Status.INVALID:
        return f"on real processes: {result.invalid}"
    if result.status == Status.LEFT_OUT:
        return f"{result.left_out}"
    deviation = result.deviation
    why = format_main_reason(result) if brief else "; ".join(deviation.reasons)
    if not why:
        return ""
    if result.measured.when:
        why += f", in {result.measured.when}"
    if deviation is result.move and result.move.together:
        why += f"; {result.move.together}"
    return why


def format_main_reason(result: CaseResult) -> str:
    """Name the message type at the root of a rise, or else give the first reason of a case."""
    deviation = result.deviation
    return str(deviation.increase or next(iter(deviation.reasons), ""))


def format_agreement(result: CaseResult) -> str:
    """Describe the count of a passing case, and what it was compared with."""
    before, now = baseline_count(result), current_count(result)
    note = explain_count(result)
    if now is None:
        return note or "not counted"
    if isinstance(result.measured, ExactMeasurement) and result.measured.proven:
        source = result.measured.agreement or "as the theorem says"
    elif result.comparison and now == before:
        source = "as before"
    elif before is not None:
        source = f"{before} in the baseline"
    elif result.not_compared:
        source = Status.NOT_COMPARED
    else:
        source = "not in the baseline"
    line = f"{now} messages, {source}"
    return f"{line} ({note})" if note else line


# -- choosing cases ------------------------------------------------------------------------------


def select_cases(results: Iterable[CaseResult], *statuses: Status) -> list[CaseResult]:
    """Return the cases with these statuses, those first that are easiest to understand."""
    return sorted((it for it in results if it.status in statuses), key=severity, reverse=True)


def severity(result: CaseResult) -> tuple[float, ...]:
    """Rank a case by how well it explains a verdict.

    In this order, that favours a violation, a bug, what `--show` can print, the user's own
    settings, a case that has moved by itself, the clearest of a group, a main election, and the
    smallest.
    """
    can_show = bool(result.measured.when)
    return (
        bool(result.wrong),
        result.move.has_bug,
        can_show,
        result.has_declared_parameters,
        result.move.together is None,
        score_in_group(result),
        name_without_size(result) in MAIN_SAMPLED_CASES,
        -result.n,
        -(result.count.now or 0),
    )


def score_in_group(result: CaseResult) -> float:
    """Return how clearly a case has moved with its group; 0 if it has none."""
    group, compared = result.move.together, result.comparison
    if group is None or compared is None:
        return 0
    direction = Direction.RISE if result.move.is_rise else Direction.FALL
    return z_score([compared.pairs[group.measure]], direction)


def first_by_algorithm(results: Iterable[CaseResult], *statuses: Status) -> list[CaseResult]:
    """Return the first case of each algorithm that `select_cases` selects."""
    first = dict[str, CaseResult]()
    for result in select_cases(results, *statuses):
        first.setdefault(result.algorithm, result)
    return list(first.values())
