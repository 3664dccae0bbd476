"""Test the figures of a run with failure patterns, idle traffic and simulated trials."""

from pathlib import Path

import pytest
from matplotlib.axes import Axes

from bench.report.data.load import load_results
from bench.report.data.results import Results
from bench.report.narrative.run_metadata import list_left_out
from bench.report.plots.drawing.layout import spaced_ticks
from bench.report.plots.drawing.style import ON_REQUEST
from bench.report.plots.drawing.text_batch import PlacedText, TextBatch
from bench.report.plots.heatmaps import label_patterns, plot_failover_by_pattern
from bench.report.plots.render import list_figures
from bench.report.plots.resource_costs import plot_cost_by_n, plot_idle_traffic_by_n
from tests.helpers.fake_runs import make_trial, noticed, read
from tests.helpers.projected_run import projected_run


@pytest.fixture(scope="module")
def results(tmp_path_factory: pytest.TempPathFactory) -> Results:
    return load_results(projected_run(tmp_path_factory.mktemp("patterns") / "run"))


def read_rows(axis: Axes) -> dict[str, list[str]]:
    """Return the texts of each row of a heat map, by its label."""
    labels, values = (batch.texts for batch in axis.findobj(TextBatch))
    texts = [*values, *(PlacedText(*it.get_position(), it.get_text()) for it in axis.texts)]
    return {label.text: [it.text for it in texts if it.y == label.y] for label in labels}


def test_a_heat_map_has_a_value_or_a_reason_for_every_size_and_pattern(results: Results) -> None:
    figure = plot_failover_by_pattern(results.textbook.primary.disturbed)
    bully, raft = map(read_rows, figure.axes)
    assert bully == {
        "leader crash": ["40.0", "80.0"],
        "2 cascading crashes": ["80.0", "160"],
        "crash + loss 0.05": ["assumes reliable channels"],
    }
    assert raft["2 cascading crashes"] == ["no quorum", "160"]
    assert "δ = 50 ms" in " ".join(figure.texts[1].get_text().split())
    ((where, why),) = list_left_out(results)
    assert where.startswith("leader-crash+loss:0.05")
    assert why == "Bully: assumes reliable channels."


def test_an_isolated_leader_is_replaced_without_leaderless_time(tmp_path: Path) -> None:
    times = {"leaderless_s": 0.0, "overlap_s": 0.4, "failover_s": 0.25}
    rows = [noticed(0, "bully", 8, "partition:leader-alone,for=600ms", **times)]
    (axis,) = plot_failover_by_pattern(read(tmp_path / "r", rows)).axes
    assert read_rows(axis) == {"leader isolated": ["250†"]}


def test_patterns_that_would_share_a_label_keep_their_names(tmp_path: Path) -> None:
    faults = ("pause:leader,for=1s", "pause:leader,for=2s", "cascade:3")
    run = read(tmp_path / "r", [noticed(number, fault=fault) for number, fault in enumerate(faults)])
    assert list(label_patterns(run).values()) == [*faults[:2], "3 cascading crashes"]


def test_the_page_has_every_plot_and_keeps_simulated_trials_apart(results: Results) -> None:
    parts = {spec.stem: part for spec, part in list_figures(results) if spec.rank < ON_REQUEST}
    by_size = {
        f"{what}_by_n" for what in ("messages", "latency", "bytes", "idle_traffic", "cost", "simulated_messages")
    }
    others = {"failover_by_pattern", "messages_by_pattern", "latency_by_share", "projected_latency_by_n"}
    assert parts.keys() == by_size | others
    for stem, part in parts.items():
        assert part.engine == ("simulate" if stem.startswith("simulated") else "processes")


def test_memory_is_the_uss_and_is_left_out_where_it_was_not_measured(results: Results, tmp_path: Path) -> None:
    memory = plot_cost_by_n(results.textbook.headline).axes[1]
    assert memory.get_ylabel() == "MiB"
    assert list(memory.containers[0][0].get_ydata()) == [3.0, 3.0]
    older = plot_cost_by_n(read(tmp_path / "r", [make_trial(0)]))
    assert "MiB" not in [axis.get_ylabel() for axis in older.axes]


def test_a_curve_does_not_hide_an_equal_one(results: Results) -> None:
    axis = plot_idle_traffic_by_n(results.textbook.idle).axes[0]
    below, above = (container[0] for container in axis.containers)
    assert list(below.get_ydata()) == list(above.get_ydata()) == [160, 320]
    assert above.is_dashed()
    assert below.get_xdata()[0] != above.get_xdata()[0]


def test_ticks_do_not_run_together() -> None:
    assert spaced_ticks([0, 1, 2, 5, 10, 20]) == [0, 5, 10, 20]
