"""The table with which every output opens, and the failure patterns that it lacks."""

import pytest

from bench import api
from bench.report.data.load import load_results
from bench.report.diff.paired_cells import overlay_runs
from bench.report.table.findings import list_findings
from bench.report.table.grids import Entry, Grid, Tone
from bench.report.table.overview import make_overview
from bench.report.table.patterns import make_pattern_grid
from bench.report.text_blocks import list_blocks
from tests import ROOT
from tests.helpers.written_runs import FAILED, run_of, served, trials

CRASH = {"fault": "leader-crash", "failover_s": 0.1, **served(0.2)}
ISOLATED = CRASH | {"fault": "partition:leader-alone,for=1s"}
LEADERLESS = FAILED | {"serves_at_end": False, "failover_s": None}


@pytest.fixture(scope="module")
def reference():
    return load_results(ROOT / "results" / "reference")


def read_row(grid, label):
    return {column.title: column.entries[grid.labels.index(label)].text for column in grid.columns}


def list_remarks(run):
    return [block.text for block in list_blocks(run, is_brief=True) if isinstance(block, Entry)]


@pytest.mark.parametrize(("name", "label"), [("raft", "Raft"), ("chang_roberts", "Chang–Roberts")])
def test_a_row_of_make_bench_follows_from_its_trials(reference, name, label):
    own = reference.trials.query("algorithm == @name and n == 5")
    measured = own[own["engine"] == "processes"]
    first = measured.query("fault_spec == 'none' and starts == 'all'")
    crash = measured.query("fault_spec == 'leader-crash'")
    split = measured[measured["fault_spec"].str.startswith("partition")]
    minority = measured.query("fault_spec == 'crash:leader/f1/f2'")
    lossy = own.query("fault_spec == 'leader-crash+loss:0.05'")
    failed = (lossy["verdict"] != "elected") | (lossy["overlap_s"] > 0)
    assert read_row(make_overview(reference.textbook).grid, label) == {
        "First election: messages": f"{first['messages'].median():.0f}",
        "First election: time": f"{1e3 * first['downtime_s'].median():.0f} ms",
        "Leader crash: downtime": f"{1e3 * crash['downtime_s'].median():.0f} ms",
        "Partition: two leaders": f"{(split['overlap_s'] > 0).sum()} of {len(split)}",
        "Majority lost: no leader": f"{(minority['verdict'] != 'elected').sum()} of {len(minority)}",
        "Crash, 5% loss: failed (simulated)": f"{failed.sum()} of 100",
    }


def test_the_patterns_repeat_nothing_of_the_overview(reference):
    overview = make_overview(reference.textbook)
    assert overview.grid.ideas["Raft"] == "a majority votes, with PreVote and CheckQuorum"
    heads = [column.head for column in make_pattern_grid(overview).columns]
    assert heads == ["Crash and recovery after 700 ms", "Leader paused for 700 ms", "Crash, 10% loss (simulated)"]


def test_two_leaders_are_counted_among_the_partitions_that_could_tell(tmp_path):
    too_short = trials("raft", 2, **ISOLATED | {"failover_s": None})
    run = run_of(tmp_path / "r", trials("raft", 7, **CRASH), trials("raft", 3, **ISOLATED), too_short)
    assert read_row(make_overview(run.textbook).grid, "Raft")["Leader isolated for 1 s: two leaders"] == "0 of 3"


def test_a_count_of_two_leaders_hides_no_other_failure(tmp_path):
    run = run_of(tmp_path / "r", trials("raft", 2, **ISOLATED), trials("raft", **ISOLATED | LEADERLESS))
    assert "no leader in 1 of 3" in read_row(make_overview(run.textbook).grid, "Raft").values()


def test_a_failure_at_another_size_is_a_pattern(tmp_path):
    run = run_of(tmp_path / "r", trials("ring", **CRASH), trials("ring", n=4, **CRASH | LEADERLESS))
    grid = make_pattern_grid(make_overview(run.textbook))
    assert (grid.title, read_row(grid, "Ring")) == ("Downtime, 4 nodes", {"Leader crash": "no leader in 1 of 1"})
    assert grid.columns[0].entries[0].tone is Tone.FAILURE


def test_text_has_the_downtime_of_each_size(tmp_path):
    run = run_of(tmp_path / "r", trials("raft", n=[3, 5, 7], **CRASH | served([0.5, 0.4, 0.3])))
    rows = [read_row(block, "Raft") for block in list_blocks(run, is_brief=True) if isinstance(block, Grid)]
    assert {"n=3": "500", "n=5": "400", "n=7": "300"} in rows


@pytest.mark.parametrize(
    ("delay", "seconds", "text"), [("20ms", 0.000119, "<1 ms"), ("20ms", 0.0207, "21 ms"), ("", 0.000119, "0.119 ms")]
)
def test_a_time_has_the_digits_that_its_links_allow(tmp_path, delay, seconds, text):
    run = run_of(tmp_path / "r", trials(link_delay=delay, **served(seconds)))
    assert read_row(make_overview(run.textbook).grid, "Bully")["First election: time"] == text


@pytest.mark.parametrize(("flags", "hints"), [("", 1), ("--profile default", 0), ("--profile=mine.toml", 0)])
def test_only_a_run_without_a_profile_points_to_one(tmp_path, flags, hints):
    run = run_of(tmp_path / "r", trials(), command=f"election-bench run -a bully {flags}")
    assert sum("--profile default" in text for text in list_remarks(run)) == hints


def test_a_crash_that_the_horizon_prevented_has_no_downtime(tmp_path):
    run = run_of(tmp_path / "r", trials("raft", **CRASH | FAILED, faults_planned=1, faults_fired=0))
    assert run.trials["downtime_s"].isna().all()
    assert dict(list_findings(run.textbook))["Termination"].startswith("Before the fault, Raft")


def test_an_algorithm_that_the_older_run_lacks_is_named(tmp_path):
    older = run_of(tmp_path / "old", trials(["bully", "raft"]))
    newer = run_of(tmp_path / "new", trials("bully"), trials("raft", parameters="timeout=9"))
    assert list_remarks(overlay_runs(newer, older))[-1].startswith("Not compared: Raft,")


def test_a_label_has_only_the_settings_that_differ(tmp_path):
    settings = ["heartbeat=1,pre_vote=on", "heartbeat=1,pre_vote=off"]
    run = run_of(tmp_path / "r", trials("raft", parameters=settings, messages=[20, 12]))
    assert make_overview(run.textbook).grid.labels == ["Raft [pre_vote=on]", "Raft [pre_vote=off]"]
    assert list(api.table(run, "messages", algorithm="Raft [pre_vote=off]")["value"]) == [12]


def test_plots_and_captions_say_what_their_values_leave_out(reference):
    waits = reference.textbook.main.trials.query("algorithm == 'raft' and fault == 'none' and n == 5")["detect_s"]
    where = {"n": 5, "engine": "processes", "initiators": "all"}
    caption = api.table(reference, "latency", fault="none", **where).attrs["caption"]
    assert f"Raft first waits {1e3 * waits.median():.0f} ms" in caption
    assert "without the initial wait" in api.draw(reference, "latency_by_n").heading.subtitle
    assert "without detector messages" in api.draw(reference, "downtime_by_n").axes[0].get_title("left")


def test_each_simulated_crash_is_a_dot(reference):
    (axes,) = api.draw(reference, "downtime_by_trial").axes
    crashes = reference.trials.query("engine == 'simulate' and n == 5 and fault_spec == 'leader-crash'")
    (raft,) = (line for line in axes.lines if line.get_gid() == "of:raft")
    assert list(raft.get_xdata()) == sorted(1e3 * crashes.query("algorithm == 'raft'")["downtime_s"])


def test_a_lost_majority_is_the_cost_of_a_quorum_and_no_failure_to_terminate(tmp_path):
    profile = tmp_path / "brief.toml"
    faults = 'faults = "none,leader-crash,crash:leader/f1/f2"'
    profile.write_text(
        f'algorithms = ["bully", "raft"]\nengine = "simulate"\nnodes = [5]\ntrials = 2\nbrief = true\n{faults}\n'
    )
    book = api.run(profile=str(profile), out=tmp_path / "run").textbook
    overview = make_overview(book)
    assert [read_row(overview.grid, it)["Majority lost: no leader"] for it in ("Bully", "Raft")] == ["0 of 2", "2 of 2"]
    assert make_pattern_grid(overview) is None
    said = dict(list_findings(book))
    assert said["Fault tolerance"].endswith("Raft had no leader: that is the cost of a quorum.")
    assert said["Termination"] == "Every other trial ended with one leader."
