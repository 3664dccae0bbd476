"""Define the style of the report's figures, and of each algorithm in them.

A figure's title says what it shows, and every axis has a unit. Figures are drawn without pyplot,
and the same rows give the same bytes.

An algorithm has the same colour, marker and line in every figure. The colours are from the palettes
of Okabe and Ito and of Tol, so that colour-blind readers can tell any two apart.
"""

import re
import zlib
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import wraps
from typing import Any, NamedTuple

import matplotlib as mpl
import numpy as np
from matplotlib.colors import to_hex, to_rgb
from matplotlib.figure import Figure

from algorithms import ALGORITHMS
from bench.plotting.figure_style_and_save import FIGURE_STYLE, GREY
from bench.plotting.missing_glyphs import collect_missing_glyphs
from bench.report.data.results import Results
from bench.report.table.outcomes import Outcome
from bench.trial.resolve import is_users_code

# Light axes, so that only the data is dark
REPORT_STYLE: Any = FIGURE_STYLE | {
    "axes.spines.left": False,
    "axes.spines.bottom": False,
    "axes.titleweight": "normal",
    "axes.titlecolor": GREY,
    "axes.titlepad": 9,
    "axes.labelcolor": GREY,
    "xtick.color": GREY,
    "ytick.color": GREY,
    "xtick.major.size": 0,
    "ytick.major.size": 0,
    "xtick.major.pad": 5,
    "ytick.major.pad": 5,
}
MAX_LUMINANCE = 0.22  # above this, a thin line or a text is hard to see on white
COLOURS = (
    "#0072B2",
    "#E69F00",
    "#009E73",
    "#D55E00",
    "#CC79A7",
    "#882255",
    "#000000",
    "#88CCEE",
    "#117733",
    "#332288",
    "#661100",
    "#DDCC77",
)
# Reserved for user-defined algorithms, which are what a reader looks for
USER_COLOURS = ("#F0047F", "#7F3FFF", "#7A9A01")
MARKERS = ("o", "s", "^", "D", "v", "p", "<", ">", "d", "h", "*", "P")
SIX_POINTED_STAR = (6, 1, 0)
# Of algorithms that are not in the catalogue. None is a cross, which marks failed trials
OTHER_MARKERS: tuple[Any, ...] = (SIX_POINTED_STAR, "8", "H")
# One for each lap round the colours
LINE_STYLES: tuple[Any, ...] = (
    "solid",
    (0, (5, 1.5)),
    (0, (5, 1.5, 1, 1.5)),
)
DASHED = (0, (4, 3))
FAILURE_COLOUR = "#b3261e"  # of a text
ON_OUTCOME = "#17191c"  # the colour of text
OUTCOME_COLOURS = {
    Outcome.SPLIT_BRAIN: "#C3ACEE",
    Outcome.NO_LEADER: "#D5D9E2",
    Outcome.STALE_LEADER: "#FCEDBF",
    Outcome.NOT_TESTED: "#F3F4F6",
    Outcome.ONE_LEADER: "#DFF1E5",
}


# -- algorithms ----------------------------------------------------------------------------------


class Style(NamedTuple):
    """The look of an algorithm, the same in every figure."""

    colour: str
    marker: Any
    line: Any


# The algorithms of the run whose figure is being drawn
_drawn = ContextVar[Iterable[str]]("drawn", default=())
_overrides = ContextVar[dict[str, Any] | None]("overrides", default=None)  # of `rcParams`


def algorithm_style(name: str, among: Iterable[str] = ()) -> Style:
    """Return the colour, marker and line of an algorithm, equal in all figures of a run.

    No two built-in algorithms share both colour and marker, and user-defined ones have markers of
    their own. These differ `among` the algorithms of a run, by default the one being drawn.
    """
    style = _usual_style(name, among)
    names = list(among or _drawn.get())
    cycle = (_overrides.get() or {}).get("axes.prop_cycle")
    if cycle is None or name not in names:
        return style
    own = list(cycle)[names.index(name) % len(cycle)]
    keys = ("color", "marker", "linestyle")
    return Style(*map(own.get, keys, style))


def distinct_styles(names: Iterable[str]) -> dict[str, Style]:
    """Return the styles of the curves of one figure, in which no variant looks like another."""
    names = list(dict.fromkeys(names))
    # A curve along a parameter is none of the variants of the run
    among = _drawn.get() if set(names) <= set(_drawn.get()) else names
    styles = {name: algorithm_style(name, among) for name in names}
    # The style of a variant follows from a checksum of its name
    for name in names:
        taken = {style.colour for other, style in styles.items() if other != name}
        is_variant = name not in ALGORITHMS and not is_users_code(name)
        if is_variant and styles[name].colour in taken & set(COLOURS):
            free = [colour for colour in COLOURS if colour not in taken]
            styles[name] = styles[name]._replace(colour=[*free, styles[name].colour][0])
    return styles


def _usual_style(name: str, among: Iterable[str]) -> Style:
    names = list(ALGORITHMS)
    if name in names[: len(COLOURS) * len(LINE_STYLES)]:
        lap, place = divmod(names.index(name), len(COLOURS))
        # In each lap the markers move further than the colours, so that no pair comes twice
        colour = COLOURS[(place + 5 * lap) % len(COLOURS)]
        marker = MARKERS[(place + 7 * lap) % len(MARKERS)]
        return Style(colour, marker, LINE_STYLES[lap])
    if is_users_code(name):
        return _own_style(name, among or _drawn.get())
    code = zlib.crc32(name.encode())
    colour = COLOURS[code % len(COLOURS)]
    marker = OTHER_MARKERS[code // len(COLOURS) % len(OTHER_MARKERS)]
    return Style(colour, marker, "dotted")


def _own_style(name: str, among: Iterable[str]) -> Style:
    """Return the style that a user's algorithm has by its name, or else the first free one."""
    styles = []
    for line in LINE_STYLES:
        for shift in range(len(OTHER_MARKERS)):
            markers = OTHER_MARKERS[shift:] + OTHER_MARKERS[:shift]
            styles += [Style(*look, line) for look in zip(USER_COLOURS, markers, strict=True)]
    free = list[Style]()
    for other in filter(is_users_code, [*among, name]):
        free = free or list(styles)
        style = styles[zlib.crc32(other.encode()) % len(USER_COLOURS)]
        if style not in free:
            style = free[0]
        if other == name:
            break
        free.remove(style)
    return style


def line_weight(name: str) -> float:
    """Return the factor on an algorithm's line width: user-defined ones are thicker."""
    return 2 if is_users_code(name) else 1


def darken(colour: str) -> str:
    """Darken a colour enough for a thin line, also in greyscale."""
    parts = np.array(to_rgb(colour))
    light = float(parts**2.2 @ (0.2126, 0.7152, 0.0722))
    if light > MAX_LUMINANCE:
        parts *= (MAX_LUMINANCE / light) ** (1 / 2.2)
    red, green, blue = parts.tolist()
    return to_hex((red, green, blue))


# -- figures -------------------------------------------------------------------------------------

Plot = Callable[[Results], Figure]


@contextmanager
def obeying_rc_params() -> Iterator[dict[str, Any]]:
    """Let the `rcParams` that a user has changed override the report's style, and yield them."""
    changed = dict[str, Any]()
    for name, value in dict.items(mpl.rcParams):
        if name in FIGURE_STYLE and value != dict.get(mpl.rcParamsDefault, name):
            changed[name] = value
    token = _overrides.set(changed)
    try:
        yield changed
    finally:
        _overrides.reset(token)


def in_report_style(plot: Plot) -> Plot:
    """Wrap a function, so that it draws in the style of the report."""

    @wraps(plot)
    def draw(results: Results) -> Figure:
        token = _drawn.set(results.variants)
        try:
            changed = _overrides.get() or {}
            with mpl.rc_context(REPORT_STYLE | changed), collect_missing_glyphs():
                figure = plot(results)
                # Fixed margins suit only the report's own sizes of text
                if any(re.search("(font|label|title).?size", name) for name in changed):
                    getattr(figure, "rearrange", figure.tight_layout)()
                return figure
        finally:
            _drawn.reset(token)

    return draw
