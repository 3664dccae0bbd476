"""Test the plots that a report opens with, and the colours of its cells."""

import re
from itertools import product

import election_bench as eb
import pandas as pd
import pytest

from bench.report.page.all_cells import list_lines
from bench.report.page.html_report import build_report
from bench.report.plots import render
from bench.report.plots.drawing.panel import MAX_DOTS
from bench.report.plots.drawing.style import FAILURE_COLOUR
from bench.report.plots.filters import median_trials
from bench.report.plots.timeline import Strip, plot_timelines
from bench.runs.storage.reader import read_events
from tests.helpers.fake_runs import PAUSE, grid, make_trial, noticed, read
from tests.helpers.figures import draw_only, list_open, list_shown

ISOLATED = "partition:leader-alone,for=900ms"
SIMULATED = {"engine": "simulate", "detector": "heartbeat", "delta": "50ms", "latency": "5ms", "seed": 1}
SIMULATED |= {"profile": "pipes"}


@pytest.fixture(scope="module")
def results(tmp_path_factory):
    faults = ["none", "winner-crash", ISOLATED, "leader-crash"]
    out = tmp_path_factory.mktemp("opening") / "run"
    return eb.run(algorithms=["bully", "raft"], nodes=[3, 5], faults=faults, trials=5, out=out, **SIMULATED)


def folded(results):
    return {stem for stem, place in list_shown(results).items() if not place.is_open}


def failures(run):
    """List the red texts in the figure of the failure patterns."""
    (axes,) = eb.draw(run, "failure_patterns").axes
    return [text.get_text() for text in axes.texts if text.get_color() == FAILURE_COLOUR]


def dots(axes):
    return {line.get_gid(): list(line.get_xdata()) for line in axes.lines if line.get_alpha()}


def test_a_run_opens_with_the_plots_that_its_trials_allow(results):
    by_size, of_faults = ["messages_by_n", "latency_by_n"], ["failure_patterns"]
    causes = ["critical_paths", "messages_by_kind"]
    assert list_open(results) == ["patterns_by_n", *causes, *of_faults]
    assert {"downtime_by_trial", "leaders_by_time"} <= folded(results)
    trials = results.trials
    assert list_open(results.select(trials["fault_spec"] == "none")) == [*by_size, *causes]
    one_crash = results.select((trials["fault_spec"] == "leader-crash") & (trials["n"] == 3))
    assert list_open(one_crash) == [*by_size, "downtime_by_trial", *causes, *of_faults]


def test_each_trial_of_a_crash_and_of_a_partition_is_a_dot(results):
    for axes, fault in zip(eb.draw(results, "failover_by_trial").axes, ["leader-crash", ISOLATED], strict=True):
        own = results.trials[(results.trials["fault_spec"] == fault) & (results.trials["n"] == 5)]
        times = own.groupby("algorithm")["failover_time_s"]
        assert dots(axes) == {f"of:{name}": pytest.approx(sorted(1e3 * sample)) for name, sample in times}


def test_the_dots_of_many_trials_keep_the_extremes(tmp_path):
    many = eb.run(algorithms="raft", nodes=3, faults="leader-crash", trials=230, out=tmp_path / "r", **SIMULATED)
    (drawn,) = dots(eb.draw(many, "failover_by_trial").axes[0]).values()
    times = 1e3 * many.trials["failover_time_s"]
    assert (len(drawn), drawn[0], drawn[-1]) == (MAX_DOTS, times.min(), times.max())


def test_a_timeline_agrees_with_the_rows_of_its_trials(results):
    # A plain crash gets a timeline only if no other fault ran
    parts = [results.select(results.trials["fault_spec"] == fault) for fault in ("leader-crash", ISOLATED)]
    (crash,), (partition,) = (eb.draw(part, "leaders_by_time").axes for part in parts)
    rows = pd.concat(median_trials(part).trials for part in parts).set_index(["fault_spec", "algorithm"])

    def seconds(axes, row, outcome):
        bars = [bar for bar in axes.patches if round(bar.get_center()[1]) == row and bar.get_url().startswith(outcome)]
        return pytest.approx(sum(bar.get_width() for bar in bars) / 1e3)

    for row, (name, two_leaders) in enumerate([("bully", "split brain"), ("raft", "stale leader")]):
        assert 0 < rows.loc[("leader-crash", name), "leaderless_s"] == seconds(crash, row, "no leader")
        assert 0 < rows.loc[(ISOLATED, name), "overlap_s"] == seconds(partition, row, two_leaders)
    assert "nodes 5 and 4" in [text.get_text() for text in partition.texts]


def test_a_timeline_ends_where_its_log_was_cut_short(results):
    log = read_events(results.folder, median_trials(results).trials["trial"].iloc[0])
    log.events = [event for event in log.events if event.time <= log.began]
    log.left_out = 1
    (axes,) = plot_timelines({"crash": [Strip("Bully", log, False)]}, "").axes
    assert max(bar.get_bbox().x1 for bar in axes.patches) < 0.001 < axes.get_xlim()[1]


def test_simulated_loss_has_its_own_column_and_split_brain_is_no_success(tmp_path, monkeypatch):
    unrelated = make_trial(1, fault="leader-crash", engine="simulate", wall_s=None)  # has another detector
    rows = [make_trial(0), unrelated]
    endings = {0.01: [{}] * 4, 0.1: [{}, {}, {"overlap_s": 0.2}, {"verdict": "no_leader"}]}
    for loss, changes in endings.items():
        for change in changes:
            rows.append(noticed(len(rows), fault=f"leader-crash+loss:{loss}", engine="simulate", wall_s=None, **change))
    run = read(tmp_path / "r", rows)
    assert "simulated_succeeded_by_loss" in list_open(run)
    (succeeded,) = eb.draw(run, "simulated_succeeded_by_loss").axes
    assert succeeded.lines[0].get_xydata().tolist() == [[0.01, 100], [0.1, 50]]
    assert failures(run)[-2:] == ["200", "1 of 4"], "ms with two leaders, and trials without one"
    written = " ".join(text.get_text() for text in eb.draw(run, "failure_patterns").axes[0].texts)
    assert re.findall(r"(\d+)% loss,\sheartbeats\s\(simulated", written) == ["10"]
    monkeypatch.setattr(render, "FIGURES", [])
    page = build_report(run).read_text()
    assert "split brain in 1 of 4" in page.partition('id="everything"')[2]


@pytest.mark.usefixtures("no_figures")
@pytest.mark.parametrize(("faults", "times"), [(["none"], 0), (["leader-crash", PAUSE], 1)])
def test_the_page_says_once_which_elections_the_suite_restarts(tmp_path, faults, times):
    cells = product(["ring", "raft"], faults)
    rows = [make_trial(number, name, fault=fault) for number, (name, fault) in enumerate(cells)]
    page = build_report(read(tmp_path / "r", rows)).read_text()
    assert page.count("the suite restarts the one-shot elections of Ring<") == times


def test_the_conditions_stand_once_on_the_page_and_a_figure_has_one_subtitle(results):
    page = build_report(results).read_text()
    captions = " ".join(re.findall("<figcaption>.*?</figcaption>", page, re.S))
    assert "A dot is a trial" in captions
    assert "multiples of δ" not in captions
    assert re.search('id="conditions".*multiples of δ.*To repeat it', page, re.S)
    trials, links, marks = eb.draw(results, "messages_by_n").heading.subtitle.split(" · ")
    assert (trials, links) == ("Means of 5 trials in simulation", "links of 5 ms")
    assert marks.startswith("Hollow marker: ")


def test_a_leader_crash_is_plotted_by_size_beside_first_elections_without_heartbeats(tmp_path):
    options = {"algorithms": "bully,raft", "nodes": [3, 5], "faults": "none,leader-crash", "trials": 1}
    run = eb.run(profile="default", engine="simulate", out=tmp_path / "run", **options)
    labels = [axis.get_ylabel() for axis in eb.draw(run, "failover_by_n").axes]
    assert labels == ["mean messages, log scale", "failover (ms), log scale"]


@pytest.mark.parametrize(("factor", "is_shown"), [(1, False), (2, True)])
def test_the_page_has_no_further_plot_of_identical_curves(tmp_path, monkeypatch, factor, is_shown):
    draw_only(monkeypatch, "resources_by_n")
    rows = grid()
    for row in rows:
        row.messages, row.bytes = row.n, row.n * (factor if row.algorithm == "bully" else 1)
    assert ('<figure id="resources_by_n"' in build_report(read(tmp_path / "r", rows)).read_text()) == is_shown


def test_split_brain_of_any_length_is_a_failure_and_only_a_violation_is_an_alarm(tmp_path, monkeypatch):
    draw_only(monkeypatch, "failure_patterns")
    lengths = {"bully": 0.001, "ring": 0.05, "lamport": 0.7, "chang_roberts": 2.0}
    rows = [noticed(k, name, fault=PAUSE, overlap_s=length) for k, (name, length) in enumerate(lengths.items())]
    run = read(tmp_path / "r", rows)
    page = build_report(run).read_text()
    assert failures(run) == ["1.00", "50.0", "700", "2,000"]
    printed = [line["Two leaders, ms"] for line in list_lines(run)]
    assert printed == ["1.00", "50.0", "700", "2,000"]
    assert not re.search('class="alarm"|class="warning">[^<]*split brain', page)

    rows[0].violations, rows[0].within_model = 1, True
    broken = read(tmp_path / "broken", rows)
    assert failures(broken)[:4] == failures(run)
    assert 'class="alarm"' in build_report(broken).read_text()
