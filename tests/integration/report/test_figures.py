"""Test the figures of a run with failure patterns, idle traffic and simulated trials."""

from pathlib import Path

import pytest

from bench import api
from bench.report.data.load import load_results
from bench.report.data.results import Results
from bench.report.narrative.run_metadata import list_facts, list_left_out
from bench.report.page.html_report import build_report
from bench.report.plots.figure_spec import Place
from bench.report.plots.render import list_figures
from tests.helpers.fake_runs import make_trial, read
from tests.helpers.figures import SPECS, draw_only, list_shown
from tests.helpers.projected_run import projected_run

# What `figures()` could return in 0.3.0
OLD_NAMES = """
by_parameter bytes_by_n cost_by_n failover_by_pattern gaps_by_system idle_traffic_by_n latency_by_delay latency_by_n
latency_by_share leaderless_by_fault messages_by_delays messages_by_kind messages_by_n messages_by_pattern
noticing_by_fault outage_by_ttl overlap_by_fault phases_by_algorithm projected_latency_by_n
simulated_failover_by_pattern simulated_messages_by_n simulated_messages_by_pattern verdicts_by_fault
"""


@pytest.fixture(scope="module")
def results(tmp_path_factory: pytest.TempPathFactory) -> Results:
    return load_results(projected_run(tmp_path_factory.mktemp("patterns") / "run"))


def test_no_figure_has_lost_its_name() -> None:
    assert set(OLD_NAMES.split()) <= SPECS.keys()


def test_each_pattern_has_a_time_or_an_outcome_for_each_algorithm(results: Results) -> None:
    panels = api.draw(results, "failover_by_pattern").axes
    texts = {axes.get_title(loc="left"): [text.get_text() for text in axes.texts] for axes in panels}
    assert len(texts) == 3 * 2
    assert texts["Leader crash, n = 4"] == ["40.0", "40.0"]
    assert texts["2 cascading crashes, n = 4"] == ["80.0", "no leader"]
    assert texts["2 cascading crashes, n = 8"] == ["160", "160"]


@pytest.mark.nightly
def test_a_cell_that_was_left_out_says_why(results: Results, monkeypatch: pytest.MonkeyPatch) -> None:
    draw_only(monkeypatch, "failure_patterns")
    ((where, why),) = list_left_out(results)
    assert where.startswith("crash, 5% loss")
    assert why == "Bully: assumes reliable channels."
    assert why in build_report(results).read_text()
    figure = api.draw(results, "failure_patterns")
    assert "not run" in [text.get_text() for text in figure.axes[0].texts]
    assert "assumes reliable channels" in " ".join(figure.notes)


def test_a_simulation_is_no_host(tmp_path: Path) -> None:
    rows = [make_trial(0, host="here"), make_trial(1, engine="simulate", wall_s=None)]
    assert "Hosts" not in dict(list_facts(read(tmp_path / "r", rows)))


@pytest.mark.nightly
def test_the_page_keeps_simulated_trials_apart_and_has_no_tails_of_few_trials(results: Results) -> None:
    parts = {spec.stem: part for spec, part in list_figures(results) if spec.place is not Place.ON_REQUEST}
    shown = ("patterns", "messages", "latency", "bounds", "resources")
    assert parts.keys() == {f"{what}_by_n" for what in shown} | {
        "failover_by_trial",
        "messages_by_kind",
        "failure_patterns",
    }
    del parts["failure_patterns"]  # its columns say which are simulated
    assert {part.engine for part in parts.values()} == {"processes"}


def test_a_hundred_trials_have_a_tail(tmp_path: Path) -> None:
    run = read(tmp_path / "r", [make_trial(number) for number in range(100)])
    assert "latency_by_share" in list_shown(run)


def test_the_main_plot_has_only_the_series_and_each_marker_stands_at_its_size(results: Results) -> None:
    axis = api.draw(results, "messages_by_n").axes[0]
    curves = [line for line in axis.lines if len(line.get_xdata()) > 1]
    assert [list(line.get_xdata()) for line in curves] == [[4, 8]] * 3
    assert [text.get_text() for text in axis.texts] == ["Bully 64", "Lamport 64", "Chang–Roberts 64"]


def test_latency_stands_beside_its_projection(results: Results) -> None:
    here, there, *_ = api.draw(results, "latency_by_n").axes
    assert [text.get_text() for text in here.texts] == ["Bully 20.0", "Lamport 30.0", "Chang–Roberts 5.00"]
    assert [text.get_text() for text in there.texts] == ["Bully 2.0", "Lamport 4.0", "Chang–Roberts 16"]
    assert here.get_ylim() == there.get_ylim()


@pytest.mark.nightly
def test_memory_is_the_uss_and_is_left_out_where_it_was_not_measured(results: Results, tmp_path: Path) -> None:
    memory = api.draw(results, "cost_by_n").axes[1]
    assert memory.get_ylabel() == "memory (MiB), log scale"
    assert list(memory.lines[0].get_ydata()) == [3.0, 3.0]
    older = api.draw(read(tmp_path / "r", [make_trial(0)]), "cost_by_n")
    assert "MiB" not in "".join(axis.get_xlabel() for axis in older.axes)


def test_labels_tell_equal_curves_apart(results: Results) -> None:
    axis = api.draw(results, "idle_traffic_by_n").axes[0]
    below, above = axis.lines[:2]
    assert list(below.get_ydata()) == list(above.get_ydata()) == [160, 320]
    axis.figure.draw_without_rendering()
    one, other = (next(text for text in axis.texts if text.get_gid() == line.get_gid()) for line in (below, above))
    assert [text.get_text().split()[-1] for text in (one, other)] == ["320", "320"]
    assert not one.get_window_extent().overlaps(other.get_window_extent())
