"""A reader sorts the tables of the page, and filters the table "All cells"."""

import re
from pathlib import Path
from typing import Any

import pytest

from bench.report.page.html_report import build_report
from tests.browser.report_page import open_folds, open_page, texts
from tests.browser.report_page import page as page
from tests.helpers.written_runs import FAILED, run_of, served, trials


def read_column(page: Any, head: str) -> list[str]:
    place = texts(page, "#everything thead th").index(head) + 1
    return texts(page, f"#everything tbody tr:visible > :nth-child({place})")


def sort_by(page: Any, head: str) -> list[str]:
    page.locator("#everything thead th").get_by_text(head, exact=True).click()
    return read_column(page, head)


def search(page: Any, typed: str, head: str) -> set[str]:
    page.locator("input.filter").fill(typed)
    return set(read_column(page, head))


def test_a_click_or_a_key_sorts(page: Any) -> None:
    open_folds(page)
    values = [float(text.replace(",", "")) for text in sort_by(page, "Messages") if text != "—"]
    assert values == sorted(values)
    assert texts(page, "[aria-sort=ascending]") == ["Messages"]
    page.locator("#everything").get_by_role("columnheader", name="Algorithm").press("Enter")
    names = read_column(page, "Algorithm")
    assert names == sorted(names, key=str.lower)


@pytest.mark.usefixtures("no_figures")
def test_a_descending_sort_begins_with_the_worst_values(tab: Any, tmp_path: Path) -> None:
    crash: dict[str, Any] = {"fault": "leader-crash"}
    run = run_of(
        tmp_path / "run",
        trials("bully", **crash, **served(0.1)),
        trials("ring", **crash, **served(2.0), overlap_s=0.9),
        trials("lamport", **crash, **served(0.3), overlap_s=0.04, verdict="split", leaders=2),
        trials("raft", **crash, **FAILED, **served(5.0) | {"serves_at_end": False}),
    )
    page = open_page(tab, build_report(run))
    open_folds(page)
    worst_first = {
        "Downtime, ms": ["no leader in 1 of 1", "2,000", "300", "100"],
        "Two leaders, ms": ["≥ 40.0", "900", "—", "—"],
        "Two leaders in total, worst trial": ["to the end", "900", "—", "—"],
    }
    for head, expected in worst_first.items():
        assert sort_by(page, head)[0] != "—"
        assert sort_by(page, head) == expected


def test_the_overview_sorts_too(page: Any) -> None:
    before = texts(page, "#overview td.barred")
    for _ in range(2):
        page.locator("#overview thead").get_by_text("downtime").click()
    assert texts(page, "#overview td.barred") == before[::-1] != before


def test_the_filter_finds_algorithms_sizes_and_the_spelling_of_the_command_line(page: Any) -> None:
    open_folds(page)
    assert search(page, "lamport pause", "Algorithm") == {"Lamport (clock)"}
    assert search(page, "partition:majority,for=1s", "Election") == {"half the followers isolated for 1 s"}
    for size in ("5", "16"):
        assert search(page, f"crash {size}", "Nodes") == {size}
    for typed in ("chang-roberts", "Chang_Roberts", "chang–roberts"):
        assert search(page, f"{typed} 16", "Algorithm") == {"Chang–Roberts"}


def test_the_filter_takes_a_phrase_as_a_whole_and_a_number_for_what_it_stands_beside(
    tab: Any, reports: dict[str, Path]
) -> None:
    page = open_page(tab, reports["reference"])
    open_folds(page)
    leaderless = [it for it in read_column(page, "Outcome") if "no leader" in it]
    search(page, "no leader", "Outcome")
    assert read_column(page, "Outcome") == leaderless != []
    for typed in ("n=5", "split brain 5", "crash 5"):
        assert search(page, typed, "Nodes") == {"5"}
    assert search(page, "700", "Election") == {"crash and recovery after 700 ms", "leader paused for 700 ms"}
    for percent in (5, 10):
        assert search(page, f"loss {percent}", "Election") == {f"crash, {percent}% loss, simulated"}
    assert not any("no majority" in it for it in search(page, "raft leader crash", "Election"))
    assert search(page, "lamp", "Algorithm") == {"Lamport (clock)"}
    assert search(page, "ully", "Algorithm") == set()


def test_a_fault_has_one_name_and_the_filter_finds_it_by_that(page: Any) -> None:
    open_folds(page)
    findings = [line.partition(":")[0] for line in texts(page, "#findings dd div") if ":" in line]
    menu = [name.removesuffix(", with heartbeats") for name in texts(page, "[name=faults] option")]
    assert len({*findings, *menu}) > 8
    for name in (*findings, *menu):
        own = " ".join(name.lower().replace("(simulated)", "").split())
        assert any(found.startswith(own) for found in search(page, name, "Election")), name


@pytest.mark.parametrize("run", ["small_bench", "systems"])
def test_the_filter_finds_its_example_and_says_when_nothing_matches(
    tab: Any, reports: dict[str, Path], run: str
) -> None:
    page = open_page(tab, reports[run])
    open_folds(page)
    example = page.locator("input.filter").get_attribute("placeholder").removeprefix("Filter: ")
    assert len(search(page, example, "Nodes")) == 1
    assert re.fullmatch(r"\d+ of \d+ rows", page.inner_text("#matches"))
    assert search(page, "no-such-fault", "Nodes") == set()
    assert page.inner_text("#matches") == "No row has all of these words."
    assert search(page, "", "Nodes")
    assert page.inner_text("#matches") == ""


def test_back_leads_to_the_same_place_folds_order_and_filter(page: Any) -> None:
    for fold in ("#faults", "#about"):
        page.click(f"{fold} > summary")
    for head in ("Messages", "Messages", "Nodes"):
        sort_by(page, head)
    search(page, "leader crash", "Nodes")
    page.locator("#cells .wide").evaluate("it => it.scrollTo(40, 30)")
    link = page.get_by_role("link", name="messages_by_n.png")
    link.scroll_into_view_if_needed()
    look = """() => [scrollY, [...document.querySelectorAll("[open]")].map(it => it.id), filter.value,
      document.querySelector("#cells .wide").scrollLeft, document.querySelector("#everything").innerText]"""
    before = page.evaluate(look)
    link.click()
    page.wait_for_url("**/*.png")
    page.go_back()
    page.wait_for_function("scrollY > 0")
    assert page.evaluate(look) == before
    assert texts(page, "[aria-sort=ascending]") == ["Nodes"]


def test_a_phone_sorts_a_table_without_heads_and_says_which_table_scrolls(tab: Any, reports: dict[str, Path]) -> None:
    page = open_page(tab, reports["reference"], "phone")
    open_folds(page)
    page.locator("#simulation").get_by_label("Sort by").select_option(label="Leader crash: downtime, descending")
    shown = texts(page, '#simulation td[data-title="Leader crash: downtime"]')
    times = [float(found[1].replace(",", "")) for it in shown if (found := re.match(r"([\d,.]+) ms", it))]
    assert times == sorted(times, reverse=True) != sorted(times)
    assert texts(page, ".scrolls:visible") == texts(page, "#cells .scrolls") == ["Scroll sideways for more columns →"]
    page.set_viewport_size({"width": 1280, "height": 800})
    page.locator("#simulation .sorter").wait_for(state="hidden")


def test_the_captions_say_which_trials_count(tab: Any, reports: dict[str, Path]) -> None:
    page = open_page(tab, reports["reference"])
    open_folds(page)
    assert "The downtime is of all valid trials" in page.inner_text("#cells")
    counts = [int(it.partition("/")[2]) for it in read_column(page, "Elected")]
    assert texts(page, "tr:has(th:text-is('Trials each')) td") == [f"{min(counts)} to {max(counts)}"]
