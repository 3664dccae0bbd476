"""Any measure, also a user's, has percentiles and a distribution in `table`, `plot` and the exports."""

import numpy as np
import pandas as pd
import pytest
from matplotlib.figure import Figure

from bench import api
from bench.errors import BadInputError, ElectionBenchWarning
from bench.report.export import _plot
from bench.report.table.query import Question, query
from tests.helpers.commands import bench
from tests.helpers.fake_runs import lossy, read
from tests.helpers.nightly import parametrize
from tests.helpers.written_runs import FAILED, SIMULATED, run_of, served, trials

TIMEOUTS = (50, 100, 150, 300, 600, 1000)


@pytest.fixture
def run(tmp_path):
    """Raft has 200 trials, of which two end without a leader. Bully has 40, which take 1 to 40 ms."""
    crash = {"fault": "leader-crash", **SIMULATED}
    return run_of(
        tmp_path / "run",
        trials("raft", **crash, **served([ms / 1e3 for ms in range(1, 199)]), bytes=[*range(198)]),
        trials("raft", 2, **crash, **FAILED, **served(1.0) | {"serves_at_end": False}),
        trials("bully", **crash, **served([ms / 1e3 for ms in range(1, 41)])),
    )


def new_axes():
    return Figure(layout="constrained").subplots()


def test_a_percentile_has_its_interval_or_says_how_many_trials_it_needs(run):
    frame = api.table(run, "downtime", statistic="p95").set_index("algorithm")
    assert frame.loc["raft", ["value", "low", "high"]].tolist() == pytest.approx([190.05, 184, 197])
    assert frame.loc["bully", "caveat"] == "an interval needs 72 independent trials"
    frame = api.table(run, "downtime", statistic="p99").set_index("algorithm")
    assert (frame.loc["raft", "value"], np.isnan(frame.loc["bully", "value"])) == (np.inf, True)
    assert frame.loc["bully", "caveat"] == "needs 100 trials (has 40)"
    with pytest.warns(ElectionBenchWarning, match="1 cell of Bully had only 40 trials"):
        axes = api.plot(run, "downtime", statistic="p99", ax=new_axes())
    assert axes.get_xlabel() == "downtime, p99 (ms)"
    assert "most trials failed" not in axes.get_legend_handles_labels()[1], "only 2 of 200 did"


def test_the_summary_has_the_median_downtime_of_all_trials(run):
    assert run.summary["downtime"].tolist() == pytest.approx([0.1005, 0.0205])


@parametrize(
    ("measure", "options", "words"),
    [("elected", {"kind": "cdf"}, "has no distribution")],
    nightly=[
        (lambda trials: trials.algorithm, {}, "a number for each trial"),
        ("elected", {"statistic": "p99"}, "has no distribution"),
        ("downtime", {"kind": "violin"}, "choose line or cdf"),
    ],
)
def test_what_has_no_distribution_is_refused(run, measure, options, words):
    with pytest.raises(BadInputError, match=words):
        api.plot(run, measure, ax=new_axes(), **options)


def test_truth_values_give_a_percentage_of_all_trials_and_numbers_say_what_they_omit(run):
    (row,) = api.table(run, lambda trials: trials.downtime_s > 0.19, algorithm="raft").itertuples()
    assert (row.value, row.unit, round(row.low, 1), round(row.high, 1)) == (5, "%", 2.7, 9.0)  # Wilson's
    frame = api.table(run, lambda trials: trials.n / 0, algorithm="raft")
    assert frame[["value", "caveat"]].iloc[0].tolist() == [np.inf, "of the 198 trials that did not fail"]
    assert "The values leave out the trials that failed." in frame.attrs["caption"]


@pytest.mark.nightly
def test_a_function_or_a_column_of_the_user_is_a_measure(run):
    def twice_s(trials):
        return 2 * trials["downtime_s"]

    def read_first(measure) -> list[float]:
        return api.table(run, measure, algorithm="raft")[["value", "unit"]].iloc[0].tolist()

    assert read_first(lambda trials: trials.bytes / trials.n) == [98.5 / 8, "value"]
    assert read_first(twice_s) == [pytest.approx(199), "ms"]
    for offset in (0, -1000):  # after other calls, and again with other values
        run.trials["mine"] = run.trials["bytes"] + offset
        assert read_first("mine") == [98.5 + offset, "mine"]
    low, high = api.plot(run, "mine", ax=new_axes()).get_xlim()
    assert low < -901.5 < high


@pytest.mark.nightly
@pytest.mark.parametrize(("measure", "last"), [("downtime", 198), ("bytes", 197)])
def test_a_curve_stays_below_one_by_the_trials_that_failed(run, measure, last):
    raft, bully = api.plot(run, measure, kind="cdf", ax=new_axes()).lines
    assert (raft.get_label(), raft.get_ydata()[-1], bully.get_ydata()[-1]) == ("Raft", 0.99, 1)
    assert raft.get_xdata()[-2] == pytest.approx(last)


@pytest.mark.nightly
def test_a_cell_in_which_most_trials_failed_has_a_curve_and_its_split_brain_counts(tmp_path):
    failed = {"overlap_s": 0.004, "serves_at_end": False, **FAILED}
    run = run_of(tmp_path / "run", trials(count=3, **served(0.1)), trials(count=7, **served(0.1) | failed))
    for measure in ("downtime", "latency"):
        axes = api.plot(run, measure, kind="cdf", ax=new_axes())
        axes.figure.draw_without_rendering()
        assert axes.lines[0].get_ydata()[-1] == 0.3
    assert api.table(run, "overlap_s")["value"].item() == 4


def test_a_percentile_may_be_missing_for_the_algorithm_that_a_caveat_refers_to(tmp_path):
    options = {"algorithms": "raft,bully", "nodes": 3, "faults": "leader-crash", "trials": 5, "engine": "simulate"}
    run = api.run(profile="pipes", **options, out=tmp_path / "run")
    assert api.table(run, "downtime", statistic="p99")["value"].isna().all()


def test_a_percentile_beside_the_median_has_a_label_of_its_own(tmp_path):
    run = run_of(tmp_path / "run", trials(count=20, n=4), trials(count=20, n=8))
    axes = api.plot(run, "latency", statistic="p90", ax=api.plot(run, "latency", ax=new_axes()))
    assert axes.get_legend_handles_labels()[1] == ["Bully", "Bully, p90"]


@pytest.mark.nightly
def test_without_a_measure_a_sweep_of_the_loss_takes_one_that_has_a_distribution(tmp_path):
    assert api.plot(read(tmp_path / "run", lossy()), kind="cdf", ax=new_axes()).get_xlabel() == "latency (ms)"


def test_the_axes_of_a_user_keep_their_scale_and_labels(run):
    axes = new_axes()
    axes.set(xscale="log", xlim=(0.5, 5000), ylabel="P(T ≤ t)")
    api.plot(run, "downtime", kind="cdf", ax=axes)
    assert (axes.get_xscale(), axes.get_xlim(), axes.get_ylabel()) == ("log", (0.5, 5000), "P(T ≤ t)")


@pytest.mark.nightly
@pytest.mark.parametrize("size", [None, (3.3, 2.4)])
def test_the_curves_of_a_sweep_differ_and_their_labels_stay_inside_the_figure(tmp_path, size):
    rows = [trials("raft", parameters=f"timeout={ms}ms", elect_s=[ms / 1e3, ms / 500]) for ms in TIMEOUTS]
    run = run_of(tmp_path / "run", *rows, trials("bully", 2))
    table = query(run, Question("latency", None, "median", {}, "cdf"))
    figure = _plot(table, "cdf", size)
    figure.draw_without_rendering()
    lines = figure.axes[0].lines
    assert [line.get_label() for line in lines] == [*(f"Raft, timeout {ms:,} ms" for ms in TIMEOUTS), "Bully"]
    assert len({line.get_color() for line in lines}) == len(lines)
    for text in (*figure.legends[0].get_texts(), figure.axes[0].xaxis.label, figure.axes[0].yaxis.label):
        assert all(figure.bbox.contains(*corner) for corner in text.get_window_extent().corners()), text


def test_a_figure_without_a_layout_gets_room_for_long_labels(tmp_path):
    run = run_of(tmp_path / "run", trials(["dolev_klawe_rodeh", "hirschberg_sinclair"]))
    axes = api.plot(run, "messages", ax=Figure().subplots())
    assert axes.get_tightbbox().x0 > 0


@pytest.mark.nightly
def test_the_exports_have_a_percentile_and_a_distribution(run, tmp_path):
    files = ["--export=a.csv", "--export=a.md", "--export=a.tex", "--export=a.svg"]
    words = ["--measure", "downtime", "--statistic", "p99", "--kind", "cdf"]
    assert "Distribution of downtime" in bench("report", "run", *files, *words, cwd=tmp_path).stdout
    assert pd.read_csv(tmp_path / "a.csv")["statistic"].tolist() == ["p99"] * 2
    assert "| Bully | —, needs 100 trials (has 40) |" in (tmp_path / "a.md").read_text()
    assert "needs 100 trials" in (tmp_path / "a.tex").read_text()
    assert "fraction of trials" in (tmp_path / "a.svg").read_text()
