"""The page says where the time goes and which messages are sent."""

import shutil

import pytest
from matplotlib.patches import Rectangle

from bench import api
from bench.report.data.load import load_results
from bench.report.page.embedded_traces import list_played
from bench.report.plots.critical_paths import COLOURS
from bench.report.plots.figure_spec import Place
from bench.runs.storage.reader import stored_events
from bench.trial.critical_path.parts import PartKind
from tests import ROOT
from tests.helpers.figures import SPECS, list_shown
from tests.helpers.in_process import succeed

USUAL = {"profile": "default", "engine": "simulate", "trials": 5}


@pytest.fixture(scope="module")
def bench(small_bench):
    return load_results(small_bench)


def draw(results, stem):
    return SPECS[stem].plot(SPECS[stem].select(results))


def list_titles(figure):
    return [axes.get_title(loc="left").replace("\n", " ") for axes in figure.axes]


def read_rows(axes):
    """Return the words of each bar, by its label."""
    rows = {}
    for text in axes.texts:
        if text.get_fontweight() == "bold":
            label = text.get_text()
            rows[label] = ""
        elif text.get_horizontalalignment() == "left":
            rows[label] = f"{rows[label]} {text.get_text()}".strip()
    return rows


def read_blocks(axes, label):
    """Return the rectangles of a bar, from left to right."""
    tops = sorted({it.get_y() for it in axes.get_children() if isinstance(it, Rectangle) and it.get_url()})
    top = tops[[*read_rows(axes)].index(label)]
    return [it for it in axes.get_children() if isinstance(it, Rectangle) and it.get_url() and it.get_y() == top]


def test_the_open_page_explains_the_first_election_and_the_crash(bench):
    places = list_shown(bench)
    assert places["critical_paths"] is places["messages_by_kind"] is Place.CAUSES
    for stem in ("critical_paths", "messages_by_kind"):
        assert list_titles(draw(bench, stem)) == ["First election, all nodes start, 5 nodes", "Leader crash, 5 nodes"]


def test_a_bar_is_as_long_as_the_median_and_has_a_block_for_each_hop(bench):
    _, crash = draw(bench, "critical_paths").axes
    trials = bench.textbook.plotted.trials.query("n == 5 and fault_spec == 'leader-crash'")
    for name, median in trials.groupby("algorithm")["downtime_s"].median().items():
        blocks = read_blocks(crash, bench.textbook.variant(name).label)
        assert sum(it.get_width() for it in blocks) == pytest.approx(1e3 * median)
    widths = [it.get_width() for it in read_blocks(crash, "Ring") if it.get_url().startswith("1 hop")]
    assert widths == pytest.approx([20] * 5)
    assert "objection timer (100 ms)" in read_rows(crash)["Lamport (clock)"]


def test_the_first_timeout_of_raft_is_a_timer_left_of_zero(bench):
    first, _ = draw(bench, "critical_paths").axes
    timeout, hop, *_ = read_blocks(first, "Raft")
    assert timeout.get_facecolor() == Rectangle((0, 0), 1, 1, facecolor=COLOURS[PartKind.TIMER]).get_facecolor()
    assert timeout.get_x() < -250
    assert hop.get_x() == pytest.approx(0, abs=1e-6)


def test_the_kinds_add_up_to_the_mean_and_the_suspicions_follow(bench):
    first, crash = draw(bench, "messages_by_kind").axes
    assert read_rows(first)["Ring"] == "50 = 25 Election + 25 Coordinator"
    trials = bench.trials.query("n == 5 and fault_spec == 'leader-crash' and engine == 'processes'")
    raft = trials[trials.algorithm == "raft"]
    assert sum(it.get_width() for it in read_blocks(crash, "Raft")) == pytest.approx(raft.all_messages.mean())
    kinds = bench.kinds[bench.kinds.trial.isin(trials[trials.algorithm == "ring"].trial)]
    suspicions = kinds.loc[kinds.kind == "Suspicion", "count"].mean()
    ring = trials[trials.algorithm == "ring"]
    total = ring.all_messages.mean()
    assert read_rows(crash)["Ring"].endswith(f"and {suspicions:.3g} suspicions; all messages: {total:.3g}")
    *_, grey, rest = (it.get_width() for it in read_blocks(crash, "Ring"))
    assert (grey, rest) == pytest.approx((suspicions, total - ring.messages.mean() - suspicions))
    assert "no suspicions" in read_rows(crash)["Raft"]


def test_the_fold_shows_the_other_paths_and_names_those_that_repeat_the_crash(bench):
    figure = draw(bench, "critical_paths_by_pattern")
    (title,) = list_titles(figure)
    assert "no majority alive" in title
    assert read_rows(figure.axes[0])["Raft"] == "no leader until the trial ended"
    assert "leader paused" in figure.notes[0]
    assert figure.notes[1] == "No downtime in the median trials: half the followers isolated for 1 s."
    assert not any(it.startswith("Leader crash") for it in list_titles(draw(bench, "leaders_by_time")))


def test_the_player_has_the_size_of_the_figures(bench):
    assert set(list_played(bench.textbook)["n"]) == {5}


def test_a_large_overview_is_explained_at_32_nodes_and_a_long_run_of_hops_is_one_block(tmp_path):
    run = api.run(algorithms="ring", nodes="8,32,40", faults="none", out=tmp_path / "run", **USUAL | {"trials": 2})
    figure = draw(run, "critical_paths")
    assert list_titles(figure) == list_titles(draw(run, "messages_by_kind"))
    assert list_titles(figure) == ["First election, all nodes start, 32 nodes"]
    (block,) = read_blocks(figure.axes[0], "Ring")
    assert block.get_width() == pytest.approx(33 * 20)
    assert "33 hops" in [text.get_text() for text in figure.axes[0].texts]


def test_a_run_without_a_crash_shows_its_first_fault(tmp_path):
    faults = "pause:leader,for=100ms,partition:leader-alone,for=1s"
    run = api.run(algorithms="bully,raft", nodes=4, faults=faults, out=tmp_path / "run", **USUAL)
    figure = draw(run, "critical_paths")
    assert list_titles(figure) == ["Leader paused for 100 ms, 4 nodes"]
    assert read_rows(figure.axes[0])["Bully"] == "until the pause ends (100 ms)"
    assert list_titles(draw(run, "critical_paths_by_pattern")) == ["Leader isolated for 1 s, 4 nodes"]


def test_both_ends_of_a_sweep_are_explained(tmp_path):
    options = {"nodes": 4, "faults": "leader-crash", "latency": "1ms,10ms,40ms"}
    run = api.run(algorithms="ring", out=tmp_path / "run", **options, **USUAL)
    assert "Election ×3 (3 ms)" in read_rows(draw(run, "critical_paths").axes[0])["Ring"]
    (last,) = draw(run, "critical_paths_by_pattern").axes
    assert "Election ×3 (120 ms)" in read_rows(last)["Ring"]


def test_a_run_without_events_still_shows_its_messages(small_bench, tmp_path):
    shutil.copytree(small_bench, tmp_path / "run", ignore=shutil.ignore_patterns("events"))
    places = list_shown(load_results(tmp_path / "run"))
    assert "messages_by_kind" in places
    assert "critical_paths" not in places


def test_an_older_run_shows_what_its_logs_allow():
    folder = ROOT / "tests/stored_runs/schema-9"
    assert stored_events(folder)
    figure = draw(load_results(folder), "critical_paths")
    assert any("ms)" in words for words in read_rows(figure.axes[-1]).values())
    assert any("older run" in note for note in figure.notes)


def test_a_resumed_simulation_keeps_the_same_median_trials(tmp_path):
    options = {"algorithms": "raft", "nodes": "3,5", "faults": "leader-crash", "out": tmp_path / "run", **USUAL}
    before = stored_events(api.run(**options).folder)
    rows = tmp_path / "run" / "trials.csv"
    rows.write_bytes(b"".join(rows.read_bytes().splitlines(keepends=True)[:-1]))
    for trial in before[1:]:
        (tmp_path / "run" / "events" / f"{trial}.jsonl.gz").unlink()
    succeed("run", "--resume", "--no-report", "-o", str(tmp_path / "run"))
    assert stored_events(tmp_path / "run") == before
