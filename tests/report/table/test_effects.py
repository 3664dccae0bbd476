"""A report leads with what changes, and says what it leaves out."""

import pytest

from bench import api
from bench.errors import BadInputError
from bench.report.diff.compare import compare_results
from bench.report.diff.paired_cells import overlay_runs
from bench.report.export import export
from bench.report.plots.render import list_figures
from bench.report.table.axis_summary import _find_best_curves, summarise_sweep
from bench.report.table.query import Question, query
from bench.report.table.sheets import list_sheets
from tests import ROOT

pytestmark = pytest.mark.costly


def simulate(folder, **options):
    usual = {"algorithms": ["ring", "chang_roberts"], "nodes": 8, "faults": "none", "trials": 6}
    return api.run(**usual | options, engine="simulate", seed=1, out=folder / "run")


def test_time_leads_if_the_cores_do_not_change_the_messages(tmp_path):
    results = simulate(tmp_path, cores="1,each", costs=str(ROOT / "results" / "reference"))
    assert [spec.stem for spec, _ in list_figures(results)[:2]] == ["latency_by_n", "messages_by_n"]
    assert list_sheets(results.textbook)[0].findings[0].topic == "Lowest latency"
    assert set(api.table(results)["measure"]) == {"latency"}


def test_a_sweep_has_no_finding_on_a_constant_measure(tmp_path):
    results = simulate(tmp_path, algorithms=["bully", "ring"], latency="1ms,5ms")
    assert [finding.topic for finding in summarise_sweep(results).findings] == ["Lowest latency"]


def test_a_sweep_names_the_values_without_a_winner(tmp_path):
    (panel,) = query(simulate(tmp_path, latency="1ms,2ms,3ms"), Question("messages", None, "median", {})).panels
    ring, other = panel.curves
    other.points[1:] = [ring.points[1]]
    detail = _find_best_curves(panel).detail
    assert detail.endswith("no clear difference at link latency 2 ms; no ranking at link latency 3 ms")


def test_findings_name_the_case_that_they_omit(tmp_path):
    results = simulate(tmp_path, algorithms=["chang_roberts"], ids="worst,best,random")
    assert list_sheets(results.textbook)[0].findings[-1].detail.endswith("1 more setup, with ids for most messages")
    assert list_figures(results)[0][0].stem == "messages_by_n"


@pytest.mark.parametrize(
    ("nodes", "size", "has_mark"), [("3,4", (3, 3), False), ("3,4", None, True), (4, (3, 3), True)]
)
def test_a_caption_has_only_the_marks_of_its_picture(tmp_path, nodes, size, has_mark):
    results = simulate(tmp_path, algorithms=["ring", "lamport"], param="lamport.mode=clock", nodes=nodes)
    caption = export([results.folder], Question("latency", None, "median", {}), [tmp_path / "plot.svg"], size)
    assert "Lamport (clock): includes a timeout" in caption
    assert ("†" in caption) == ("†" in (tmp_path / "plot.svg").read_text(encoding="utf-8")) == has_mark


def test_runs_with_other_latencies_are_refused_with_advice(tmp_path):
    runs = [simulate(tmp_path / latency, latency=latency) for latency in ("1ms", "5ms")]
    for combine in (compare_results, overlay_runs):
        with pytest.raises(BadInputError, match=r"latency.*; repeat one .* or give both to report"):
            combine(*runs)
