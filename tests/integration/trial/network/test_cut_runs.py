"""Runs with the fault `cut`: flapping links, livelocks, and a failover on real processes."""

import re
from pathlib import Path

import pytest

from bench.report.data.load import load_results
from bench.report.page.all_cells import tabulate_everything
from bench.report.text.terminal_summary import summary_table
from tests.helpers.cuts import run_cuts
from tests.helpers.nightly import parametrize


@pytest.mark.parametrize("before", ["", "leader-crash+"])
def test_links_flap_around_the_node_that_led_first(before: str, tmp_path: Path) -> None:
    row = run_cuts(tmp_path, f"{before}cut:leader-all,for=250ms,flap=100ms", n=5)
    entries = re.findall(r": (cut|heal)( \d)?[^;]* after ([\d.]+)s", row["fault_log"])
    start = float(entries[0][2])
    assert [what for what, _, _ in entries] == ["cut", "heal"] * 3
    assert [round(1e3 * (float(time) - start)) for _, _, time in entries] == [0, 50, 100, 150, 200, 250]
    assert len({node for what, node, _ in entries if what == "cut"}) == 1


def test_raft_livelocks_in_a_chain_although_it_ends_with_a_leader(tmp_path: Path) -> None:
    row = run_cuts(tmp_path, "cut:chained,for=400ms")
    assert (row["verdict"], row["livelock"]) == ("elected", True)
    assert row["spurious_elections"] > 20


@parametrize(("fault", "is_named"), [("cut:chained,for=400ms", True)], nightly=[("cut:leader-all,for=50ms", False)])
def test_the_report_names_a_livelock(fault: str, is_named: bool, tmp_path: Path) -> None:
    run_cuts(tmp_path, fault)
    results = load_results(tmp_path / "run")
    assert ("livelock in 1 of 1" in str(tabulate_everything(results).rows)) == is_named
    assert ("Livelock: Raft" in str(summary_table(results).caption)) == is_named


def test_real_processes_fail_over_when_the_leader_cannot_send(tmp_path: Path) -> None:
    row = run_cuts(tmp_path, "cut:leader-to-all,for=2s", engine="processes", delta="40ms")
    assert (row["faults_fired"], row["verdict"]) == (1, "elected")
    assert row["dropped"] > 0
    assert row["leader_changes"] >= 1
    assert 0 < row["failover_s"] < row["observed_s"]
    assert 0 < row["availability"] < 1
