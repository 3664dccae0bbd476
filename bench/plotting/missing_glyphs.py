"""Replace matplotlib's warning about each character that a font lacks by one line."""

import re
import warnings
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from typing import Any

from matplotlib.font_manager import FontProperties, findfont, get_font

from bench.errors import ElectionBenchWarning

MISSING = re.compile(r"Glyph (\d+) .*missing from|Matplotlib currently does not support")
MAX_SHOWN = 12


def has_glyphs(text: str) -> bool:
    """Return whether the current font can draw every character of a text."""
    font = get_font(findfont(FontProperties()))
    return all(font.get_char_index(ord(character)) for character in text)


@contextmanager
def collect_missing_glyphs() -> Iterator[list[str]]:
    """Yield a list of the characters that matplotlib cannot draw, instead of its warnings."""
    missing: list[str] = []
    show = warnings.showwarning

    def collect(message: Warning | str, *where: Any) -> None:
        found = MISSING.match(str(message))
        if found is None:
            show(message, *where)
        elif found[1]:
            missing.append(chr(int(found[1])))

    with warnings.catch_warnings():
        warnings.filterwarnings("always", MISSING.pattern)
        warnings.showwarning = collect  # type: ignore[assignment]
        yield missing


@cache  # several figures and formats have the same labels
def warn_of_boxes(characters: frozenset[str]) -> None:
    """Say that a figure shows these characters as boxes."""
    shown = "".join(sorted(characters)[:MAX_SHOWN])
    more = " and others" if len(characters) > MAX_SHOWN else ""
    outcome = "so PNG and PDF figures show boxes; SVG figures and the report keep the text"
    warnings.warn(f"the font lacks {shown!r}{more}, {outcome}", ElectionBenchWarning, stacklevel=2)
