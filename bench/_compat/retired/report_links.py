"""Estimate election latency on one machine, in a data centre and between regions."""

from typing import Any

import numpy as np
import pandas as pd

from bench._compat.retired.report_outcomes import name_deployment
from bench._compat.retired.report_ranking import disqualification, eligible_cells
from bench.report.data.aggregates import medians_with_intervals
from bench.report.data.grouping import ElectionKind, read_cells
from bench.report.data.results import Results
from bench.report.plots.by_size import delay_slopes
from bench.trial.format_names_and_units import link_delay

# Seconds that a message takes, about as in bench/trial/network/latencies/one-region.toml and
# five-regions.toml
LINK_DELAYS = {"in a data centre": 0.001, "between regions": 0.06}


def summarise_first(results: Results) -> pd.DataFrame:
    """Return the summary of first elections at the largest n, on the fastest links.

    It is empty if the run has no first election.
    """
    first = find_first_election(results)
    if first is None:
        return results.summary.iloc[:0]
    return results.cells.at(first.name)


def list_first(results: Results) -> list[str]:
    """Return the faults that are a first election, with or without link delay."""
    return [fault for fault in results.faults if link_delay(results.election(fault).fault) >= 0]


def find_first_election(results: Results) -> ElectionKind | None:
    """Return the first election on the fastest links, or None if there is none."""
    there = [results.election(fault) for fault in list_first(results)]
    return min(there, key=lambda it: link_delay(it.fault), default=None)


def rate_places(results: Results) -> dict[str, pd.DataFrame]:
    """Return the first election's latency by kind of network.

    Without added delays these are the measured times at the largest n. The others are estimated
    from how latency depends on link delay.

    Each table is indexed by algorithm. It has the columns `time`, `low` and `high` (s), and `n`.
    """
    places = dict[str, pd.DataFrame]()
    first = summarise_first(results)
    able = eligible_cells(first)
    if not able.empty:
        here = _format_location(results, first["fault"].iloc[0])
        places[here] = able.assign(n=first["n"])
    if results.spans_hosts:  # its delays add to those of a network
        return places
    for place, delay in LINK_DELAYS.items():
        times = _estimate_times(results, delay)
        if not times.empty:
            places[place] = times
    return places


def _format_location(results: Results, fault: str) -> str:
    """Format where a first election was measured."""
    here = f"on {name_deployment(results, fault)}"
    delay = link_delay(results.election(fault).fault)
    if delay:
        here += f" with {1e3 * delay:g} ms more a message"
    return here


def _estimate_times(results: Results, delay: float) -> pd.DataFrame:
    """Estimate the first election's latency at a link `delay` (s), as a table of `rate_places`.

    It interpolates between measured delays, and extrapolates by the slope beyond the longest.
    """
    trials = results.delayed.trials
    # Do not extrapolate to links faster than those that were tried
    if trials.empty or delay < trials["delay"].min():
        return pd.DataFrame()
    n = trials["n"].iloc[0]
    ends = read_cells(count_slow(results, n))
    waits = trials.groupby("algorithm")["waits"].mean() > 0.5
    waiting = [] if waits.all() else list(waits.index[waits])  # see `eligible_cells`
    rows: list[dict[str, Any]] = []
    for name, slope in delay_slopes(results.delayed).items():
        if disqualification(ends[name]) or name in waiting:
            continue
        mine = trials[trials["algorithm"] == name]
        medians = medians_with_intervals(mine.groupby("delay")["latency_s"])
        measured = medians.index
        missing = max(0.0, delay - measured.max())
        beyond = slope * missing
        row: dict[str, Any] = {"algorithm": name, "n": n}
        for column in medians:
            within = np.interp(delay, measured, medians[column])
            row[str(column)] = within + beyond
        rows.append(row)
    columns = ["algorithm", "n", "time", "low", "high"]
    times = pd.DataFrame(rows, columns=columns)
    times = times.set_index("algorithm")
    times = times[times["time"] > 0]  # the nodes of others agree from the start
    # An estimate is worth nothing if it is shorter than one message takes
    is_impossible = times["time"] < delay
    if is_impossible.any():
        return times.iloc[:0]
    return times


def count_slow(results: Results, n: int) -> pd.DataFrame:
    """Count how each algorithm's trials on slow links ended, over all delays."""
    cells = results.summary.reset_index()
    is_slow = cells["fault"].isin(results.slow_links)
    has_size = cells["n"] == n
    slow = cells[is_slow & has_size]
    return slow.groupby("algorithm")[["valid", "elected", "sound"]].sum()
