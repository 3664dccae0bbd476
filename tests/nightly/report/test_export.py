"""A paper opens with the run's sweep, and LaTeX compiles the exports."""

import re
import subprocess

from bench import api
from bench.report.plots.paper import write_paper
from tests.helpers.commands import bench
from tests.helpers.needs import need
from tests.integration.report.test_export import FAILED
from tests.integration.report.test_export import folder as folder


def test_a_paper_opens_with_the_sweep_and_blames_those_that_failed(folder):
    floats = (write_paper(api.read(folder / "run")) / "floats.tex").read_text()
    captions = dict(pair[::-1] for pair in re.findall(r"\\caption\{(.*)\}\\label\{(.*)\}", floats))
    assert next(iter(captions)) == "fig:elected-by-loss"
    assert FAILED in captions["fig:messages-by-loss"]


def test_the_exports_compile_and_fit_a_column(folder):
    need("pdflatex")
    paper = write_paper(api.read(folder / "run"))
    bench("report", "run", "--export", str(paper / "one.tex"), "--measure", "messages", cwd=folder)
    lines = [
        r"\documentclass[twocolumn]{article}\usepackage[margin=0.75in,columnsep=0.33in]{geometry}",
        r"\usepackage{graphicx,booktabs}\begin{document}\input{floats}\input{one}\end{document}",
    ]
    (paper / "paper.tex").write_text("\n".join(lines))
    command = ["pdflatex", "-interaction=nonstopmode", "-halt-on-error", "paper.tex"]
    done = subprocess.run(command, cwd=paper, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout[-2000:]
    assert "Overfull" not in done.stdout
