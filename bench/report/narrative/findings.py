"""Summarise the rows of a run in sentences with their numbers."""

import pandas as pd

from algorithms import ALGORITHMS
from bench._support.plural import pluralize
from bench._support.stats import fit_line
from bench.report.data.aggregates import P99_TRIALS, PHASES
from bench.report.data.grouping import pick
from bench.report.data.ranking import (
    TOO_FEW,
    count_correct,
    eligible_cells,
    has_too_few_trials,
    tied_for_best,
)
from bench.report.data.results import (
    Results,
    count_crashes,
    count_messages_by_kind,
    outages_by_fault,
    trials_at_largest_n,
)
from bench.report.narrative.checkable_statements import (
    FaultRanking,
    Measure,
    MedianCost,
    NoneReliable,
    format_ratio,
)
from bench.trace.format_names_and_units import (
    BASELINE_FAULTS,
    format_count,
    format_ms,
    format_value,
)


def headline_faults(results: Results) -> list[str]:
    """Return the headline's faults: cold start and leader crash, or else the first run."""
    plain = []
    for fault in results.ran:
        election = results.election(fault)
        if election.fault in BASELINE_FAULTS and not election.conditions:
            plain.append(fault)
    return plain or results.ran[:1]


# -- words ---------------------------------------------------------------------------------------


def _format_place(results: Results, fault: str, n: int = 0) -> str:
    """Format the size and fault of a sentence; the default is the largest common size."""
    size = n or results.largest_n(fault)
    election = results.election(fault)
    return f"at n = {size} ({election.label})"


def _extremes(results: Results, values: "pd.Series[float]") -> list[tuple[str, float]]:
    """Return the algorithms with the highest and the lowest value, with their values.

    A single algorithm is returned once.
    """
    ranked = values.sort_values()
    places = [-1, 0] if len(ranked) > 1 else [0]
    ends = ranked.iloc[places]
    return [(results.join_names([name]), value) for name, value in ends.items()]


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
        election=results.election(fault),
        n=int(cells["n"].iloc[0]),
        most=tuple(variants),
        good=int(good.get(first, 0)),
        valid=int(valid.get(first, 0)),
        alone=len(fraction) == 1,
        nobody=not cells["elected"].any(),
    )


def _explain_no_best(results: Results, fault: str, able: pd.DataFrame) -> str:
    """Explain why no qualifying algorithm is best, or return an empty string if one is."""
    where = _format_place(results, fault)
    if able.empty:
        nobody = describe_no_winner(results, results.at(fault))
        return f"{nobody} {where}"
    if has_too_few_trials(able):
        return f"{TOO_FEW} {where}"
    return ""


def rank_algorithms(results: Results, fault: str, measure: Measure) -> FaultRanking | str:
    """Rank the algorithms under `fault` at the largest common n, or say why that fails."""
    cells = results.at(fault)
    able = eligible_cells(cells, measure)
    if able.empty and not eligible_cells(cells).empty:
        return f"Every algorithm sends periodic messages {_format_place(results, fault)}"
    why = _explain_no_best(results, fault, able)
    if why:
        return why
    near = tied_for_best(able)
    ranked = able.sort_values(["time", "high"], kind="stable")
    names = [*near, *ranked.index.drop(near)]
    trials = results.finished
    is_hit = trials["fault"] == fault
    crashes = count_crashes(trials[is_hit])
    times = able["time"]
    needs = [MedianCost(results.variant(name), times[name]) for name in names]
    return FaultRanking(
        measure=measure,
        election=results.election(fault),
        n=results.largest_n(fault),
        place=results.tell_place(fault),
        crashes=int(crashes.max()),
        algorithms=tuple(needs),
        near=len(near),
    )


def describe_fewest_messages(results: Results, fault: str) -> str:
    """Name the algorithms that send the fewest and the most messages under `fault`."""
    return str(rank_algorithms(results, fault, "messages"))


def describe_fastest(results: Results, fault: str) -> str:
    """Name the fastest algorithm under `fault` at the largest common n, if there is one."""
    return str(rank_algorithms(results, fault, "latency"))


# -- the extremes --------------------------------------------------------------------------------


def describe_longest_tail(results: Results, fault: str) -> str:
    """Name the algorithm with the longest latency tail, relative to its median.

    The tail is the 99th percentile at the largest n, or the slowest of fewer than 100 trials.
    """
    n = results.drawn_n(fault)
    cells = results.at(fault, n)
    where = _format_place(results, fault, n)
    if cells["latency"].isna().all():
        return f"{describe_no_winner(results, cells)} {where}"
    cells = cells.dropna(subset="latency")
    what = "slowest trial"
    slow = cells["latency_max"]
    if cells["finished"].min() >= P99_TRIALS:
        what = "99th percentile"
        slow = cells["latency_p99"]
    stretch = (slow / cells["latency"]).fillna(1.0)  # a lone node takes no time at all
    (name, most), *others = _extremes(results, stretch)
    times = format_ratio(most, 1)
    text = f"{name}'s {what} takes {times} times its median time {where}"
    for other, least in others:
        text += f", {other}'s {format_ratio(least, 1)} times"
    return text


def describe_announcements(results: Results, fault: str) -> str:
    """Give the highest and lowest fraction of messages that announce the outcome."""
    kinds = count_messages_by_kind(results, fault)
    n = results.drawn_n(fault)
    where = _format_place(results, fault, n)
    announces = kinds["class"] == "announcement"
    kinds["announcing"] = kinds["messages"].where(announces, 0.0)
    algorithms = kinds.groupby("algorithm", sort=False)
    sums = algorithms[["announcing", "messages"]].sum()
    sums = sums[sums["messages"] > 0]
    if sums.empty:
        return f"No message was sent {where}"
    shares = sums["announcing"] / sums["messages"]
    (name, most), *others = _extremes(results, shares)
    text = f"{most:.0%} of {name}'s messages announce the outcome"
    for other, least in others:
        fraction = f"{least:.0%}" if least else "none"
        text += f", {fraction} of {other}'s"
    return f"{text} {where}"


def describe_longest_phase(results: Results, fault: str) -> str:
    """Name the longest phase of the slowest algorithm at the largest common n."""
    n = results.drawn_n(fault)
    where = _format_place(results, fault, n)
    cells = results.at(fault, n)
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
    name = results.join_names([str(slowest.name)])
    doing = verbs[str(slowest.idxmax())]
    time = format_ms(whole)
    return f"{name} spends {fraction:.0%} of its {time} ms on {doing} {where}"


def describe_busiest(results: Results, fault: str) -> str:
    """Name the algorithms whose busiest node sends the most and the fewest messages."""
    algorithms = trials_at_largest_n(results, fault).groupby("algorithm", sort=False)
    sent = algorithms["max_sent_by_node"].median()
    (name, most), *others = _extremes(results, sent)
    text = f"{name}'s busiest node sends {format_count(most)} messages"
    for other, least in others:
        text += f", {other}'s {format_count(least)}"
    n = results.drawn_n(fault)
    return f"{text} {_format_place(results, fault, n)}"


def _describe_extremes(
    results: Results,
    fault: str,
    values: "pd.Series[float]",
    template: str,
    unit: str,
) -> str | None:
    """Name the algorithms with the highest and lowest median of `values` at the largest n.

    `template` has placeholders for the first name and its value. Return None if no trial has one.
    """
    trials = trials_at_largest_n(results, fault)
    medians = values[trials.index].groupby(trials["algorithm"], sort=False).median().dropna()
    if medians.empty:
        return None
    (name, most), *others = _extremes(results, medians)
    text = template.format(name, f"{format_value(most)} {unit}")
    for other, least in others:
        text += f", {other} {format_value(least)} {unit}"
    return f"{text} {_format_place(results, fault, results.drawn_n(fault))}"


def describe_bytes(results: Results, fault: str) -> str:
    """Say which algorithm sends the most bytes in an election, and which the fewest."""
    kilobytes = results.trials["bytes"] / 1e3
    return str(_describe_extremes(results, fault, kilobytes, "{} sends {} per election", "kB"))


def describe_idle_traffic(results: Results, fault: str) -> str:
    """Give the range of the message rates while nothing fails, and name the quietest algorithm."""
    algorithms = trials_at_largest_n(results, fault).groupby("algorithm", sort=False)
    rates = algorithms["idle_messages_s"].median()
    name, least = _extremes(results, rates)[-1]
    span = f"{format_value(least)} messages/s with {name}"
    if len(rates) > 1:
        span += f", and up to {format_value(rates.max())} with others"
    return f"An idle cluster of {results.drawn_n(fault)} nodes sends {span}"


def describe_cpu_time(results: Results, fault: str) -> str | None:
    """Say which algorithm needs the most and the least CPU time; None if it was not measured."""
    per_node_ms = 1e3 * results.trials["cpu_s"] / results.trials["n"]
    return _describe_extremes(results, fault, per_node_ms, "{} uses {} of CPU time per node", "ms")


# -- faults --------------------------------------------------------------------------------------


def describe_violations(results: Results) -> str:
    """Say whether a property was violated, or trials failed only outside their model."""
    trials = results.trials
    broken = trials[trials["broken"]]
    if not broken.empty:
        culprit = _format_culprit(results, broken)
        error = f"violated a safety or liveness property, which is a bug {culprit}"
        cells = _format_broken_cells(results, broken)
        return f"{pluralize(len(broken), 'trial')} {error}: {cells}"
    had_two_leaders = trials["violations"] > 0
    is_wrong = (trials["verdict"] != "elected") | had_two_leaders
    failed = (is_wrong & ~trials["invalid"]).sum()
    if not failed:
        return "No property was violated: no trial failed"
    outside = "all outside their algorithms' fault model"
    return f"No property was violated: {pluralize(failed, 'trial')} failed, {outside}"


def _format_culprit(results: Results, broken: pd.DataFrame) -> str:
    """Say whether the error is in the suite's algorithms or in the user's."""
    variants = map(results.variant, broken["algorithm"].unique())
    ours = [variant.algorithm in ALGORITHMS for variant in variants]
    if all(ours):
        return "in this suite"
    if any(ours):
        return "in each of them"
    return "in the algorithm or in its model"


def _format_broken_cells(results: Results, broken: pd.DataFrame) -> str:
    """List three algorithms and faults of broken trials, and count the others."""
    cells = broken[["algorithm", "fault"]].drop_duplicates()
    places = []
    for name, fault in cells.itertuples(index=False, name=None):
        algorithm = results.variant(name).label
        election = results.election(fault).label
        places.append(f"{algorithm} under {election}")
    text = ", ".join(places[:3])
    if len(places) > 3:
        text += f" and {len(places) - 3:,} more"
    return text


def describe_longest_leaderless(results: Results) -> str:
    """Name the fault and algorithm with the longest leaderless time."""
    cells = outages_by_fault(results)
    cells = cells.dropna(subset="leaderless").reset_index()
    if cells.empty:
        return "No trial measured leaderless time"
    worst = cells.sort_values("leaderless", kind="stable").iloc[-1]
    name = results.variant(worst["algorithm"]).label
    where = results.election(worst["fault"]).label
    time = format_ms(worst["leaderless"])
    median = f"{time} ms at n = {worst['n']} (median)"
    return f"{name} has the longest leaderless time under {where}: {median}"


def _worst_cell(results: Results, column: str) -> tuple[str, float, str] | None:
    """Return the algorithm, value and place of the highest median in a column of the summary."""
    cells = results.summary[column].dropna().reset_index()
    if cells.empty:
        return None
    name, fault, n, value = cells.sort_values(column, kind="stable").iloc[-1]
    return results.variant(name).label, value, _format_place(results, fault, n)


def describe_slowest_failover(results: Results) -> str:
    """Say which algorithm, size and fault has the longest median failover time."""
    worst = _worst_cell(results, "failover_time")
    if worst is None:
        return describe_longest_leaderless(results)
    name, seconds, where = worst
    return f"{name} has the slowest failover, {format_ms(seconds)} ms, {where}"


def describe_costliest_fault(results: Results) -> str:
    """Say which algorithm, size and fault has the highest median number of messages."""
    worst = _worst_cell(results, "messages")
    assert worst is not None  # every finished trial has a count
    name, messages, where = worst
    return f"{name} sends the most messages, {format_count(messages)}, {where}"


def describe_longest_overlap(results: Results) -> str:
    """Name the trial with the longest split brain."""
    rows = trials_at_largest_n(results)
    if not rows["overlap_s"].any():
        rows = results.finished
    rows = rows.dropna(subset="overlap_s")
    worst = rows.sort_values("overlap_s", kind="stable").iloc[-1]
    name = results.variant(worst["algorithm"]).label
    election = results.election(worst["fault"])
    where = f"{election.label} at n = {worst['n']}"
    time = format_ms(worst["overlap_s"])
    return f"Split brain lasted up to {time} ms: {name} under {where}"


def describe_detection(results: Results) -> str:
    """Compare detection time with election time, after a leader crash if there is one."""
    rows = trials_at_largest_n(results)
    where = "medians over all faults"
    is_crash = results.find_trials(lambda it: it.fault == "leader-crash")
    crashes = is_crash[rows.index]
    if crashes.any():
        rows = rows[crashes]
        first = rows["fault"].iloc[0]  # there may be several, under other conditions
        rows = rows[rows["fault"] == first]
        fault = results.election(first).label
        where = f"medians, {fault}, n = {rows['n'].iloc[0]}"
    detect = format_ms(rows["detect_s"].median())
    latency = format_ms(rows["latency_s"].median())
    return f"Failure detection takes {detect} ms, the election {latency} ms ({where})"


# -- slow links and short leases -----------------------------------------------------------------


def delay_slopes(delayed: Results) -> dict[str, float]:
    """Return each algorithm's latency growth per second of link delay.

    That is the number of sequential hops. It is the slope of a least-squares fit to the medians.
    Algorithms with fewer than three delays are left out.
    """
    cells = delayed.trials.groupby(["algorithm", "delay"], sort=False)["latency_s"]
    medians = cells.median().reset_index()
    slopes = {}
    for name, rows in medians.groupby("algorithm", sort=False):
        if len(rows) >= 3:
            delays = rows["delay"].tolist()
            latencies = rows["latency_s"].tolist()
            slopes[str(name)] = fit_line(delays, latencies).slope
    return slopes


def describe_slopes(delayed: Results) -> str:
    """Name the algorithms that suffer most and least from slow links."""
    slopes = pd.Series(delay_slopes(delayed), dtype=float)
    where = f"at n = {delayed.trials['n'].iloc[0]}"
    if slopes.empty:
        return f"Latency on slow links {where}"
    (name, most), *others = _extremes(delayed, slopes)
    text = f"Each ms of delay on a link costs {name} {most:.1f} ms {where}"
    for other, least in others:
        text += f", {other} {least:.1f} ms"
    return text


def describe_shortest_ttl(rows: pd.DataFrame) -> str:
    """Name the shortest TTL at which no pause unseated a live leader.

    The sentence also gives the cost after a crash: the lowest and the highest median of the
    systems, if any crashed. `rows` are the valid trials of `Results.leases`; one that ends without
    a leader counts as unseated.
    """
    is_paused = rows["fault"].str.startswith("pause:leader")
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
    systems = crashed.groupby("algorithm")
    outages = systems["leaderless_s"].median().dropna()
    if outages.empty:
        return text
    ends = dict.fromkeys([f"{outages.min():.1f}", f"{outages.max():.1f}"])
    cost = " to ".join(ends)
    return f"{text}; a crash then costs {cost} s"
