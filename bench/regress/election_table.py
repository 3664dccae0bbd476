"""Make the rows of an algorithm's main elections, before and now: messages, or what has moved."""

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from bench._support.formula_finder import MIN_REGULAR_NODES, Spread, find_class, find_formula
from bench.oracle.theorem_check import sends_only_heartbeats
from bench.regress.baseline import TABLE_MARK, Entry, algorithm_label, count_entry
from bench.regress.case_result import CaseResult
from bench.regress.exact_cases import WorstFound
from bench.regress.exact_checks import HEARTBEATS_CASE
from bench.regress.idle_trials import COUNTED_PERIODS
from bench.regress.judge import judge_case
from bench.regress.measurements import ExactMeasurement, IdleMeasurement, Measurement, Trials
from bench.regress.sampled.cases import parse_case_name
from bench.regress.sampled.grid import SERIES_SIZES
from bench.regress.sampled.mean_comparison import format_apart, format_fraction, format_percent
from bench.regress.sampled.payload import PAYLOAD
from bench.regress.sampled.samples import (
    HEARTBEAT_MEASURES,
    CountSample,
    Mean,
    Measure,
    sum_means,
    sum_spreads,
)
from bench.regress.sampled.traffic import count_shown, count_shown_payload, split_both
from bench.regress.sampled_gate import record_trials
from bench.regress.worst_cases import WORST_FOUND
from bench.trial.scenario import find_algorithm

ELECTIONS = {  # by the name of their cases, without label and size
    " under none": "first election",
    " under leader-crash": "after a leader crash",
    WORST_FOUND: "worst first election found",
    f"{WORST_FOUND} one": "worst first election found",
    HEARTBEATS_CASE: "each heartbeat period",
}
NO_LEADER = float("inf")  # in place of the count of an election without exactly one
Counts = dict[int, float]  # messages, by the number of nodes


class Row(NamedTuple):
    """A case at one size, as text. A figure that is missing, or cannot be compared, is empty."""

    election: str
    case: CaseResult  # whose counts are shown
    measure: Measure
    before: str
    now: str
    change: str = ""  # in percent
    formula: str = ""  # fitted to all sizes


def summarize_entries(algorithm: str, label: str, entries: Mapping[str, Entry]) -> dict[str, str]:
    """Return the lines of an algorithm in the table with which a baseline begins."""
    cases = list[Measurement]()
    for name, entry in entries.items():
        if algorithm_label(name) != label:
            continue
        if isinstance(entry, CountSample):
            case = parse_case_name(algorithm, name.removeprefix(label))
            cases.append(record_trials(label, Trials(case, entry)))
        elif isinstance(entry, int | WorstFound):
            cases.append(
                ExactMeasurement(name=name, algorithm=algorithm, messages=count_entry(entry))
            )
    rows = list_rows(algorithm, [*map(judge_case, cases)])
    return {label + TABLE_MARK + row.election: format_line(row) for row in rows}


def format_line(row: Row) -> str:
    """Format a row as in `168 messages, 336 payload bytes, 32 nodes`."""
    parts = [row.now if row.now == format_mean(NO_LEADER) else f"{row.now} messages"]
    if sample := row.case.count.sample:
        parts.append(
            f"{format_mean(count_shown_payload(row.case.algorithm, sample))} payload bytes"
        )
        if sample.failed:
            parts.append(f"{format_fraction(sample.failed)} failed")
    return ", ".join([*parts, f"{row.case.n} nodes"])


def list_rows(algorithm: str, results: Sequence[CaseResult]) -> Iterator[Row]:
    """Yield the rows of one algorithm."""
    elections = {election: list[CaseResult]() for election in ELECTIONS.values()}
    for result in results:
        is_own = result.algorithm == algorithm and not result.wrong
        if is_own and (election := ELECTIONS.get(name_without_size(result))):
            elections[election].append(result)
    for election, cases in elections.items():
        if row := make_row(algorithm, election, cases):
            yield row


def name_without_size(result: CaseResult) -> str:
    """Return the name of a case without its label and size, such as ` under none`."""
    return result.name.removeprefix(algorithm_label(result.name)).partition(" n=")[0]


def make_row(algorithm: str, election: str, cases: Sequence[CaseResult]) -> Row | None:
    """Return the row of one kind of election, or None if it has no count at a usual size."""
    counted = [it for it in cases if count_both(it)[1] is not None or it.not_compared]
    usual = [it for it in counted if MIN_REGULAR_NODES <= it.n <= max(SERIES_SIZES)]
    if not usual:
        return None
    # A size has a worst case for each choice of initiators
    shown = max(usual, key=lambda case: (case.n, max(it or 0 for it in count_both(case))))
    row = make_case_row(shown, election)
    if row.measure != Measure.MESSAGES:
        return row
    return row._replace(formula=describe_formula(algorithm, cases))


def describe_formula(algorithm: str, cases: Sequence[CaseResult]) -> str:
    """Fit a formula to one kind of election; name the baseline's, too, if that has changed."""
    # The count of a stopped election is only a lower bound
    if any(case.count.is_stopped or case.count.now is None for case in cases):
        return ""
    before, now = collect_counts(cases)
    # A class would mislead for a few maxima, for a small grid, whose links grow faster than n, and
    # for the few small sizes that run with heartbeats
    model = find_algorithm(algorithm).model
    sampled = [] if model.is_on_graph or model.pulse else cases
    formula = fit(now, {it.n: it.count.sample for it in sampled})
    # Chance alone can move a mean to the next class
    if not formula or not any(case.move.reasons for case in cases):
        return formula
    earlier = fit(before, {it.n: it.sample_before for it in sampled})
    return formula if earlier in ("", formula) else f"{earlier} -> {formula}"


def collect_counts(cases: Sequence[CaseResult]) -> tuple[Counts, Counts]:
    """Return the most messages at each size: in the baseline, and now."""
    before, now = Counts(), Counts()
    for case in cases:
        for series, count in zip((before, now), count_both(case), strict=True):
            if count is not None:
                series[case.n] = max(count, series.get(case.n, 0))
    return before, now


def make_case_row(case: CaseResult, election: str) -> Row:
    """Return the row of one case, with the measure that has moved, or else its messages."""
    measure = case.move.measure
    only_heartbeats = sends_only_heartbeats(find_algorithm(case.algorithm))
    if case.sampled and case.count.sample and (only_heartbeats or measure in HEARTBEAT_MEASURES):
        election += f", {name_window(case.count.sample, case.sampled.trials.case.delta)}"
    before, now = count_both(case) if measure == Measure.MESSAGES else read_both(case)
    row = Row(election, case, measure, *format_both(measure, before, now))
    if case.count.is_stopped:
        return row._replace(now=f"stopped at {row.now}")
    if before and now is not None and measure != Measure.FAILED:
        is_changed = row.before != row.now and NO_LEADER not in (before, now)
        return row._replace(change=format_percent(now / before) if is_changed else "")
    return row


def format_both(measure: Measure, before: float | None, now: float | None) -> tuple[str, str]:
    """Format a measure in the baseline and now; an empty string where there is none."""
    if before is None or now is None:
        return format_mean(before), format_mean(now)
    if measure == Measure.FAILED:
        return format_apart(before, now, format_fraction, decimals=0)
    return format_apart(before, now, format_mean, decimals=1)


def read_both(case: CaseResult) -> tuple[float | None, float | None]:
    """Return the measure that has moved, if that is not the messages: in the baseline, and now."""
    measured = case.measured
    if isinstance(measured, IdleMeasurement) and measured.idle_before and measured.idle:
        return measured.idle_before.heartbeats, measured.idle.heartbeats
    return read_measure(case, case.sample_before), read_measure(case, case.count.sample)


def read_measure(case: CaseResult, sample: CountSample | None) -> float | None:
    """Return the measure of a case in one of its samples, or None without one."""
    if sample is None:
        return None
    if case.move.measure == Measure.FAILED:
        return sample.failed
    before = case.sample_before or sample
    _, parts = split_both(case.algorithm, before, sample)
    if case.move.measure == Measure.HEARTBEATS:
        return sum_means(parts.heartbeats)
    has_election = case.move.measure == Measure.PAYLOAD and PAYLOAD in parts.election.counts
    part = parts.election if has_election else parts.heartbeats
    return part.counts.get(PAYLOAD, Mean()).mean


def count_both(result: CaseResult) -> tuple[float | None, float | None]:
    """Return the messages of a case in the baseline, and now."""
    if result.count.sample is not None:
        now = count_election(result, result.count.sample)
        is_comparable = result.count.before is not None
        before = count_election(result, result.sample_before) if is_comparable else None
        return before, result.count.now if result.count.is_stopped else now
    periods = COUNTED_PERIODS if f"{HEARTBEATS_CASE} n=" in result.name else 1
    before, now = (
        None if it is None else it / periods for it in (result.count.before, result.count.now)
    )
    return before, now


def count_election(result: CaseResult, sample: CountSample | None) -> float | None:
    """Return the mean messages without heartbeats; if there are no others, those of the window."""
    if sample is None:
        return None
    if sample.failed > 1 / 2:
        return NO_LEADER
    if sample.window is None and sends_only_heartbeats(find_algorithm(result.algorithm)):
        return None
    return count_shown(result.algorithm, sample)


def name_window(sample: CountSample, delta: float) -> str:
    """Say for how long the heartbeats of a sampled case with this `delta` (s) are counted."""
    return f"in {sample.window / delta:g} δ" if sample.window else "whole trial"


def format_mean(count: float | None, decimals: int = 1) -> str:
    if count == NO_LEADER:
        return "failed"
    return "" if count is None else f"{round(count, decimals):,.15g}"


def fit(counts: Counts, samples: Mapping[int, CountSample | None]) -> str:
    """Return a formula that gives every count, or else their nearest class, if either is clear.

    A class needs the `samples` of which the counts are the means, by the number of nodes.
    """
    regular = {n: count for n, count in counts.items() if n >= MIN_REGULAR_NODES}
    if NO_LEADER in regular.values():
        return ""
    if formula := find_formula(regular):
        return str(formula)
    spreads = {n: Spread(sum_spreads(it), it.trials) for n, it in samples.items() if it}
    nearest = find_class(regular, spreads) if regular.keys() <= spreads.keys() else None
    return f"near {nearest}" if nearest else ""
