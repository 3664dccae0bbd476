"""LaTeX compiles what `report --paper` writes, and its figures show every series and error bar."""

import re
import shutil
import subprocess
from pathlib import Path

import pytest

from bench._support.escaping import LATEX, escape_latex
from bench._support.latex_characters import UNSUPPORTED
from bench.report.data.load import load_results
from bench.report.plots.paper import plot_column, write_paper
from tests import ROOT
from tests.helpers.fake_runs import make_trial, write_run
from tests.helpers.needs import need

PAPER = r"""\documentclass[10pt,twocolumn]{article}
\usepackage[margin=0.75in,columnsep=0.33in]{geometry}  % columns of 3.33 inches, as ACM has them
\usepackage{graphicx,booktabs}
\begin{document}"""


@pytest.mark.parametrize("run", ["reference", "systems"])
def test_everything_fits_a_column_of_a_paper(tmp_path: Path, run: str) -> None:
    """LaTeX itself says what is wider or higher than a page of two columns has room for."""
    need("pdflatex")
    folder = write_paper(load_results(Path(shutil.copytree(ROOT / "results" / run, tmp_path / run))))
    # The tables of the failover time are written only for documents that already include them
    files = {*folder.iterdir()} - {*folder.glob("table-*-failover.tex")}
    assert (folder / "floats.tex").read_text().count(r"\caption") == len(files) - 1 > 3
    floats = rf"\newcommand{{\benchdir}}{{{run}/paper}}\input{{\benchdir/floats}}"
    (tmp_path / "paper.tex").write_text("\n".join([PAPER, floats, r"\end{document}"]))
    command = ["pdflatex", "-interaction=nonstopmode", "-halt-on-error", "paper.tex"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout[-2000:]
    assert re.findall("(?:Overfull|Float too large).*", done.stdout) == []


def test_a_table_keeps_the_length_of_a_split_brain(tmp_path: Path) -> None:
    rows = [make_trial(0, fault="partition:minority,for=3s", failover_s=0.3, overlap_s=2.1)]
    folder = write_paper(load_results(write_run(tmp_path / "run", rows)))
    assert "split brain, 2.10 s" in (folder / "table-8-nodes-failover.tex").read_text()


def test_equal_series_stand_side_by_side(tmp_path: Path) -> None:
    rows = [make_trial(k, ("bully", "ring")[k % 2], n=(4, 8)[k // 2]) for k in range(4)]
    (axis,) = plot_column(load_results(write_run(tmp_path / "run", rows)).textbook, "none", "messages").axes
    bully, ring = axis.lines
    assert list(bully.get_ydata()) == list(ring.get_ydata())
    left, right = (line.get_transform().transform(line.get_xydata())[:, 0] for line in (bully, ring))
    assert all(right > left + 2), "pixels"


def test_a_legend_shows_a_name_that_begins_with_an_underscore(tmp_path: Path) -> None:
    rows = [make_trial(k, algorithm="my.py:_Mine", n=4 + k) for k in range(4)]
    figure = plot_column(load_results(write_run(tmp_path / "run", rows)).textbook, "none", "messages")
    assert [text.get_text() for text in figure.legends[0].get_texts()] == ["_Mine"]


def test_the_axis_shows_each_error_bar_to_its_end(tmp_path: Path) -> None:
    rows = [make_trial(k, elect_s=0.2 if k == 5 else 0.1, agree_s=0.0) for k in range(6)]
    (axis,) = plot_column(load_results(write_run(tmp_path / "run", rows)).textbook, "none", "latency").axes
    assert axis.get_xlim()[1] >= 200


def test_every_character_without_a_warning_compiles(tmp_path: Path) -> None:
    need("pdflatex")
    letters = [it for it in map(chr, range(0x20, 0x3000)) if it in LATEX or not UNSUPPORTED.match(it)]
    texts = [escape_latex(" ".join(letters[first : first + 40])) for first in range(0, len(letters), 40)]
    body = [rf"\begin{{table}}[h]\caption{{{it}}}\textbf{{{it}}}\end{{table}}\clearpage" for it in texts]
    (tmp_path / "paper.tex").write_text("\n".join([PAPER, *body, r"\end{document}"]), encoding="utf-8")
    command = ["pdflatex", "-interaction=nonstopmode", "-halt-on-error", "paper.tex"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, errors="replace", check=False)
    assert done.returncode == 0, done.stdout[-2000:]
