"""The page of `small_bench` is in order and legible. Each check returns what is wrong, and finds a planted fault."""

from collections.abc import Callable
from itertools import pairwise
from pathlib import Path
from typing import Any

import pytest

from bench import api
from bench.report.page.html_report import build_report
from tests.browser.readable import find_broken_words, find_unreadable
from tests.browser.report_page import SCREENS, open_folds, open_page, texts
from tests.browser.report_page import page as page
from tests.helpers.figures import draw_only, run_many_patterns

# From the top down; the elements of one part stand side by side
PARTS = [
    ["#findings"],
    ["#overview"],
    ["#messages_by_n"],
    ["#latency_by_n", "#downtime_by_n"],
    ["#critical_paths"],
    ["#messages_by_kind"],
    ["#failure_patterns"],
    ["#simulated_succeeded_by_loss"],
    ["#folds"],
]
MIN_PANEL_WIDTH = 500  # px

WRAPPED = """all => all.filter(element => {
  const walk = document.createTreeWalker(element, NodeFilter.SHOW_TEXT), boxes = [];
  while (walk.nextNode()) {
    const range = document.createRange();
    range.selectNodeContents(walk.currentNode);
    boxes.push(...range.getClientRects());
  }
  // A value can also wrap below its bar
  for (const bar of element.querySelectorAll("i")) boxes.push(...bar.getClientRects());
  return boxes.some(one => boxes.some(other => other.top > one.bottom - 2));
}).map(element => element.textContent.trim())"""
OVERFLOWING = """all => all
  .filter(it => it.scrollWidth > it.clientWidth || it.getBoundingClientRect().right > innerWidth)
  .map(it => it.textContent.trim().slice(0, 30))"""
COLOURS = """cells => {
  const canvas = new OffscreenCanvas(1, 1).getContext("2d", { willReadFrequently: true });
  const isColour = colour => {
    canvas.clearRect(0, 0, 1, 1);
    canvas.fillStyle = colour;
    canvas.fillRect(0, 0, 1, 1);
    const parts = canvas.getImageData(0, 0, 1, 1).data.slice(0, 3);
    return Math.max(...parts) - Math.min(...parts) > 30;  // the greys are bluish
  };
  const plain = ["rgba(0, 0, 0, 0)", getComputedStyle(document.body).backgroundColor];
  return cells.map(cell => ({
    text: cell.textContent.trim(),
    isFailure: cell.classList.contains("failure"),
    isShaded: [cell, cell.parentElement].some(it => !plain.includes(getComputedStyle(it).backgroundColor)),
    hasColour: [cell, ...cell.children].map(it => getComputedStyle(it))
      .some(look => isColour(look.color) || isColour(look.backgroundColor)),
  }));
}"""

Check = Callable[[Any], list[str]]


def select(page: Any, selector: str, script: str) -> list[Any]:
    """Run a script on all elements that match, of which there must be some."""
    assert page.locator(selector).count(), selector
    return list(page.locator(selector).evaluate_all(script))


def check_order(page: Any) -> list[str]:
    boxes = {name: page.locator(name).bounding_box() for part in PARTS for name in part}
    wrong = [f"{part} are not side by side" for part in PARTS if len({boxes[name]["y"] for name in part}) > 1]
    for above, below in pairwise(part[0] for part in PARTS):
        if boxes[above]["y"] + boxes[above]["height"] > boxes[below]["y"]:
            wrong.append(f"{above} is not above {below}")
    return wrong


def check_folds(page: Any) -> list[str]:
    folds = select(page, "details", "all => all.map(it => it.open ? `${it.id}, open` : it.id)")
    return [] if folds == ["faults", "growth", "about"] else folds


def check_panels(page: Any) -> list[str]:
    widths = select(page, ".panel:visible", "all => all.map(it => it.offsetWidth)")
    return [] if len(widths) == 10 and min(widths) >= MIN_PANEL_WIDTH else [f"panels of {widths} px"]


def check_bars(page: Any) -> list[str]:
    values = texts(page, "#overview td.barred")
    widths = select(page, "#overview td.barred i", "all => all.map(it => it.getBoundingClientRect().width)")
    assert texts(page, "#overview th.barred") == ["Leader crash", "downtime"]
    assert len(values) == page.locator("#overview tbody tr").count() > 1
    times = [float(value.removesuffix(" ms").replace(",", "")) for value in values]
    bars = zip(times, widths, strict=True)
    return [f"{time} ms: {width} px" for time, width in bars if abs(width / max(widths) - time / max(times)) > 0.01]


def check_colours(page: Any) -> list[str]:
    """Check the values of all tables. In the open one, the text tells a failure: split brain, or some trials."""
    wrong = [it for it in select(page, ".results td", COLOURS) if it["isShaded"] or it["hasColour"] != it["isFailure"]]
    for cell in select(page, "#overview td", COLOURS):
        has_failed = " of " in cell["text"] and not cell["text"].startswith("0 of") and "stale" not in cell["text"]
        if cell["hasColour"] != (has_failed or "split brain" in cell["text"]):
            wrong.append(cell)
    return [cell["text"] for cell in wrong]


def check_fit(page: Any) -> list[str]:
    overflowing = select(page, "html, #overview :is(.wide, th, td)", OVERFLOWING)
    # The time of an outcome may stand below it
    wrapped = select(page, "#overview td:not(:has(small))", WRAPPED)
    return overflowing + [text for text in wrapped if not text.startswith(("split brain,", "stale leader,"))]


def check_headings(page: Any) -> list[str]:
    """Check that each value of the open table is visible, and stands below its heading."""
    misplaced = """cells => cells.filter(cell => {
      const head = cell.closest("table").tHead.lastElementChild.cells[cell.cellIndex];
      const [own, above] = [cell, head].map(it => it.getBoundingClientRect());
      return !own.width || !head.innerText || Math.abs(own.left - above.left) > 1;
    }).map(cell => cell.textContent)"""
    return select(page, "#overview td", misplaced)


def check_legibility(page: Any) -> list[str]:
    return find_unreadable(page, least=10, whole_page=True)


def test_the_open_page_has_its_parts_in_order(page: Any) -> None:
    assert texts(page, "#findings dt") == ["Messages", "Uniqueness", "Fault tolerance", "Termination"]
    for check in (check_order, check_folds, check_panels, check_bars):
        assert check(page) == []


def test_only_a_failure_has_a_colour_in_a_table(page: Any) -> None:
    for scheme in ("light", "dark"):
        page.emulate_media(color_scheme=scheme)
        assert check_colours(page) == []


@pytest.mark.parametrize("screen", ["laptop", "phone"])
def test_the_overview_fits(tab: Any, reports: dict[str, Path], screen: str) -> None:
    page = open_page(tab, reports["small_bench"], screen)
    heads = [" ".join(text.split()) for text in texts(page, "#overview thead th:visible") if text]
    groups = ["5 nodes", "First election, all nodes start", "Leader crash", "Idle", "Leader isolated"]
    assert heads == [*groups, "messages", "election latency", "downtime", "messages/s", "for 1 s, worst trial"]
    assert check_fit(page) + check_headings(page) + check_legibility(page) == []


def test_the_table_of_all_algorithms_fits_a_laptop(page: Any) -> None:
    open_folds(page)
    assert select(page, "#simulation .wide", OVERFLOWING) == []


def test_a_phone_shows_every_value_of_all_algorithms_beside_its_heading(tab: Any, reports: dict[str, Path]) -> None:
    page = open_page(tab, reports["reference"], "phone")
    open_folds(page)
    assert select(page, ".wide:has(.results), .results td", OVERFLOWING) == []
    headings = "all => all.map(it => getComputedStyle(it, '::before').content)"
    assert '"Leader crash: downtime"' in select(page, "#simulation tbody tr:last-child td", headings)


@pytest.mark.parametrize("run", ["small_bench", "systems"])
def test_no_label_breaks_inside_a_word_on_a_phone(tab: Any, reports: dict[str, Path], run: str) -> None:
    page = open_page(tab, reports[run], "phone")
    open_folds(page)
    assert find_broken_words(page) == []


@pytest.mark.parametrize("faults", [None, "leader-crash"], ids=["small_bench", "one-fault"])
def test_suspicions_are_explained_where_they_first_appear(
    tab: Any, reports: dict[str, Path], tmp_path: Path, faults: str | None
) -> None:
    path = reports["small_bench"]
    if faults:
        options = {"algorithms": "bully,ring", "nodes": "3,5", "trials": 2, "engine": "simulate"}
        path = build_report(api.run(**options, faults=faults, profile="default", out=tmp_path / "run"))
    page = open_page(tab, path)
    first = page.locator("figure, #overview").filter(has_text="suspicion").first
    assert "the failure detector reports a silent node" in first.text_content()


def assert_legible_with_the_folds_open(page: Any) -> None:
    open_folds(page)
    for scheme in ("light", "dark"):
        page.emulate_media(color_scheme=scheme)
        assert check_legibility(page) == []
    assert page.evaluate("document.documentElement.scrollWidth <= innerWidth")


@pytest.mark.parametrize("screen", ["laptop", "phone"])
def test_every_text_is_legible_with_the_folds_open(tab: Any, reports: dict[str, Path], screen: str) -> None:
    assert_legible_with_the_folds_open(open_page(tab, reports["small_bench"], screen))


@pytest.mark.parametrize("screen", ["laptop", "phone"])
def test_the_bars_of_every_cut_are_legible_and_in_proportion(tab: Any, tmp_path: Path, screen: str) -> None:
    options = {"algorithms": "bully,raft", "nodes": 4, "trials": 1, "faults": "cut:every", "engine": "simulate"}
    page = open_page(tab, build_report(api.run(**options, profile="default", out=tmp_path / "run")), screen)
    for scheme in ("light", "dark"):
        page.emulate_media(color_scheme=scheme)
        assert check_legibility(page) == []
    assert page.evaluate("document.documentElement.scrollWidth <= innerWidth")
    per_trial = select(page, ".shares span", "all => all.map(it => it.getBoundingClientRect().width / it.textContent)")
    assert max(per_trial) < 1.05 * min(per_trial)


def check_versions(page: Any) -> list[str]:
    """Check that the failure patterns show once, in the version for the width of the screen."""
    shown = page.locator("#failure_patterns .curves:visible").evaluate_all("all => all.map(it => it.className)")
    wanted = "phone" if page.viewport_size["width"] == SCREENS["phone"][0] else "desktop"
    return [] if shown == [f"curves {wanted}"] else [f"{shown} are shown"]


def test_the_failure_patterns_show_once_and_legibly(
    tab: Any, reports: dict[str, Path], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    usual = reports["small_bench"]  # with all its figures, since other tests share it
    draw_only(monkeypatch, "failure_patterns")
    for path in (usual, build_report(run_many_patterns(tmp_path / "run"))):
        for screen in ("laptop", "phone"):
            page = open_page(tab, path, screen)
            assert check_versions(page) + check_legibility(page) == [], screen
            assert page.evaluate("document.documentElement.scrollWidth <= innerWidth")


# A check, an element, and what is done to it
PLANTED: list[tuple[Check, str, str]] = [
    (check_order, "#patterns", "document.body.prepend(it)"),
    (check_order, "#opening .plots", "it.style.display = 'block'"),
    (check_folds, "#about", "it.append(document.createElement('details'))"),
    (check_panels, ".panel", "it.after(it.cloneNode(true))"),
    (check_bars, "#overview td i", "it.style.setProperty('--length', 0.3)"),
    (check_colours, "#overview td", "it.className = 'failure'"),
    (check_colours, "#simulation td", "it.className = 'failure'; it.style.color = 'inherit'"),
    (check_colours, "#simulation td", "it.style.background = '#eee'"),
    (check_fit, "#overview table", "it.style.width = '101%'"),
    (check_fit, "#overview td", "it.innerHTML = '21<br>ms'"),
    (check_headings, "#overview td", "it.hidden = true"),
    (check_versions, "#failure_patterns .phone", "it.style.display = 'block'"),
    (check_versions, "#failure_patterns .desktop", "it.style.display = 'none'"),
    (check_legibility, "#overview td", "it.style.color = '#aaa'"),
    (check_legibility, "#failure_patterns text", "it.after(it.cloneNode(true))"),
    (check_legibility, "#failure_patterns .panel", "it.style.width = '390px'"),
    (check_legibility, "#downtime_by_n text", "it.style.translate = '600px'"),
    (check_legibility, "#downtime_by_n [data-a] text", "it.style.fill = 'gold'"),
]


def test_each_check_finds_a_planted_fault(page: Any) -> None:
    body = page.inner_html("body")
    for check, selector, fault in PLANTED:
        assert check(page) == []
        page.locator(selector).first.evaluate(f"it => {{ {fault}; }}")
        assert check(page) != [], fault
        page.evaluate("html => { document.body.innerHTML = html; }", body)


@pytest.mark.nightly
def test_the_page_is_legible_on_every_screen(tab: Any, reports: dict[str, Path]) -> None:
    path = reports["small_bench"]
    for screen in SCREENS:
        assert_legible_with_the_folds_open(open_page(tab, path, screen))
        assert check_fit(tab) == [], screen
