"""Render the templates of the page."""

import re
from pathlib import Path
from typing import Any

import jinja2

from bench.trial.format_names_and_units import capitalize_title, format_count

TEMPLATES = Path(__file__).parent / "templates"
INDENTATION = re.compile(r"\n\s+")
AROUND_CELL = re.compile(r"\n?(</?t[dh]\b[^>]*>)\n?")
BEFORE_UNIT = re.compile(r"(?<=\d) (?=m?s\b)")


def _format_heading(text: str) -> str:
    """Capitalize a heading, and keep each number on the line of its unit."""
    return BEFORE_UNIT.sub("\xa0", capitalize_title(text))


def render_page(context: dict[str, Any]) -> str:
    """Return the HTML of a report."""
    environment = jinja2.Environment(
        loader=jinja2.FileSystemLoader(TEMPLATES),
        autoescape=True,
        undefined=jinja2.StrictUndefined,
    )
    environment.filters |= {"sentence": _format_heading, "number": format_count}
    html = environment.get_template("report.html.j2").render(context)
    # The layout of the templates is for their readers, and would only make the page larger
    html = INDENTATION.sub("\n", html.lstrip())
    # The page's styles and script take the content of a cell literally, as in `td:empty`
    return AROUND_CELL.sub(r"\1", html)
