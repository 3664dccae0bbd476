"""Each symptom in the rows of a run reaches the terminal, `summary.csv` and the page, with its count."""

import csv
from collections import defaultdict
from random import Random

import pytest

from bench import api
from bench.report.compare.failures import compare_outcomes
from bench.report.data.classification import Symptom
from bench.report.page.all_cells import tabulate_everything
from bench.report.page.html_report import build_report
from bench.report.table.findings import list_findings
from bench.report.table.grids import Grid
from bench.report.table.warnings import describe_failures, describe_violations, list_warnings
from bench.report.text.summary_csv import tabulate_summary
from bench.report.text.text_blocks import list_blocks
from bench.runs.storage.reader import read_events
from bench.trial.critical_path.find_path import find_critical_path
from tests.faulty_algorithms.homework import LeadsAtFirst
from tests.faulty_algorithms.repeating import ForgetsOne, Repeats, RepeatsBesidePulse, Ticks
from tests.helpers.fake_runs import read_lines
from tests.helpers.nightly import parametrize
from tests.helpers.written_reports import CRASH, say
from tests.helpers.written_runs import FAILED, run_of, served, trials

pytestmark = pytest.mark.usefixtures("no_figures")

# An algorithm, a fault, and the symptoms that some of their trials have with the first seed
CELLS = [
    ("raft", "leader-crash", set()),
    ("raft", "pause:leader,for=700ms", {"stale leader"}),
    ("bully", "leader-crash+loss:0.3", {"split brain", "spurious election"}),
    ("bully", "loss:0.35+observe:for=1s", {"outage", "spurious election"}),
    ("ring", "leader-crash+loss:0.1", {"no leader"}),
    ("lamport", "leader-crash+loss:0.1", {"disagreement"}),
    ("tests.faulty_algorithms.homework:NobodyWins", "leader-crash", {"failed first election"}),
    ("tests.faulty_algorithms.repeating:Repeats", "none", {"endless messages"}),
]


def simulate(folder, algorithm, fault="none", **options):
    usual = {"nodes": 5, "trials": 1, "seed": 1, "engine": "simulate"}
    return api.run(algorithms=algorithm, faults=fault, out=folder / "run", **usual | options)


def diagnose(row):
    """Yield the symptoms of a stored row, by the definitions in the manual."""
    never_injected = int(row["faults_planned"]) > int(row["faults_fired"]) == 0
    if row["violations"] != "0" or float(row["overlap_s"]) > 0 or int(row["leaders"]) > 1:
        yield "stale leader" if row["algorithm"] == "raft" and row["violations"] == "0" else "split brain"
    if row["livelock"] == "True":
        yield "livelock"
    if row["serves_at_end"] == "False":
        yield "failed first election" if never_injected else "no leader"
    elif row["verdict"] != "elected" and row["livelock"] == "False":
        if row["endless_message"]:
            yield "endless messages"
        elif row["guard"] or row["agreed_at_stop"] == "True":
            yield "aborted"
        else:
            yield "failed first election" if never_injected else "disagreement"
    if int(row["spurious_elections"]) > row["fault"].count("pause:leader"):
        yield "spurious election"
    if row["fault"] != "none" and not never_injected and float(row["downtime_s"]) > 0:
        yield "outage"


def check_outputs(run):
    """Hold the outputs of a run of one cell against its rows, and return the symptoms that they name."""
    with (run.folder / "trials.csv").open() as file:
        rows = list(csv.DictReader(file))
    expected = defaultdict(list)
    for row in rows:
        for word in diagnose(row):
            expected[word].append(row["trial"])

    (summary,) = tabulate_summary(run).to_dict("records")
    for symptom in Symptom:
        assert summary[f"{symptom.name.lower()}_trials"] == len(expected.get(symptom.value, ()))

    # If no trial was spared, the downtime says it
    if not any(row["downtime_s"] == "0.0" for row in rows):
        expected.pop("outage", None)
    grids = [block for block in list_blocks(run, is_brief=True) if isinstance(block, Grid)]
    terminal = "\n".join(line for grid in grids for _, row in grid.rows for entry in row for line in entry.lines)
    (cell,) = read_lines(tabulate_everything(run))
    parts = cell.get("What went wrong", "").split("; ")
    page = build_report(run).read_text()
    for word in (symptom.value for symptom in Symptom):
        listed = [part for part in parts if part.startswith(f"{word} in ")]
        assert (f"{word} in " in terminal) == bool(listed) == (word in expected)
        for part in listed:
            count = f"{word} in {len(expected[word])} of {len(rows)}"
            assert count in terminal
            assert part.startswith(count)
            assert part in page
            numbers = part.removesuffix(")").removesuffix(", …").partition("(trial")[2].partition(" ")[2]
            assert len(set(numbers.split(", ")).intersection(expected[word])) == min(3, len(expected[word]))
    return set(expected)


@pytest.mark.parametrize(("algorithm", "fault", "due"), CELLS)
@parametrize("seed", [1], nightly=range(2, 12))
def test_each_symptom_in_the_rows_reaches_every_output(tmp_path, algorithm, fault, due, seed):
    rng = Random(seed)
    run = simulate(tmp_path, algorithm, fault, seed=seed, nodes=rng.randint(5, 7), trials=rng.randint(8, 12))
    named = check_outputs(run)
    assert due <= named or seed > 1


@pytest.mark.parametrize(
    ("algorithm", "options", "outcome"),
    [
        (Repeats, {}, "endless messages"),
        (RepeatsBesidePulse, {}, "endless messages"),
        (Ticks, {}, "aborted"),
        (ForgetsOne, {}, "disagreement"),
        ("raft", {"fault": "none:for=60s", "horizon": "20s"}, "aborted"),
        ("ring", {"horizon": "190ms"}, "aborted"),
    ],
)
def test_nodes_that_agree_at_the_horizon_do_not_disagree(tmp_path, algorithm, options, outcome):
    run = simulate(tmp_path, algorithm, **options)
    assert list(run.trials["outcome"]) == [outcome]
    said = " ".join(warning.text for warning in list_warnings(run))
    assert ("mostly Invite" in said and "Periodic" in said) == (outcome == "endless messages")


def test_a_horizon_that_is_too_short_violates_no_property(tmp_path):
    run = simulate(tmp_path, "raft", "leader-crash", horizon="700ms")
    (cell,) = read_lines(tabulate_everything(run))
    assert cell["What went wrong"] == "aborted in 1 of 1, before the fault (trial 0); 1 reached the horizon (trial 0)"
    log = read_events(run.folder, 0)
    assert log.ending.startswith("agreed on a leader")
    assert not find_critical_path(log).lacks_agreement


def test_a_split_brain_before_the_fault_is_not_blamed_on_it(tmp_path):
    run = simulate(tmp_path, LeadsAtFirst, "crash:f1")
    said = {it.topic: it.text for it in list_findings(run.textbook)}
    assert said["Uniqueness"] == "Before the fault: LeadsAtFirst had split brain."
    assert describe_failures(run).endswith("1 had split brain (before the fault)")
    assert "LeadsAtFirst before “" in describe_violations(run)


@pytest.mark.parametrize("later", [{"violations": 2}, {"overlap_s": 0.1}], ids=["violation", "overlap"])
def test_a_fault_is_blamed_for_a_split_brain_that_also_follows_it(tmp_path, later):
    early = CRASH | {"violations": 1, "early_violations": 1}
    groups = trials(**early), trials(**early | later)
    assert say(tmp_path, *groups)["Uniqueness"].splitlines() == [
        "Leader crash: Bully sometimes had split brain.",
        "Before the fault: Bully sometimes had split brain.",
    ]
    (cell,) = read_lines(tabulate_everything(run_of(tmp_path / "again", *groups)))
    assert cell["What went wrong"].startswith("split brain in 2 of 2, 1 before the fault")


def test_a_stale_leader_before_the_fault_is_still_named(tmp_path):
    early = CRASH | FAILED | {"serves_at_end": True, "faults_planned": 1, "faults_fired": 0, "overlap_s": 0.1}
    assert say(tmp_path, trials("raft", **early))["Uniqueness"] == "Before the fault: Raft had a stale leader."


def test_a_fault_that_never_came_is_not_blamed(tmp_path):
    early = CRASH | FAILED | {"stop": "quiescent", "serves_at_end": False, "faults_planned": 1, "faults_fired": 0}
    said = say(tmp_path, trials(**CRASH), trials("bully", 2, **early))
    assert said["Fault tolerance"] == "Leader crash: 200 ms (Bully) of downtime."
    assert said["Termination"] == "Before the fault: Bully sometimes had a failed first election."


def test_failed_first_elections_are_named_apart_from_the_failures_of_a_pattern(tmp_path):
    leaderless = CRASH | FAILED | {"stop": "quiescent", "serves_at_end": False}
    early = leaderless | {"faults_planned": 1, "faults_fired": 0, "fault_log": ""}
    groups = trials(**leaderless), trials(**early), trials(**early | {"fault": "pause:f1,for=1s"})
    assert say(tmp_path, *groups)["Termination"].splitlines() == [
        "Leader crash: Bully sometimes had no leader.",
        "Before the fault: Bully sometimes had a failed first election.",
    ]
    assert describe_failures(run_of(tmp_path / "again", *groups)) == (
        "Of the run's 3 trials, 2 had a failed first election (before the fault) and 1 had no leader (leader crash)"
    )


@pytest.mark.parametrize(
    ("columns", "words"),
    [
        ({"livelock": True}, "livelock"),
        ({"verdict": "split", "serves_at_end": True}, "disagreement"),
        (FAILED | {"stop": "quiescent", "serves_at_end": False}, "no leader"),
        (FAILED | {"serves_at_end": True, "agreed_at_stop": True, "endless_message": "Won"}, "endless messages"),
    ],
)
def test_termination_names_the_symptom_that_the_cell_lists(tmp_path, columns, words):
    groups = [trials(**CRASH | columns | {"fault": fault}) for fault in ("leader-crash", "pause:leader,for=1s")]
    named, others = say(tmp_path, *groups)["Termination"].splitlines()
    assert named.endswith(f": Bully had {words}.")
    assert others == f"One other pattern also had {words}."


def test_stability_counts_the_patterns_that_it_does_not_name(tmp_path):
    groups = [trials(fault=f"pause:f1,for={it}s", n=[5, 8], spurious_elections=1, **served(0.1)) for it in (1, 2, 3)]
    _, others, _ = say(tmp_path, *groups)["Stability"].splitlines()
    assert others == "Spurious elections also occurred under two other patterns."


@pytest.mark.parametrize(
    ("target", "role", "ending"),
    [("leader", "leader", "was 1."), ("f1", "follower", "was 2, and the longest downtime 200 ms.")],
)
def test_spurious_elections_are_not_charged_with_the_failover_of_the_fault(tmp_path, target, role, ending):
    fault = f"pause:{target},for=1s"
    paused = CRASH | {"fault": fault, "fault_log": f"{fault}: pause 7 ({role}) after 0s"}
    assert say(tmp_path, trials(**paused, spurious_elections=2))["Stability"].splitlines()[0].endswith(ending)


def test_a_median_of_zero_does_not_hide_an_outage(tmp_path):
    groups = (
        trials(fault="crash:f1", **served([0.0, 0.0, 0.0, 0.1, 0.3])),
        trials("ring", fault="crash:f1", **served([0.0, 0.1, 0.5])),
        trials("raft", fault="crash:f1", **served(0.0)),
    )
    ranked, *partial = say(tmp_path, *groups)["Fault tolerance"].removesuffix(".").split("; ")
    assert ranked.endswith(": 0 ms (Raft) of downtime")
    assert partial == ["Bully had an outage in 2 of 5, median 200 ms", "Ring had an outage in 2 of 3, median 300 ms"]


def test_a_deposed_successor_is_named_by_the_opening_lines_and_by_compare(tmp_path):
    deposed = trials(**CRASH, spurious_elections=[0, 2, 1])
    assert say(tmp_path, deposed)["Stability"].startswith(
        "Leader crash, 8 nodes: Bully had spurious elections in 2 of 3"
    )
    before = run_of(tmp_path / "before", trials(**CRASH, spurious_elections=[0, 0, 0]))
    (change,) = compare_outcomes(before, run_of(tmp_path / "after", deposed))
    assert list(change.after.symptoms[Symptom.SPURIOUS_ELECTION].numbers) == [1, 2]
