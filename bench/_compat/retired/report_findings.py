"""Summarise the rows of a run in sentences with their numbers."""

import pandas as pd

from bench._compat.retired.report_claims import (
    FaultRanking,
    Measure,
    NoneReliable,
)
from bench._compat.retired.report_outcomes import count_crashes, name_deployment, outages_by_fault
from bench._compat.retired.report_ranking import count_correct
from bench._compat.retired.report_summary import estimate, get_cells
from bench._compat.retired.todays_table import get_standings, largest_sections
from bench.report.data.aggregates import PHASES
from bench.report.data.classification import Outcome, mark_outcome
from bench.report.data.figure_subsets import (
    count_messages_by_kind,
    find_largest_size,
    trials_at_largest_n,
)
from bench.report.data.grouping import mark_faults, pick
from bench.report.data.measures import BUSIEST, DETECTION, LATENCY, LEADERLESS
from bench.report.data.results import Results
from bench.report.data.statistic import P99
from bench.report.plots.by_size import delay_slopes
from bench.trial.format_names_and_units import (
    BASELINE_FAULTS,
    format_count,
    format_ms,
    format_range,
)


def headline_faults(results: Results) -> list[str]:
    """Return the headline's faults: first election and leader crash, or else the first run."""
    plain = []
    for fault in results.ran:
        election = results.conditions(fault)
        if election.fault in BASELINE_FAULTS and not election.conditions:
            plain.append(fault)
    return plain or results.ran[:1]


# -- words ---------------------------------------------------------------------------------------


def _format_place(results: Results, fault: str, n: int = 0) -> str:
    """Format the size and fault of a sentence; the default is the size that figures draw."""
    size = n or find_largest_size(results, fault)
    election = results.conditions(fault)
    return f"at n = {size} ({election.title})"


# -- the best algorithm --------------------------------------------------------------------------


def describe_no_winner(results: Results, cells: pd.DataFrame) -> str:
    """Describe the cells of a summary in which no algorithm qualifies to win."""
    return most_reliable(results, cells).words


def most_reliable(results: Results, cells: pd.DataFrame) -> NoneReliable:
    """Return which algorithms elected one leader most often, if none did every time."""
    valid = cells["valid"]
    good = count_correct(cells)
    fraction = (good / valid).dropna()
    most = fraction.index[fraction == fraction.max()]
    first = most[0] if len(most) else None
    fault = str(cells["fault"].iloc[0])
    variants = [results.variant(str(name)) for name in most]
    return NoneReliable(
        election=results.conditions(fault),
        n=int(cells["n"].iloc[0]),
        most=tuple(variants),
        good=int(good.get(first, 0)),
        valid=int(valid.get(first, 0)),
        alone=len(fraction) == 1,
        nobody=not cells["elected"].any(),
    )


def rank_algorithms(results: Results, fault: str, measure: Measure) -> FaultRanking | str:
    """Rank the algorithms under `fault` at the largest common n, or say why that fails."""
    section = largest_sections(results)[fault]
    standings = get_standings(results, section, measure)
    if not standings.tied:
        return f"{standings.obstacle} {_format_place(results, fault, section.n)}"
    return FaultRanking(
        measure=measure,
        election=results.conditions(fault),
        n=section.n,
        place=name_deployment(results, fault),
        crashes=int(count_crashes(pick(results.finished, fault=fault)).max()),
        algorithms=standings.costs,
        near=standings.tied,
        others_wait=standings.others_wait,
    )


def describe_fewest_messages(results: Results, fault: str) -> str:
    """Name the algorithms that send the fewest messages under `fault`."""
    return str(rank_algorithms(results, fault, "messages"))


def describe_fastest(results: Results, fault: str) -> str:
    """Name the fastest algorithm under `fault` at the largest common n, if there is one."""
    return str(rank_algorithms(results, fault, "latency"))


# -- ranges, which name no algorithm: another seed may swap their ends ---------------------------


def describe_longest_tail(results: Results, fault: str) -> str:
    """Give the range of the algorithms' latency tails, relative to their medians.

    The tail is the 99th percentile at the largest n, or the slowest of fewer than 100 trials.
    """
    n = find_largest_size(results, fault)
    cells = get_cells(results).at(fault, n)
    where = _format_place(results, fault)
    if cells["latency"].isna().all():
        return f"{describe_no_winner(results, cells)} {where}"
    cells = cells.dropna(subset="latency")
    what = "slowest trial"
    slow = cells["latency_max"]
    if cells["finished"].min() >= P99.min_trials:
        what = "99th percentile"
        slow = cells["latency_p99"]
    stretch = (slow / cells["latency"]).fillna(1.0)  # a lone node takes no time at all
    return f"The {what} takes {format_range(stretch, '{:.1f}'.format)} times the median {where}"


def describe_announcements(results: Results, fault: str) -> str:
    """Give the range of the fraction of messages that announce the outcome."""
    kinds = count_messages_by_kind(results, fault)
    where = _format_place(results, fault)
    announces = kinds["class"] == "announcement"
    kinds["announcing"] = kinds["messages"].where(announces, 0.0)
    algorithms = kinds.groupby("algorithm", sort=False)
    sums = algorithms[["announcing", "messages"]].sum()
    sums = sums[sums["messages"] > 0]
    if sums.empty:
        return f"No message was sent {where}"
    shares = sums["announcing"] / sums["messages"]
    percent = format_range(100 * shares, "{:.0f}".format)
    return f"{percent}% of the messages announce the outcome {where}"


def describe_longest_phase(results: Results, fault: str) -> str:
    """Name the longest phase of the slowest algorithm at the largest common n."""
    n = find_largest_size(results, fault)
    where = _format_place(results, fault)
    cells = get_cells(results).at(fault, n)
    measured = cells[list(PHASES)].dropna(how="all")
    phases = measured.fillna(0.0)
    if phases.empty:
        return f"No election ended in agreement {where}"
    sums = phases.sum(axis=1)
    slowest = phases.iloc[int(sums.argmax())]
    verbs = {
        "detect": "detecting the fault",
        "elect": "electing",
        "agree": "agreeing",
        "quiet": "reaching quiescence",
    }
    whole = slowest.sum()
    fraction = slowest.max() / whole if whole else 0.0
    name = results.variant(str(slowest.name)).label
    doing = verbs[str(slowest.idxmax())]
    time = format_ms(whole)
    return f"{name} spends {fraction:.0%} of its {time} ms on {doing} {where}"


def describe_busiest(results: Results, fault: str) -> str:
    """Give the range of the messages that the busiest node of an algorithm sends."""
    trials = trials_at_largest_n(results, fault)
    sent = estimate(trials, ["algorithm"], BUSIEST.column)["value"]
    where = _format_place(results, fault)
    return f"The busiest node sends {format_range(sent, format_count)} messages {where}"


# -- faults --------------------------------------------------------------------------------------


def describe_longest_leaderless(results: Results) -> str:
    """Give the longest median of the leaderless time, with its fault."""
    cells = outages_by_fault(results)
    cells = cells.dropna(subset="leaderless").reset_index()
    if cells.empty:
        return "No trial measured leaderless time"
    worst = cells.sort_values("leaderless", kind="stable").iloc[-1]
    where = _format_place(results, worst["fault"], worst["n"])
    return f"The median leaderless time reaches {format_ms(worst['leaderless'])} ms {where}"


def describe_longest_overlap(results: Results) -> str:
    """Give the longest split brain with its fault, whose length may be what ended it."""
    two = results.trials[mark_outcome(results.trials, Outcome.SPLIT_BRAIN, Outcome.STALE_LEADER)]
    if two.empty:
        return "No split brain was observed"
    worst = two.nlargest(1, "overlap_anywhere").iloc[0]
    where = _format_place(results, worst["fault"], worst["n"])
    return f"Two leaders overlapped for up to {format_ms(worst['overlap_anywhere'])} ms {where}"


def describe_detection(results: Results) -> str:
    """Compare detection time with election time under the table's first fault that has both."""
    for fault, section in largest_sections(results).items():
        detection = [cell.value for cell in section.columns[DETECTION].values() if cell.has_value]
        election = [cell.value for cell in section.columns[LATENCY].values() if cell.has_value]
        if detection and election and not section.conditions.is_first:
            return (
                f"Failure detection takes {format_range(detection, format_ms)} ms, the election "
                f"{format_range(election, format_ms)} ms {_format_place(results, fault, section.n)}"
            )
    return "No trial measured failure detection"


# -- slow links and short leases -----------------------------------------------------------------


def describe_slopes(delayed: Results) -> str:
    """Give the range of what slow links cost the algorithms."""
    slopes = pd.Series(delay_slopes(delayed), dtype=float)
    where = f"at n = {delayed.trials['n'].iloc[0]}"
    if slopes.empty:
        return f"Latency on slow links {where}"
    return f"Each ms of delay on a link costs {format_range(slopes, '{:.1f}'.format)} ms {where}"


def describe_shortest_ttl(rows: pd.DataFrame) -> str:
    """Name the shortest TTL at which no pause unseated a live leader.

    The sentence also gives the cost after a crash: the lowest and the highest median of the
    systems, if any crashed. `rows` are the valid trials of `select_leases`; one that ends without
    a leader counts as unseated.
    """
    is_paused = mark_faults(rows, lambda fault: fault.pauses)
    paused = rows[is_paused]
    unseated = paused.groupby("ttl")["unseated"].sum()
    # Include all longer TTLs: if a longer one fails, this one passed by chance
    from_here_on = unseated[::-1].cumsum()[::-1]
    safe = unseated.index[from_here_on == 0]
    if safe.empty:
        return "Every TTL that was tried lost a leader to a pause"
    least = safe.min()
    text = f"From a TTL of {least:g} s on, no pause unseated a leader"
    crashed = pick(rows, fault="leader-crash", ttl=least, finished=True)
    outages = estimate(crashed, ["algorithm"], LEADERLESS.column)["value"]
    if outages.empty:
        return text
    cost = format_range(outages, "{:.1f}".format)
    return f"{text}; a crash then costs {cost} s"
