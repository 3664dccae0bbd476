"""Each page shows what its commands print and draw, and the tool that runs pages notices a stale one."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests import ROOT
from tests.helpers.commands import bench
from tests.helpers.manual import CATALOGUES
from tests.helpers.needs import need
from tests.tools.docs.pages import DOCS, PAGES, SHELL_BLOCK, Failed, carry_out_page, drawn_files

# `tests/core` has the catalogues. The figure of choose.md takes seconds, and the nightly run of that page draws it
ELSEWHERE = [*CATALOGUES, DOCS / "choose.md"]

WITH_COMMANDS = [page for page in PAGES if SHELL_BLOCK.search(page.read_text())]


def check_page(page: Path, home: Path, only_generated: bool) -> None:
    """Check that a page and its figures stay as they are when it is carried out in `home`."""
    text = page.read_text()
    assert carry_out_page(text, home, only_generated) == text, "run `make docs`"
    for link, drawn in drawn_files(text, home).items():
        assert drawn.read_bytes() == (page.parent / link).read_bytes(), f"{link}: run `make docs`"


@pytest.mark.parametrize("page", [page for page in PAGES if page not in ELSEWHERE], ids=lambda page: page.stem)
def test_the_generated_parts_of_a_page_are_current(page: Path, tmp_path: Path) -> None:
    has_commands = bool(SHELL_BLOCK.search(page.read_text()))
    check_page(page, tmp_path, only_generated=has_commands)


def test_pandas_redraws_the_sweep_of_the_readme(tmp_path):
    text = (ROOT / "README.md").read_text()
    (command,) = re.findall(r"^election-bench (run .*)", text, re.MULTILINE)
    (program,) = re.findall(r"```python\n(.*?)```", text, re.DOTALL)
    bench(*re.sub(r"-t \d+", "-t 1 -e simulate", command).split(), cwd=tmp_path)
    subprocess.run([sys.executable, "-c", program], cwd=tmp_path, check=True)
    assert (tmp_path / "crash.png").stat().st_size


def test_a_page_that_says_something_else_is_noticed(tmp_path: Path) -> None:
    stale = "```console\n$ echo three leaders\none leader\n```"
    assert carry_out_page(stale, tmp_path) == "```console\n$ echo three leaders\nthree leaders\n```"
    (tmp_path / "more").mkdir()
    with pytest.raises(Failed, match="did you mean leader-crash"):
        carry_out_page("```sh\nelection-bench run -f leder-crash\n```", tmp_path / "more")


def test_a_page_runs_where_its_readers_are(tmp_path: Path) -> None:
    with pytest.raises(Failed, match=r"no (folder|directory) 'figures'"):
        carry_out_page("```sh\nelection-bench trace -e simulate -a ring -o figures/ring.svg\n```", tmp_path / "a")
    find = 'python -c "import bench; print(bench.__file__)"'
    with pytest.raises(Failed, match="No such file"):
        carry_out_page(f"```sh\ncat $({find})\n```", tmp_path / "b")
    carry_out_page(f'```sh\ncat "$({find})"\n```', tmp_path / "c")


@pytest.mark.nightly
@pytest.mark.parametrize("page", WITH_COMMANDS, ids=lambda page: page.stem)
def test_a_page_shows_what_its_commands_do(page: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    words = re.findall(r"[\w./-]+", " ".join(SHELL_BLOCK.findall(page.read_text())))
    need(*(tool for tool in ("gcc", "node") if tool in words))
    check_page(page, tmp_path, only_generated=False)
    if skipped := capsys.readouterr().out.strip():
        pytest.skip(skipped)  # a server that a command needs is not installed
