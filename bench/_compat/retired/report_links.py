"""Estimate election latency on one machine, in a data centre and between regions."""

import math

import pandas as pd

from bench._compat.retired.report_outcomes import name_deployment
from bench._compat.retired.report_summary import get_cells, list_slow_links
from bench._compat.retired.todays_table import largest_sections, list_rivals
from bench.report.data.conditions import Conditions
from bench.report.data.figure_subsets import (
    select_delayed,
)
from bench.report.data.measures import LATENCY
from bench.report.data.results import Results
from bench.report.plots.by_size import delay_slopes
from bench.report.table.outcomes import list_endings
from bench.report.table.sections import Section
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
    return get_cells(results).at(first.name)


def list_first(results: Results) -> list[str]:
    """Return the faults that are a first election, with or without link delay."""
    return [fault for fault in results.faults if link_delay(results.conditions(fault).fault) >= 0]


def find_first_election(results: Results) -> Conditions | None:
    """Return the first election on the fastest links, or None if there is none."""
    there = [results.conditions(fault) for fault in list_first(results)]
    return min(there, key=lambda it: link_delay(it.fault), default=None)


def rate_places(results: Results) -> dict[str, pd.DataFrame]:
    """Return the first election's latency by kind of network.

    Without added delays these are the measured times at the largest n. The others are estimated
    from how latency depends on link delay.

    Each table is indexed by algorithm. It has the columns `time`, `low` and `high` (s), and `n`.
    """
    sections = {}
    if first := find_first_election(results):
        sections[_format_location(results, first.name)] = largest_sections(results)[first.name]
    for place, delay in LINK_DELAYS.items():
        if estimated := estimate_section(results, delay):
            sections[place] = estimated
    tables = {place: _tabulate_latency(section) for place, section in sections.items()}
    return {place: table for place, table in tables.items() if not table.empty}


def _tabulate_latency(section: Section) -> pd.DataFrame:
    column = section.columns[LATENCY]
    names = pd.Index(list_rivals(column), name="algorithm")
    rows = [(column[name].value, column[name].low, column[name].high) for name in names]
    return pd.DataFrame(rows, names, ["time", "low", "high"]).assign(n=section.n)


def _format_location(results: Results, fault: str) -> str:
    """Format where a first election was measured."""
    here = f"on {name_deployment(results, fault)}"
    delay = link_delay(results.conditions(fault).fault)
    if delay:
        here += f" with {1e3 * delay:g} ms more a message"
    return here


def estimate_section(results: Results, delay: float) -> Section | None:
    """Return the first election at a link `delay` (s), or None if the run cannot tell.

    It is that of the slowest links up to `delay`, with its latencies moved along `delay_slopes`.
    """
    slopes = delay_slopes(select_delayed(results))
    faster = select_delayed(results).trials.query("delay <= @delay")
    # Across hosts, the delays add to those of a network
    if not slopes or faster.empty or results.spans_hosts:
        return None
    nearest = faster.nlargest(1, "delay").iloc[0]
    is_first = results.trials["fault"].isin([nearest["fault"], *list_slow_links(results)])
    part = results.select(is_first & (results.trials["n"] == nearest["n"]))
    section = largest_sections(part)[nearest["fault"]]
    endings = list_endings(part, ["algorithm"])  # a failure at any delay counts
    moved = {}
    for name, cell in section.columns[LATENCY].items():
        added = slopes.get(name, math.nan) * (delay - nearest["delay"])
        # No election is faster than one message, so such a slope is noise
        if cell.value + added < delay:
            added = math.nan
        moved[name] = cell._replace(
            value=cell.value + added,
            low=cell.low + added,
            high=cell.high + added,
            ending=endings.get(name, cell.ending),
        )
    return section._replace(columns=section.columns | {LATENCY: moved})


def count_slow(results: Results, n: int) -> pd.DataFrame:
    """Count how each algorithm's trials on slow links ended, over all delays."""
    cells = results.summary.reset_index()
    is_slow = cells["fault"].isin(list_slow_links(results))
    has_size = cells["n"] == n
    slow = cells[is_slow & has_size]
    return slow.groupby("algorithm")[["valid", "elected", "sound"]].sum()
