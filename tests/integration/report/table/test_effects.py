"""A report leads with what changes, and says what it leaves out."""

import pytest

from bench import api
from bench.errors import BadInputError
from bench.report.compare.compare import compare_results
from bench.report.compare.paired_cells import overlay_runs
from bench.report.export import export
from bench.report.plots.render import list_figures
from bench.report.table.axis_summary import summarise_sweep
from bench.report.table.query import Question
from bench.report.table.sheets import list_sheets
from tests import ROOT


def simulate(folder, **options):
    usual = {"profile": "pipes", "algorithms": ["ring", "chang_roberts"], "nodes": 8, "faults": "none", "trials": 6}
    return api.run(**usual | options, engine="simulate", seed=1, out=folder / "run")


@pytest.mark.nightly
def test_time_leads_if_the_cores_do_not_change_the_messages(tmp_path):
    results = simulate(tmp_path, cores="1,each", costs=str(ROOT / "results" / "reference"))
    assert set(api.table(results)["measure"]) == {"latency"}


@pytest.mark.nightly
def test_a_summary_is_about_random_ids_if_those_ran(tmp_path):
    results = simulate(tmp_path, ids="worst,best,random")
    assert [section.conditions.has_random_ids for section in list_sheets(results.textbook)[0].leading] == [True]
    assert list_figures(results)[0][0].stem == "messages_by_n"


def test_an_exported_caption_explains_a_timeout(tmp_path):
    results = simulate(tmp_path, algorithms=["ring", "lamport"], param="lamport.mode=clock", latency="1ms", delta="5ms")
    caption = export([results.folder], Question("latency", None, "median", {}), [tmp_path / "plot.svg"], None)
    assert caption.endswith("Spent in its own timeout: Lamport (clock) 10.0 ms.")


@pytest.mark.nightly
def test_a_sweep_does_not_count_a_fault_that_was_too_short(tmp_path):
    options = {"algorithms": "bully", "nodes": 3, "detector": "heartbeat", "faults": "pause:leader,for=2ms,200ms"}
    sweep = summarise_sweep(simulate(tmp_path, **options), is_brief=True)
    assert [column.entries[0].text for column in sweep.grids[0].columns] == ["not tested", "100"]


@pytest.mark.nightly
def test_a_sweep_prints_the_one_table_that_answers_it(tmp_path):
    results = simulate(tmp_path, faults="loss:0.01,0.3")
    (grid,) = summarise_sweep(results, is_brief=True).grids
    assert grid.title.startswith("Succeeded (% of trials) by loss")
    assert len(summarise_sweep(results).grids) > 1


@pytest.mark.nightly
@pytest.mark.parametrize("algorithm", ["raft", "mine.py:Mine"])
def test_a_default_value_is_a_point_on_its_axis(tmp_path, monkeypatch, algorithm):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "mine.py").write_text("from algorithms import ALGORITHMS\nclass Mine(ALGORITHMS['raft']): pass\n")
    options = {"algorithms": algorithm, "nodes": 3, "trials": 1}
    runs = (
        simulate(tmp_path / "plain", **options),
        simulate(tmp_path / "more", param=f"{algorithm}.timeout=10", **options),
    )
    merged = api.read(*(run.folder for run in runs))
    assert list(api.table(merged, "messages", "timeout")["timeout"]) == [5, 10]
    assert len(api.table(merged, "messages", timeout="default")) == 1


@pytest.mark.nightly
def test_runs_with_other_latencies_are_refused_with_advice(tmp_path):
    runs = [simulate(tmp_path / latency, latency=latency) for latency in ("1ms", "5ms")]
    for combine in (compare_results, overlay_runs):
        with pytest.raises(BadInputError, match=r"latency.*; repeat one .* or give both to report"):
            combine(*runs)
