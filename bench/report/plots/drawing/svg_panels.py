"""Split a figure's SVG into panels that are embedded in the page.

There they follow the page's colour theme.
"""

import copy
import re
from collections.abc import Iterator
from typing import NamedTuple
from xml.etree import ElementTree

from bench.plotting.figure_style_and_save import GREY
from bench.report.plots.drawing.layout import ALGORITHM_GID_PREFIX, Box
from bench.report.plots.drawing.style import FAILURE_COLOUR

SVG_NAMESPACE = "{http://www.w3.org/2000/svg}"
XLINK_HREF = "{http://www.w3.org/1999/xlink}href"
THEME_COLOURS = {  # colours that the page's theme replaces
    "#ffffff": "var(--page)",
    "#000000": "var(--ink)",
    GREY.lower(): "var(--soft)",
    FAILURE_COLOUR: "var(--wrong)",
    "#e4e4e4": "var(--line)",
}
REFERENCE = re.compile(r"url\(#([^)]+)\)|^#(.+)$")
EXCESS_DIGITS = re.compile(r"(?<=\.\d\d)\d+")  # finer than a hundredth of a point
# SVG's own defaults, and the font family, which the page sets
NEEDLESS_STYLE = re.compile(
    r"font-family:.*|stroke-linejoin:miter|stroke-dashoffset:0|text-anchor:start"
)
NO_ROTATION = re.compile(r"rotate\(-?0 [^)]*\)")
BLANKS_AROUND_COMMAND = re.compile(r" ?([A-Za-z]) ?")  # of a path, as in `M 0 1 L 2 3 z`
TOOLTIP_OR_LINE_BREAK = re.compile(r"(<title>[^<]*</title>)|\s*\n\s*")
FONT = re.compile(r"font: (?:(\w+) )?([\d.]+)px [^;]*")


class FigurePanel(NamedTuple):
    """A panel of a figure."""

    shows: str  # the label of its axes
    svg: str


def cut_panels(svg: str, boxes: list[tuple[str, Box]]) -> list[FigurePanel]:
    """Return each panel of a figure, as `format_svg` returns it, as an SVG of its own.

    `boxes` has the label and position (points from the top left) of each panel, in order of
    creation. Without boxes, the figure stays whole.
    """
    root = ElementTree.fromstring(svg[svg.index("<svg") :])
    known = {element.attrib["id"]: element for element in root.iterfind(".//*[@id]")}
    if not boxes:
        sides = root.attrib["viewBox"].split()
        left, top, width, height = map(float, sides)
        # They are in points, which would enlarge the figure by a third
        del root.attrib["width"]
        del root.attrib["height"]
        known["axes_1"] = root
        boxes = [("", (left, top, width, height))]
    panels = []
    for number, (shows, box) in enumerate(boxes, 1):
        part = copy.deepcopy(known[f"axes_{number}"])
        _add_definitions(part, known)
        panels.append(FigurePanel(shows, _serialize_panel(part, box)))
    return panels


def _add_definitions(part: ElementTree.Element, known: dict[str, ElementTree.Element]) -> None:
    """Copy into a part what it refers to, and what that refers to in turn."""
    there = {element.get("id") for element in part.iter()}
    while missing := set(_list_references(part)) - there:
        definitions = ElementTree.Element(SVG_NAMESPACE + "defs")
        definitions.extend([copy.deepcopy(known[name]) for name in sorted(missing)])
        part.insert(0, definitions)
        there |= {element.get("id") for element in part.iter()}


def _list_references(part: ElementTree.Element) -> Iterator[str]:
    """Yield the ids to which a part of an SVG refers."""
    for element in part.iter():
        for value in element.attrib.values():
            for found in REFERENCE.finditer(value):
                yield found[1] or found[2]


def _serialize_panel(part: ElementTree.Element, box: Box) -> str:
    """Serialize a part of an SVG as a standalone element."""
    used = set(_list_references(part))
    for element in part.iter():
        element.tag = element.tag.removeprefix(SVG_NAMESPACE)
        _clean(element, used)
    for element in part.iter():
        _shorten(element)
    text = ElementTree.tostring(part, encoding="unicode")
    text = TOOLTIP_OR_LINE_BREAK.sub(lambda found: found[1] or " ", text)
    sides = " ".join(f"{side:.1f}" for side in box)
    return f'<svg viewBox="{sides}" role="img">{text}</svg>'


def _clean(element: ElementTree.Element, used: set[str]) -> None:
    """Prepare the attributes of an element for the page.

    Unreferenced ids are removed, those of algorithms become `data-a`, and fonts and some colours
    are left to the page.
    """
    if link := element.attrib.pop(XLINK_HREF, ""):
        element.set("href", link)
    name = element.get("id", "")
    if name.startswith(ALGORITHM_GID_PREFIX):
        element.set("data-a", name.removeprefix(ALGORITHM_GID_PREFIX))
    if name not in used:
        element.attrib.pop("id", None)
    if style := element.get("style"):
        style = FONT.sub(r"font-size: \2px; font-weight: \1", style)
        element.set("style", style.replace("font-weight: ;", ""))
    for key in ("style", "fill", "stroke"):
        if value := element.get(key):
            inked = re.sub("#[0-9a-f]{6}", _theme_colour, value)
            element.set(key, inked)


def _shorten(element: ElementTree.Element) -> None:
    """Leave out digits, blanks, defaults and repeated styles, so that a page can be mailed."""
    for key in ("d", "x", "y"):
        if coordinates := element.get(key):
            rounded = " ".join(EXCESS_DIGITS.sub("", coordinates).split())
            element.set(key, BLANKS_AROUND_COMMAND.sub(r"\1", rounded))
    if NO_ROTATION.fullmatch(element.get("transform", "")):
        del element.attrib["transform"]
    # The markers of one curve can inherit their style
    styles = {child.get("style", "") if child.tag == "use" else "" for child in element}
    if len(styles) == 1 and all(styles) and not element.get("style"):
        element.set("style", styles.pop())
        for marker in element:
            del marker.attrib["style"]
    if style := element.get("style"):
        rules = re.sub("(?<=[:;]) ", "", style).split(";")
        element.set("style", ";".join(it for it in rules if not NEEDLESS_STYLE.fullmatch(it)))
    if element.tag in ("g", "path", "use"):
        element.tail = None


def _theme_colour(found: re.Match[str]) -> str:
    """Return the page's CSS variable for a colour, or the colour itself."""
    colour = found[0]
    return THEME_COLOURS.get(colour, colour)
