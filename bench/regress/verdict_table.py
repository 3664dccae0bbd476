"""Tabulate what the verdict rests on: the case that decided it, and then the main elections."""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from rich.table import Column, Table

from bench._support.text_files import escape_controls
from bench._support.text_tables import make_table
from bench.regress.case_lines import FAILING, format_main_reason, select_cases
from bench.regress.case_result import CaseResult, Status
from bench.regress.election_table import (
    ELECTIONS,
    Row,
    format_both,
    list_rows,
    make_case_row,
    name_without_size,
)
from bench.regress.idle_trials import IDLE_PERIODS
from bench.regress.judge import CHANCE
from bench.regress.measurements import IdleMeasurement
from bench.regress.sampled.case_group import CaseGroup, sum_up
from bench.regress.sampled.mean_comparison import format_percent
from bench.regress.sampled.paired_comparison import Direction, has_moved, tally_trials
from bench.regress.sampled.samples import Measure

# The statuses of which a case can decide the verdict of its algorithm, the strongest first
DECIDING = (FAILING, (Status.INVALID,), (Status.ACCEPTED,), (Status.BETTER,))


class Line(NamedTuple):
    """The cells of one row."""

    algorithm: str
    election: str
    nodes: str
    status: str
    measure: str = ""
    before: str = ""
    now: str = ""
    change: str = ""
    trials: str = ""
    formula: str = ""


def tabulate_verdict(results: Sequence[CaseResult], names: Iterable[str] = ()) -> Table | None:
    """Return the table of the algorithms that have changed or fail, and of those that are named."""
    deciding = [case for statuses in DECIDING for case in select_cases(results, *statuses)]
    changed = list(filter(has_changed, results))
    algorithms = dict.fromkeys([*(it.algorithm for it in (*deciding, *changed)), *names])
    # It stands for all cases that did not run on real processes
    algorithms.pop("", None)
    lines = list[Line]()
    for name in algorithms:
        decisive = next((case for case in deciding if case.algorithm == name), None)
        lines += list_lines(name, results, decisive)
    if not lines:
        return None
    columns = choose_columns(lines)
    cells = [[escape_controls(getattr(line, field)) or "—" for field in columns] for line in lines]
    return make_table(list(columns.values()), cells)


def choose_columns(lines: Sequence[Line]) -> dict[str, Column]:
    """Return the columns that say something about these lines, by their field of `Line`."""
    used = {field for line in lines for field, cell in line._asdict().items() if cell}
    if len({line.algorithm for line in lines}) == 1:
        used.discard("algorithm")
    if all(line.measure in ("", Measure.MESSAGES) for line in lines):
        used.discard("measure")
    if {line.status for line in lines} in ({Status.UNCHANGED}, {Status.NEW}):
        used.discard("status")
    unit = "" if "measure" in used else "messages "
    columns = {
        "algorithm": Column("algorithm", overflow="fold"),
        "election": Column("election", overflow="fold"),
        "nodes": Column("nodes", justify="right"),
        "measure": Column("measure"),
        "before": Column(f"{unit}before", justify="right"),
        "now": Column("now" if "before" in used else unit.strip() or "now", justify="right"),
        "change": Column("change", justify="right"),
        "trials": Column("trials"),
        "status": Column("status", overflow="fold"),
        "formula": Column("fitted formula"),
    }
    return {field: column for field, column in columns.items() if field in used}


def list_lines(
    algorithm: str, results: Sequence[CaseResult], decisive: CaseResult | None
) -> list[Line]:
    """Return the lines of one algorithm, of which the first says why it passes or fails."""
    rows = list(list_rows(algorithm, results))
    for case in results:
        if case.algorithm == algorithm and is_restless(case):
            rows.append(make_case_row(case, name_election(case)))
    if decisive is None:
        first = sum_up_passing(algorithm, results)
    elif decisive.violation or decisive.invalid:
        first = describe_violation(decisive)
    elif group := decisive.move.together:
        first = describe_group(algorithm, group, name_status(decisive))
    else:
        row = next((it for it in rows if it.case is decisive), None)
        first = describe_row(row or make_case_row(decisive, name_election(decisive)))
        rows = [it for it in rows if it is not row]
    others = [describe_row(row) for row in rows]
    return [first, *others] if first else others


def has_changed(case: CaseResult) -> bool:
    return bool(case.move.reasons or case.slower) or has_other_trials(case) or is_restless(case)


def is_restless(case: CaseResult) -> bool:
    """Return whether a case is the idle one, with other messages than in the baseline."""
    count = case.count
    is_idle = isinstance(case.measured, IdleMeasurement) and not case.wrong
    return is_idle and count.before is not None and count.now != count.before


def has_other_trials(case: CaseResult) -> bool:
    """Return whether a trial of a case sends other messages than in the baseline."""
    pairs = case.comparison.pairs.get(Measure.MESSAGES) if case.comparison else None
    return pairs is not None and any(tally_trials([pairs]))


def sum_up_passing(algorithm: str, results: Sequence[CaseResult]) -> Line | None:
    """Return the line of all sampled cases together, if trials differ and no case has moved."""
    own = [it for it in results if it.algorithm == algorithm]
    if not any(map(has_other_trials, own)):
        return None
    compared = [it.comparison for it in own if it.comparison]
    cases = {it.case: it.pairs[Measure.MESSAGES] for it in compared if Measure.MESSAGES in it.pairs}
    if len(cases) == 1:
        return None
    # A clear fall would have made a case better, unless the elections paid for it
    has_fallen = has_moved(cases.values(), Direction.FALL)
    status = "fewer, but elections are slower or fail" if has_fallen else CHANCE
    return describe_group(algorithm, sum_up(cases), status)


def describe_group(algorithm: str, group: CaseGroup, status: str) -> Line:
    nodes = " to ".join(map(str, dict.fromkeys(group.sizes)))
    name = f"{group.name} together"
    line = Line(algorithm, name, nodes, status, group.measure, trials=str(group.tally))
    if group.measure == Measure.FAILED:
        before, now = format_both(group.measure, group.means.before, group.means.now)
        return line._replace(before=before, now=now)
    return line._replace(change=format_percent(group.factor))


def describe_violation(case: CaseResult) -> Line:
    """Return the line of a case that no comparison of counts has decided."""
    reason = format_main_reason(case) if case.violation else case.invalid
    status = f"{name_status(case)}: {reason}"
    return Line(case.algorithm, name_election(case), str(case.n or ""), status)


def describe_row(row: Row) -> Line:
    case = row.case
    measure = row.measure
    if measure == Measure.MESSAGES and case.sampled and case.sampled.counts_heartbeats:
        measure = Measure.HEARTBEATS
    pairs = case.comparison.pairs.get(measure) if case.comparison else None
    tally = tally_trials([pairs] if pairs else [])
    return Line(
        algorithm=case.algorithm,
        election=row.election,
        nodes=str(case.n),
        status=mark_row(row),
        measure=measure,
        before=row.before,
        now=row.now,
        change=row.change,
        trials=str(tally) if any(tally) and not case.count.is_stopped else "",
        formula=row.formula,
    )


def mark_row(row: Row) -> str:
    """Say whether a row is worse or better, or why its difference decides nothing."""
    case = row.case
    remark = case.count.remark
    if case.status == Status.UNCHANGED and remark and row.before != row.now:
        return f"fewer, {remark}" if remark.startswith("but ") else remark
    status = name_status(case)
    if case.move.together:
        return f"{status}, with the other cases"
    # Heartbeats are judged as a rate, so that fewer can be worse
    if case.move.is_rise and not row.change.startswith("+") and "heartbeat" in row.measure:
        return f"{status}, for its time with a leader"
    return status


def name_status(case: CaseResult) -> str:
    if case.status != Status.ACCEPTED:
        return case.status
    return f"{Status.BROKEN if case.violation else Status.WORSE}, {case.status}"


def name_election(case: CaseResult) -> str:
    if isinstance(case.measured, IdleMeasurement):
        return f"idle for {IDLE_PERIODS:,} periods"
    name = name_without_size(case)
    return ELECTIONS.get(name, name.strip())
