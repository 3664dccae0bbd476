"""A cluster that is only watched is reported by its traffic a second, and by its spurious elections."""

import pytest

from bench import api
from bench.report.compare.paired_cells import overlay_runs
from bench.report.data.measures import SPURIOUS
from bench.report.table.findings import list_findings
from bench.report.table.grids import Grid
from bench.report.table.overview import make_overview
from bench.report.text.summary_csv import tabulate_summary
from bench.report.text.text_blocks import list_blocks
from bench.runs.options.profiles import read_profile
from bench.runs.options.settings import choose_settings
from tests.helpers.written_reports import CRASH, say
from tests.helpers.written_runs import FAILED, run_of, served, trials

pytestmark = pytest.mark.usefixtures("no_figures", "no_events")
IDLE = {"fault": "none:for=2s", "idle_messages_s": 100.0}


def simulate(folder, faults, **options):
    usual = {"algorithms": "bully,raft", "nodes": 5, "trials": 3, "seed": 1, "engine": "simulate"}
    return api.run(profile="default", **usual | options, faults=faults, out=folder / "run")


def read_rates(run):
    (column,) = (it for it in make_overview(run.textbook).grid.columns if it.head == "messages/s")
    return [entry.lines for entry in column.entries]


def read_grids(run):
    grids = [block for block in list_blocks(run, is_brief=True) if isinstance(block, Grid)]
    return {grid.title.partition(":")[0]: [[it.text for it in row] for _, row in grid.rows] for grid in grids}


def mentions_delta(run):
    return any(note.startswith("--delta") for note in make_overview(run.textbook).notes)


@pytest.mark.parametrize(
    "fault",
    ["none:for=2s", "observe:for=2s", "observe:for=220ms", "delay:5ms+none:for=1s", "observe:for=1s+loss:0.00001"],
)
def test_each_way_to_watch_a_cluster_gives_its_heartbeats(tmp_path, fault):
    # In each of 20 periods a second, the detector sends 2n - 1 messages, and Raft 2(n - 1)
    run = simulate(tmp_path, fault)
    assert read_rates(run) == [["180"], ["160"]]
    _, said = dict(list_findings(run.textbook))["Messages"].rsplit(": ", 1)
    assert said == "160 a second (Raft) to 180 a second (Bully) among 5 nodes."
    assert list(tabulate_summary(run)["idle_messages_s"]) == [180, 160]


@pytest.mark.parametrize(
    ("fault", "detector", "why"),
    [("none:for=60ms", "heartbeat", "not measured"), ("none:for=1s", "perfect", "no heartbeats")],
)
def test_a_rate_that_was_not_measured_is_not_given(tmp_path, fault, detector, why):
    run = simulate(tmp_path, fault, detector=detector)
    assert read_rates(run) == [["—", why], ["160"]]
    assert not mentions_delta(run)


def test_the_sizes_of_an_idle_cluster_have_rates_and_no_counts(tmp_path):
    grids = read_grids(simulate(tmp_path, "observe:for=1s", nodes="5,8"))
    assert grids["Idle messages (per second)"] == [["180", "300"], ["160", "280"]]
    assert "Mean messages" not in grids


def test_delta_trades_idle_traffic_for_downtime(tmp_path):
    grids = read_grids(simulate(tmp_path, "none:for=2s,leader-crash", delta="25ms,50ms"))
    assert [*grids] == ["Downtime (ms) by δ", "Idle messages (per second) by δ"]
    assert grids["Idle messages (per second) by δ"] == [["360", "180"], ["320", "160"]]
    assert all(int(lower) < int(higher) for lower, higher in grids["Downtime (ms) by δ"])


@pytest.mark.parametrize(
    ("options", "is_scaled"),
    [
        ({}, True),
        ({"param": "raft.timeout=6"}, True),
        ({"param": "raft.timeout=300ms"}, False),
        ({"detector": "heartbeat:period=50ms"}, False),
        ({"param": "heartbeat.timeout=300ms"}, False),
    ],
)
def test_delta_is_named_only_if_it_scales_every_timeout(tmp_path, options, is_scaled):
    assert mentions_delta(simulate(tmp_path, "none:for=1s", trials=1, **options)) == is_scaled


def test_an_idle_cluster_of_another_size_says_so(tmp_path):
    run = run_of(tmp_path / "run", trials(**CRASH), trials(n=5, **IDLE))
    assert make_overview(run.textbook).grid.columns[-1].title == "Idle, 5 nodes: messages/s"


def test_a_rate_stands_above_that_of_an_older_run(tmp_path):
    older = run_of(tmp_path / "old", trials(["bully", "ring"], **IDLE))
    newer = run_of(tmp_path / "new", trials(["bully", "ring"], **IDLE | {"idle_messages_s": [100.0, 200.0]}))
    assert read_rates(overlay_runs(newer, older)) == [["100"], ["200", "was 100"]]


@pytest.mark.parametrize("profile", ["default", "quick"])
def test_the_profiles_watch_each_algorithm_for_the_tables_alone(profile):
    grids = [it for it in choose_settings({}, profile).grids if "none:for=1s" in it.faults]
    assert {name for grid in grids for name in grid.algorithms} == set(read_profile(profile)["algorithms"])
    assert {(grid.nodes, grid.section) for grid in grids} == {((5,), "tables")}


@pytest.mark.parametrize(
    ("columns", "ending"),
    [
        ({}, "7, and the longest downtime 1.50 s, including the first election."),
        ({"fault": "observe:for=2s"}, "7, and the longest downtime 1.50 s."),
        (FAILED | {"serves_at_end": False}, "7, and a trial ended without a leader."),
    ],
)
def test_spurious_elections_are_named_with_their_downtime(tmp_path, columns, ending):
    own = IDLE | served([0.3, 0.9, 1.5]) | columns
    said = say(tmp_path, trials("raft", spurious_elections=[0, 7, 2], **own), trials(spurious_elections=0, **own))
    line, definition = said["Stability"].splitlines()
    assert line.endswith(f": Raft had spurious elections in 2 of 3 trials. The most in one trial was {ending}")
    assert definition.endswith("even if that node wins again.")


def test_stability_names_the_size_with_the_most_and_that_with_the_longest_downtime(tmp_path):
    own = IDLE | {"fault": "observe:for=2s"}
    groups = [
        trials(["bully", "raft"], n=3, spurious_elections=1, **own | served(0.1)),
        trials(["bully", "raft"], n=5, spurious_elections=[4, 1], **own | served([0.2, 0.9])),
        trials(["bully", "raft"], n=16, spurious_elections=[60, 2], **own | served([0.5, 0.1])),
    ]
    most, longest, _ = say(tmp_path, *groups)["Stability"].splitlines()
    assert most.startswith("Idle cluster watched for 2 s, 16 nodes: ")
    assert most.endswith("was 60 (Bully), and the longest downtime 500 ms (Bully).")
    assert longest.endswith("was 4 (Bully), and the longest downtime 900 ms (Raft).")


def test_failed_trials_do_not_pass_for_a_cluster_without_heartbeats(tmp_path):
    failed = IDLE | FAILED
    groups = trials("bully", 2, **IDLE), trials("bully", **failed), trials("ring", **IDLE), trials("ring", 2, **failed)
    run = run_of(tmp_path / "run", *groups)
    assert read_rates(run) == [["100", "no leader in 1 of 3"], ["—", "no leader in 2 of 3"]]
    assert dict(list_findings(run.textbook))["Messages"].split("; ")[1:] == [
        "this leaves out the failed trials of Bully (no leader in 1 of 3)",
        "most trials of Ring failed.",
    ]


@pytest.mark.parametrize(("links", "has_suspicions"), [("", False), ("+loss:0.3", True)])
def test_the_note_on_the_idle_traffic_names_its_suspicions(tmp_path, links, has_suspicions):
    overview = make_overview(simulate(tmp_path, f"observe:for=5s{links}", algorithms="bully").textbook)
    (note,) = (it for it in overview.notes if it.startswith("Idle: "))
    assert ("suspicions" in note) == has_suspicions
    assert overview.grid.columns[-1].group == ("Idle cluster watched for 5 s + 30% loss" if links else "Idle")


def test_lossy_links_hide_no_spurious_election_without_them(tmp_path):
    lossy = IDLE | served(0.5) | {"fault": "none:for=2s+loss:0.2"}
    groups = trials(["bully", "raft"], spurious_elections=[9, 3], **lossy), trials("raft", spurious_elections=1, **IDLE)
    plain, other, _ = say(tmp_path, *groups)["Stability"].splitlines()
    assert plain.startswith("Idle cluster for 2 s, 8 nodes: Raft had")
    assert "The most in one trial was 9 (Bully)" in other


def test_the_least_stable_algorithm_has_its_own_count(tmp_path):
    rare, frequent = (
        trials("bully", spurious_elections=[1, 0, 0], **IDLE),
        trials("raft", spurious_elections=[1] * 3, **IDLE),
    )
    line = say(tmp_path, rare, frequent)["Stability"]
    assert "Raft had spurious elections in 3 of 3 trials, and Bully in 1 of 3 trials." in line


def test_to_replace_a_paused_leader_is_no_instability(tmp_path):
    paused = CRASH | {"fault": "pause:leader,for=1s", "spurious_elections": 1}
    paused["fault_log"] = "pause:leader,for=1s: pause 7 (leader) after 0s"
    assert "Stability" not in say(tmp_path, trials(**paused), trials(spurious_elections=0, **IDLE))


@pytest.mark.parametrize(
    ("fault", "counted"), [("pause:leader,for=1s", [0, 0, 2]), ("random-pauses:length=1s,every=5s,for=9s", [0, 1, 3])]
)
def test_the_rate_and_the_opening_line_count_the_same_elections(tmp_path, fault, counted):
    paused = CRASH | served(0.5) | {"fault": fault, "fault_log": f"{fault}: pause 7 (leader) after 0s"}
    results = run_of(tmp_path / "run", trials(spurious_elections=[0, 1, 3], **paused)).textbook
    assert list(SPURIOUS.compute(results.trials)) == counted
    said = dict(list_findings(results))["Stability"]
    assert f"in {sum(map(bool, counted))} of 3 trials. The most in one trial was {max(counted)}" in said
    assert ("only paused counts as healthy" in said) == fault.startswith("random")


@pytest.mark.parametrize("elections", [0, 2])
def test_the_idle_traffic_says_if_it_leaves_out_elections(tmp_path, elections):
    said = say(tmp_path, trials("raft", spurious_elections=elections, **IDLE))["Messages"]
    assert "100 a second (Raft)" in said
    assert ("after the last election, without the messages of spurious elections" in said) == bool(elections)
