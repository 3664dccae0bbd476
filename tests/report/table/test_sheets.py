"""Which cells are best, what is said of them, and under which conditions."""

import re

import pytest

from algorithms import ALGORITHMS
from bench import api
from bench.report.data.load import load_results
from bench.report.html_report import build_report
from bench.report.markdown_summary import list_markdown_parts
from bench.report.table import measures
from bench.report.table.ideas import IDEAS
from bench.report.table.measures import FAILOVER, HOPS, LATENCY, MESSAGES, Caveat, Measure
from bench.report.table.setups import Stage
from bench.report.table.sheets import default_sheet, list_sheets
from bench.report.table.warnings import list_warnings
from bench.report.terminal_summary import summary_table
from tests import ROOT
from tests.helpers.fake_runs import HEARTBEAT
from tests.helpers.written_runs import FAILED, run_of, trials

LOW, NEAR, HIGH = [5, 6, 7, 8, 9], [8, 9, 10, 11, 12], [50, 51, 52, 53, 54]
TIMERS = {"detector_messages": 70, "waited_s": 0.5}


def sheet_of(folder, *groups, **manifest):
    return default_sheet(list_sheets(run_of(folder / "run", *groups, **manifest).textbook))


def simulate(folder, **options):
    usual = {"engine": "simulate", "delta": "50ms", "latency": "1ms", "nodes": 8, "trials": 5, "faults": "none"}
    return default_sheet(list_sheets(api.run(**usual | options, out=folder / "run").textbook))


def best(section, measure):
    return [name for name, cell in section.columns[measure].items() if cell.is_best]


@pytest.mark.quick
@pytest.mark.parametrize(
    ("groups", "bold", "answer"),
    [
        ({"bully": LOW, "ring": HIGH}, ["bully"], "Bully"),
        ({"bully": LOW, "ring": NEAR, "lamport": HIGH}, ["bully", "ring"], "Bully and Ring"),
        ({"bully": LOW, "ring": NEAR}, [], "No clear difference"),
        ({"bully": [1, 2, 99, 99, 99], "ring": [7] * 5, "lamport": [8] * 5}, ["ring"], "Ring"),
        (
            dict.fromkeys(list(ALGORITHMS)[:4], LOW) | {"paxos": HIGH},
            list(ALGORITHMS)[:4],
            "Bully, Ring, Lamport and Chang–Roberts",
        ),
        ({"bully": [7], "ring": [52]}, [], "7 to 52 messages"),
        ({"bully": LOW}, [], "7 messages"),
    ],
)
def test_the_best_are_those_that_no_other_clearly_beats(tmp_path, groups, bold, answer):
    sheet = sheet_of(tmp_path, *(trials(name, messages=counts) for name, counts in groups.items()))
    assert (best(sheet.sections[0], MESSAGES), sheet.findings[0].answer) == (bold, answer)


@pytest.mark.quick
@pytest.mark.parametrize("flaw", [FAILED, {"violations": 1}, {"overlap_s": 0.1}])
def test_a_cell_with_a_failed_trial_is_never_best(tmp_path, flaw):
    cheap = [*trials("lamport", 5, messages=1), *trials("lamport", messages=1, **flaw)]
    sheet = sheet_of(tmp_path, trials("bully", messages=LOW), trials("ring", messages=HIGH), cheap)
    assert best(sheet.sections[0], MESSAGES) == ["bully"]
    assert "; not ranked: Lamport (" in sheet.findings[0].detail
    assert sheet.findings[-1].answer.endswith(": Lamport")


@pytest.mark.quick
@pytest.mark.parametrize(
    ("name", "columns", "measure", "caveat"),
    [
        ("raft", TIMERS, MESSAGES, Caveat.TIMERS),
        ("mine.py:Timers", TIMERS, MESSAGES, Caveat.TIMERS),
        ("raft", TIMERS, LATENCY, Caveat.TIMEOUT),
        ("raft", TIMERS, HOPS, Caveat.TIMEOUT),
        ("lamport", {"within_model": False}, MESSAGES, Caveat.UNPROMISED),
        ("omega", {"messages": 0}, MESSAGES, Caveat.PERIODIC),
        ("omega", {"messages": 0}, LATENCY, Caveat.PERIODIC),
    ],
)
def test_a_cell_with_a_caveat_does_not_compete(tmp_path, name, columns, measure, caveat):
    lowest = trials(name, 5, **{"messages": 7, "elect_s": 0.6, "message_delays": 1} | columns)
    others = [trials(it, 5, messages=9 * k, elect_s=k, message_delays=k) for it, k in (("bully", 2), ("ring", 3))]
    (section,) = sheet_of(tmp_path, lowest, *others, random_timers={"mine.py:Timers": True}).sections
    assert (section.columns[measure][name].caveat, best(section, measure)) == (caveat, ["bully"])


@pytest.mark.quick
def test_one_cpu_bound_latency_leaves_its_column_without_a_ranking(tmp_path):
    groups = trials("bully", 5, cpu_s=2.0), trials("ring", 5, elect_s=2.0), trials("lamport", 5, elect_s=3.0)
    sheet = sheet_of(tmp_path, *groups, machine={"cores": 2})
    assert best(sheet.sections[0], LATENCY) == []
    assert (sheet.findings[1].topic, sheet.findings[1].answer) == ("Latency", "1,000 to 3,000 ms")


@pytest.mark.quick
def test_after_a_crash_the_failover_time_is_ranked_among_equal_detectors(tmp_path):
    def crashes(name, failover_s, elect_s, timeout_s=0.25):
        timing = {"detector": HEARTBEAT, "heartbeat_s": 0.05, "timeout_s": timeout_s}
        return trials(name, 5, fault="leader-crash", failover_s=failover_s, elect_s=elect_s, **timing)

    groups = crashes("bully", 0.3, 0.001), crashes("ring", 0.2, 0.1), crashes("raft", 0.1, 0.001, timeout_s=0.1)
    sheet = sheet_of(tmp_path, *groups)
    (section,) = sheet.sections
    assert (best(section, FAILOVER), best(section, LATENCY)) == (["ring"], [])
    assert "¶ Raft: detects faults differently (own heartbeats every 50 ms, timeout 100 ms)" in sheet.list_caveats(
        [section]
    )


def test_a_sweep_of_the_timeout_gives_the_range_of_its_failovers(tmp_path):
    sheet = simulate(tmp_path, algorithms="raft", faults="leader-crash", param="raft.timeout=50ms,300ms", delta="5ms")
    short, long = (cell.text for cell in sheet.sections[0].columns[FAILOVER].values())
    assert sheet.findings[1].answer == f"{short.rstrip('¶')} to {long.rstrip('¶')} ms"


def test_raft_is_ranked_only_where_one_node_starts(tmp_path):
    for initiators, winner in (("spread", "Ring"), ("all", "Lamport")):
        (tmp_path / initiators).mkdir()
        sheet = simulate(tmp_path / initiators, algorithms="ring,lamport,raft", initiators=initiators)
        finding = sheet.findings[0]
        assert (finding.answer, "Raft" in finding.detail) == (winner, initiators == "all")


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
    assert list(sheet.list_growth(sheet.sections[0]).values()) == orders


@pytest.mark.quick
def test_the_scorecard_has_the_plainest_elections_and_the_matrix_the_others(tmp_path):
    faults = ["churn", "delay:2ms", "delay:1ms", "leader-crash+loss:0.1", "leader-crash+delay:1ms", "none:for=1s"]
    run = run_of(tmp_path / "run", trials(fault=faults), trials(fault="cascade:2", n=4)).textbook
    sheet = default_sheet(list_sheets(run))
    assert [it.setup.name for it in sheet.scorecard] == ["delay:1ms", "leader-crash+delay:1ms"]
    assert [it.setup.name for it in sheet.patterns] == ["delay:2ms", "leader-crash+loss:0.1", "churn"]
    assert sheet.left_out == ["4 nodes", "2 cascading crashes, all notice", "idle cluster for 1 s, all start"]


@pytest.mark.quick
def test_split_brain_at_another_size_is_not_left_out_in_silence(tmp_path):
    sheet = sheet_of(tmp_path, trials(n=[4, 8], overlap_s=[0.1, 0.0]))
    assert sheet.left_out == ["4 nodes", "split brain among 4 nodes (first election, all start)"]


@pytest.mark.quick
def test_the_warning_counts_split_brain_although_its_trials_ended_with_one_leader(tmp_path):
    groups = trials(overlap_s=[0.1, 0.0]), trials("raft", overlap_s=0.1), trials(fault="loss:0.1", **FAILED)
    (warning,) = list_warnings(run_of(tmp_path / "run", *groups))
    assert re.findall(r"(\d) (?:trials|did not end|had split)", warning.text) == ["4", "1", "1"]


@pytest.mark.quick
def test_the_only_cell_without_a_caveat_is_not_called_the_winner(tmp_path):
    finding = sheet_of(tmp_path, trials("bully", messages=HIGH), trials("raft", 5, messages=9, **TIMERS)).findings[0]
    assert (finding.answer, "Bully" in finding.sentence) == ("9 to 52 messages", False)


def test_conditions_are_named_by_value_in_any_order_of_merged_runs(tmp_path):
    for name, latency in (("near", "1ms"), ("far", "10ms")):
        options = {"algorithms": "ring,bully", "nodes": 4, "trials": 5, "faults": "none", "engine": "simulate"}
        api.run(**options, latency=latency, out=tmp_path / name)
    one, other = (
        list_markdown_parts(load_results(tmp_path / first, tmp_path / second))
        for first, second in (("near", "far"), ("far", "near"))
    )
    assert one == other
    assert "by link latency: first election, all start, n = 4 | 1 ms | 10 ms |" in one[2]


@pytest.mark.usefixtures("no_figures")
def test_a_new_measure_is_one_entry(tmp_path):
    busiest = Measure("Busiest", "max_sent_by_node", "sends", "Of one node.", (Stage.FIRST_ELECTION,), "Least load")
    measures.MEASURES.append(busiest)
    try:
        run = run_of(tmp_path / "run", trials("bully", 5, max_sent_by_node=777), trials("ring", 5))
        outputs = [build_report(run).read_text(), "".join(list_markdown_parts(run)), run._repr_html_()]
        terminal = summary_table(run)
    finally:
        measures.MEASURES.remove(busiest)
    outputs.append(" ".join(map(str, [*terminal.columns[0].cells, terminal.caption])))
    assert all("777" in text and "Least load" in text for text in outputs)


@pytest.mark.quick
def test_a_winner_after_an_unranked_setup_is_called_one(tmp_path):
    crash = {"fault": "leader-crash", "failover_s": 0.1}
    crashes = trials("bully", messages=LOW, **crash), trials("ring", messages=HIGH, **crash)
    finding = sheet_of(tmp_path, trials(["bully", "ring"]), *crashes).findings[0]
    assert "Fewest messages (leader crash, all notice): Bully" in finding.detail


def test_a_short_horizon_is_not_called_a_bug(tmp_path):
    error, *_ = list_warnings(simulate(tmp_path, algorithms="ring", horizon="2ms").results)
    assert error.text.startswith("5 trials did not terminate within --horizon, which may be too short")


def test_every_algorithm_says_how_it_works():
    assert IDEAS.keys() == ALGORITHMS.keys()


def test_the_findings_of_the_reference_run():
    folder = ROOT / "results" / "reference"
    messages, latency, failover = default_sheet(list_sheets(load_results(folder).textbook.primary)).findings
    assert (messages.answer, "All start: Chang–Roberts" in messages.detail) == ("Ring", True)
    assert (latency.topic, latency.answer.split()[0]) == ("Lowest latency", "Bully")
    assert failover.detail.endswith("Leader isolated for 1 s: split brain for all but Raft")
    assert (folder / "report.html").stat().st_size <= 1_500_000


@pytest.mark.quick
def test_a_winner_with_a_higher_median_than_a_loser_is_explained(tmp_path):
    steady = trials("ring", 5, messages=7), trials("lamport", 5, messages=8)
    sheet = sheet_of(tmp_path, trials("bully", messages=[1, 2, 99, 99, 99]), *steady)
    assert sheet.findings[0].detail == "7 messages; tied only by a wide interval: Bully (99 messages)"


@pytest.mark.costly
def test_a_sweep_explains_each_mark_of_an_algorithm_once(tmp_path):
    sheet = simulate(tmp_path, algorithms="bully,ring,raft", faults="leader-crash", delta="5ms,10ms", trials=1)
    notes = [note for note in sheet.list_caveats(sheet.sections) if note.startswith("¶")]
    assert notes == ["¶ Raft: detects faults differently (2 timings)"]


@pytest.mark.costly
@pytest.mark.parametrize(("options", "delay"), [({}, "up to 1 ms"), ({"cores": "2"}, "0")])
def test_links_have_no_delay_by_default_if_cores_are_simulated(tmp_path, options, delay):
    run = api.run(algorithms="ring", engine="simulate", nodes=3, faults="none", trials=1, out=tmp_path / "a", **options)
    assert f"; link delay {delay};" in api.table(run, "messages").attrs["caption"]
