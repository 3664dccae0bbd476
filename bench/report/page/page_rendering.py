"""Render the templates of the page."""

import re
from functools import cache
from pathlib import Path
from typing import Any

import jinja2

from bench._support.shared_paths import share_data, share_text
from bench.report.page.page_views import HELPERS, style_column
from bench.report.page.sort_ranks import rank_entries, rank_names
from bench.report.table.grids import Grid
from bench.trial.format_names_and_units import capitalize_title

TEMPLATES = Path(__file__).parents[1] / "templates"
INDENTATION = re.compile(r"\n\s+")
AROUND_CELL = re.compile(r"\n?(</?t[dh]\b[^>]*>)\n?")
BEFORE_UNIT = re.compile(r"(?<=\d) (?=m?s\b)")


def _format_heading(text: str) -> str:
    """Capitalize a heading, and keep each number on the line of its unit."""
    return BEFORE_UNIT.sub("\xa0", capitalize_title(text))


def _share_value(value: object) -> object:
    """Respell the paths in a value before it is escaped. Markup has had its turn."""
    return value if hasattr(value, "__html__") else share_text(str(value))


def render_page(context: dict[str, Any]) -> str:
    """Return the HTML of a report."""
    return _render("report.html.j2", context)


def render_grid(grid: Grid) -> str:
    """Return the HTML of one table, which is readable without the styles of the page."""
    return _render("grid.html.j2", {"grid": grid, "colours": {}})


@cache
def _make_environment() -> jinja2.Environment:
    environment = jinja2.Environment(
        loader=jinja2.FileSystemLoader(TEMPLATES),
        autoescape=True,
        finalize=_share_value,
        undefined=jinja2.StrictUndefined,
    )
    environment.filters |= {"sentence": _format_heading, "style_column": style_column}
    environment.filters |= {"rank_entries": rank_entries, "rank_names": rank_names}
    environment.filters["share"] = share_data  # for what another filter turns into markup
    return environment


def _render(template: str, context: dict[str, Any]) -> str:
    html = _make_environment().get_template(template).render(HELPERS | context)
    # The layout of the templates is for their readers, and would only make the page larger
    html = INDENTATION.sub("\n", html.lstrip())
    # The page's styles and script take the content of a cell literally, as in `td:empty`
    return AROUND_CELL.sub(r"\1", html)
