"""Present the sections of the report's table as the views that earlier reports drew."""

import math
from collections.abc import Callable, Iterable, Sequence
from typing import Any

import msgspec
import pandas as pd

from bench._compat.retired.report_links import (
    LINK_DELAYS,
    estimate_section,
)
from bench._compat.retired.report_outcomes import name_deployment
from bench._compat.retired.report_parts import name_place
from bench._compat.retired.report_summary import list_slow_links
from bench._compat.retired.todays_table import (
    Columns,
    count_unfailed,
    describe_flaw,
    list_rivals,
    rank,
    read_column,
)
from bench.report.data.conditions import ONE_INITIATOR, Conditions
from bench.report.data.figure_subsets import (
    select_by_size,
)
from bench.report.data.grouping import pick
from bench.report.data.measures import LATENCY, MESSAGES, Caveat
from bench.report.data.ranking import is_slower
from bench.report.data.results import Results
from bench.report.narrative.run_metadata import format_delta
from bench.report.table.sections import Column, list_sections
from bench.trial.format_names_and_units import (
    format_count,
    format_time,
    link_delay,
)

SIMULATED_TIME_NOTE = (
    "simulated times are those of a network, not of a machine, "
    "unless --cores adds the CPU time of each message"
)
# The deployment, the number of nodes, and the election
ViewKey = tuple[str, int, str]


class BarValue(msgspec.Struct, array_like=True):
    """One algorithm's median with its 95% confidence interval, as a bar shows it."""

    value: float  # NaN if there is none, like the next two
    low: float
    high: float
    text: str
    near: list[int]  # indices of the algorithms that tie with this one if it is the best
    ranked: bool  # whether it takes part in the ranking
    # The baseline run: its value, its text, and whether this one is significantly better or worse
    before: tuple[float, str, str] | None = None


class ViewRow(msgspec.Struct, array_like=True):
    """The results of one algorithm in one view."""

    place: int  # index among all algorithms
    time: BarValue
    messages: BarValue
    valid: int  # number of valid trials
    sound: int  # valid trials that were correct
    flaw: str  # why it cannot win, or an empty string
    cpu_bound: bool = False


class View(msgspec.Struct):
    """What the page shows for one setting of the controls."""

    at: ViewKey
    estimate: str  # how the times were estimated, or an empty string if they were measured
    fault: str  # the fault whose stored traces can be played
    rows: list[ViewRow]
    notes: list[str] = []  # what the times depend on, such as δ
    no_winner: str | None = None  # why the times must not be ranked


# -- views ---------------------------------------------------------------------------------------


def list_views(results: Results) -> list[View]:
    """List the views of a run: measured, extrapolated from delayed links, and simulated."""
    places = {name: place for place, name in enumerate(results.algorithms)}
    primary = results.main
    delays = sorted(list_slow_links(primary), key=link_delay)
    extremes = [*delays[:1], *delays[-1:]]
    views = _measure_views(primary, places, extremes) + _extrapolate_views(primary, places)
    if not results.simulation.trials.empty:
        views += _measure_views(results.simulation, places, slow_links=[])
    return views


def _measure_views(results: Results, places: dict[str, int], slow_links: list[str]) -> list[View]:
    """List a view for each size under the headline faults and under `slow_links`."""
    here = {fault: name_deployment(results, fault) for fault in select_by_size(results).faults}
    links = here | {fault: name_place(link_delay(fault)) for fault in slow_links}
    views = []
    for section in sorted(
        list_sections(results), key=lambda it: results.faults.index(it.conditions.name)
    ):
        fault, n = section.conditions.name, section.n
        if fault not in links:
            continue
        place = links[fault]
        election = "first"
        if place == here.get(fault):
            election = name_election(results.conditions(fault))
        view = _convert((place, n, election), fault, section.columns, places)
        if delta := format_delta(pick(results.trials, fault=fault, n=n)):
            view.notes.append(delta)
        if results.simulated:
            view.notes.append(SIMULATED_TIME_NOTE)
        views.append(view)
    return views


def name_election(election: Conditions) -> str:
    """Return the label of an election in the controls."""
    names = {"none": "first", "leader-crash": "after a crash"}
    words = [names.get(election.fault, election.fault)]
    for condition in election.conditions:
        words.append("one initiator" if condition == ONE_INITIATOR else condition)
    return ", ".join(words)


def make_view(
    at: ViewKey,
    fault: str,
    summary: pd.DataFrame,
    places: dict[str, int],
    estimate: str = "",
) -> View:
    """Build one view from the summary rows of its algorithms."""
    columns = {LATENCY: read_column(summary, "latency"), MESSAGES: read_column(summary, "messages")}
    return _convert(at, fault, columns, places, estimate)


def _convert(
    at: ViewKey, fault: str, columns: Columns, places: dict[str, int], estimate: str = ""
) -> View:
    """Convert the columns of a section to a view."""
    times = _list_values(columns[LATENCY], places, format_time)
    messages = _list_values(columns[MESSAGES], places, format_count)
    rows = [
        ViewRow(
            place=places[name],
            time=times[name],
            messages=messages[name],
            valid=cell.ending.trials,
            sound=count_unfailed(cell.ending),
            flaw=describe_flaw(cell.ending),
            cpu_bound=cell.caveat is Caveat.CPU_BOUND,
        )
        for name, cell in columns[LATENCY].items()
    ]
    return View(at, estimate, fault, rows, no_winner=rank(columns[LATENCY]).obstacle or None)


def _list_values(
    column: Column, places: dict[str, int], write: Callable[[float], str]
) -> dict[str, BarValue]:
    """Convert the cells of a column to bar values, by algorithm."""
    rivals = list_rivals(column)
    values = {}
    for name, cell in column.items():
        ranked = name in rivals
        others = [rival for rival in rivals if ranked and rival != name]
        near = sorted(places[it] for it in others if not is_slower(column[it].low, cell.high))
        values[name] = BarValue(cell.value, cell.low, cell.high, write(cell.value), near, ranked)
    return values


def _extrapolate_views(results: Results, places: dict[str, int]) -> list[View]:
    """Extrapolate latency to the slowest deployment, unless such links were measured."""
    delay = max(LINK_DELAYS.values())
    longest = max(map(link_delay, list_slow_links(results)), default=delay)
    section = estimate_section(results, delay)
    if section is None or longest >= delay:
        return []
    how = f"estimated from links of up to {1e3 * longest:g} ms"
    at = (name_place(delay), section.n, "first")
    return [_convert(at, section.conditions.name, section.columns, places, how)]


# -- controls ------------------------------------------------------------------------------------


def list_controls(cells: Sequence[View]) -> list[dict[str, Any]]:
    """List the page's radio groups, each with every option that some view has."""
    sizes = sorted({cell.at[1] for cell in cells})
    links = _list_options(cell.at[0] for cell in cells)
    nodes = [(str(n), f"{n:,}") for n in sizes]
    elections = _list_options(cell.at[2] for cell in cells)
    return [
        {"name": "links", "label": "Deployment", "options": links},
        {"name": "nodes", "label": "Nodes", "options": nodes},
        {"name": "election", "label": "Election", "options": elections},
    ]


def _list_options(names: Iterable[str]) -> list[tuple[str, str]]:
    """Return each distinct option with its label."""
    return [(name, name) for name in dict.fromkeys(names)]


def default_view(cells: Sequence[View]) -> ViewKey:
    """Return the key of the view that the page opens with.

    It has the first deployment and election, and the largest size at which most algorithms ran.
    """
    links, _, election = cells[0].at

    def prefer(cell: View) -> tuple[bool, bool, int, int]:
        own_links, n, own_election = cell.at
        return own_links == links, own_election == election, len(cell.rows), n

    return max(cells, key=prefer).at


# -- baseline ------------------------------------------------------------------------------------


def add_baseline(
    cells: Sequence[View],
    older: Sequence[View],
    names: Sequence[str],
    old_names: Sequence[str],
) -> None:
    """Attach the values of an older run to the views that both runs measured."""
    known = {}
    for cell in older:
        for row in cell.rows:
            name = old_names[row.place]
            known[cell.at, name] = row
    for cell in cells:
        for row in cell.rows:
            name = names[row.place]
            past = known.get((cell.at, name))
            if past:
                _compare_with_baseline(row.time, past.time)
                _compare_with_baseline(row.messages, past.messages)


def _compare_with_baseline(new: BarValue, old: BarValue) -> None:
    """Attach an older value to a new one, unless either is missing."""
    if math.isnan(new.value) or math.isnan(old.value):
        return
    verdict = ""
    if is_slower(new.low, old.high):
        verdict = "worse"
    elif is_slower(old.low, new.high):
        verdict = "better"
    new.before = (old.value, old.text, verdict)


def select_undelayed(results: Results) -> Results:
    """Return the subset without the trials whose only fault is a link delay.

    If there are no other trials, return the whole run.
    """
    others = ~results.trials["fault"].isin(list_slow_links(results))
    if not others.any():
        return results
    return results.select(others)
