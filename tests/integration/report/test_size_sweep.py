"""A sweep of sizes and failure patterns shows both: on the page, in the terminal and in summary.csv."""

import io
import math
import re
from dataclasses import replace

import pandas as pd
import pytest

from bench import api
from bench.report.page.html_report import build_report
from bench.report.plots.drawing.svg_panels import FigurePanel
from bench.report.plots.failure_patterns import plot_failure_patterns
from bench.report.plots.figure_spec import Place
from bench.report.plots.placement import INTERVAL_KEY, list_places, split_figure
from bench.report.plots.render import list_figures
from bench.report.table.findings import list_findings
from bench.report.table.grids import Grid
from bench.report.table.overview import make_overview
from bench.report.table.pattern_cells import Property
from bench.report.table.patterns import make_pattern_chart
from bench.report.text.summary_csv import KEY, format_csv, tabulate_summary
from bench.report.text.terminal_summary import summary_table
from bench.report.text.text_blocks import list_blocks
from tests.helpers.figures import draw_only
from tests.helpers.nightly import parametrize
from tests.helpers.written_runs import FAILED, SIMULATED, run_of, served, system_trials, trials

SIZES = [4, 7]
BLANK_PANEL = FigurePanel("", "<svg/>")
PATTERNS = {
    "none": "first election, all nodes start",
    "leader-crash": "leader crash",
    "partition:leader-alone,for=1s": "leader isolated for 1 s",
    "pause:leader,for=700ms": "leader paused for 700 ms",
}


def simulate(folder, **options):
    usual = {"profile": "default", "engine": "simulate", "algorithms": "bully", "nodes": 5, "trials": 1}
    return api.run(out=folder / "run", **usual | options)


@pytest.fixture(scope="module")
def sweep(tmp_path_factory):
    return simulate(tmp_path_factory.mktemp("sweep"), algorithms="ring,raft", nodes=SIZES, faults=[*PATTERNS], trials=5)


def find_figure(run, stem):
    return next((spec, spec.plot(part)) for spec, part in list_figures(run) if spec.stem == stem)


def read_summary(run):
    return pd.read_csv(io.StringIO(format_csv(tabulate_summary(run))))


def read_texts(figure):
    return [text.get_text() for axes in figure.axes for text in axes.texts]


def test_the_rows_of_plots_and_the_summary_both_follow_from_the_trials(sweep):
    _, figure = find_figure(sweep, "patterns_by_n")
    summary = read_summary(sweep)
    rows = zip(figure.axes[::2], figure.axes[1::2], PATTERNS.items(), strict=True)
    for left, right, (fault, pattern) in rows:
        own = sweep.trials[sweep.trials["fault_spec"] == fault]
        time = own["elect_s"] + own["agree_s"] if fault == "none" else own["downtime_s"]
        cells = [own["algorithm"].str.title(), own["n"]]
        expected = {
            "mean_messages": own["messages"].groupby(cells).mean(),
            "time_ms": 1e3 * time.groupby(cells).median(),
        }
        for axes, (column, values) in zip((left, right), expected.items(), strict=True):
            pivot = summary.pivot(index="n", columns=["pattern", "algorithm"], values=column)[pattern]
            lines = {line.get_label(): list(line.get_ydata()) for line in axes.lines}
            assert axes.get_title("left").lower().startswith(pattern)
            for name in ("Ring", "Raft"):
                assert lines[name] == pytest.approx(list(values[name]))
                assert lines[name] == pytest.approx(list(pivot[name]))
    assert len({it.get_ylim() for it in figure.axes[::2]}) == len({it.get_ylim() for it in figure.axes[3::2]}) == 1


def test_the_rows_replace_the_other_plots_by_size_which_keep_their_files(sweep):
    places = {spec.stem: spec.place for spec, _ in list_figures(sweep)}
    assert [stem for stem in places if places[stem].is_open] == [
        "patterns_by_n",
        "critical_paths",
        "messages_by_kind",
        "failure_patterns",
    ]
    assert {places[stem] for stem in ("messages_by_n", "latency_by_n", "downtime_by_n")} == {Place.FILES}


@pytest.mark.nightly
@pytest.mark.parametrize(("count", "has_rows"), [(2, False), (3, True)])
def test_a_brief_profile_has_rows_only_for_more_than_a_first_election_and_a_crash(sweep, count, has_rows):
    manifest = sweep.manifest | {"settings": sweep.manifest["settings"] | {"brief": True}}
    kept = sweep.trials[sweep.trials["fault_spec"].isin([*PATTERNS][:count])]
    assert ("patterns_by_n" in api.figures(replace(sweep, manifest=manifest, trials=kept))) == has_rows


@pytest.mark.nightly
def test_beyond_six_patterns_whole_rows_go_into_a_fold(tmp_path):
    faults = [*PATTERNS, "cascade:2", "winner-crash", "crash:f1"]  # under the last, all curves are equal
    run = simulate(tmp_path, algorithms="bully,ring", nodes=SIZES, faults=faults)
    assert list_places(*find_figure(run, "patterns_by_n")) == 12 * [Place.OPENING]
    assert list_places(*find_figure(run, "more_patterns_by_n")) == 2 * [Place.FAULTS]
    (downtimes,) = (it for it in list_blocks(run) if isinstance(it, Grid) and it.title == "Downtime (ms)")
    assert len(downtimes.headings) == 6  # text has all but the first election


@pytest.mark.nightly
def test_a_fold_links_a_figure_that_is_too_large_but_the_open_page_shows_it(tmp_path, monkeypatch):
    monkeypatch.setattr("bench.report.plots.placement.MAX_FOLDED_CHARS", 100)
    draw_only(monkeypatch, "patterns_by_n", "more_patterns_by_n")
    faults = [*PATTERNS, "cascade:2", "winner-crash", "crash:f1"]
    run = simulate(tmp_path, algorithms="bully,ring", nodes=SIZES, faults=faults)
    page = build_report(run.folder).read_text()
    shown, linked = re.findall("<figure id=.*?</figure>", page, re.S)
    assert ("<svg" in shown, "<svg" in linked) == (True, False)
    (link,) = re.findall('href="(.*?)"', linked)
    assert link == "figures/more_patterns_by_n.svg"
    assert (run.folder / link).is_file()


def test_text_has_a_table_by_size_for_each_measure(sweep):
    grids = [it for it in list_blocks(sweep) if isinstance(it, Grid) and it.columns[0].head == "n=4"]
    first, *faults = PATTERNS.values()
    assert [grid.title.split()[0] for grid in grids] == ["Mean", "Latency", "Mean", "Downtime"]
    assert [grid.title.partition(": ")[2] for grid in grids] == [first, first, "", ""]
    for grid in grids[2:]:
        assert grid.labels == grids[0].labels * len(faults)
        assert grid.headings == {len(grids[0].labels) * at: it.capitalize() for at, it in enumerate(faults)}
    assert [column.entries[0].text for column in grids[1].columns] == ["100", "160"]  # n + 1 hops of 20 ms


@pytest.mark.nightly
@pytest.mark.parametrize("count", [3, 9])
def test_a_caption_explains_bars_only_if_there_are_some(tmp_path, count):
    times = [1.0 + it for it in range(count)]
    run = run_of(tmp_path / "run", *(trials(n=n, elect_s=times) for n in SIZES))
    (part,) = split_figure(*find_figure(run, "latency_by_n"), panels=[BLANK_PANEL])
    assert part.caption == ("" if count == 3 else INTERVAL_KEY)


@pytest.mark.nightly
def test_the_rows_share_one_note_of_each_kind(tmp_path):
    run = simulate(tmp_path, algorithms="raft", nodes=SIZES, faults="none,loss:0.1,leader-crash", trials=5)
    spec, figure = find_figure(run, "patterns_by_n")
    (part,) = split_figure(spec, figure, [BLANK_PANEL] * len(figure.boxes))
    assert sum("Raft first waits" in note for note in part.notes) == 1


def test_the_page_has_mean_messages_and_a_table_keeps_the_median(tmp_path):
    run = run_of(tmp_path / "run", trials(messages=[18, 18, 39]))
    assert make_overview(run.textbook).grid.columns[0].entries[0].text == "25"
    assert "25" in read_texts(api.draw(run, "messages_by_n"))
    assert list(api.table(run, "messages")["value"]) == [18]


# -- summary.csv ---------------------------------------------------------------------------------


def test_the_summary_mixes_neither_engines_nor_initiators_nor_variants(tmp_path):
    cells = [
        trials(messages=1),
        trials(messages=2, **SIMULATED),
        trials(messages=3, initiators="0"),
        trials(messages=4, parameters="suspects=skip"),
    ]
    summary = read_summary(run_of(tmp_path / "run", *cells, system_trials(failover_s=1.5)))
    assert sorted(summary["mean_messages"].dropna()) == [1, 2, 3, 4]
    assert not summary.duplicated(KEY).any()
    assert list(summary.loc[summary["algorithm"] == "etcd", "time_ms"]) == [1500]


@pytest.fixture
def mostly_leaderless(tmp_path):
    crash = {"fault": "leader-crash", "faults_planned": 1, "faults_fired": 1, **served(0.3)}
    failed = crash | FAILED | {"serves_at_end": False}
    return run_of(tmp_path / "run", trials(count=2, **crash), trials(count=3, **failed), trials("ring", 5, **failed))


def test_the_summary_counts_the_trials_that_failed(mostly_leaderless):
    bully = read_summary(mostly_leaderless).iloc[0]
    assert list(bully[["trials", "no_leader_trials", "unfinished_trials", "time_ms"]]) == [5, 3, 3, math.inf]
    assert math.isnan(bully["mean_messages"])
    assert bully["note"] == "no leader in 3 of 5"


def test_the_summary_says_that_a_fault_was_too_short(tmp_path):
    notes = read_summary(simulate(tmp_path, faults=["pause:leader,for=10ms", "pause:leader,for=1s"]))["note"]
    assert sorted("not tested" in str(it) for it in notes) == [False, True]


@pytest.mark.nightly
def test_the_summary_says_that_a_pause_ended_before_the_successor_was_elected(tmp_path):
    run = simulate(tmp_path, algorithms="ring", nodes=[5, 30], faults="pause:leader,for=500ms")
    cells = read_summary(run)
    assert list(cells["worst_two_leaders_ms"].isna()) == [False, True]
    assert ["two leaders: not tested" in it for it in cells["note"]] == [False, True]


def test_the_summary_names_every_detector_if_they_differ(tmp_path):
    notes = read_summary(simulate(tmp_path, profile="pipes", algorithms="bully,raft", faults="leader-crash"))["note"]
    assert "a perfect detector" in notes[0]
    assert "own heartbeats" in notes[1]


# -- the words of the failure patterns -----------------------------------------------------------


def test_no_leader_has_a_count_unless_it_is_all(mostly_leaderless):
    texts = read_texts(plot_failure_patterns(mostly_leaderless.textbook))
    assert [it for it in texts if it.startswith("no leader")] == ["no leader 3/5", "no leader"]


def test_a_first_election_without_a_leader_is_no_bare_dash(tmp_path):
    run = run_of(tmp_path / "run", trials(), trials("ring", 5, **FAILED | {"serves_at_end": False}))
    assert [it.entries[1].text for it in make_overview(run.textbook).grid.columns[:2]] == ["—", "no leader in 5 of 5"]


@pytest.mark.nightly
def test_a_brief_split_brain_hides_no_lasting_one_at_another_size(tmp_path):
    run = simulate(tmp_path, nodes=[4, 16], faults="leader-crash+loss:0.2", trials=8)
    texts = [it.get(Property.UNIQUENESS, "bully").text for it in make_pattern_chart(run.textbook).patterns]
    assert texts == ["40", "to the end"]


@pytest.mark.nightly
def test_a_sweep_opens_with_what_its_axis_changes_and_counts_the_other_panels(tmp_path):
    faults = ["leader-crash", "partition:leader-alone,for=1s"]  # Bully has split brain at any timeout of Raft
    run = simulate(tmp_path, algorithms="bully,raft", nodes=[3, 4, 5], faults=faults, param="raft.timeout=3,8")
    spec, figure = find_figure(run, "by_parameter")
    top, _ = split_figure(spec, figure, [BLANK_PANEL] * len(figure.boxes))
    assert top.title.startswith("Downtime ")
    assert top.title.endswith(" timeout")
    assert top.caption.endswith("A fold below has 2 more panels.")


def test_the_legend_says_what_a_pause_does_not_count(sweep, mostly_leaderless):
    notes = [plot_failure_patterns(run.textbook).notes for run in (sweep, mostly_leaderless)]
    assert ["steps down on waking" in str(it) for it in notes] == [True, False]


def test_of_equal_columns_uniqueness_names_the_longest(tmp_path):
    run = simulate(tmp_path, faults=["crash-recover:after=700ms", "partition:leader-alone,for=1s"])
    assert dict(list_findings(run.textbook))["Uniqueness"].startswith("Leader isolated for 1 s: Bully had split brain.")


@parametrize(
    ("profile", "fault", "titles"),
    [("pipes", "pause:leader,for=50ms", ["Leader crash, perfect detector", "Leader paused for 50 ms, heartbeats"])],
    nightly=[
        ("default", "pause:leader,for=1s", ["Leader crash", "Leader paused for 1 s"]),
        (
            "default",
            "cut:f1,for=1s",
            ["Leader crash, detector probe=all", "Follower 1 isolated for 1 s, detector direct"],
        ),
        ("default", "partition:majority,for=1s", ["Leader crash", "Half the followers isolated for 1 s"]),
    ],
)
def test_headings_say_how_columns_differ(tmp_path, profile, fault, titles):
    run = simulate(tmp_path, profile=profile, faults=["leader-crash", fault])
    assert [it.title for it in make_pattern_chart(run.textbook).patterns] == titles


@pytest.mark.nightly
def test_among_many_faults_only_the_cut_names_its_detector(tmp_path):
    run = simulate(tmp_path, profile="default", faults="crash:f1,for=1s..5s,cut:leader-f1,for=1s")
    named = [it.fault for it in run.textbook.list_conditions() if "detector" in it.heading]
    assert named == ["cut:leader-f1,for=1s"]


@pytest.mark.nightly
@pytest.mark.parametrize(("algorithms", "is_named"), [("raft", False), ("raft,bully", True)])
def test_a_heading_names_no_detector_that_does_not_run(tmp_path, algorithms, is_named):
    run = simulate(tmp_path, profile="default", algorithms=algorithms, faults="leader-crash,cut:leader-f1,for=1s")
    assert any("detector" in it.heading for it in run.textbook.list_conditions()) == is_named


@pytest.mark.nightly
def test_the_terminal_defines_each_term_once(tmp_path):
    run = simulate(tmp_path, profile="default", algorithms="ring", nodes="3,4", faults="leader-crash,cut:every")
    table = summary_table(run, 200)
    text = "\n".join(map(str, [*table.columns[0].cells, table.caption]))
    assert [text.count(it) for it in ("Every way to cut", "* Handles no failure", "Split brain: ")] == [2, 1, 1]


@pytest.mark.nightly
@pytest.mark.parametrize("fault", ["leader-crash", "cascade:2"])
@pytest.mark.parametrize(("profile", "variant"), [("pipes", "with a wait"), ("default", "with no wait")])
def test_a_run_says_which_bully_it_has(tmp_path, fault, profile, variant):
    assert f"{variant} for dead nodes" in str(
        list_blocks(simulate(tmp_path, profile=profile, faults=fault), is_brief=True)
    )
