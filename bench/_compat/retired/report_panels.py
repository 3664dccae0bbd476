"""Build the panels that show leaderless time and split brain under each fault."""

import math
from typing import Any, NamedTuple

import numpy as np
import pandas as pd

from bench._compat.retired.report_outcomes import outages_by_fault, outcomes_by_fault
from bench.report.data.grouping import has_heartbeats, needs_quorum, read_cells
from bench.report.data.results import Results
from bench.trial.format_names_and_units import (
    FAILS,
    MIN_DISPLAYED_TIME_S,
    fault_title,
    format_count,
    format_fault_name,
    format_range,
    format_time,
    split_duration,
)
from bench.trial.network.latency import seconds

# Titles of the faults that are shown first, in this order
LEADER_FAULT_TITLES = {
    "leader-crash": "Leader crash",
    "pause:leader": "Leader pause",
    "partition:leader-alone": "Leader partition",
}


class OutageRow(NamedTuple):
    """The effect of one fault on the users of one algorithm."""

    name: str
    label: str
    nobody: float  # seconds without a leader
    two: float  # seconds with two
    text: str  # both in words
    flaw: str  # what went wrong beyond that, or an empty string
    before: str  # the text of the older run, if it differed
    idle: bool = False  # whether the second leader had no quorum, and so could commit nothing


class FaultPanel(NamedTuple):
    """The effect of one fault on users, whichever algorithm they have."""

    fault: str
    title: str
    n: int
    trials: str  # how many each algorithm had
    # Whether the nodes had to detect it; otherwise a perfect detector notified all at once
    noticed: bool
    rows: list[OutageRow]


def list_panels(results: Results) -> list[FaultPanel]:
    """Return one panel per fault: leader crash, pause and isolation first.

    An algorithm that detects a crash by its own heartbeats never shares a panel with those that a
    perfect detector notifies.
    """
    part = _select_faulty(results)
    if part.trials.empty:
        return []
    past = _format_baseline(results.before) if results.before else {}
    # An algorithm that always failed has no times
    judged = outcomes_by_fault(part).join(outages_by_fault(part))
    trials = part.trials
    beats = trials["detector_messages"].gt(0) | has_heartbeats(trials)
    cells = beats.groupby([trials["fault"], trials["algorithm"]])
    noticed = cells.any()
    faults = judged.index.get_level_values("fault")
    panels = []
    for (fault, beaten), ends in judged.groupby([faults, noticed[judged.index]], sort=False):
        panels.append(_make_panel(part, str(fault), bool(beaten), ends, past))
    return sorted(panels, key=_panel_order)


def _panel_order(panel: FaultPanel) -> int:
    """Return the sort key of a panel: those in `LEADER_FAULT_TITLES` come first."""
    titles = list(LEADER_FAULT_TITLES.values())
    for turn, title in enumerate(titles):
        if panel.title.startswith(title):
            return turn
    return len(titles)


def _select_faulty(results: Results) -> Results:
    """Select the trials with faults, each fault at one size.

    That is the size at which most algorithms met most faults, or another one for a fault that was
    not tried there. The fallback is the leader crash under a perfect detector.
    """
    part = results.disturbed
    if part.trials.empty:
        part = results.select(results.trials["fault"] == "leader-crash")
    trials = part.trials
    pairs = trials[["n", "fault", "algorithm"]].drop_duplicates()
    met = pairs["n"].value_counts()
    most = max(met.index, key=lambda n: (met[n], n), default=0)
    chosen = {}
    for fault, tried in trials.groupby("fault")["n"]:
        chosen[fault] = most
        if most not in set(tried):
            chosen[fault] = part.cells.largest_n(str(fault))
    n = trials["fault"].map(chosen)
    return part.select(trials["n"] == n)


def _format_baseline(older: Results) -> dict[Any, str]:
    """Format the outages of an older run, by fault, algorithm and n."""
    part = _select_faulty(older)
    if part.finished.empty:
        return {}
    gaps = outages_by_fault(part).set_index("n", append=True)
    texts = {}
    for key, nobody, two in gaps[["leaderless", "overlap"]].itertuples(name=None):
        texts[key] = _format_outage(nobody, two)
    return texts


def _format_outage(nobody: float, two: float) -> str:
    """Format the leaderless time and the split-brain time (s).

    A time that rounds to 0 ms is left out. NaN means that most trials failed.
    """
    if np.isnan(nobody):
        return FAILS
    parts = []
    if nobody >= MIN_DISPLAYED_TIME_S:
        parts.append(format_time(nobody))
    if two >= MIN_DISPLAYED_TIME_S:
        parts.append(format_time(two))
    # A time that stands alone needs no words: the colour of its bar says which one it is
    if len(parts) == 2:
        return f"{parts[0]} + {parts[1]} with two leaders"
    return "".join(parts) or "0 ms"


def _make_panel(
    part: Results,
    fault: str,
    noticed: bool,
    ends: pd.DataFrame,
    past: dict[Any, str],
) -> FaultPanel:
    """Build a fault's panel from how its trials ended for each algorithm."""
    trials = part.trials
    is_hit = trials["fault"] == fault
    n = int(trials.loc[is_hit, "n"].iloc[0])
    affected = part.election(fault).fault
    late = trials.loc[is_hit & (trials["failover_s"] >= partition_length(affected)), "algorithm"]
    rows = []
    for (_, name), cell in read_cells(ends).items():
        nobody = cell["leaderless"]
        two = cell["overlap"]
        now = _format_outage(nobody, two)
        before = past.get((fault, name, n), "")
        if before == now:
            before = ""
        variant = part.variant(name)
        idle = two >= MIN_DISPLAYED_TIME_S and _is_stale_leader(variant.algorithm, affected)
        flaws = _format_failures(cell, int((late == name).sum()))
        rows.append(OutageRow(name, variant.label, nobody, two, now, flaws, before, idle))

    def worst_first(row: OutageRow) -> tuple[bool, float]:
        harm = row.nobody
        if not row.idle:
            harm += row.two
        has_times = not np.isnan(row.nobody)
        return has_times, -harm

    rows.sort(key=worst_first)
    counts = format_range(ends["valid"], format_count)
    title = format_fault_name(affected, LEADER_FAULT_TITLES)
    if title == affected:
        title = fault_title(affected)
    return FaultPanel(fault, title, n, counts, noticed, rows)


def _is_stale_leader(algorithm: str, fault: str) -> bool:
    """Return whether an isolated leader cannot commit, because that takes a quorum.

    It still considers itself the leader, and may serve stale reads.
    """
    kind, _ = split_duration(fault)
    return kind == "partition:leader-alone" and needs_quorum(algorithm)


def _format_failures(cell: dict[Any, Any], late: int) -> str:
    """Format how many trials failed and how, or return an empty string if none did.

    In `late` of them, a partition healed before there was a successor.
    """
    valid = cell["valid"]
    parts = []
    two_led = cell["two_led"]
    if two_led:
        parts.append(f"{two_led:,} of {valid:,} trials: two leaders in one election")
    failed = valid - cell["elected"]
    if failed:
        parts.append(f"{failed:,} of {valid:,} trials: did not end with one leader")
    if late:
        parts.append(f"{late:,} of {valid:,} trials: no successor before the partition healed")
    return "; ".join(parts)


def partition_length(fault: str) -> float:
    """Return the seconds after which a network partition heals; infinite for any other fault."""
    kind, length = split_duration(fault)
    return seconds(length) if length and kind.startswith(("partition:", "cut:")) else math.inf
