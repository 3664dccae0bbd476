"""Pointing at a marker of a figure shows its own value."""

from pathlib import Path
from typing import Any

import pytest

from tests.browser.report_page import open_folds, open_page

# For each marker that is drawn: its figure, its algorithm, and the tooltip under a pointer on it
POINT_AT_MARKERS = """() => [...document.querySelectorAll(".panel:has(.mark use) [data-a] use")]
  .filter(marker => marker.checkVisibility() && !marker.closest(".mark"))
  .map(marker => {
    marker.scrollIntoView({ block: "center" });
    const { x, y, width, height } = marker.getBoundingClientRect();
    const mark = document.elementFromPoint(x + width / 2, y + height / 2).closest(".mark");
    const tooltip = mark?.querySelector("title").textContent ?? "";
    return [marker.closest("figure").id, marker.closest("[data-a]").dataset.a, tooltip];
  })"""
LABELS = {"bully": "Bully", "ring": "Ring", "randomized": "Randomized", "raft": "Raft"}
FIGURES = ("messages_by_n", "latency_by_n", "downtime_by_n", "simulated_succeeded_by_loss")


@pytest.mark.parametrize("screen", ["laptop", "phone"])
def test_every_marker_shows_its_own_value(tab: Any, reports: dict[str, Path], screen: str) -> None:
    page = open_page(tab, reports["small_bench"], screen)
    open_folds(page)
    # The markers beside the labels of the curves have no tooltip
    pointed = [it for it in page.evaluate(POINT_AT_MARKERS) if it[0] in FIGURES and it[1] in LABELS and it[2]]
    assert {figure for figure, _, _ in pointed} == set(FIGURES)
    for figure, name, tooltip in pointed:
        assert any(line.startswith(f"{LABELS[name]}, ") for line in tooltip.splitlines()), (figure, name, tooltip)
    assert any(len(tooltip.splitlines()) > 1 for _, _, tooltip in pointed), "some points coincide"


def test_every_tooltip_of_a_point_can_be_reached(tab: Any, reports: dict[str, Path]) -> None:
    page = open_page(tab, reports["small_bench"])
    titles = page.locator("#latency_by_n .mark title").all_text_contents()
    reached = [tooltip for figure, _, tooltip in page.evaluate(POINT_AT_MARKERS) if figure == "latency_by_n"]
    assert titles
    assert set("\n".join(titles).splitlines()) <= set("\n".join(reached).splitlines())
