"""The report in a real headless browser, on every screen and on paper."""

import re
import shutil
from itertools import product
from pathlib import Path
from typing import Any

import pytest

from bench.report.html_report import build_report
from tests import ROOT
from tests.browser import test_layout
from tests.browser import test_page as sample
from tests.browser.readable import find_unreadable
from tests.browser.test_page import RUNS, SCREENS, open_page, texts
from tests.browser.test_page import page as page


@pytest.mark.parametrize("screen", SCREENS)
def test_a_run_of_many_services_begins_with_its_answer(tab: Any, reports: dict[str, Path], screen: str) -> None:
    page, (_, height) = open_page(tab, reports["studies/libraries"], screen), SCREENS[screen]
    for part in (".answer", ".chart thead", ".chart tbody tr"):
        box = page.locator(part).first.bounding_box()
        assert box["y"] + box["height"] < height, part
    assert "bench/docs" not in page.inner_text("#systems")
    assert find_unreadable(page, least=10) == []


def test_the_replay_of_real_systems_shows_the_outcome_before_it_is_started(tab: Any, reports: dict[str, Path]) -> None:
    page = open_page(tab, reports["systems"])
    page.locator(".replay:visible summary").click()
    lanes = dict(zip(texts(page, ".race:visible .who"), texts(page, ".race:visible .lane"), strict=True))
    assert re.fullmatch(r"0\.0\d s", lanes["postgres-lock"])
    assert len(lanes) > 10
    assert all("trial ended" in text or re.search(r"\d s", text) for text in lanes.values())


@pytest.mark.parametrize("run", RUNS)
def test_a_printer_gets_everything_on_white_paper(tab: Any, reports: dict[str, Path], run: str) -> None:
    page = open_page(tab, reports[run])
    page.emulate_media(color_scheme="dark")
    path = ROOT / "build" / "screenshots" / f"{run}.pdf"
    paper = page.pdf(path=path, format="A4", print_background=True, prefer_css_page_size=True)
    assert len(re.findall(rb"/Type ?/Page\b", paper)) in range(3, 120)
    assert page.eval_on_selector_all("details:not([open])", "all => all.length") == 0
    page.emulate_media(media="print", color_scheme="dark")
    width = {"reference": 718, "systems": 1046}[run]  # of A4, upright and across, without margins
    page.set_viewport_size({"width": width, "height": 700})
    assert page.evaluate("document.documentElement.scrollWidth") == width, "the browser would shrink every page"
    assert page.evaluate("getComputedStyle(document.body).backgroundColor") == "rgb(255, 255, 255)"


def test_the_page_with_all_its_figures_is_legible_on_every_screen(tab: Any, tmp_path: Path) -> None:
    path = build_report(Path(shutil.copytree(ROOT / "results" / "reference", tmp_path / "run")))
    for screen in SCREENS:
        test_layout.test_every_text_is_legible_with_the_folds_open(tab, {"reference": path}, screen)
        assert tab.locator("#simulation .panel:visible").count()
        assert test_layout.check_fit(tab) == [], screen


@pytest.mark.parametrize("by", ["click"])
def test_the_button_plays_the_chosen_election(page, by):
    sample.test_the_button_plays_the_chosen_election(page, by)


@pytest.mark.parametrize(
    ("run", "screen", "scheme"),
    [case for case in product(RUNS, SCREENS, ("light", "dark")) if case not in sample.FIRST_SCREENS],
)
def test_the_first_screen_has_the_answer_its_numbers_and_where_it_holds(tab, reports, run, screen, scheme):
    sample.test_the_first_screen_has_the_answer_its_numbers_and_where_it_holds(tab, reports, run, screen, scheme)
