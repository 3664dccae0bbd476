"""Ties, caveats and conditions in the sheets of a report."""

import re
from itertools import product

import numpy as np
import pytest

from bench import api
from bench.report.data import measures
from bench.report.data.conditions import Stage
from bench.report.data.load import load_results
from bench.report.data.measures import DOWNTIME, FAILOVER, HOPS, LATENCY, MESSAGES, Caveat, Measure
from bench.report.page.html_report import build_report
from bench.report.table.caveats import list_caveats
from bench.report.table.overview import make_overview
from bench.report.table.sections import list_sections
from bench.report.table.sheets import default_sheet, list_sheets
from bench.report.table.warnings import list_warnings
from bench.report.text.markdown_summary import list_markdown_parts
from bench.report.text.terminal_summary import summary_table
from tests.helpers.fake_runs import HEARTBEAT
from tests.helpers.nightly import parametrize
from tests.helpers.written_reports import LOW, NEAR, best, sheet_of
from tests.helpers.written_runs import run_of, trials


def simulate(folder, **options):
    usual = {
        "profile": "pipes",
        "engine": "simulate",
        "delta": "50ms",
        "latency": "1ms",
        "nodes": 8,
        "trials": 5,
        "faults": "none",
    }
    return default_sheet(list_sheets(api.run(**usual | options, out=folder / "run").textbook))


@pytest.mark.parametrize(
    ("seeds", "bold"), [([1, 2, 3, 4, 5], ["bully"]), ([5, 4, 3, 2, 1], []), ([6, 7, 8, 9, 0], [])]
)
def test_an_algorithm_that_loses_every_pair_of_trials_does_not_tie(tmp_path, seeds, bold):
    sheet = sheet_of(
        tmp_path, trials("bully", messages=LOW, seed=[1, 2, 3, 4, 5]), trials("ring", messages=NEAR, seed=seeds)
    )
    assert best(sheet.sections[0], MESSAGES) == bold


@parametrize(("count", "is_exact"), [(8, True)], nightly=[(7, False), (4, False)])
def test_trying_every_initiator_twice_leaves_no_sampling_error(tmp_path, count, is_exact):
    sheet = simulate(tmp_path, algorithms="bully", nodes=4, initiators="spread", trials=count)
    cell = sheet.sections[0].columns[MESSAGES]["bully"]
    assert (cell.low == cell.value == cell.high) == is_exact


def test_a_time_with_a_timeout_is_ranked_and_explained(tmp_path):
    sheet = sheet_of(tmp_path, trials("bully", 5, elect_s=0.103, waited_s=0.1), trials("ring", 5, elect_s=0.2))
    assert best(sheet.sections[0], LATENCY) == ["bully"]
    assert sheet.sections[0].columns[LATENCY]["bully"].explanation == "of which 100 ms are its own timeout"


@parametrize("measure", [MESSAGES], nightly=[LATENCY, HOPS], ids=lambda measure: measure.name)
def test_an_election_by_heartbeats_has_a_dash(tmp_path, measure):
    sheet = simulate(tmp_path, algorithms="omega,bully,ring", nodes=4)
    (section,) = sheet.sections
    assert (section.columns[measure]["omega"].text, best(section, measure)) == ("—", ["bully"])
    assert make_overview(sheet.results).list_caveats() == [
        "Heartbeats decide the elections of Omega, and are not counted."
    ]


def test_the_messages_of_the_failure_detector_stand_beside_those_of_the_election(tmp_path):
    sheet = simulate(tmp_path, algorithms="ring,raft", nodes=4, faults="leader-crash", detector="heartbeat")
    kinds = sheet.results.kinds.merge(sheet.results.trials[["trial", "algorithm"]])
    suspicions = kinds.query("algorithm == 'ring' and kind == 'Suspicion'")["count"].median()
    ring, raft = sheet.sections[0].columns[MESSAGES].values()
    assert (ring.explanation, raft.explanation) == (f"plus {suspicions:g} suspicions", "")


def test_one_cpu_bound_latency_leaves_its_column_without_a_ranking(tmp_path):
    groups = trials("bully", 5, cpu_s=2.0), trials("ring", 5, elect_s=2.0), trials("lamport", 5, elect_s=3.0)
    sheet = sheet_of(tmp_path, *groups, machine={"cores": 2})
    assert best(sheet.sections[0], LATENCY) == []
    note = "This machine's CPU slows Bully (first election); to let the links decide, add --latency 20ms."
    assert make_overview(sheet.results).list_caveats() == [note]


def test_after_a_crash_the_failover_time_is_ranked_among_equal_detectors(tmp_path):
    def crashes(name, failover_s, elect_s, timeout_s=0.25):
        timing = {"detector": HEARTBEAT, "heartbeat_s": 0.05, "timeout_s": timeout_s}
        return trials(name, 5, fault="leader-crash", failover_s=failover_s, elect_s=elect_s, **timing)

    groups = crashes("bully", 0.3, 0.001), crashes("ring", 0.2, 0.1), crashes("raft", 0.4, 0.001, timeout_s=0.1)
    sheet = sheet_of(tmp_path, *groups)
    (section,) = sheet.sections
    assert (best(section, FAILOVER), best(section, LATENCY)) == (["ring"], [])
    assert section.columns[FAILOVER]["raft"].caveat is Caveat.DETECTION


@pytest.mark.nightly
def test_a_comparable_column_comes_first(tmp_path):
    options = {"algorithms": "ring,bully,raft", "faults": "leader-crash", "param": "raft.heartbeat=1", "nodes": 4}
    sheet = simulate(tmp_path, detector="perfect,heartbeat", **options)
    assert [section.is_comparable for section in sheet.sections] == [True, False]
    assert [section.title for section in sheet.leading] == ["leader crash, heartbeats"]


def test_the_timeouts_of_one_algorithm_are_ranked(tmp_path):
    sheet = simulate(tmp_path, algorithms="raft", faults="leader-crash", param="raft.timeout=50ms,300ms", delta="5ms")
    assert best(sheet.sections[0], DOWNTIME) == ["raft [timeout=50ms]"]
    assert make_overview(sheet.results).list_caveats() == []


def test_the_scorecard_has_the_plainest_elections_and_the_matrix_the_others(tmp_path):
    faults = ["churn", "delay:2ms", "delay:1ms", "leader-crash+loss:0.1", "leader-crash+delay:1ms", "none:for=1s"]
    run = run_of(tmp_path / "run", trials(fault=faults), trials(fault="cascade:2", n=4)).textbook
    sheet = default_sheet(list_sheets(run))
    assert [it.conditions.name for it in sheet.scorecard] == ["delay:1ms", "leader-crash+delay:1ms"]
    assert [it.conditions.name for it in sheet.patterns] == ["delay:2ms", "leader-crash+loss:0.1", "churn"]


@pytest.mark.nightly
def test_conditions_are_named_by_value_in_any_order_of_merged_runs(tmp_path):
    for name, latency in (("near", "1ms"), ("far", "10ms")):
        options = {"algorithms": "ring,bully", "nodes": 4, "trials": 5, "faults": "none", "engine": "simulate"}
        api.run(profile="pipes", **options, latency=latency, out=tmp_path / name)
    one, other = (
        list_markdown_parts(load_results(tmp_path / first, tmp_path / second))
        for first, second in (("near", "far"), ("far", "near"))
    )
    assert one == other
    assert "by link latency: first election, all nodes start, n = 4 | 1 ms | 10 ms |" in one[2]


@pytest.mark.nightly
@pytest.mark.usefixtures("no_figures")
def test_a_new_measure_is_one_entry(tmp_path):
    busiest = Measure("Busiest", "max_sent_by_node", "sends", "Of one node.", (Stage.FIRST_ELECTION,))
    measures.MEASURES.append(busiest)
    try:
        run = run_of(tmp_path / "run", trials("bully", 5, max_sent_by_node=777), trials("ring", 5))
        outputs = [build_report(run).read_text(), "".join(list_markdown_parts(run)), run._repr_html_()]
        terminal = summary_table(run)
    finally:
        measures.MEASURES.remove(busiest)
    outputs.append(" ".join(map(str, [*terminal.columns[0].cells, terminal.caption])))
    assert all("777" in text and "busiest" in text for text in outputs)


def test_a_short_horizon_is_not_called_a_bug(tmp_path):
    error, *_ = list_warnings(simulate(tmp_path, algorithms="ring", horizon="2ms").results)
    assert error.text.startswith("5 trials did not terminate within --horizon, which may be too short")


def test_the_automatic_horizon_is_named_if_it_ended_a_trial(tmp_path):
    results = simulate(tmp_path, algorithms="ring", latency="10s", delta="1ms").results
    error, *_ = list_warnings(results)
    assert error.text.startswith("5 trials did not terminate within the automatic horizon, so --horizon must be longer")


@pytest.mark.nightly
def test_equal_algorithms_tie_although_the_trials_of_a_round_are_alike(tmp_path):
    rng = np.random.default_rng(1)
    rounds = np.repeat(range(6), 5)
    rows = []
    for n, name in product(range(3, 103), ("bully", "ring")):
        noise = 0.3**0.5 * rng.normal(size=6)[rounds] + 0.7**0.5 * rng.normal(size=30)
        rows += trials(name, n=n, elect_s=(10 + noise).tolist(), round=rounds.tolist(), seed=[*range(30)])
    sections = list_sections(run_of(tmp_path / "run", rows))
    # A test at 5% in each of 100 cells. Taking the single trials as independent, it found 12
    assert sum(bool(best(section, LATENCY)) for section in sections) <= 8


@pytest.mark.nightly
@pytest.mark.parametrize("options", [{}, {"delta": "5ms,10ms"}, {"detector": "heartbeat:timeout=70ms", "delta": "5ms"}])
def test_the_flags_that_a_report_gives_make_the_detection_equal(tmp_path, options):
    options = {"algorithms": "bully,raft,omega", "nodes": 3, "faults": "leader-crash", "trials": 1} | options
    unequal = simulate(tmp_path / "before", **options)
    (note,) = (note for note in make_overview(unequal.results).list_caveats() if "detect" in note)
    assert ("its default period and timeout" if "detector" in options else "--detector heartbeat") in note
    flags = {"param": re.findall(r"--param (\S+\d)", note), "detector": "heartbeat"}
    equal = simulate(tmp_path / "after", **options | flags)
    assert [{section.is_comparable for section in it.sections} for it in (unequal, equal)] == [{False}, {True}]


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("options", "orders"),
    [
        ({"initiators": "one"}, ["n²", "n", "n", "n", "n"]),
        ({}, ["n²", "n²", "n log n", "n log n"]),
        ({"ids": "descending"}, ["n²", "n²", "n²", "found 4n"]),
    ],
)
def test_growth_is_the_theorems_for_the_initiators_that_ran(tmp_path, options, orders):
    sheet = simulate(tmp_path, algorithms="bully,lamport,chang_roberts,peterson,raft", nodes=[4, 8, 16], **options)
    assert list(sheet.list_growth(sheet.sections[0]).values())[: len(orders)] == orders


@pytest.mark.nightly
@pytest.mark.parametrize(("options", "delay"), [({}, "up to 1 ms"), ({"cores": "2"}, "0")])
def test_links_have_no_delay_by_default_if_cores_are_simulated(tmp_path, options, delay):
    run = api.run(
        profile="pipes",
        algorithms="ring",
        engine="simulate",
        nodes=3,
        faults="none",
        trials=1,
        out=tmp_path / "a",
        **options,
    )
    assert f"; link delay {delay};" in api.table(run, "messages").attrs["caption"]


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("detector", "advice"),
    [
        ("perfect", "use --detector heartbeat"),
        ("perfect,heartbeat", "see the trials with heartbeats"),
        ("heartbeat:timeout=100ms", "leave the detector its default period and timeout"),
    ],
)
def test_no_advice_asks_for_a_detector_that_ran(tmp_path, detector, advice):
    options = {"profile": "default", "algorithms": "bully,raft", "faults": "leader-crash", "trials": 1}
    sheet = simulate(tmp_path, **options, detector=detector)
    (caveat,) = list_caveats(sheet.results, [it.columns[DOWNTIME] for it in sheet.sections])
    assert caveat.endswith(f"to compare their times, {advice}.")
