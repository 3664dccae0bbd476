"""Draw which messages are sent: the mean count of each kind, as a bar for each algorithm."""

import pandas as pd
from matplotlib.figure import Figure
from matplotlib.patches import Patch

from bench._support.plural import pluralize
from bench.report.data.figure_subsets import count_messages_by_kind
from bench.report.data.measures import ALL_MESSAGES, MESSAGES
from bench.report.data.results import Results
from bench.report.plots.drawing.bars import NO_BREAK, Bar, BarPanel, Block, plot_bars
from bench.report.plots.drawing.layout import Heading, describe_conditions
from bench.report.table.cells import Cell
from bench.report.table.explained import order_rows
from bench.report.table.sections import Section, list_sections

# Not by algorithm, so that one legend explains all bars
COLOURS = {
    "election": "#2E8B7F",
    "announcement": "#A5CF7A",
    "detector": "#C9CEDA",
    "rest": "#EBD9B4",
}
MEANINGS = {
    "election": "to decide",
    "announcement": "to announce",
    "detector": "suspicions",
    "rest": "heartbeats",
}


def plot_messages_by_kind(cells: Results) -> Figure:
    """Plot the mean messages of an election by kind, with a panel for each fault."""
    panels = [_make_panel(cells, section) for section in list_sections(cells)]
    subtitle = describe_conditions(cells, "means")
    return plot_bars(Heading("Which messages are sent", subtitle), panels)


def _make_panel(cells: Results, section: Section) -> BarPanel:
    name = section.conditions.name
    column = section.show(MESSAGES)
    kinds = pd.DataFrame(columns=["algorithm", "kind", "class", "messages"])
    if name in cells.ran:
        kinds = count_messages_by_kind(cells, name)
    kinds = kinds[kinds["messages"] > 0]
    names_suspicions = any(cell.omitted for cell in column.values())
    # On an overlay, the rest also has the further links of all messages
    meanings = MEANINGS | {"rest": "the rest"} if section.has_overlay(cells) else MEANINGS
    bars = []
    for algorithm in order_rows(cells, section):
        cell = column[algorithm]
        bar = _make_bar(
            cells.variant(algorithm).label, cell, kinds[kinds["algorithm"] == algorithm]
        )
        if names_suspicions and cell.has_value:
            count = cell.format_value(cell.omitted) if cell.omitted else "no"
            bar = bar._replace(words=f"{bar.words}, and {count}{NO_BREAK}suspicions")
        if cell.omitted and cell.has_value:
            # Without them, an algorithm that leaves the work to the detector would look cheap
            suspicions = Block(cell.omitted, COLOURS["detector"], f"{count} suspicions")
            bar = bar._replace(blocks=[*bar.blocks, suspicions])
        bars.append(_add_rest(bar, cell, section.show(ALL_MESSAGES)[algorithm]))
    used = {block.colour for bar in bars for block in bar.blocks}
    legend = [Patch(color=it, label=meanings[kind]) for kind, it in COLOURS.items() if it in used]
    title = f"{section.title}, {pluralize(section.n, 'node')}"
    return BarPanel(title, "mean messages", bars, legend)


def _add_rest(bar: Bar, messages: Cell, total: Cell) -> Bar:
    """Name all messages of the outage, and lengthen the bar to them.

    The bar also has the suspicions after the downtime, so it may be as long already.
    """
    if not total.has_value or (total.text == messages.text and not messages.omitted):
        return bar
    named = f"all{NO_BREAK}messages:{NO_BREAK}{total.text}"
    rest = [Block(total.value - bar.end, COLOURS["rest"], named)] if total.value > bar.end else []
    words = f"{named} ({total.coverage})" if total.coverage else named
    return bar._replace(words=f"{bar.words}; {words}", blocks=[*bar.blocks, *rest])


def _make_bar(label: str, cell: Cell, kinds: pd.DataFrame) -> Bar:
    """Return a bar whose words begin with the mean of the overview: `32 = 16 Election + ...`."""
    if not cell.has_value:
        return Bar(label, cell.failures if cell.has_failed else "none besides heartbeats")
    blocks = []
    counts = []
    for kind, kind_class, mean in kinds[["kind", "class", "messages"]].itertuples(index=False):
        counts.append(f"{cell.format_value(mean)}{NO_BREAK}{kind}")
        blocks.append(Block(mean, COLOURS[kind_class], counts[-1]))
    total = f"{cell.text} = " if len(counts) > 1 else ""
    return Bar(label, total + " + ".join(counts) or cell.text, blocks)
