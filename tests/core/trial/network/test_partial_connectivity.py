"""The fault `cut`: which links it names, and what both engines do with them."""

import re
from pathlib import Path

import pytest

import bench
from bench.errors import BadInputError
from bench.report.all_cells import list_everything
from bench.report.data.load import load_results
from bench.report.terminal_summary import summary_table
from bench.trial.faults.parser import parse_fault
from bench.trial.faults.plan import cut_links


def both_ways(*links: tuple[int, int]) -> set[tuple[int, int]]:
    return {*links, *((target, source) for source, target in links)}


def run(folder: Path, fault: str, n: int = 3, **options):
    options = {"engine": "simulate", "delta": "1ms"} | options
    results = bench.run(algorithms="raft", nodes=n, faults=fault, trials=1, out=folder / "run", **options)
    return results.trials.iloc[0]


@pytest.mark.parametrize(
    ("text", "links"),
    [
        ("leader-f1", both_ways((3, 0))),
        ("f2-to-leader", {(2, 3)}),
        ("f3-to-all/f1-f2", {(5, 0), (5, 2), (5, 3)} | both_ways((0, 2))),
        ("quorum-loss", both_ways((3, 2), (3, 5), (2, 5))),
        ("constrained", both_ways((3, 0), (3, 2), (3, 5), (2, 5))),
        ("chained", both_ways((3, 2), (3, 5), (0, 5))),
    ],
)
def test_roles_count_the_live_followers_by_position(text: str, links: set[tuple[int, int]]) -> None:
    assert cut_links(text, [0, 2, 3, 5], leader=3) == links


@pytest.mark.parametrize("text", ["", "leader", "f0-f1", "f1-f1", "leader-f1/", "1-2", "chain", "chained,flap=0s"])
def test_a_text_that_names_no_links_is_refused(text: str) -> None:
    with pytest.raises(ValueError, match="cut:LINKS"):
        parse_fault(f"cut:{text}")


@pytest.mark.parametrize(
    ("fault", "n", "reason"),
    [
        ("cut:leader-f3", 3, "at least 4"),
        ("cut:quorum-loss", 3, "at least 4"),
        ("cut:howard-abraham-1", 6, "exactly 5"),
        ("cut:chained,for=1h,flap=1ms", 3, "at most 500"),
    ],
)
def test_a_cut_that_does_not_fit_is_refused(fault: str, n: int, reason: str, tmp_path: Path) -> None:
    with pytest.raises(BadInputError, match=reason):
        run(tmp_path, fault, n)
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize("before", ["", "leader-crash+"])
def test_links_flap_around_the_node_that_led_first(before: str, tmp_path: Path) -> None:
    row = run(tmp_path, f"{before}cut:leader-all,for=250ms,flap=100ms", n=5)
    entries = re.findall(r": (cut|heal)( \d)?[^;]* after ([\d.]+)s", row["fault_log"])
    start = float(entries[0][2])
    assert [what for what, _, _ in entries] == ["cut", "heal"] * 3
    assert [round(1e3 * (float(time) - start)) for _, _, time in entries] == [0, 50, 100, 150, 200, 250]
    assert len({node for what, node, _ in entries if what == "cut"}) == 1


def test_raft_livelocks_in_a_chain_although_it_ends_with_a_leader(tmp_path: Path) -> None:
    row = run(tmp_path, "cut:chained,for=400ms")
    assert (row["verdict"], row["livelock"]) == ("elected", True)
    assert row["spurious_elections"] > 20


@pytest.mark.parametrize(("fault", "is_named"), [("cut:chained,for=400ms", True), ("cut:leader-all,for=50ms", False)])
def test_the_report_names_a_livelock(fault: str, is_named: bool, tmp_path: Path) -> None:
    run(tmp_path, fault)
    results = load_results(tmp_path / "run")
    assert ("in a livelock" in str(list_everything(results).rows)) == is_named
    assert ("Livelock: Raft" in str(summary_table(results).caption)) == is_named


@pytest.mark.costly
def test_real_processes_fail_over_when_the_leader_cannot_send(tmp_path: Path) -> None:
    row = run(tmp_path, "cut:leader-to-all,for=2s", engine="processes", delta="40ms")
    assert (row["faults_fired"], row["verdict"]) == (1, "elected")
    assert row["dropped"] > 0
    assert row["leader_changes"] >= 1
    assert 0 < row["failover_s"] < row["observed_s"]
    assert 0 < row["availability"] < 1
