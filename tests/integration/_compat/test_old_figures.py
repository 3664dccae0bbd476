"""The functions that drew and registered figures still do, under their old names."""

import pytest

from bench.report import figures, figures_by_fault, figures_by_n, style
from bench.report.data.load import load_results
from tests import ROOT
from tests.helpers.fake_runs import PAUSE, grid, make_trial, noticed, read
from tests.helpers.figures import draw_only

# The subset of a run that each function took
PARTS = {
    "messages_by_n": "headline",
    "latency_by_n": "headline",
    "cost_by_n": "headline",
    "messages_by_kind": "headline",
    "latency_by_share": "headline",
    "phases_by_algorithm": "headline",
    "latency_by_delay": "delayed",
    "verdicts_by_fault": "disturbed",
    "leaderless_by_fault": "disturbed",
    "noticing_by_fault": "disturbed",
    "overlap_by_fault": "disturbed",
}


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    rows = [*grid(), noticed(98, fault=PAUSE, overlap_s=0.3), make_trial(99, fault="delay:5ms")]
    return read(tmp_path_factory.mktemp("old") / "run", rows)


@pytest.mark.parametrize(("stem", "part"), PARTS.items())
def test_an_old_function_draws_its_old_subset(run, stem, part):
    module = figures_by_fault if part == "disturbed" else figures_by_n
    assert getattr(module, f"plot_{stem}")(results=getattr(run.textbook, part)).axes[0].has_data()


def test_the_old_functions_draw_real_systems():
    run = load_results(ROOT / "results" / "studies" / "ttl")
    assert figures_by_fault.plot_outage_by_ttl(run.leases).axes[0].has_data()
    assert figures_by_fault.plot_gaps_by_system(run.systems).axes[0].has_data()


def plot_trials_by_n(results):
    figure, (axis,) = style.sheet("Trials", "", [], 1, (4, 3))
    axis.plot(results.trials["n"], results.trials["trial"], "o")
    return figure


def test_a_figure_keeps_its_old_fields():
    shown = style.Shown(plot_trials_by_n, "headline", "Its caption.", needs="", rank=3)
    assert (shown.stem, shown.part, shown.rank) == ("trials_by_n", "headline", 3)


@pytest.mark.parametrize(("options", "count"), [({"rank": 0}, 1), ({}, 0), ({"rank": 0, "needs": "lost"}, 0)])
def test_the_old_decorator_puts_a_figure_on_the_page(run, monkeypatch, options, count):
    entries = []
    for module in ("bench._compat.retired.report_figures", "bench.report.plots.render"):
        monkeypatch.setattr(f"{module}.FIGURES", entries)
    style.shown("headline", "Its caption.", **options)(plot_trials_by_n)
    assert sum(shown.rank < style.ON_REQUEST for shown, _ in figures.list_figures(run)) == count
    drawn = [(it.stem, it.caption, len(it.panels)) for it in figures.draw_figures(run, False)]
    assert drawn == [("trials_by_n", "Its caption.", 1)] * count


def test_a_drawn_figure_has_all_its_panels_also_if_the_page_parts_them(run, monkeypatch):
    draw_only(monkeypatch, "latency_by_n")
    (drawn,) = figures.draw_figures(run.headline, False)
    assert (drawn.stem, len(drawn.panels)) == ("latency_by_n", 2)
