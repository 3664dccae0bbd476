"""The report in a real headless browser: what a reader sees and clicks. Screenshots are left in `build/screenshots`."""

import re
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from tests import ROOT
from tests.browser.readable import find_unreadable

SCREENS = {"hall": (1920, 1080), "laptop": (1280, 800), "tablet": (800, 900), "phone": (390, 844)}
RUNS = {"reference": "#findings", "systems": ".sheet:not([hidden]) .answer"}


@pytest.fixture
def page(tab: Any, reports: dict[str, Path]) -> Any:
    """The page of the reference run on a laptop."""
    return open_page(tab, reports["reference"])


def open_page(tab: Any, path: Path, screen: str = "laptop") -> Any:
    tab.set_viewport_size(dict(zip(("width", "height"), SCREENS[screen], strict=True)))
    tab.goto(path.as_uri())
    return tab


# -- the bar ---------------------------------------------------------------------------------------------------------


def texts(page: Any, selector: str) -> list[str]:
    return [text.strip() for text in page.locator(selector).all_inner_texts()]


def test_the_size_changes_the_scorecard_and_the_matrix_and_the_address_keeps_it(
    page: Any, reports: dict[str, Path]
) -> None:
    names = texts(page, ".scorecard:visible tbody th")
    below = page.inner_html("#plots")
    first = page.inner_text(".scorecard:visible thead th")
    assert page.inner_text("#patterns th:visible") == first == "5 nodes"
    page.get_by_label("3", exact=True).last.check()
    assert page.inner_text(".scorecard:visible thead th") == "3 nodes"
    assert "3 nodes" in page.inner_text("#patterns [data-n]:visible")
    assert texts(page, ".sizes input:checked + span") == ["3"] * 2
    assert (texts(page, ".scorecard:visible tbody th"), page.inner_html("#plots")) == (names, below)
    address = page.evaluate("location.href")
    page.goto("about:blank")
    page.goto(address)
    assert page.inner_text(".scorecard:visible thead th") == "3 nodes"
    page.goto("about:blank")
    page.goto(f"{reports['reference'].as_uri()}#nodes=999&links=moon")
    assert page.inner_text(".scorecard:visible thead th") == first


def test_the_bar_is_moved_by_keys(page: Any) -> None:
    page.get_by_label("3", exact=True).first.check()
    page.keyboard.press("ArrowRight")
    assert page.evaluate("location.hash") == "#nodes=5"


def test_the_parts_of_a_downtime_are_as_long_as_its_time(page: Any) -> None:
    widths = "all => all.map(one => one.children[0].offsetWidth + one.children[1].offsetWidth)"
    bars = np.array(page.eval_on_selector_all(".scorecard:not([hidden]) .parts", widths))
    times = np.array([float(re.match(r"[\d.]+", text)[0]) for text in texts(page, ".scorecard:visible td.barred")])
    assert len(times) == page.locator(".scorecard:visible tbody tr").count() > 1
    assert np.allclose(bars / bars.max(), times / times.max(), atol=0.03)


def test_the_sentences_both_plots_and_the_matrix_fit_on_one_screen(page: Any) -> None:
    parts = ["#findings", "#messages_by_n", "#latency_by_n", "#patterns table:visible"]
    sentences, messages, latency, matrix = (page.locator(part).bounding_box() for part in parts)
    assert sentences["y"] < messages["y"] == latency["y"] < matrix["y"]
    assert matrix["y"] + matrix["height"] <= SCREENS["laptop"][1]
    assert texts(page, "#patterns tbody th:visible")[0] == "Cold start"
    further = ["#downtime_by_share", "#leaders_by_time", "#messages_by_n-further", ".scorecard:visible"]
    tops = [matrix["y"], *(page.locator(part).bounding_box()["y"] for part in further)]
    assert tops == sorted(tops)


def test_the_page_is_short_and_its_scorecard_fits(page: Any) -> None:
    assert page.evaluate("document.documentElement.scrollHeight") <= 5200
    assert page.locator(".scorecard:visible .wide").evaluate("it => it.scrollWidth <= it.clientWidth")


@pytest.mark.parametrize("by", ["keys"])
def test_the_button_plays_the_chosen_election(page: Any, by: str) -> None:
    page.locator("#traces summary").click()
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
    assert page.locator(".stage").count() == 0
    assert button.evaluate("button => button === document.activeElement")


# -- real systems ----------------------------------------------------------------------------------------------------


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


FIRST_SCREENS = [("reference", "phone", "light"), ("reference", "laptop", "dark"), ("systems", "phone", "dark")]


@pytest.mark.parametrize(("run", "screen", "scheme"), FIRST_SCREENS)
def test_the_first_screen_has_the_answer_its_chart_and_where_it_holds(
    tab: Any, reports: dict[str, Path], run: str, screen: str, scheme: str
) -> None:
    tab.emulate_media(color_scheme=scheme)
    page, (width, height) = open_page(tab, reports[run], screen), SCREENS[screen]
    assert page.evaluate("document.documentElement.scrollWidth") == width
    chart = ".sheet:not([hidden]) .chart"
    parts = {
        "reference": ("#opening .panel",),
        "systems": (f"{chart} thead", f"{chart} tbody tr"),
    }
    for part in (RUNS[run], *parts[run]):
        box = page.locator(part).first.bounding_box()
        assert box["y"] + box["height"] < height, part
    assert find_unreadable(page, least=10) == []
    shown = page.evaluate("getComputedStyle(document.body).backgroundColor")
    assert (max(map(int, shown.strip("rgb()").split(","))) < 100) == (scheme == "dark")
    page.screenshot(path=ROOT / "build" / "screenshots" / f"{run}-{screen}-{scheme}.png")
    if run == "reference":
        for figure in page.locator("#opening .panel, #plots .panel").all():
            figure.evaluate("figure => figure.scrollIntoView()")
            assert find_unreadable(page, least=10) == []


def test_a_phone_shows_every_measure_with_its_heading(tab: Any, reports: dict[str, Path]) -> None:
    page = open_page(tab, reports["reference"], "phone")
    cells = ":is(.scorecard, #patterns div):not([hidden]) > .wide tbody td[data-head]:not(:empty)"
    look = """it => [it.offsetWidth > 0, it.getBoundingClientRect().right <= innerWidth,
      getComputedStyle(it, "::before").content]"""
    seen = page.eval_on_selector_all(cells, f"all => all.map({look})")
    assert all(is_visible and fits for is_visible, fits, _ in seen)
    heads = {head.strip('"') for _, _, head in seen}
    assert {"Messages", "Latency, ms", "Hops", "Downtime, ms", "Bully", "Raft"} <= heads
    assert "leader crash" in " ".join(texts(page, ".scorecard:visible .where:visible"))


def test_a_text_that_people_cannot_read_is_found(tab: Any) -> None:
    lines = ("font-size: 8px", "color: #999", "position: absolute; left: 1270px", "position: absolute; top: 0")
    tab.set_content("".join(f'<p style="margin: 0; {line}">planted</p>' for line in lines))
    found = [problem.partition(":")[0].partition(",")[0] for problem in find_unreadable(tab, least=10)]
    assert sorted(found) == ["cut off", "faint", "overlap", "small"]


def test_tables_sort_and_filter(page: Any) -> None:
    def column(place: int) -> list[str]:
        return texts(page, f"#everything tbody tr:visible td:nth-child({place})")

    page.locator("#cells summary").click()
    table = page.locator("#everything")
    messages = table.locator("th", has_text=re.compile("^Messages$"))
    messages.click()
    values = [float(text.replace(",", "")) for text in column(6) if text != "—"]
    assert values == sorted(values)
    assert messages.get_attribute("aria-sort") == "ascending"
    page.get_by_role("columnheader", name="Algorithm").press("Enter")
    assert column(1) == sorted(column(1), key=str.lower)
    page.locator("input.filter").fill("lamport pause")
    assert {label.split()[0] for label in column(1)} == {"Lamport"}
    assert all("pause" in election for election in column(2))
    page.locator("input.filter").fill("16")
    assert set(column(3)) == {"16"}
    for typed in ("chang-roberts", "Chang_Roberts", "chang–roberts"):
        page.locator("input.filter").fill(f"{typed} 16")
        assert set(column(1)) == {"Chang–Roberts"}


def test_every_link_leads_somewhere(page: Any, reports: dict[str, Path]) -> None:
    links = page.eval_on_selector_all("a", "links => links.map(link => link.getAttribute('href'))")
    assert {"trials.csv", "figures/messages_by_n.png"} <= set(links)
    assert [link for link in links if not (reports["reference"].parent / link).is_file()] == []
