"""The README's program runs, and the tool that runs pages notices a stale one."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

from bench.tools.docs.pages import Failed, carry_out_page
from tests import ROOT
from tests.helpers.commands import bench


def test_pandas_redraws_the_sweep_of_the_readme(tmp_path):
    text = (ROOT / "README.md").read_text().partition("## Run your own sweep")[2]
    (command,) = re.findall(r"^election-bench (run .*)", text, re.MULTILINE)
    (program,) = re.findall(r"```python\n(.*?)```", text, re.DOTALL)
    small = re.sub(r"-n \S+(.*)-t \d+", r"-n 3,5\1-t 1 -e simulate", command)
    bench(*small.split(), cwd=tmp_path)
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
