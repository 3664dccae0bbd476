"""Render a run as HTML for Jupyter's rich display."""

from collections.abc import Iterable
from html import escape

from bench.report.data.results import Results
from bench.report.plots.render import list_figures
from bench.report.systems.text_table import SYSTEM_COLUMNS, list_systems
from bench.report.table.findings import Finding
from bench.report.table.grids import Entry, Grid, Tone
from bench.report.text_blocks import list_blocks
from bench.trace.figure_style_and_save import format_svg

MAX_INLINE_FIGURES = 2  # the most important ones; `eb.draw` shows the others
TAGS = {Tone.BEST: "b", Tone.FAILURE: "mark", Tone.NOTE: "small"}


def format_notebook_html(results: Results) -> str:
    """Return the table, the findings and the first figures of a run as an HTML fragment."""
    parts = []
    if systems := list_systems(results):
        parts.append(_format_table(SYSTEM_COLUMNS, [map(escape, row) for row in systems]))
    for block in list_blocks(results):
        if isinstance(block, Grid):
            parts.append(_format_grid(block))
        elif isinstance(block, Finding):
            parts.append(f"<p>{escape(block.sentence)}</p>")
        else:
            parts.append(f"<p>{_format_entry(block)}</p>")
    for spec, part in list_figures(results)[:MAX_INLINE_FIGURES]:
        svg = format_svg(spec.plot(part), letters=True)
        parts.append(svg[svg.index("<svg") :])
    return "\n".join(parts)


def _format_grid(grid: Grid) -> str:
    heads = [column.title for column in grid.columns]
    rows = []
    for place, label in enumerate(grid.labels):
        rows.append(
            [
                escape(grid.describe_row(label)),
                *(_format_entry(it.entries[place]) for it in grid.columns),
            ]
        )
    return _format_table([grid.title, *heads], rows)


def _format_entry(entry: Entry) -> str:
    text = "<br>".join(escape(line) for line in (entry.text, *entry.second.splitlines()) if line)
    tag = TAGS.get(entry.tone)
    return f"<{tag}>{text}</{tag}>" if tag else text


def _format_table(heads: Iterable[str], rows: Iterable[Iterable[str]]) -> str:
    """Format a table from plain headings, and rows that are HTML already."""
    lines = ["".join(f"<th>{escape(head)}</th>" for head in heads)]
    lines += ["".join(f"<td>{cell}</td>" for cell in row) for row in rows]
    return f"<table><tr>{'</tr><tr>'.join(lines)}</tr></table>"
