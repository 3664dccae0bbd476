"""Every sheet, cell and row of the stored runs of real systems says what their trials say."""

import re
from pathlib import Path
from typing import Any

import pytest

from bench.report.systems.failover_matrix import SETTING_NAMES
from tests.browser.sheets import Sheet, expect_cell, expect_row, expect_sentence, name_column, read_cells

READ = """() => {
  const sheet = document.querySelector(".sheet:not([hidden])");
  const text = (cell, part) => cell.querySelector(part)?.innerText ?? "";
  const name = row => row.cells[0].innerText.replace("*", "");
  const rows = [...sheet.querySelectorAll(".matrix tbody tr:not(.kind)")];
  return {
    said: [...sheet.querySelectorAll(".answer, .winner")].map(one => one.textContent.trim()),
    best: rows.filter(row => row.cells[0].className === "best").map(name),
    cells: rows.flatMap(row => [...row.querySelectorAll("td:not(.none)")].map(cell => [
      name(row), row.closest("table").tHead.rows[0].cells[cell.cellIndex].innerText,
      [cell.firstChild.textContent.trim(), text(cell, "small:not(.both)"), text(cell, ".both")]])) }; }"""


def click_through(page: Any) -> dict[Sheet, dict[str, Any]]:
    """What every sheet shows once it is chosen."""
    shown = {}
    sheets = page.eval_on_selector_all(".sheet", "all => all.map(one => [one.dataset.settings, one.dataset.size])")
    for settings, size in [*sheets, *reversed(sheets)]:
        for key, value in (("settings", settings), ("size", size)):
            page.locator(f'#systems-bar input[name="{key}"][value="{value}"]').evaluate("input => input.click()")
        found = page.evaluate(READ)
        assert shown.setdefault((settings, size), found) == found
    return shown


@pytest.mark.usefixtures("no_figures")
@pytest.mark.parametrize("run", ["systems"])
def test_real_systems_cell_by_cell(tab: Any, tmp_path: Path, reports: dict[str, Path], run: str) -> None:
    path = reports[run]
    sheets = read_cells(path.parent)
    tab.goto(path.as_uri())
    shown = click_through(tab)
    assert shown.keys() == {(SETTING_NAMES.get(settings, settings), size) for settings, size in sheets}
    for (settings, size), cells in sheets.items():
        sheet = shown[SETTING_NAMES.get(settings, settings), size]
        said, best = expect_sentence(cells)
        assert not said or said in sheet["said"]
        assert set(sheet["best"]) == best
        expected = {
            (who, name_column(fault, cells)): expect_cell(who, fault, ends) for (who, fault), ends in cells.items()
        }
        assert {(who, head): cell for who, head, cell in sheet["cells"]} == expected
    heads, *rows = tab.eval_on_selector_all(
        "#everything tr", "rows => rows.map(row => [...row.cells].map(cell => cell.textContent))"
    )
    rows = [[re.sub(r" \(trials? .*?\)", "", text) for text in row] for row in rows]
    table = [{head: text for head, text in zip(heads, row, strict=True) if text != "—"} for row in rows]
    expected_rows = [
        expect_row(at, who, fault, ends) for at, cells in sheets.items() for (who, fault), ends in cells.items()
    ]
    assert sorted(table, key=str) == sorted(expected_rows, key=str)


@pytest.mark.parametrize("width", [1280, 390])
def test_every_number_of_real_systems_is_on_screen(tab: Any, reports: dict[str, Path], width: int) -> None:
    tab.set_viewport_size({"width": width, "height": 800})
    tab.goto(reports["systems"].as_uri())
    sheet = tab.locator(".sheet:not([hidden])")
    rights = sheet.locator("td").evaluate_all("cells => cells.map(cell => cell.getBoundingClientRect().right)")
    assert len(rights) > 300
    assert max(rights) <= width
    assert sheet.locator(".answer").inner_text().startswith("Recommended: ")
