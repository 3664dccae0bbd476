"""How the summaries of a run with a link delay fit a terminal."""

from bench.report.data.load import load_results
from bench.report.terminal_summary import summary_table
from tests import ROOT
from tests.helpers.written_runs import run_of, trials
from tests.integration.report.table.test_link_delay import simulate


def test_the_algorithms_that_the_suite_restarts_are_named(tmp_path):
    own = str(ROOT / "bench" / "docs" / "programs" / "lcr.py")
    sheet = simulate(tmp_path, algorithms=["bully", "ring", "raft", own], faults="leader-crash")
    assert sheet.conditions.endswith("the suite restarts the one-shot elections of Ring and LCR.")


def test_a_table_with_short_labels_leaves_room_for_its_title(tmp_path):
    run = run_of(tmp_path / "run", trials("ring", fault=["none", "leader-crash"], failover_s=0.1))
    for width in range(40, 50):
        assert max(map(len, summary_table(run, width).columns[0].cells)) <= width


def test_the_short_summary_keeps_a_livelock():
    run = load_results(ROOT / "results" / "reference")
    run.trials.loc[run.trials["fault"].str.startswith("pause"), "livelock"] = True
    assert "Livelock: " in str(summary_table(run, width=100).caption)


def test_the_summary_of_make_bench_has_the_main_columns_and_three_sentences():
    table = summary_table(load_results(ROOT / "results" / "reference"), width=100)
    rows = [*map(str, table.columns[0].cells)]
    assert rows[0].startswith("Six algorithms on real processes · links of 20 ms · timeouts from 250 ms · medians of")
    assert [row[:17].strip() for row in rows[1:6]] == ["", "Uniqueness", "Fault tolerance", "Termination", ""]
    assert rows[7].split()[:5] == ["5", "nodes", "messages", "time", "downtime"]
    assert sum(row.startswith("Raft") for row in rows) == 1
    assert {"Time", "Downtime"} <= {line.partition(": ")[0] for line in str(table.caption).splitlines()}
