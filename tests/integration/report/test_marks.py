"""Each mark of a plot by axis has one meaning, and no failure looks like a success."""

import pytest
from matplotlib.collections import LineCollection
from matplotlib.figure import Figure
from matplotlib.path import Path

from algorithms import ALGORITHMS
from bench import api
from bench.report.data.measures import DOWNTIME, ELECTED
from bench.report.plots.drawing.page_figure import label_with_value, plot_table
from bench.report.plots.drawing.panel import UNTESTED
from bench.report.plots.drawing.style import algorithm_style
from bench.report.table.by_axis import tabulate
from tests.helpers.nightly import parametrize
from tests.helpers.written_runs import run_of, trials


@pytest.fixture(scope="module")
def crashes(tmp_path_factory):
    options = {"profile": "default", "engine": "simulate", "algorithms": "bully,raft", "nodes": 7, "trials": 2}
    return api.run(**options, faults="crash:leader,followers=0..4", out=tmp_path_factory.mktemp("crashes") / "run")


def test_a_sweep_of_crashed_followers_shows_where_the_quorum_ends(crashes):
    frame = api.table(crashes)
    assert list(frame["crash.followers"]) == [0, 1, 2, 3, 4] * 2
    assert list(frame["value"]) == [100] * 5 + [100, 100, 100, 0, 0]


def test_an_algorithm_that_waits_for_its_quorum_is_not_said_to_fail(crashes):
    (panel,) = tabulate(crashes.textbook, [DOWNTIME], "crash.followers").panels
    assert label_with_value(panel, panel.curves[1]) == "Raft: no quorum"


def test_a_striped_curve_is_solid_where_it_leaves_the_others(crashes):
    (axes,) = plot_table(tabulate(crashes.textbook, [ELECTED], "crash.followers")).axes
    own = [it for it in axes.collections if isinstance(it, LineCollection)]
    assert [[2, 100], [3, 0]] in [piece.tolist() for it in own for piece in it.get_segments()]


@parametrize("x", ["n"], nightly=["algorithm"])
def test_a_point_that_tested_nothing_has_its_own_mark(tmp_path, x):
    isolated = trials(n=[5, 30], fault="partition:leader-alone,for=1s", failover_s=[0.5, 2.0], messages=[7, 9])
    run = run_of(tmp_path / "run", isolated)
    axes = api.plot(run, "messages", x=x, ax=Figure().add_subplot(), n=[5, 30] if x == "n" else 30)
    marks = [it for it in axes.lines if isinstance(it.get_marker(), Path) and len(it.get_xdata())]
    assert [it.get_xydata().tolist() for it in marks] == [[[30, 9]] if x == "n" else [[9, 0]]]
    assert UNTESTED in [text.get_text() for text in axes.get_legend().get_texts()]
    assert "did not test for split brain: Bully 1 of 1" in api.table(run, "messages", x=x).attrs["caption"]


def test_no_algorithm_has_the_cross_of_failed_trials():
    own = [f"own.py:Class{number}" for number in range(30)]
    variants = [f"raft (timeout={number})" for number in range(30)]
    markers = {algorithm_style(name, own).marker for name in (*ALGORITHMS, *own, *variants)}
    assert markers.isdisjoint("xX")
