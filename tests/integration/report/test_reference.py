"""`--reference` in the commands, in Python and in the files that they write."""

import pandas as pd
import pytest

from bench import api
from bench.errors import BadInputError
from bench.report.export import export
from bench.report.page.html_report import build_report
from bench.report.plots.paper import write_paper
from bench.report.table.query import Question
from tests.helpers.commands import bench
from tests.helpers.figures import draw_only
from tests.helpers.written_runs import run_of, served, trials

RUN = ("run", "-e", "simulate", "-a", "bully,ring", "-n", "4", "-f", "none", "-t", "5", "--no-report")
RATIOS = Question("ratios", None, "median", {})


@pytest.fixture(scope="module")
def duel(tmp_path_factory):
    """Among n nodes that all start, Bully sends n² - 1 messages, and Ring 2n²."""
    options = {"nodes": "4,5", "faults": "none,none:for=1s", "latency": "10ms,20ms", "trials": 5, "engine": "simulate"}
    return api.run(algorithms="bully,ring", reference="Bully", **options, out=tmp_path_factory.mktemp("duel") / "run")


def test_a_table_has_a_row_for_each_cost_under_equal_conditions(duel):
    frame = api.table(duel, "ratios", n=4)
    assert set(zip(frame["algorithm"], frame["reference"], strict=True)) == {("Ring", "Bully")}
    assert list(frame["measure"]) == 2 * ["downtime", "all_messages"] + 2 * ["idle_messages"]
    assert list(frame.query("measure == 'downtime'")["reference_mean"]) == pytest.approx([10, 20])
    assert list(frame.query("measure == 'all_messages'")["ratio"]) == pytest.approx([32 / 15] * 2)


def test_reading_a_run_may_change_its_reference(duel):
    assert set(api.table(api.read(duel.folder), "ratios")["reference"]) == {"Bully"}
    assert set(api.table(api.read(duel.folder, reference="ring"), "ratios")["reference"]) == {"Ring"}


def test_the_figure_has_every_ratio_with_its_interval(duel):
    frame = api.table(duel, "ratios")
    lines = [line for axes in api.draw(duel, "ratios").axes for line in axes.lines]
    level = [line.get_xdata() for line in lines if len(set(line.get_ydata())) == 1]
    assert sorted(it[0] for it in level if len(it) == 1) == sorted(frame["ratio"])
    assert sorted(tuple(it) for it in level if len(it) == 2) == sorted(zip(frame["low"], frame["high"], strict=True))


@pytest.mark.nightly
def test_a_paper_gets_the_figure_and_the_table(duel, monkeypatch):
    draw_only(monkeypatch, "ratios")
    monkeypatch.setattr("bench.report.plots.paper._list_figures", lambda *_: [])
    folder = write_paper(duel)
    floats = (folder / "floats.tex").read_text()
    assert "/ratios.pdf}" in floats
    assert "/table-ratios}" in floats
    assert "4 nodes & 5.00 & 2.13" in (folder / "table-ratios.tex").read_text()


@pytest.mark.nightly
def test_report_remembers_the_reference_and_may_override_it(tmp_path):
    bench(*RUN, "--reference", "ring", "-o", "run", cwd=tmp_path)
    bench("report", "run", "--reference", "bully", "--export", "other.csv", cwd=tmp_path)
    bench("report", "run", "--measure", "ratios", "--export", "same.csv", cwd=tmp_path)
    ratios = [pd.read_csv(tmp_path / name)["ratio"].iloc[-1] for name in ("same.csv", "other.csv")]
    assert ratios == pytest.approx([15 / 32, 32 / 15])


def test_an_unknown_reference_writes_nothing(tmp_path, duel):
    other = api.run(algorithms="ring", nodes=3, faults="none", trials=1, engine="simulate", out=tmp_path / "other")
    before = set(tmp_path.rglob("*"))
    for words in (RUN, ("report", str(duel.folder)), ("report", str(duel.folder), str(other.folder))):
        (line,) = bench(*words, "--reference", "raft", cwd=tmp_path, code=2).stderr.splitlines()
        assert line.endswith("choose from bully, ring")
    with pytest.raises(BadInputError, match="choose from bully, ring"):
        api.run(algorithms="bully,ring", reference="raft", out=tmp_path / "run")
    assert set(tmp_path.rglob("*")) == before
    assert not (duel.folder / "report.html").exists()


def test_a_label_stays_text(tmp_path, monkeypatch):
    draw_only(monkeypatch, "ratios")
    label = r"<i>A|B</i> $\x$ 5%"
    columns = {"fault": "leader-crash", "all_messages": 9, "overlap_s": 0.1} | served(0.2)
    groups = [trials(name, 5, **columns) for name in ("mine.py:Mine", "raft")]
    run = run_of(tmp_path / "run", *groups, labels={"mine.py:Mine": label})
    page = build_report(run).read_text()
    assert "&lt;i&gt;A|B&lt;/i&gt; $\\x$ 5% / Raft, 8 nodes" in page
    assert "<i>A|B" not in page
    export([run.folder], RATIOS, [tmp_path / "r.md", tmp_path / "r.tex"], None)
    markdown, latex = ((tmp_path / name).read_text() for name in ("r.md", "r.tex"))
    assert ("A|B" in markdown, r"A\|B" in markdown) == (False, True)
    assert (r"$\x$" in latex, "5%" in latex, r"5\%" in latex) == (False, False, True)
