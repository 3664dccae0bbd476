"""Render a run as HTML for Jupyter's rich display."""

from html import escape

from bench.plotting.figure_style_and_save import format_svg
from bench.report.data.results import Results
from bench.report.page.page_rendering import render_grid
from bench.report.plots.render import list_figures
from bench.report.systems.text_table import SYSTEM_COLUMNS, list_systems
from bench.report.table.findings import Finding
from bench.report.table.grids import Grid, Tone, make_grid
from bench.report.text.text_blocks import list_blocks

MAX_INLINE_FIGURES = 2  # the most important ones; `eb.draw` shows the others
TAGS = {Tone.FAILURE: "mark", Tone.NOTE: "small"}


def format_notebook_html(results: Results) -> str:
    """Return the table, the findings and the first figures of a run as an HTML fragment."""
    parts = []
    if systems := list_systems(results):
        parts.append(render_grid(make_grid(SYSTEM_COLUMNS, systems)))
    for block in list_blocks(results):
        if isinstance(block, Grid):
            parts.append(render_grid(block))
        elif isinstance(block, Finding):
            parts.append(f"<p>{escape(block.sentence)}</p>")
        else:
            tag = TAGS.get(block.tone, "span")
            parts.append(f"<p><{tag}>{escape(block.text)}</{tag}></p>")
    for spec, part in list_figures(results)[:MAX_INLINE_FIGURES]:
        svg = format_svg(spec.plot(part), letters=True)
        parts.append(svg[svg.index("<svg") :])
    return "\n".join(parts)
