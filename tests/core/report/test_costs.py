"""Which count of messages each output gives as a cost: of an election, of an outage, or of a second."""

from dataclasses import replace

import pytest

from bench import api
from bench.report.data.load import load_results
from bench.report.page.all_cells import list_lines
from bench.report.table.pattern_cells import Property
from bench.report.table.patterns import make_pattern_chart
from bench.report.text.summary_csv import tabulate_summary
from tests import ROOT
from tests.helpers.written_reports import CRASH, ISOLATED, say
from tests.helpers.written_runs import plain, run_of, served, trials

FURTHER = "with the heartbeats and suspicions of the downtime"
NAMES = ["bully", "ring", "raft"]


@pytest.mark.parametrize(
    ("totals", "addition"),
    [
        ([58, 40, 35], f"; {FURTHER}, 35 (Raft) to 58 (Bully)"),
        ([20, 70, 35], f"; {FURTHER}, 20 (Bully) to 70 (Ring)"),
        ([31, 32, 90], ""),
        ([None, 32, 90], ""),
        ([None, None, None], ""),
    ],
)
def test_the_opening_line_adds_all_messages_if_they_rank_otherwise(tmp_path, totals, addition):
    said = say(tmp_path, trials(NAMES, messages=[16, 20, 30], all_messages=totals, **CRASH))
    assert said["Messages"].endswith(f": 16 (Bully) to 30 (Raft) among 8 nodes{addition}.")


def test_the_opening_line_counts_an_election_by_heartbeats(tmp_path):
    rows = trials(["omega", "raft"], messages=[0, 30], all_messages=[80, 35], **CRASH)
    assert say(tmp_path / "both", rows)["Messages"].endswith(f"Omega; {FURTHER}, 35 (Raft) to 80 (Omega).")
    assert say(tmp_path / "alone", rows[:1])["Messages"].endswith(f": 80 (Omega) among 8 nodes, {FURTHER}.")


def test_the_instant_in_which_real_processes_start_is_no_outage(tmp_path):
    rows = trials(["omega", "bully"], messages=[0, 24], all_messages=[12, 24], **served(0.0001))
    assert say(tmp_path, rows)["Messages"].endswith(": 24 (Bully) among 8 nodes; no count for Omega.")


def test_on_an_overlay_the_opening_line_ranks_by_links_alone(tmp_path):
    given = {"topology": "ring", "overlay": ["complete", ""], "messages": [255, 256], **served(0.1)}
    said = say(tmp_path, trials(["bully", "flood_max"], all_messages=[1088, 256], **given))["Messages"]
    assert ": 256 (FloodMax) to 1,088 (Bully) among" in said
    assert "255" not in said


def test_a_mean_over_only_the_trials_with_an_outage_says_so(tmp_path):
    given = {"topology": "ring", "overlay": "complete", "fault": "crash:f1", "messages": 20}
    groups = (
        trials(all_messages=[60, None, None], **given | served([0.1, 0.0, 0.0])),
        trials("raft", **given | served(0.0)),
    )
    line = say(tmp_path, *groups)["Messages"]
    assert line.endswith("; only the trials with an outage count for Bully (1 of 3); no outage for Raft.")
    notes = tabulate_summary(run_of(tmp_path / "again", *groups))["note"]
    assert ["all messages: only the 1 of 3 trials with an outage" in it for it in notes] == [True, False]


def test_the_page_and_the_summary_have_the_mean_and_a_table_the_median(tmp_path):
    run = run_of(tmp_path / "run", trials(all_messages=[50, 50, 80, None], **CRASH))
    assert [line["All messages"] for line in list_lines(run)] == ["60"]
    assert plain(tabulate_summary(run)["all_messages"]) == [60]
    assert plain(api.table(run, "all_messages")["value"]) == [50]


def test_an_algorithm_that_declares_only_heartbeats_has_no_messages_under_any_fault(tmp_path):
    kept = ISOLATED | {"failover_s": None, "messages": 0}
    run = run_of(tmp_path / "run", trials(["omega", "raft"], **kept))
    is_heartbeat = run.kinds["class"] == "detector"
    run = replace(run, kinds=run.kinds[is_heartbeat | (run.kinds["trial"] == 1)].assign(count=0))
    assert plain(tabulate_summary(run)["mean_messages"]) == [None, 0]
    assert plain(api.table(run, "messages")["value"]) == [None, 0]
    assert [line["Messages"] for line in list_lines(run)] == ["", "0"]


def test_an_idle_cluster_costs_its_messages_a_second(tmp_path):
    idle = {"fault": "none:for=2s+loss:0.1", "idle_messages_s": [180.0, None], "all_messages": 70, **served(0.1)}
    run = run_of(tmp_path / "run", trials(["bully", "ring"], **idle))
    heads = ("Messages", "All messages", "Idle messages/s")
    assert [[line[it] for it in heads] for line in list_lines(run)] == [["", "", "180"], ["", "", ""]]
    (pattern,) = make_pattern_chart(run.textbook).patterns
    assert [cell.text for cell in pattern.cells[Property.COST].values()] == ["180 a second", "no rate"]


@pytest.mark.parametrize("schema", [1, 6, 11])
def test_an_older_run_has_none(schema):
    run = load_results(ROOT / "tests" / "stored_runs" / f"schema-{schema}")
    assert run.trials["all_messages"].isna().all()
    assert not any(line.get("All messages") for line in list_lines(run))
