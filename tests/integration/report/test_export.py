"""`report --export` writes one plot or table, and names its failed trials."""

import re
import subprocess

import pandas as pd
import pytest

from bench import api
from bench.report.export import parse_where
from bench.report.plots.paper import write_paper
from bench.report.table.query import Question, query
from tests.helpers.commands import bench
from tests.helpers.fake_runs import lossy, write_run
from tests.helpers.in_process import succeed
from tests.helpers.needs import need
from tests.helpers.written_runs import FAILED as FAILED_TRIAL
from tests.helpers.written_runs import run_of, trials

FAILED = "Ring 10 of 20"


@pytest.fixture
def folder(tmp_path):
    write_run(tmp_path / "run", lossy())
    return tmp_path


def test_each_format_has_the_chosen_measure(folder):
    files = [f"--export=out.{suffix}" for suffix in ("csv", "md", "tex", "pdf", "png", "svg")]
    choice = ["--measure", "messages", "--by", "loss", "--where", "loss=0.1,0.3", "--mean", "--size", "3x2"]
    assert FAILED in bench("report", "run", *files, *choice, cwd=folder).stdout
    assert list(pd.read_csv(folder / "out.csv")["value"].fillna(-1)) == [88.5, 88.5, 64, -1]
    for name in ("out.md", "out.tex"):
        assert all(words in (folder / name).read_text() for words in ("88.5", "no leader in 8 of 10", FAILED))
    assert re.search(rb"/MediaBox \[ ?0 0 216 144", (folder / "out.pdf").read_bytes())
    assert "most trials failed" in (folder / "out.svg").read_text()
    assert not (folder / "run" / "report.html").exists()


@pytest.mark.parametrize(
    "words",
    [
        "--by loss",
        *(f"--export a.csv {more}" for more in ("--export a.doc", "--size 3", "--where n", "--by x", "--paper")),
        *(f"--export a.csv {more}" for more in ("--statistic p100", "--statistic p99 --mean", "--kind cdf")),
        *("--kind cdf", "--export a.pdf --kind box"),
    ],
)
def test_bad_input_gets_one_line_and_writes_nothing(folder, words):
    assert bench("report", "run", *words.split(), cwd=folder, code=2).stderr.count("\n") == 1
    assert [path.name for path in folder.iterdir()] == ["run"]


def test_a_selection_keeps_the_parameters_of_a_fault_together():
    found = parse_where("n=4,8,fault=pause:leader,for=1s,crash:rank=1,loss=5%")
    assert found == {"n": ["4", "8"], "fault": ["pause:leader,for=1s", "crash:rank=1"], "loss": ["5%"]}


@pytest.mark.nightly
def test_a_paper_opens_with_the_sweep_and_blames_those_that_failed(folder):
    floats = (write_paper(api.read(folder / "run")) / "floats.tex").read_text()
    notes = dict(re.findall(r"\\label\{(.*)\}\n([^%\n]*)", floats))
    assert next(iter(notes)) == "fig:elected-by-loss"
    assert FAILED in notes["fig:messages-by-loss"]


@pytest.mark.nightly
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


@pytest.mark.nightly
@pytest.mark.parametrize("size", [(), ("--size", "6x4")])
def test_the_caption_of_a_plot_leaves_out_the_panels_that_it_does_not_draw(tmp_path, size):
    lossy_ring = trials("ring", n=5, fault="loss:0.2", **FAILED_TRIAL)
    run_of(tmp_path / "run", trials("bully", n=[3, 5]), lossy_ring)
    choice = ("--measure", "messages", "--by", "n", *size)
    assert "Ring" not in succeed("report", str(tmp_path / "run"), f"--export={tmp_path}/a.svg", *choice).stdout
    assert "Ring" not in (tmp_path / "a.svg").read_text()
    assert "Ring 1 of 1" in succeed("report", str(tmp_path / "run"), f"--export={tmp_path}/a.md", *choice).stdout


@pytest.mark.nightly
def test_the_detector_that_a_fault_implies_gives_no_panel_but_one_that_is_swept_does(tmp_path):
    options = {"engine": "simulate", "algorithms": "raft,bully", "nodes": 3, "trials": 1, "profile": "default"}

    def list_panels(name, **more):
        run = api.run(**options, **more, out=tmp_path / name)
        return [panel.x_values for panel in query(run, Question("downtime", "fault", "median", {})).panels]

    faults = ["none", "leader-crash", "cut:leader,for=1s"]
    assert list_panels("implied", faults=",".join(faults)) == [faults]
    faults = ["leader-crash", "crash:f1"]
    assert list_panels("swept", faults=",".join(faults), detector="heartbeat,heartbeat:direct") == [faults, faults]
