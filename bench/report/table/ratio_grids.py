"""Lay out the ratios to a reference as tables, and say how to read them."""

from collections.abc import Iterator, Sequence
from typing import Any

import pandas as pd

from bench._support.plural import pluralize
from bench._support.shared_paths import share_data, share_text
from bench.report.data.measures import COMPARED_MESSAGES
from bench.report.data.ratio import LEVEL, MARGIN, Standing
from bench.report.data.results import Results
from bench.report.data.statistic import MIN_INTERVAL_TRIALS
from bench.report.table.caveats import list_caveats
from bench.report.table.condition_phrases import describe_conditions
from bench.report.table.grids import Entry, Grid, GridColumn, Tone, place_headings
from bench.report.table.ratios import (
    TOO_FEW,
    Cost,
    Pair,
    RatioRow,
    list_pairs,
    select_paired,
)
from bench.report.table.sheets import default_sheet, list_sheets

RATIO_NOTE = (
    f"Ratios: of the means, with a {LEVEL:.0%} interval. Better or worse: all of it is beyond "
    f"±{MARGIN:.0%}."
)
UNCLEAR_NOTE = f"Not significant: the difference may be smaller or larger than {MARGIN:.0%}."
ALL_MESSAGES_NOTE = "All messages: those of the election, and all others during the downtime."
FAILURES_NOTE = (
    "Ratios leave out failed trials. More of them, or more split brain, is never better."
)


def list_ratio_grids(book: Results) -> list[Grid]:
    """Return a table for each pair: at the size of the overview, or else at the nearest one."""
    grids = []
    for pair in list_pairs(book):
        usual = default_sheet(list_sheets(book.main)).n
        n = _sort_by_distance(pair.rows, usual)[0].section.n
        rows = [row for own in pair.groups.values() for row in _choose_sizes(own, n)]
        labels = [it.title if it.section.n == n else f"{it.title}, {name_size(it)}" for it in rows]
        grids.append(Grid(f"{pair.title}, {pluralize(n, 'node')}", labels, _fill(pair, rows)))
    return grids


def make_whole_grid(pair: Pair) -> Grid:
    """Return the table of all sizes, with a group of rows for each fault."""
    rows = [row for own in pair.groups.values() for row in own]
    headings = place_headings((title, len(own)) for title, own in pair.groups.items())
    title = pair.title if headings else f"{pair.title}: {rows[0].title}"
    return Grid(title, [*map(name_size, rows)], _fill(pair, rows), headings=headings)


def name_size(row: RatioRow) -> str:
    return pluralize(row.section.n, "node")


def _sort_by_distance(rows: Sequence[RatioRow], n: int) -> list[RatioRow]:
    return sorted(rows, key=lambda row: abs(row.section.n - n))


def _choose_sizes(rows: Sequence[RatioRow], n: int) -> Iterator[RatioRow]:
    """Yield the row nearest to a size, and any other that adds a failure or a worse cost."""
    seen = set[object]()
    for row in _sort_by_distance(rows, n):
        worse = [it for it, cost in enumerate(row.costs) if cost and cost.verdict == Standing.WORSE]
        facts = {"ran", *worse, *(["failed"] if row.failures else [])}
        if facts - seen:
            yield row
        seen |= facts


def _fill(pair: Pair, rows: Sequence[RatioRow]) -> list[GridColumn]:
    columns = {}
    for place, head in enumerate(pair.heads):
        columns[head] = [_format_cost(row.costs[place]) for row in rows]
    columns["failures"] = [*map(_format_failures, rows)]
    filled = [head for head, entries in columns.items() if any(it.text for it in entries)]
    return [GridColumn("", head, columns[head], is_left=True) for head in filled]


def _format_cost(cost: Cost | None) -> Entry:
    if cost is None:
        return Entry()
    tone = Tone.BEST if cost.verdict == Standing.BETTER else Tone.PLAIN
    return Entry(cost.text, tone, tooltip=f"means: {cost.own.text} and {cost.other.text}")


def _format_failures(row: RatioRow) -> Entry:
    if not row.failures:
        return Entry()
    first, *others = row.failures
    return Entry(first, Tone.FAILURE if row.is_wrong else Tone.PLAIN, "\n".join(others))


# -- notes ---------------------------------------------------------------------------------------


def explain_ratios(book: Results) -> Iterator[str]:
    """Yield how to read the ratios of a run, or why its reference has none."""
    if pairs := list_pairs(book):
        yield from list_ratio_notes(pairs)
    elif word := book.metadata.reference:
        yield describe_lack(word)


def describe_lack(reference: str) -> str:
    return f"No ratios: no other algorithm has trials under the conditions of {reference}."


def list_ratio_notes(pairs: Sequence[Pair]) -> Iterator[str]:
    """Yield what the ratios of some pairs are, and what they leave out."""
    rows = [row for pair in pairs for row in pair.rows]
    costs = [cost for row in rows for cost in row.costs if cost]
    verdicts = {cost.verdict for cost in costs}
    yield RATIO_NOTE
    if Standing.NOT_SIGNIFICANT in verdicts:
        yield UNCLEAR_NOTE
    if TOO_FEW in verdicts:
        yield f"A verdict needs {MIN_INTERVAL_TRIALS} trials of each algorithm with a cost above 0."
    if any(row.failures for row in rows):
        yield FAILURES_NOTE
    if any(cost.own.cell.measure is COMPARED_MESSAGES for cost in costs):
        yield ALL_MESSAGES_NOTE
    if any(it.time and it.section.conditions.is_first and it.section.has_downtime for it in rows):
        yield "The downtime of a first election counts from the start, with any initial wait."


def list_captions(pairs: Sequence[Pair]) -> list[str]:
    """Return the sentences for pairs that stand alone, without the notes of the overview."""
    results = select_paired(pairs)
    sections = [row.section for pair in pairs for row in pair.rows]
    counts = [ending.trials for section in sections for ending in section.endings.values()]
    times = [section.columns[section.time] for section in sections]
    conditions = describe_conditions(results, sections, "Means", counts)
    return [conditions, *list_ratio_notes(pairs), *list_caveats(results, times)]


def format_ratio_caption(pairs: Sequence[Pair]) -> str:
    """Return the caption of an export."""
    return " ".join([f"{'; '.join(pair.title for pair in pairs)}.", *list_captions(pairs)])


# -- a data frame --------------------------------------------------------------------------------


def make_ratio_frame(pairs: Sequence[Pair]) -> pd.DataFrame:
    """Return a row for each ratio, as `bench.api.table` describes it."""
    records = []
    for pair in pairs:
        for row in pair.rows:
            records += [_list_fields(pair, row, cost) for cost in row.costs if cost]
    frame = pd.DataFrame(share_data(records))
    frame.attrs["caption"] = share_text(format_ratio_caption(pairs))
    return frame


def _list_fields(pair: Pair, row: RatioRow, cost: Cost) -> dict[str, Any]:
    measure = cost.own.cell.measure
    return {
        "algorithm": pair.labels[0],
        "reference": pair.labels[1],
        "fault": row.section.conditions.name,
        "n": row.section.n,
        "measure": measure.key,
        "ratio": cost.ratio.value,
        "low": cost.ratio.low,
        "high": cost.ratio.high,
        "verdict": str(cost.verdict),
        "mean": measure.scale * cost.own.mean,
        "reference_mean": measure.scale * cost.other.mean,
        "unit": measure.unit,
        "failures": "; ".join(row.failures),
    }
