"""Whatever a run varies is an axis, and its plots and tables have the values of its trials."""

import math
import re
from random import Random

import matplotlib as mpl
import numpy as np
import pytest
from matplotlib.figure import Figure
from scipy import stats

from bench import api
from bench.errors import BadInputError
from bench.report.data.axes import find_axes
from bench.report.page.html_report import build_report
from bench.report.plots.drawing import panel
from bench.report.plots.figure_spec import Place
from bench.report.plots.filters import elections_of_all_detectors
from bench.report.plots.latex import list_axis_tables
from bench.report.plots.render import list_figures
from bench.report.table.questions import list_sweep_tables, select_sweep
from bench.report.text.markdown_summary import list_markdown_parts
from bench.report.text.terminal_summary import summary_table
from tests import ROOT
from tests.helpers.fake_runs import lossy, make_trial, noticed, read

# By axis: the options that vary it, and the values that it then has
VARIED = {
    "n": ({"nodes": "3,4,6"}, [3, 4, 6]),
    "loss": ({"loss": "0.4,0,5%"}, [0, 0.05, 0.4]),
    "fault": ({"faults": "none,leader-crash"}, ["none", "leader-crash"]),
    "pause.for": ({"faults": "pause:leader,for=30ms,0.05s"}, [30, 50]),
    "timeout": ({"param": "raft.timeout=10ms..30ms/10ms"}, [10, 20, 30]),
    "heartbeat.timeout": ({"param": "heartbeat.timeout=9ms,15ms"}, [9, 15]),
    "delta": ({"delta": "2ms,3ms"}, [2, 3]),
    "latency": ({"latency": "1ms,500us"}, [0.5, 1]),
    "ids": ({"ids": "random,ascending"}, ["random", "ascending"]),
    "initiators": ({"initiators": "one,all"}, ["one", "all"]),
}
# They share an option, or heartbeats would leave no choice of initiators
CLASHES = [
    {"fault", "pause.for"},
    {"timeout", "heartbeat.timeout"},
    {"initiators", "pause.for"},
    {"initiators", "heartbeat.timeout"},
]


@pytest.fixture(scope="module")
def results(tmp_path_factory):
    return read(tmp_path_factory.mktemp("loss") / "run", lossy())


def test_a_sweep_of_the_loss_asks_how_many_trials_succeed(results):
    frame = api.table(results, algorithm="Ring")
    assert frame[["loss", "value"]].to_numpy().tolist() == [[0, 100], [0.1, 80], [0.3, 20]]
    for row in frame.itertuples():
        interval = stats.binomtest(row.elected, row.trials).proportion_ci(method="wilson")
        assert (row.low, row.high) == pytest.approx(100 * np.array(interval))
    assert "Ring 10 of 20 (loss 10% and 30%)" in frame.attrs["caption"]
    assert api.draw(results, api.figures(results)[0]).axes[0].get_ylabel() == "succeeded (% of trials)"


def test_a_mean_has_the_widened_interval_of_students_t(tmp_path):
    run = api.run(
        profile="pipes",
        algorithms="chang_roberts",
        nodes=8,
        faults="none",
        trials=40,
        engine="simulate",
        out=tmp_path / "run",
    )
    (row,) = api.table(run, "messages", statistic="mean").itertuples()
    sample = run.trials["messages"]
    low, high = stats.ttest_1samp(sample, 0).confidence_interval()
    assert row.value == sample.mean()
    assert row.low == pytest.approx(low - (row.value - sample.min()) / 20)
    assert row.high == pytest.approx(high + (sample.max() - row.value) / 20)


@pytest.mark.usefixtures("no_figures")
def test_every_output_has_the_same_axis(results):
    outputs = [
        "\n".join(list_markdown_parts(results)),
        "\n".join(map(str, summary_table(results, 200).columns[0].cells)),
        re.sub("<[^>]+>", " ", build_report(results).read_text()),
        list_axis_tables(list_sweep_tables(results)[0], "t")[0].tabular,
    ]
    ideas = "the highest id wins, with a wait for dead nodes|collects all ids around a ring"
    for text in outputs:
        words = " ".join(re.findall(r"\w+", re.sub(rf"\(.*?\)|\\midrule|{ideas}", "", text)))
        assert re.search("0 10 30 .{,40}Bully 100 100 100 Ring 100 80 20", words)
    assert re.search("30% loss[^:]*: Ring sometimes had (no leader|disagreement)", outputs[0])


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ({"measure": "mesages"}, "did you mean 'messages'"),
        ({"x": "timeout"}, "vary in algorithm, loss"),
        ({"loss": 0.2}, "choose from 0%, 10%, 30%"),
        ({"statistic": "mode"}, "median, mean, or a percentile"),
        ({"measure": "failover"}, "no trial here has measured"),
    ],
)
def test_a_wrong_choice_says_what_the_run_has(results, options, reason):
    with pytest.raises(BadInputError, match=reason):
        api.table(results, **options)


def run_random_grid(folder, seed):
    """Return a simulation that varies up to three options, and the values of each."""
    rng = Random(seed)
    names = CLASHES[0]
    while any(clash <= set(names) for clash in CLASHES):
        names = rng.sample(list(VARIED), seed % 4)
    options = {"algorithms": ["raft", rng.choice(["bully", "ring"])], "nodes": 4, "faults": "none"}
    for name in names:
        options |= VARIED[name][0]
    results = api.run(profile="pipes", **options, trials=3, engine="simulate", horizon="200ms", seed=seed, out=folder)
    return results, {"algorithm": options["algorithms"]} | {name: VARIED[name][1] for name in names}


def labelled(axes):
    return [line for line in axes.lines if not line.get_label().startswith("_") and len(line.get_xdata())]


def is_dot_plot(axes):
    return axes.yaxis_inverted()


def rounded(values):
    return {round(float(value), 6) for value in values if not math.isnan(value)}


def check_values(results, x):
    """Hold the plot against the table, and that against the trials."""
    from matplotlib import pyplot as plt

    frame = api.table(results, "messages", x)
    medians = results.finished.groupby(["algorithm", "parameters", "fault", "n"])["messages"].median()
    assert sorted(frame["value"].dropna()) == sorted(medians)
    figure = api.plot(results, "messages", x).figure
    plt.close(figure)
    drawn = []
    for axes in figure.axes:
        for line in labelled(axes):
            drawn += list(line.get_xdata() if is_dot_plot(axes) else line.get_ydata())
            if not is_dot_plot(axes):
                own = frame[frame["algorithm"] == line.get_label().split()[0].lower()]
                for place, value in line.get_xydata():
                    assert rounded([value]) <= rounded(own["value"][own.iloc[:, 1].fillna(place) == place])
    assert rounded(drawn) == rounded(frame["value"])


@pytest.mark.nightly
@pytest.mark.parametrize("seed", range(40))
def test_a_random_grid_has_all_its_axes_and_no_other(tmp_path, seed):
    results, varied = run_random_grid(tmp_path / "run", seed)
    coordinates = find_axes(results.textbook)
    assert {name: coordinates.list_values(name) for name in coordinates.axes} == varied

    on_page = []
    for spec, part in list_figures(results):
        if spec.place is not Place.ON_REQUEST and spec.select in (select_sweep, elections_of_all_detectors):
            on_page += [axes for axes in spec.plot(part).axes if not is_dot_plot(axes)]
    assert all(len({x for line in labelled(axes) for x in line.get_xdata()}) > 1 for axes in on_page)
    numeric = [name for name, values in varied.items() if not isinstance(values[0], str)]
    assert {axes.get_xlabel() for axes in on_page} == {coordinates.axes[name].label for name in numeric}
    for name in varied:
        check_values(results, name)


@pytest.mark.nightly
def test_a_planted_error_in_the_plot_is_found(results, monkeypatch):
    check_values(results, "loss")
    monkeypatch.setattr(panel, "_scale", lambda point: (point.cell.high,) * 3)
    with pytest.raises(AssertionError):
        check_values(results, "loss")


def test_a_plot_takes_the_axes_and_the_style_of_its_caller_and_marks_failures(results):
    with mpl.rc_context({"axes.prop_cycle": mpl.cycler(color=["red", "green"]), "lines.linewidth": 4}):
        axes = Figure().subplots()
        assert api.plot(results, "messages", x="loss", ax=axes, palette={"ring": "blue"}) is axes
    looks = [(line.get_label(), line.get_color(), line.get_linewidth()) for line in labelled(axes)]
    assert looks == [("Bully", "red", 4), ("Ring", "blue", 4)]
    marks = [line for line in axes.lines if line.get_label().startswith("_")]
    assert [(line.get_marker(), *line.get_xdata()) for line in marks] == [("s", 0.1), ("x", 0.3)]
    assert axes.get_legend_handles_labels()[1][2:] == ["some trials failed", "most trials failed"]


def test_a_figure_of_the_report_takes_another_size_and_colours(results):
    with mpl.rc_context({"axes.prop_cycle": mpl.cycler(color=["red", "green"])}):
        figure = api.draw(results, "messages_by_loss", figsize=(3.3, 4))
    figure.draw_without_rendering()
    assert [line.get_color() for line in labelled(figure.axes[0])] == ["red", "green"]
    for artist in (*figure.axes, *figure.texts, *figure.legends):
        box = artist.get_tightbbox()
        assert 0 <= box.x0 < box.x1 <= figure.bbox.x1


def test_timeouts_in_delta_and_in_ms_share_an_axis_and_a_follower_starts_no_curve(tmp_path):
    settings = [("raft", "spread=1,timeout=50ms"), ("raft", "spread=2,timeout=0.1s")]
    settings += [("omega", "timeout=5"), ("omega", "timeout=10"), ("bully", "")]
    rows = [make_trial(k, name, parameters=text, delta_s=0.01) for k, (name, text) in enumerate(settings)]
    axes = api.plot(read(tmp_path / "run", rows), "messages", "raft.timeout", ax=Figure().subplots())
    assert [list(line.get_xdata()) for line in labelled(axes)] == [[50, 100]] * 3


@pytest.mark.nightly
def test_each_case_of_the_ids_has_its_theorem(tmp_path):
    options = {"algorithms": "chang_roberts", "nodes": "4,8", "faults": "none", "engine": "simulate"}
    run = api.run(profile="pipes", **options, ids="worst,random,best", trials=5, out=tmp_path / "run")
    frame = api.table(run, "messages", "ids", statistic="mean", n=4).set_index("ids")
    assert frame["theorem"].to_dict() == pytest.approx({"best": 11, "random": 4 + 25 / 3, "worst": 14})
    assert list(frame["value"][["best", "worst"]]) == [11, 14]
    assert re.findall(r"theorem ([\d.]+) \|[^|]+\|$", "\n".join(list_markdown_parts(run)), re.M) == ["23", "29.7", "44"]
    for axes in api.draw(run, "bounds_by_n").axes:
        assert {23, 44} <= {line.get_ydata()[-1] for line in axes.lines if len(line.get_xdata()) > 2}


def test_a_sweep_with_split_brain_opens_with_its_fraction(tmp_path):
    faults = ["pause:leader,for=1s", "pause:leader,for=2s"]
    rows = [noticed(k, fault=faults[k // 4], overlap_s=0.3 * (k > 4)) for k in range(8)]
    frame = api.table(read(tmp_path / "run", rows))
    assert frame[["pause.for_ms", "measure", "value"]].to_numpy().tolist() == [
        [1000, "split_brain", 0],
        [2000, "split_brain", 75],
    ]


def test_a_setting_of_real_systems_is_an_axis_in_its_own_unit():
    frame = api.table(
        api.read(ROOT / "results" / "studies" / "ttl"), "failover", "ttl", fault="leader-crash", algorithm="etcd-lease"
    )
    assert list(frame["ttl_ms"]) == [2000, 3000, 5000, 10000, 30000]
    assert list(frame["value"]) == pytest.approx(list(frame["ttl_ms"]), rel=0.25)
    assert "perfect detector" not in frame.attrs["caption"]


@pytest.mark.nightly
def test_ticks_do_not_run_together(tmp_path):
    rows = [make_trial(k, fault=f"loss:{k}%") for k in range(1, 31)]
    (axes,) = api.draw(read(tmp_path / "run", rows), "messages_by_loss").axes
    boxes = [label.get_window_extent() for label in axes.get_xticklabels()]
    assert [box.count_overlaps(boxes) for box in boxes] == [1] * max(4, len(boxes))
