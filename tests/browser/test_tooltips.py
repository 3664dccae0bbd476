"""Pointing at a marker or a cell shows its own value, and pointing at a term its definition."""

from pathlib import Path
from typing import Any

import pytest

from tests.browser.report_page import SCREENS, open_folds, open_page, texts
from tests.browser.report_page import page as page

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


def test_every_value_of_the_overview_has_a_tooltip(page: Any) -> None:
    tooltips = page.locator("#overview td").evaluate_all("all => all.map(it => it.title)")
    assert [it for it in tooltips if "trial" not in it] == []


def test_the_name_of_a_leader_has_the_tooltip_of_its_strip(page: Any) -> None:
    open_folds(page)
    names = page.locator("figure", has_text="Who leads over time").locator("text:visible", has_text="node ")
    point = """all => all.filter(name => /^node \\d+$/.test(name.textContent)).map(name => {
      name.scrollIntoView({ block: "center" });
      const { x, y, width, height } = name.getBoundingClientRect();
      const mark = document.elementFromPoint(x + width / 2, y + height / 2).closest(".mark");
      return [name.textContent, mark?.querySelector("title").textContent ?? ""];
    })"""
    pointed = names.evaluate_all(point)
    assert pointed
    assert [it for it in pointed if it[0] not in it[1]] == []


@pytest.mark.parametrize("way", ["hover", "tap", "focus"])
def test_a_term_shows_its_definition(browser: Any, reports: dict[str, Path], way: str) -> None:
    screen = "phone" if way == "tap" else "laptop"
    page = open_page(browser.new_page(has_touch=way == "tap"), reports["small_bench"], screen)
    (visible,) = texts(page, "#overview li:visible")
    assert visible.startswith("* ")
    shown = set()
    for term in page.locator("dfn:visible").all():
        getattr(term, way)()
        assert page.inner_text("#tooltip").lower().startswith(f"{term.inner_text().lower()}: ")
        box = page.locator("#tooltip").bounding_box()
        assert 0 <= box["x"] <= SCREENS[screen][0] - box["width"]
        shown.update(texts(page, "#tooltip div"))
    assert shown == set(page.locator("#overview li").all_text_contents()) - {visible}
    if way == "tap":
        page.tap("h1")
    else:
        page.keyboard.press("Escape")
    assert page.is_hidden("#tooltip")
    page.close()


@pytest.mark.parametrize(("media", "has_script"), [("print", True), ("screen", False)])
def test_the_definitions_stay_on_paper_and_without_javascript(
    browser: Any, reports: dict[str, Path], media: str, has_script: bool
) -> None:
    page = open_page(browser.new_page(java_script_enabled=has_script), reports["small_bench"])
    page.emulate_media(media=media)
    assert page.locator("#overview li:visible").count() == page.locator("#overview li").count() > 5
    page.close()
