"""Define the style of all figures, and save them reproducibly, byte for byte."""

import re
from io import BytesIO, StringIO
from pathlib import Path
from typing import Any

import matplotlib as mpl
from matplotlib.artist import Artist
from matplotlib.axis import Axis
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.text import Text
from matplotlib.transforms import Bbox

from bench._support.atomic_write import replace_file
from bench._support.shared_paths import share_data, share_text
from bench._support.text_files import escape_controls
from bench.plotting.missing_glyphs import collect_missing_glyphs, warn_of_boxes

# Settings of matplotlib that affect windows rather than drawing
_INTERACTIVE_SETTINGS = re.compile(
    "backend|interactive|toolbar|timezone|datapath|webagg|figure.max_open|figure.raise"
    "|savefig.directory|docstring"
)
# All other settings are fixed, so that the user's matplotlibrc changes no figure. `RcParams.items`
# would warn about each deprecated one; `dict.items` does not
FIGURE_STYLE: Any = {
    name: value
    for name, value in dict.items(mpl.rcParamsDefault)
    if not _INTERACTIVE_SETTINGS.match(name)
}
FIGURE_STYLE |= {
    "text.parse_math": False,  # a name may have dollar signs
    "font.family": ["DejaVu Sans"],
    "font.size": 9,
    "axes.spines.top": False,
    "axes.spines.right": False,
    "axes.titlesize": 10,
    "axes.titleweight": "bold",
    "axes.titlelocation": "left",
    "axes.titley": 1.0,  # otherwise each drawing measures all ticks, to put titles above them
    "axes.grid": True,
    "axes.axisbelow": True,
    "grid.color": "#E4E4E4",
    "grid.linewidth": 0.6,
    "hatch.linewidth": 0.7,
    "svg.hashsalt": "election-bench",
    # Embeds fonts as TrueType; many publishers refuse Type 3, the default
    "pdf.fonttype": 42,
}
GREY = "#555555"


def clean_texts(artist: Artist) -> None:
    """Rid a figure of absolute paths, and of control characters, for which no font has glyphs."""
    if isinstance(artist, Text):
        artist.set_text(escape_controls(share_text(artist.get_text())))
    artist.set_gid(share_data(artist.get_gid()))
    artist.set_url(share_data(artist.get_url()))
    if isinstance(artist, Line2D):  # for a legend that is made later
        artist.set_label(share_data(artist.get_label()))
    # Listing an axis's children computes its ticks, and drawing writes their labels anew anyway
    for child in [artist.label] if isinstance(artist, Axis) else artist.get_children():
        clean_texts(child)


def save_figure(figure: Figure, path: Path, crop: Bbox | None = None) -> None:
    """Write a figure as SVG, PNG or PDF, by the suffix. `crop` (inches) applies to the last two."""
    if path.suffix == ".svg":
        replace_file(path, format_svg(figure).encode())
        return
    dated = ["Software"]  # metadata that varies with the date or the version
    if path.suffix == ".pdf":
        dated = ["CreationDate", "Creator", "Producer"]
    options: dict[str, Any] = {"metadata": dict.fromkeys(dated), "dpi": 150}
    style = FIGURE_STYLE
    if path.suffix == ".png":
        options["pil_kwargs"] = {"compress_level": 3}  # takes two thirds of the time of the usual 6
        # At this resolution letters are sharp without hinting, which took a quarter of the time
        style = FIGURE_STYLE | {"text.hinting": "none"}
    drawn = BytesIO()
    with mpl.rc_context(style), collect_missing_glyphs() as missing:
        clean_texts(figure)
        figure.savefig(drawn, format=path.suffix[1:], bbox_inches=crop, **options)
    replace_file(path, drawn.getvalue())
    if missing:
        warn_of_boxes(frozenset(missing))


def format_svg(figure: Figure, letters: bool = False) -> str:
    """Return a figure as SVG.

    The text that `add_tooltips` gives to a mark, or the URL of a patch, becomes its tooltip. With
    `letters`, text stays text, which is faster, smaller and searchable; otherwise it becomes
    outlines, unless the font lacks a character, which a reader's fonts may have.
    """
    text = StringIO()
    dated = dict.fromkeys(("Date", "Creator", "Type", "Format"))
    fonts = "none" if letters else "path"
    with (
        mpl.rc_context(FIGURE_STYLE | {"svg.fonttype": fonts}),
        collect_missing_glyphs() as missing,
    ):
        clean_texts(figure)
        figure.savefig(text, format="svg", metadata=dated)
        # The layout is final. With the engine "none", each file would be drawn twice
        figure.set_layout_engine(None)
    if missing and not letters:
        return format_svg(figure, letters=True)
    # Readers may lack the font; Verdana is as wide
    svg = text.getvalue().replace("'DejaVu Sans'", "'DejaVu Sans', Verdana, sans-serif")
    svg = escape_controls(svg)  # those of tooltips, ids and tick labels
    # A text with double quotes stands in single ones
    mark = r"""<a xlink:href=(["'])(.*?)\1 target="_blank">(.*?)</a>"""
    # The rim of a patch would cover its neighbours
    titled = r'<g class="mark" pointer-events="fill"><title>\2</title>\3</g>'
    return re.sub(mark, titled, svg, flags=re.DOTALL)
