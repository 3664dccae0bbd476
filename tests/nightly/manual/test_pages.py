"""Each page shows what its commands print and draw."""

import re
from pathlib import Path

import pytest

from tests.helpers.needs import need
from tests.integration.project.test_pages import check_page
from tests.tools.docs.pages import PAGES, SHELL_BLOCK

WITH_COMMANDS = [page for page in PAGES if SHELL_BLOCK.search(page.read_text())]


@pytest.mark.parametrize("page", WITH_COMMANDS, ids=lambda page: page.stem)
def test_a_page_shows_what_its_commands_do(page: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    words = re.findall(r"[\w./-]+", " ".join(SHELL_BLOCK.findall(page.read_text())))
    need(*(tool for tool in ("gcc", "node") if tool in words))
    check_page(page, tmp_path, only_generated=False)
    if skipped := capsys.readouterr().out.strip():
        pytest.skip(skipped)  # a server that a command needs is not installed
