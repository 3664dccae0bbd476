"""The list of figures decides which trials each one draws, and where it stands on the page."""

import re
import shutil
from dataclasses import replace

import pytest

from bench.report.data.load import load_results
from bench.report.data.measures import BYTES
from bench.report.html_report import build_report
from bench.report.plots import filters, render
from bench.report.plots.figure_spec import FigureSpec, Place
from tests import ROOT
from tests.helpers.crash_trials import crashes
from tests.helpers.fake_runs import HALVES, PAUSE, lossy, read
from tests.helpers.figures import list_open, list_shown
from tests.helpers.graph_runs import star as star
from tests.helpers.projected_run import projected_run
from tests.helpers.written_runs import FAILED, run_of, trials


def read_figures(html):
    """Return the texts that each figure draws, in the order of the page."""
    figures = re.findall('<figure id="(.*?)"(.*?)</figure>', html, re.S)
    return {stem: re.findall("<text[^>]*>([^<]*)", body) for stem, body in figures}


def test_make_bench_opens_with_sizes_then_patterns_then_cuts(small_bench, tmp_path):
    page = build_report(shutil.copytree(small_bench, tmp_path / "run")).read_text()
    above, folds = page.split('<section id="folds"')
    parts = re.findall('<(?:dl|figure|section) id="(?!opening|patterns)(.*?)"', above)
    assert parts == [
        "findings",
        "overview",
        "messages_by_n",
        "latency_by_n",
        "downtime_by_n",
        "failure_patterns",
        "cuts",
    ]
    drawn = {stem: " ".join(texts) for stem, texts in read_figures(above).items()}
    starts = "one node starts|all nodes start"
    assert re.findall(starts, drawn["messages_by_n"]) == ["one node starts", "all nodes start"]
    assert re.findall(starts, drawn["latency_by_n"]) == ["all nodes start"]
    assert "downtime (ms)" in drawn["downtime_by_n"]
    assert "messages" not in drawn["downtime_by_n"]
    assert "downtime_by_trial" in read_figures(folds)

    def list_losses(html):
        return set(re.findall(r"(\d+)%\s+loss", re.sub("<[^>]*>", " ", html)))

    assert list_losses(above) == {"10"}
    assert list_losses(folds) >= {"1", "5", "10"}


@pytest.mark.parametrize(
    ("other", "place"),
    [({"algorithm": "raft"}, Place.OPENING), ({"n": 4}, Place.FAULTS), ({"fault": PAUSE}, Place.FAULTS)],
)
def test_the_dots_of_the_downtime_are_open_only_for_one_size_and_one_pattern(tmp_path, other, place):
    assert list_shown(run_of(tmp_path / "run", crashes(), crashes(**other)))["downtime_by_trial"] is place


@pytest.mark.parametrize(
    ("columns", "is_drawn"),
    [({}, False), ({"fault": "leader-crash"}, True), (FAILED, True), ({"overlap_s": 0.001}, True)],
)
def test_the_failure_patterns_need_a_fault_or_a_failure(tmp_path, columns, is_drawn):
    run = run_of(tmp_path / "run", trials(count=3), trials(**columns))
    assert ("failure_patterns" in list_open(run)) == is_drawn


def test_one_entry_puts_bytes_by_failure_pattern_on_the_page(tmp_path, monkeypatch):
    entry = FigureSpec("bytes_by_pattern", filters.patterns, [BYTES], "algorithm", place=Place.PATTERNS)
    monkeypatch.setattr(render, "FIGURES", [entry])
    rows = trials(["bully", "ring"] * 2, fault=[PAUSE, PAUSE, HALVES, HALVES], bytes=[111, 222, 333, 444])
    above, _ = build_report(run_of(tmp_path / "run", rows)).read_text().split('<section id="folds"')
    texts = " ".join(read_figures(above)["bytes_by_pattern"])
    assert re.findall("111|222|333|444|paused|halves", texts) == ["111", "222", "paused", "333", "444", "halves"]


def hide_labels(run):
    """Give the values of column `fault` names that say nothing, and that sort the other way round."""
    labels = sorted(run.trials["fault"].unique(), reverse=True)
    names = {label: f"x{number:03}" for number, label in enumerate(labels)}
    elections = {name: replace(run.conditions(label), name=name) for label, name in names.items()}
    return replace(run, trials=run.trials.assign(fault=run.trials["fault"].map(names)), elections=elections)


def test_no_filter_reads_a_label(tmp_path, small_bench, star):
    stored = [small_bench, ROOT / "results" / "studies" / "ttl"]
    runs = [*map(load_results, [*stored, projected_run(tmp_path / "projected")]), star]
    runs.append(read(tmp_path / "loss", lossy()))
    runs.append(run_of(tmp_path / "delays", trials(fault=["none", "delay:1ms", "delay:5ms"])))
    cascades = [f"cascade:{count}" for count in range(1, 8)]
    runs.append(run_of(tmp_path / "sweep", trials(fault=cascades), trials(fault=cascades, n=9)))
    pairs = [(run, hide_labels(run)) for run in runs]
    for entry in render.FIGURES:
        for run, opaque in pairs:
            assert list(entry.select(opaque).trials["trial"]) == list(entry.select(run).trials["trial"]), entry
        assert any(len(entry.select(run).trials) for run in runs), f"add a run that has trials for {entry}"
