"""The report in a real headless browser: what a reader sees and clicks. Screenshots are left in `build/screenshots`."""

import re
from itertools import product
from pathlib import Path
from typing import Any

import pytest

from tests import ROOT
from tests.browser.readable import find_unreadable
from tests.browser.report_page import SCREENS, open_page, texts
from tests.browser.report_page import page as page
from tests.helpers.nightly import parametrize

RUNS = {"small_bench": "#findings", "systems": ".sheet:not([hidden]) .answer"}


@parametrize("by", ["keys"], nightly=["click"])
def test_the_button_plays_the_chosen_election(page: Any, by: str) -> None:
    page.locator("#faults summary").click()
    page.get_by_label("Algorithm", exact=True).select_option("ring")
    paused = page.locator("#traces option", has_text="leader paused").get_attribute("value")
    page.get_by_label("Fault", exact=True).select_option(paused)
    button = page.locator("#traces form button")
    if by == "click":
        button.click()
    else:
        button.focus()
        page.keyboard.press("Enter")
    player = page.frame_locator(".stage iframe")
    player.get_by_text("Ring, 5 nodes, pause:leader").first.wait_for()
    player.locator("li").nth(3).wait_for()  # it plays by itself
    page.keyboard.press("Escape")
    page.locator(".stage").wait_for(state="detached")
    assert button.evaluate("button => button === document.activeElement")


@pytest.mark.parametrize(("width", "height"), [(1366, 768), (1280, 720), (375, 667)])
def test_the_player_fits_the_screen_and_the_space_bar_pauses_it(page: Any, width: int, height: int) -> None:
    page.set_viewport_size({"width": width, "height": height})
    page.locator("#faults summary").click()
    page.locator("#traces form button").click()
    player = page.locator(".stage iframe").element_handle().content_frame()
    player.wait_for_function("typeof goal === 'number' && goal === last")
    for control in ("#back", "#play", "#next", "#at", "#speed", "#side p"):
        box = player.locator(control).bounding_box()
        assert 0 <= box["x"] <= width - box["width"], control
        assert 0 <= box["y"] <= height - box["height"], control
    player.evaluate("seek(0)")
    page.keyboard.press(" ")
    assert player.evaluate("goal === last")
    page.get_by_role("button", name="Close").click()
    page.locator(".stage").wait_for(state="detached")


def test_back_closes_the_player_and_stays_in_the_report(page: Any) -> None:
    address = page.url
    page.locator("#faults summary").click()
    for leave in (page.get_by_role("button", name="Close").click, page.go_back):
        page.locator("#traces form button").dblclick()
        page.locator(".stage iframe").wait_for()
        leave()
        page.locator(".stage").wait_for(state="detached")
        page.wait_for_function("!history.state.player")
        assert (page.url, page.locator("#traces").is_visible()) == (address, True)
    page.go_back()
    assert page.url == "about:blank", "the player has left no entry in the history"


# -- real systems ----------------------------------------------------------------------------------------------------


def test_keys_choose_the_size_and_the_address_keeps_it(tab: Any, reports: dict[str, Path]) -> None:
    page = open_page(tab, reports["systems"])
    sheet = page.locator(".sheet:not([hidden])")
    page.get_by_label("3", exact=True).focus()
    page.keyboard.press("ArrowRight")
    assert sheet.get_attribute("data-size") == "10"
    unknown = f"{reports['systems'].as_uri()}#size=999&links=moon"
    for address, size in ((page.evaluate("location.href"), "10"), (unknown, "3")):
        page.goto("about:blank")
        page.goto(address)
        assert sheet.get_attribute("data-size") == size


def test_never_is_the_darkest_cell_and_is_named_before_anything_is_chosen(tab: Any, reports: dict[str, Path]) -> None:
    page = open_page(tab, reports["systems"])
    note = page.locator(".sheet:not([hidden]) .notes li", has_text="library defaults").first
    assert "redis-lock" in note.inner_text()
    note.get_by_role("link").click()
    light = """cells => cells.map(cell => { const canvas = new OffscreenCanvas(1, 1).getContext("2d");
      canvas.fillStyle = getComputedStyle(cell).backgroundColor; canvas.fillRect(0, 0, 1, 1);
      return [cell.className === "never",
        canvas.getImageData(0, 0, 1, 1).data.slice(0, 3).reduce((sum, part) => sum + part)]; })"""
    cells = page.eval_on_selector_all(".sheet:not([hidden]) .matrix td[style]", light)
    failed = [lightness for is_failure, lightness in cells if is_failure]
    assert min(lightness for is_failure, lightness in cells if not is_failure) > max(failed) + 60
    assert page.get_by_label("10", exact=True).is_disabled(), "no trial has ten replicas with these settings"


# -- screens and paper -----------------------------------------------------------------------------------------------


def assert_from_the_top_down(page: Any, *parts: str) -> None:
    tops = [page.locator(part).first.bounding_box()["y"] for part in parts]
    assert tops == sorted(tops), parts


FIRST_SCREENS = [("small_bench", "phone", "light"), ("small_bench", "laptop", "dark"), ("systems", "phone", "dark")]


@parametrize(("run", "screen", "scheme"), FIRST_SCREENS, nightly=product(RUNS, SCREENS, ("light", "dark")))
def test_the_answer_stands_above_its_numbers_and_is_legible(
    tab: Any, reports: dict[str, Path], run: str, screen: str, scheme: str
) -> None:
    tab.emulate_media(color_scheme=scheme)
    page = open_page(tab, reports[run], screen)
    width, _ = SCREENS[screen]
    assert page.evaluate("document.documentElement.scrollWidth") == width
    chart = ".sheet:not([hidden]) .chart"
    parts = {
        "small_bench": ("#overview thead", "#overview tbody tr:last-child"),
        "systems": (f"{chart} thead", f"{chart} tbody tr"),
    }
    assert_from_the_top_down(page, RUNS[run], *parts[run])
    assert find_unreadable(page, least=10) == []
    shown = page.evaluate("getComputedStyle(document.body).backgroundColor")
    assert (max(map(int, shown.strip("rgb()").split(","))) < 100) == (scheme == "dark")
    page.screenshot(path=ROOT / "build" / "screenshots" / f"{run}-{screen}-{scheme}.png")
    if run == "small_bench":
        assert find_unreadable(page, least=10, whole_page=True) == []


def test_a_text_that_people_cannot_read_is_found(tab: Any) -> None:
    lines = ("font-size: 8px", "color: #999", "position: absolute; left: 1270px", "position: absolute; top: 0")
    tab.set_content("".join(f'<p style="margin: 0; {line}">planted</p>' for line in lines))
    found = [problem.partition(":")[0].partition(",")[0] for problem in find_unreadable(tab, least=10)]
    assert sorted(found) == ["cut off", "faint", "overlap", "small"]


def test_every_link_leads_somewhere(page: Any, reports: dict[str, Path]) -> None:
    links = page.eval_on_selector_all("a", "links => links.map(link => link.getAttribute('href'))")
    assert {"trials.csv", "figures/messages_by_n.png"} <= set(links)
    assert [link for link in links if not (reports["small_bench"].parent / link).is_file()] == []


@pytest.mark.nightly
@pytest.mark.parametrize("screen", SCREENS)
def test_a_run_of_many_services_begins_with_its_answer(tab: Any, reports: dict[str, Path], screen: str) -> None:
    page = open_page(tab, reports["studies/libraries"], screen)
    assert_from_the_top_down(page, ".answer", ".chart thead", ".chart tbody tr")
    assert "bench/docs" not in page.inner_text("#systems")
    assert find_unreadable(page, least=10) == []


@pytest.mark.nightly
def test_the_replay_of_real_systems_shows_the_outcome_before_it_is_started(tab: Any, reports: dict[str, Path]) -> None:
    page = open_page(tab, reports["systems"])
    page.locator(".replay:visible summary").click()
    lanes = dict(zip(texts(page, ".race:visible .who"), texts(page, ".race:visible .lane"), strict=True))
    assert re.fullmatch(r"0\.0\d s", lanes["postgres-lock"])
    assert len(lanes) > 10
    assert all("trial ended" in text or re.search(r"\d s", text) for text in lanes.values())


@pytest.mark.nightly
@pytest.mark.parametrize("run", RUNS)
def test_a_printer_gets_everything_on_white_paper(tab: Any, reports: dict[str, Path], run: str) -> None:
    page = open_page(tab, reports[run])
    page.emulate_media(color_scheme="dark")
    path = ROOT / "build" / "screenshots" / f"{run}.pdf"
    paper = page.pdf(path=path, format="A4", print_background=True, prefer_css_page_size=True)
    assert len(re.findall(rb"/Type ?/Page\b", paper)) >= 3
    assert page.eval_on_selector_all("details:not([open])", "all => all.length") == 0
    page.emulate_media(media="print", color_scheme="dark")
    width = {"small_bench": 718, "systems": 1046}[run]  # of A4, upright and across, without margins
    page.set_viewport_size({"width": width, "height": 700})
    assert page.evaluate("document.documentElement.scrollWidth") == width, "the browser would shrink every page"
    assert page.evaluate("getComputedStyle(document.body).backgroundColor") == "rgb(255, 255, 255)"
