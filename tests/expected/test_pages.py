"""Each page of the manual shows what its commands print and draw."""

import re
from pathlib import Path

import pytest

from bench import api
from bench.plotting.figure_style_and_save import format_svg
from bench.report.data.load import load_results
from bench.tools.docs.pages import DOCS, PAGES, SHELL_BLOCK, carry_out_page, drawn_files
from tests import ROOT
from tests.conftest import Expect
from tests.helpers.manual import CATALOGUES
from tests.helpers.needs import need
from tests.helpers.nightly import parametrize

COMMANDS = {page: " ".join(SHELL_BLOCK.findall(page.read_text())) for page in PAGES}
WITH_COMMANDS = [page for page in PAGES if COMMANDS[page]]
# The commands of the other pages take minutes
WITH_TRACES = [page for page in PAGES if "election-bench trace" in COMMANDS[page]]
# `tests/core` has the catalogues
WITH_GENERATED_PARTS = [page for page in PAGES if page not in (*CATALOGUES, *WITH_TRACES)]


def check_page(page: Path, home: Path, expect: Expect, only_generated: bool) -> None:
    """Check that a page and its figures stay as they are when it is carried out in `home`."""
    text = page.read_text()
    expect(page, carry_out_page(text, home, only_generated))
    for link, drawn in drawn_files(text, home).items():
        expect(page.parent / link, drawn.read_text(encoding="utf-8"))


@pytest.mark.parametrize("page", WITH_GENERATED_PARTS, ids=lambda page: page.stem)
def test_the_generated_parts_of_a_page_are_current(page: Path, tmp_path: Path, expect: Expect) -> None:
    check_page(page, tmp_path, expect, only_generated=page in WITH_COMMANDS)


@parametrize("page", WITH_TRACES, nightly=WITH_COMMANDS, ids=lambda page: page.stem)
def test_a_page_shows_what_its_commands_do(
    page: Path, tmp_path: Path, expect: Expect, capsys: pytest.CaptureFixture[str]
) -> None:
    words = re.findall(r"[\w./-]+", COMMANDS[page])
    need(*(tool for tool in ("gcc", "node") if tool in words))
    check_page(page, tmp_path, expect, only_generated=False)
    if skipped := capsys.readouterr().out.strip():
        pytest.skip(skipped)  # a server that a command needs is not installed


def test_the_figures_of_the_results_are_drawn_from_the_reference_run(expect: Expect) -> None:
    run = load_results(ROOT / "results" / "reference")
    stems = re.findall(r"figures/reference_(\w+)\.svg", (DOCS / "studies" / "results.md").read_text())
    assert stems
    for stem in stems:
        expect(DOCS / "figures" / f"reference_{stem}.svg", format_svg(api.draw(run, stem), letters=True))
