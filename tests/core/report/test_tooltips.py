"""Any text can be the tooltip of a point."""

from xml.etree import ElementTree

import pytest
from matplotlib.figure import Figure

from bench.plotting.figure_style_and_save import format_svg
from bench.report.plots.drawing.tooltips import add_tooltips


@pytest.mark.parametrize("label", ['The "fast" one', "Bob's", """<a> & "b's\""""])
def test_a_label_stays_text_in_the_tooltip_that_it_shares(label: str) -> None:
    figure = Figure()
    add_tooltips(figure.subplots(), [0.5, 0.5, 0.9], [0.5, 0.5, 0.9], [label, "Bully", "Ring"])
    svg = ElementTree.fromstring(format_svg(figure))
    assert [title.text for title in svg.iterfind(".//{*}title")] == [f"{label}\nBully", "Ring"]
    assert svg.find(".//{*}a") is None
