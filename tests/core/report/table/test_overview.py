"""The table with which every output opens, and the failure patterns that it lacks."""

import pytest
from rich.console import Console

from bench import api
from bench.report.compare.paired_cells import overlay_runs
from bench.report.data.load import load_results
from bench.report.plots.drawing.style import FAILURE_COLOUR
from bench.report.table.findings import list_findings
from bench.report.table.grids import Entry, Grid, Tone
from bench.report.table.overview import make_overview
from bench.report.table.pattern_cells import Property
from bench.report.table.pattern_grids import list_pattern_grids
from bench.report.table.patterns import make_pattern_chart
from bench.report.text.terminal_summary import summary_table
from bench.report.text.text_blocks import list_blocks
from tests.helpers.written_runs import FAILED, run_of, served, trials

CRASH = {"fault": "leader-crash", "failover_s": 0.1, **served(0.2)}
ISOLATED = CRASH | {"fault": "partition:leader-alone,for=1s"}
LEADERLESS = FAILED | {"serves_at_end": False, "failover_s": None}


@pytest.fixture(scope="module")
def results(small_bench):
    return load_results(small_bench)


def read_row(grid, label):
    return {column.title: column.entries[grid.labels.index(label)].text for column in grid.columns}


def read_pattern(run, label):
    """Return the row of an algorithm in the table of the run's only failure pattern."""
    (grid,) = list_pattern_grids(make_overview(run.textbook))
    return {column.title: column.entries[grid.labels.index(label)] for column in grid.columns}


def format_terminal(run):
    console = Console(width=80, color_system=None)
    with console.capture() as captured:
        console.print(summary_table(run))
    return captured.get()


def list_remarks(run):
    return [block.text for block in list_blocks(run, is_brief=True) if isinstance(block, Entry)]


def test_the_idle_trials_of_make_bench_change_nothing_else(results):
    def read(run):
        entries = [it for it in list_blocks(run, is_brief=True) if not isinstance(it, Grid)]
        others = [it for it in entries if not (isinstance(it, Entry) and it.text.startswith(("Idle", "--delta")))]
        return others, [it for it in make_overview(run.textbook).grid.columns if it.group != "Idle"]

    is_idle = results.trials["fault_spec"] == "none:for=1s"
    assert is_idle.any()
    assert read(results) == read(results.select(~is_idle))


@pytest.mark.parametrize(("name", "label"), [("raft", "Raft"), ("chang_roberts", "Chang–Roberts*")])
def test_a_row_of_make_bench_follows_from_its_trials(results, name, label):
    own = results.trials.query("algorithm == @name and n == 5")
    measured = own[own["engine"] == "processes"]
    first = measured.query("fault_spec == 'none' and starts == 'all'")
    crash = measured.query("fault_spec == 'leader-crash'")
    idle = measured.query("fault_spec == 'none:for=1s'")
    overlap = measured.loc[measured["fault_spec"] == ISOLATED["fault"], "overlap_s"].max()
    outcome = "one leader" if name == "raft" else f"split brain, {1e3 * overlap:.0f} ms"
    latency = first["elect_s"] + first["agree_s"]
    assert read_row(make_overview(results.textbook).grid, label) == {
        "First election, all nodes start: messages": f"{first['messages'].mean():.3g}",
        "First election, all nodes start: election latency": f"{1e3 * latency.median():.0f} ms",
        "Leader crash: downtime": f"{1e3 * crash['downtime_s'].median():.0f} ms",
        "Idle: messages/s": f"{idle['idle_messages_s'].median():.0f}",
        "Leader isolated: for 1 s, worst trial": outcome,
    }


@pytest.mark.parametrize("name", ["raft", "chang_roberts"])
def test_the_marks_of_make_bench_follow_from_its_trials(results, name):
    patterns = {it.fault.text: it for it in make_pattern_chart(results.textbook).patterns if it.section.n == 5}
    engines = {ISOLATED["fault"]: "processes", "crash:leader/f1/f2": "processes", "leader-crash+loss:0.1": "simulate"}
    cells = results.trials.groupby(["algorithm", "n", "fault_spec", "engine"])
    for fault, engine in engines.items():
        own = cells.get_group((name, 5, fault, engine))
        assert patterns[fault].get(Property.UNIQUENESS, name).marked == (own["overlap_s"] > 0).sum()
        assert patterns[fault].get(Property.TERMINATION, name).marked == (own["verdict"] != "elected").sum()


def test_a_digest_keeps_one_initiator_if_the_run_has_no_other(results):
    trials = results.trials
    overview = make_overview(results.select((trials["fault_spec"] != "none") | (trials["starts"] != "all")).textbook)
    assert overview.is_digest
    assert overview.grid.columns[0].title == "First election, one node starts: messages"


def test_a_row_has_the_idea_of_its_algorithm(results):
    ideas = make_overview(results.textbook).grid.ideas
    assert ideas["Raft"] == "a majority votes, with PreVote and CheckQuorum"
    assert ideas["Ring*"] == "collects all ids around a ring"


def test_the_latency_names_the_wait_for_a_first_timeout(results):
    waits = results.textbook.main.trials.query("algorithm == 'raft' and fault == 'none' and n == 5")["detect_s"]
    grid = make_overview(results.textbook).grid
    (latency,) = (column for column in grid.columns if column.head == "election latency")
    below = {label: it.second for label, it in zip(grid.labels, latency.entries, strict=True) if it.second}
    assert below == {"Raft": f"after a {1e3 * waits.median():.0f} ms timeout"}


@pytest.mark.parametrize(("fault", "ring"), [("none", "Ring"), ("leader-crash", "Ring*")])
def test_an_algorithm_that_the_suite_reran_has_a_mark(tmp_path, fault, ring):
    options = {"algorithms": "bully,ring", "nodes": 3, "trials": 1, "faults": fault, "engine": "simulate"}
    run = api.run(profile="pipes", **options, out=tmp_path / "r")
    assert make_overview(run.textbook).grid.labels == ["Bully", ring]
    assert any(text.startswith("* Handles no failure") for text in list_remarks(run)) == ring.endswith("*")


@pytest.mark.parametrize(
    ("names", "whom"),
    [
        (["bully"], "the live nodes follows"),
        (["raft"], "all nodes follows"),
        (["bully", "raft"], "the live nodes follows (Raft: of all)"),
    ],
)
def test_the_definition_of_downtime_says_whose_majority_counts(tmp_path, names, whom):
    run = run_of(tmp_path / "r", trials(names, **CRASH))
    assert f"Downtime: the time without a leader that a majority of {whom}." in list_remarks(run)


def test_the_terminal_has_the_values_of_the_figure_for_ones_own_faults(tmp_path):
    run = run_of(tmp_path / "r", trials(**ISOLATED, overlap_s=[0, 0.1, 0.842]))
    assert "Bully 200 ms 842 ms – 64 split brain in 2 of 3" in " ".join(format_terminal(run).split())


def test_the_patterns_repeat_nothing_of_the_overview(tmp_path):
    run = run_of(tmp_path / "r", trials(), trials(**CRASH), trials(**ISOLATED))
    grids = list_pattern_grids(make_overview(run.textbook))
    assert [grid.title for grid in grids] == ["Leader isolated for 1 s, 8 nodes"]


@pytest.mark.parametrize(("long_enough", "text"), [(0, "not tested"), (3, "–")])
def test_only_a_partition_that_could_tell_clears_of_two_leaders(tmp_path, long_enough, text):
    too_short = trials("raft", 2, **ISOLATED | {"failover_s": None})
    run = run_of(tmp_path / "r", trials("raft", 7, **CRASH), trials("raft", long_enough, **ISOLATED), too_short)
    assert read_pattern(run, "Raft")["two leaders in total, worst trial"].text == text


def test_a_median_hides_no_trial_without_a_leader(tmp_path):
    run = run_of(tmp_path / "r", trials("raft", 2, **ISOLATED), trials("raft", **ISOLATED | LEADERLESS))
    assert read_pattern(run, "Raft")["downtime"] == Entry("200 ms", Tone.FAILURE, "no leader in 1 of 3")


def test_a_failure_at_another_size_is_a_pattern(tmp_path):
    run = run_of(tmp_path / "r", trials(**CRASH), trials(n=4, **CRASH | LEADERLESS))
    assert list_pattern_grids(make_overview(run.textbook))[0].title == "Leader crash, 4 nodes"
    assert read_pattern(run, "Bully")["downtime"] == Entry("no leader in 1 of 1", Tone.FAILURE)


def test_text_has_the_downtime_of_each_size(tmp_path):
    run = run_of(tmp_path / "r", trials("raft", n=[3, 5, 7], **CRASH | served([0.5, 0.4, 0.3])))
    rows = [read_row(block, "Raft") for block in list_blocks(run, is_brief=True) if isinstance(block, Grid)]
    assert {"n=3": "500", "n=5": "400", "n=7": "300"} in rows


@pytest.mark.parametrize(
    ("delay", "seconds", "text"), [("20ms", 0.000119, "<1 ms"), ("20ms", 0.0207, "21 ms"), ("", 0.000119, "0.119 ms")]
)
def test_a_time_has_the_digits_that_its_links_allow(tmp_path, delay, seconds, text):
    run = run_of(tmp_path / "r", trials(link_delay=delay, elect_s=seconds, **served(seconds)))
    assert (
        read_row(make_overview(run.textbook).grid, "Bully")["First election, all nodes start: election latency"] == text
    )


def test_a_crash_that_the_horizon_prevented_has_no_downtime(tmp_path):
    run = run_of(tmp_path / "r", trials("raft", **CRASH | FAILED, faults_planned=1, faults_fired=0))
    assert run.trials["downtime_s"].isna().all()
    said = dict(list_findings(run.textbook))
    assert said["Fault tolerance"] == "Leader crash: not tested."
    assert said["Termination"] == "Before the fault: Raft had a failed first election."


def test_an_algorithm_that_the_older_run_lacks_is_named(tmp_path):
    older = run_of(tmp_path / "old", trials(["bully", "raft"]))
    newer = run_of(tmp_path / "new", trials("bully"), trials("raft", parameters="timeout=9"))
    assert list_remarks(overlay_runs(newer, older))[-1].startswith("Not compared: Raft,")


def test_a_label_has_only_the_settings_that_differ(tmp_path):
    settings = ["heartbeat=1,pre_vote=on", "heartbeat=1,pre_vote=off"]
    run = run_of(tmp_path / "r", trials("raft", parameters=settings, messages=[20, 12]))
    assert make_overview(run.textbook).grid.labels == ["Raft [pre_vote=on]", "Raft [pre_vote=off]"]
    assert list(api.table(run, "messages", algorithm="Raft [pre_vote=off]")["value"]) == [12]


def test_plots_and_captions_say_what_their_values_leave_out(results):
    waits = results.textbook.main.trials.query("algorithm == 'raft' and fault == 'none' and n == 5")["detect_s"]
    where = {"n": 5, "engine": "processes", "initiators": "all"}
    caption = api.table(results, "latency", fault="none", **where).attrs["caption"]
    assert f"Raft first waits {1e3 * waits.median():.0f} ms" in caption
    assert "without the initial wait" in api.draw(results, "latency_by_n").heading.subtitle
    assert "without suspicions" in api.draw(results, "downtime_by_n").axes[0].get_title("left")


def test_each_crash_is_a_dot(results):
    (axes,) = api.draw(results, "downtime_by_trial").axes
    crashes = results.textbook.main.trials.query("algorithm == 'raft' and n == 5 and fault_spec == 'leader-crash'")
    (dots,) = (line for line in axes.lines if line.get_gid() == "of:raft" and line.get_marker() == ".")
    assert list(dots.get_xdata()) == sorted(1e3 * crashes["downtime_s"])


def test_a_lost_majority_is_the_cost_of_a_quorum_and_no_failure_to_terminate(tmp_path):
    profile = tmp_path / "brief.toml"
    faults = 'faults = "none,leader-crash,crash:leader/f1/f2"'
    profile.write_text(
        f'algorithms = ["bully", "raft"]\nengine = "simulate"\nnodes = [5]\ntrials = 2\nbrief = true\n{faults}\n'
    )
    book = api.run(profile=str(profile), out=tmp_path / "run").textbook
    lost = make_pattern_chart(book).patterns[-1]
    assert [lost.get(Property.TERMINATION, it).text for it in ("bully", "raft")] == ["–", "2 of 2"]
    assert (
        dict(list_findings(book))["Termination"]
        == "Leader and followers 1 and 2 crash, no majority alive: Raft waits for a majority."
    )


@pytest.mark.parametrize(("no_quorum", "is_red"), [(True, False), (False, True), ([True, False], True)])
def test_the_wait_for_a_majority_is_not_red(tmp_path, no_quorum, is_red):
    rows = [trials("raft", 2, n=n, no_quorum=no_quorum, **CRASH | LEADERLESS) for n in (2, 3)]
    run = run_of(tmp_path / "run", *rows)
    grids = [block for block in list_blocks(run) if isinstance(block, Grid)]
    red = [any(it.tone is Tone.FAILURE for column in grid.columns for it in column.entries) for grid in grids]
    assert red == [is_red] * 4  # the overview, the failure patterns, and two tables by size
    (axes,) = api.draw(run, "failure_patterns").axes
    assert sum(text.get_color() == FAILURE_COLOUR for text in axes.texts) == 2 * is_red


def test_the_subtitle_counts_the_trials_of_every_size(tmp_path):
    run = run_of(tmp_path / "run", trials(["bully", "ring"] * 5, n=4), trials("bully", 2, n=8))
    assert list_blocks(run, is_brief=True)[0].text.endswith("of 2 to 5 trials")
