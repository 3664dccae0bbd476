"""A run's link delay is a condition, and its cells say what belongs to the harness."""

import pytest

from bench import api
from bench.report.data.classification import list_symptoms
from bench.report.data.load import load_results
from bench.report.data.measures import LATENCY
from bench.report.plots.render import list_figures
from bench.report.table.condition_phrases import format_headline
from bench.report.table.sections import list_sections
from bench.report.table.sheets import default_sheet, list_sheets
from bench.report.text.terminal_summary import summary_table
from tests import ROOT
from tests.helpers.nightly import parametrize
from tests.helpers.written_runs import run_of, trials

SLOW, CRASH = "delay:20ms", "leader-crash+delay:20ms"  # as schema 5 stored a link delay


def simulate(folder, **options):
    usual = {"profile": "pipes", "engine": "simulate", "detector": "heartbeat", "nodes": 4, "trials": 1}
    return default_sheet(list_sheets(api.run(**usual | options, out=folder / "run").textbook))


@pytest.mark.parametrize(
    "columns",
    [
        {"fault": ["none", "leader-crash", "none"], "link_delay": ["20ms", "20ms", ""]},
        {"fault": [SLOW, CRASH, "none"], "schema": 5},
    ],
    ids=["a condition", "a fault of schema 5"],
)
def test_the_scorecard_has_the_delayed_trials_and_bare_pipes_stand_apart(tmp_path, columns):
    run = run_of(tmp_path / "run", trials(**columns)).textbook
    sheet = default_sheet(list_sheets(run.main))
    assert [it.conditions.heading for it in sheet.sections] == [
        "first election, all nodes start",
        "leader crash, all nodes notice",
    ]
    assert "; link delay 20ms" in sheet.conditions
    assert [part.trials["trial"].tolist() for part in (run.main, run.bare_pipes)] == [[0, 1], [2]]


@pytest.mark.parametrize(
    "faults",
    [["none", SLOW], [SLOW, SLOW, "delay:5ms"], [SLOW, CRASH, "cascade:2"], ["delay:exp:1ms"]],
    ids=["a comparison", "a sweep", "a fault on bare pipes only", "a random delay"],
)
def test_any_other_delay_of_an_older_run_stays_a_fault(tmp_path, faults):
    run = run_of(tmp_path / "run", trials(fault=faults, schema=5)).textbook
    assert (run.link_delay, run.main.faults) == (None, run.faults)


def test_a_delay_that_is_given_as_a_fault_stays_one(tmp_path):
    run = run_of(tmp_path / "run", trials(fault=["none", SLOW, CRASH])).textbook
    assert (run.link_delay, run.main.faults) == (None, run.faults)


def test_bare_pipes_are_named_beside_delayed_links_and_give_the_cpu_cost(tmp_path):
    run = run_of(tmp_path / "run", trials(link_delay=["20ms", "20ms", ""]))
    sheet = default_sheet(list_sheets(run.textbook))
    assert {it.conditions.name for it in sheet.sections if it.conditions.heading.endswith("bare pipes")} == {
        "none · bare pipes"
    }
    assert "link delay 20ms unless a title says otherwise" in sheet.conditions
    assert [part.faults for spec, part in list_figures(run) if spec.stem == "cost_by_n"] == [["none · bare pipes"]]
    assert sorted(api.table(run, "messages", "delay")["delay_ms"]) == [0, 20]


def test_a_first_election_with_heartbeats_names_its_initiator(tmp_path):
    (section,) = simulate(tmp_path, algorithms="bully,ring", faults="none", initiators="one").sections
    assert section.conditions.heading == "first election, one node starts"
    assert [cell.caveat for cell in section.columns[LATENCY].values()] == [None, None]


def test_a_row_says_if_it_covers_more_than_one_failover(tmp_path):
    sheet = simulate(tmp_path, algorithms="bully", faults="leader-crash,winner-crash,cascade:2")
    assert [section.format_row_title() for section in sheet.sections] == [
        "leader crash",
        "winner crashes (counted from the start)",
        "2 cascading crashes, no majority alive (sum of 2 failovers)",
    ]


@pytest.mark.nightly
def test_the_algorithms_that_the_suite_restarts_are_named(tmp_path):
    own = str(ROOT / "bench" / "docs" / "programs" / "lcr.py")
    sheet = simulate(tmp_path, algorithms=["bully", "ring", "raft", own], faults="leader-crash")
    assert sheet.conditions.endswith("the suite restarts the one-shot elections of Ring and LCR.")


@pytest.mark.nightly
def test_a_table_with_short_labels_leaves_room_for_its_title(tmp_path):
    run = run_of(tmp_path / "run", trials("ring", fault=["none", "leader-crash"], failover_s=0.1))
    for width in range(40, 50):
        assert max(map(len, summary_table(run, width).columns[0].cells)) <= width


@pytest.mark.nightly
def test_the_short_summary_keeps_a_livelock(small_bench):
    run = load_results(small_bench)
    run.trials.loc[run.trials["fault"].str.startswith("pause"), "livelock"] = True
    run.trials["symptoms"] = list_symptoms(run.trials)
    assert "Livelock: " in str(summary_table(run, width=100).caption)


@parametrize(
    ("delays", "words"),
    [(["exp:200ms", "exp:50ms", "lan", "70ms"], "links of exp:50ms, 70 ms, exp:200ms and lan")],
    nightly=[
        (["100ms", "2ms", "10ms"], "links of 2 ms, 10 ms and 100 ms"),
        (["5ms", "1s", "2ms", "10ms"], "links of 2 ms to 1 s"),
        (["", "10ms", "2ms"], "links of 2 ms and 10 ms where a title says so"),
    ],
)
def test_a_sweep_of_link_delays_names_them_in_ascending_order(tmp_path, delays, words):
    rows = trials(option_latency=delays, link_delay=delays, option_ids="random")
    run = run_of(tmp_path / "run", rows).textbook
    assert format_headline(run, list_sections(run)).endswith(words)


def test_links_that_a_fault_delays_are_not_said_to_have_no_delay(tmp_path):
    run = run_of(tmp_path / "run", trials(fault=["delay:1ms", "delay:10ms"])).textbook
    assert "no link delay" not in format_headline(run, list_sections(run))


def test_delays_of_several_kinds_are_ordered_by_their_means(tmp_path):
    delays = ["exp:200ms", "70ms", "uniform:1ms:9ms"]
    run = run_of(tmp_path / "run", trials(option_latency=delays, link_delay=delays, option_ids="random"))
    assert list(api.table(run, "messages", x="latency")["latency"]) == delays[::-1]


@pytest.mark.nightly
def test_random_delays_of_one_kind_form_an_axis_of_their_means(tmp_path):
    delays = ["exp:200ms", "exp:50ms", "exp:110ms"]
    options = {"engine": "simulate", "algorithms": "ring", "nodes": 3, "faults": "none", "trials": 1}
    run = api.run(profile="pipes", **options, latency=delays, out=tmp_path / "run")
    frame = api.table(run, "latency")
    assert list(frame["latency_ms"]) == [50, 110, 200]
    assert list(frame["latency"]) == ["exp:50ms", "exp:110ms", "exp:200ms"]
    assert list(api.table(run, "latency", x="latency", latency=delays[:2])["latency_ms"]) == [50, 200]
    assert api.plot(run, "latency").get_xlabel() == "mean link latency (ms)"
