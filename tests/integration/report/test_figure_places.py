"""The list of figures decides which trials each one draws, and where it stands on the page."""

import re
import shutil
from dataclasses import replace

import pytest

from bench import api
from bench.report.data.load import load_results
from bench.report.data.measures import BYTES
from bench.report.page.html_report import build_report
from bench.report.page.page_folds import collect_folded_tables
from bench.report.plots import filters, render
from bench.report.plots.figure_spec import FigureSpec, Place
from tests import ROOT
from tests.helpers.crash_trials import crashes
from tests.helpers.fake_runs import HALVES, PAUSE, lossy, read
from tests.helpers.figures import list_open, list_shown
from tests.helpers.graph_runs import star as star
from tests.helpers.nightly import parametrize
from tests.helpers.projected_run import projected_run
from tests.helpers.written_reports import CRASH, SPLIT
from tests.helpers.written_runs import FAILED, SIMULATED, run_of, served, trials


def read_figures(html):
    """Return the texts that each figure draws, in the order of the page."""
    figures = re.findall('<figure id="(.*?)"(.*?)</figure>', html, re.S)
    return {stem: re.findall("<text[^>]*>([^<]*)", body) for stem, body in figures}


@pytest.fixture(scope="module")
def page(small_bench, tmp_path_factory):
    return build_report(shutil.copytree(small_bench, tmp_path_factory.mktemp("places") / "run")).read_text()


@pytest.mark.nightly
def test_make_bench_opens_with_sizes_then_patterns_then_loss(page):
    above, folds = page.split('<section id="folds"')
    parts = re.findall('<(?:dl|figure|section) id="(?!opening|patterns)(.*?)"', above)
    assert parts == [
        "findings",
        "overview",
        "messages_by_n",
        "latency_by_n",
        "downtime_by_n",
        "causes",
        "critical_paths",
        "messages_by_kind",
        "failure_patterns",
        "simulated_succeeded_by_loss",
    ]
    drawn = {stem: " ".join(texts) for stem, texts in read_figures(above).items()}
    starts = "one node starts|all nodes start"
    assert re.findall(starts, drawn["messages_by_n"]) == ["one node starts", "all nodes start"]
    assert re.findall(starts, drawn["latency_by_n"]) == ["all nodes start"]
    assert "downtime (ms), log scale" in drawn["downtime_by_n"]
    assert "messages" not in drawn["downtime_by_n"]
    assert "downtime_by_trial" in read_figures(folds)
    assert '<section id="cuts">' in folds


@pytest.mark.nightly
def test_the_cuts_are_open_if_nothing_else_ran(tmp_path):
    run = api.run(
        profile="pipes",
        algorithms="raft",
        nodes=3,
        trials=1,
        faults="cut:every",
        engine="simulate",
        out=tmp_path / "run",
    )
    above, folds = build_report(run).read_text().split('<section id="folds"')
    assert ('id="cuts"' in above, 'id="cuts"' in folds) == (True, False)


@pytest.mark.nightly
def test_a_figure_that_is_not_on_the_page_can_be_drawn(small_bench, page):
    run = load_results(small_bench)
    for stem in ("downtime_by_share", "messages_by_delays", "simulated_messages_by_n", "bytes_by_n", "cost_by_n"):
        assert stem not in read_figures(page)
        assert api.draw(run, stem).axes


@pytest.mark.nightly
def test_the_folds_have_one_table_of_the_growth_and_one_of_the_simulated_algorithms(page):
    assert page.split('<section id="folds"')[1].count('<table class="results"') == 2


def test_the_simulated_algorithms_have_a_column_for_each_fault(tmp_path):
    names = ["bully", "raft"]
    simulated = [
        trials(names, messages=[15, 16], **SIMULATED),
        trials(names, n=32, messages=[50, 60], **SIMULATED),
        trials(names, **CRASH | SIMULATED),
        trials(names, **SPLIT | SIMULATED),
    ]
    grid = collect_folded_tables(run_of(tmp_path / "run", trials(), *simulated)).simulation.grid
    assert {column.title: [entry.lines for entry in column.entries] for column in grid.columns} == {
        "First election, all nodes start: messages": [["15"], ["16"]],
        "First election, all nodes start: election latency": [["1,000 ms"], ["1,000 ms"]],
        "Among 32 nodes: messages": [["50"], ["60"]],
        "Leader crash: downtime": [["200 ms"], ["200 ms"]],
        "Leader isolated for 1 s: downtime": [["split brain", "downtime 200 ms"], ["stale leader", "downtime 200 ms"]],
    }


@pytest.mark.nightly
def test_each_panel_of_the_theorems_has_one_algorithm(small_bench):
    figure = api.draw(load_results(small_bench), "bounds_by_n")
    names = [{line.get_gid() for line in axes.lines} - {None} for axes in figure.axes]
    assert {len(own) for own in names} == {1}
    assert {"of:ring"} in names
    assert "No theorem" not in " ".join(figure.notes)


@parametrize("downtimes", [[0.0, 0.4, 0.5]], nightly=[[0.3, 0.5, 0.9], [0.265, 0.265, 0.266]])
def test_a_plot_by_size_has_no_linear_axis(tmp_path, downtimes):
    run = run_of(tmp_path / "run", trials(n=[4, 8, 16], fault="leader-crash", **served(downtimes)))
    (axes,) = api.draw(run, "latency_by_n").axes
    low, high = axes.get_ylim()
    assert "linear" not in (axes.get_xscale(), axes.get_yscale())
    assert sum(low <= tick <= high for tick in axes.get_yticks()) > 1


@parametrize("of_bully", [None], nightly=[80.0])
def test_the_idle_traffic_is_shown_for_all_algorithms_or_for_none(tmp_path, of_bully):
    rates = [40.0, None, of_bully]
    run = run_of(tmp_path / "run", trials(["raft", "raft", "bully"], idle_messages_s=rates, idle_bytes_s=rates))
    assert ("idle_traffic_by_n" in list_shown(run)) == bool(of_bully)
    assert ("Not measured for Bully" in api.draw(run, "idle_traffic_by_n").heading.subtitle) == (not of_bully)


@parametrize(
    ("other", "place"),
    [({"algorithm": "raft"}, Place.OPENING)],
    nightly=[({"n": 4}, Place.FAULTS), ({"fault": PAUSE}, Place.FAULTS)],
)
def test_the_dots_of_the_downtime_are_open_only_for_one_size_and_one_pattern(tmp_path, other, place):
    assert list_shown(run_of(tmp_path / "run", crashes(), crashes(**other)))["downtime_by_trial"] is place


@parametrize(
    ("columns", "is_drawn"),
    [(FAILED, True)],
    nightly=[({}, False), ({"fault": "leader-crash"}, True), ({"overlap_s": 0.001}, True)],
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


@pytest.mark.nightly
def test_an_idle_run_opens_with_its_traffic(tmp_path):
    rates = {"idle_messages_s": [100.0, 180.0], "idle_bytes_s": [1.0, 2.0]}
    run = run_of(tmp_path / "run", trials(fault="none:for=1s", n=[3, 5], **rates))
    above, _ = build_report(run).read_text().split('<section id="folds"')
    assert read_figures(above).keys() & {"idle_traffic_by_n", "messages_by_n"} == {"idle_traffic_by_n"}


def hide_labels(run):
    """Give the values of column `fault` names that say nothing, and that sort the other way round."""
    labels = sorted(run.trials["fault"].unique(), reverse=True)
    names = {label: f"x{number:03}" for number, label in enumerate(labels)}
    elections = {name: replace(run.conditions(label), name=name) for label, name in names.items()}
    return replace(run, trials=run.trials.assign(fault=run.trials["fault"].map(names)), elections=elections)


@pytest.mark.nightly
def test_no_filter_reads_a_label(tmp_path, small_bench, star):
    stored = [small_bench, ROOT / "results" / "studies" / "ttl"]
    runs = [*map(load_results, [*stored, projected_run(tmp_path / "projected")]), star]
    runs.append(read(tmp_path / "loss", lossy()))
    runs.append(run_of(tmp_path / "delays", trials(fault=["none", "delay:1ms", "delay:5ms"])))
    runs.append(run_of(tmp_path / "idle", trials(fault="none:for=1s", n=[3, 5], idle_messages_s=1.0)))
    runs.append(run_of(tmp_path / "rivals", trials(["mine.py:Mine", "bully"])))
    cascades = [f"cascade:{count}" for count in range(1, 8)]
    runs.append(run_of(tmp_path / "sweep", trials(fault=cascades), trials(fault=cascades, n=9)))
    pairs = [(run, hide_labels(run)) for run in runs]
    for entry in render.FIGURES:
        for run, opaque in pairs:
            assert list(entry.select(opaque).trials["trial"]) == list(entry.select(run).trials["trial"]), entry
        assert any(len(entry.select(run).trials) for run in runs), f"add a run that has trials for {entry}"
