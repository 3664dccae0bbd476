"""A run leaves out what does not apply; on real processes, too, it ends early without a quorum and crashes a candidate."""

from pathlib import Path

from algorithms import ALGORITHMS
from bench.runs.storage.reader import read_manifest, read_rows
from tests.core.runs import test_cross_product as sample
from tests.helpers.in_process import succeed


def test_a_trial_without_a_quorum_ends_long_before_its_horizon(tmp_path):
    sample.test_a_trial_without_a_quorum_ends_long_before_its_horizon("processes", tmp_path)


def test_a_crash_at_any_message_hits_a_node_during_the_election():
    sample.test_a_crash_at_any_message_hits_a_node_during_the_election("processes")


def test_an_algorithm_that_a_detector_does_not_apply_to_is_left_out(tmp_path: Path) -> None:
    grid = ("-a", "all", "-n", "4", "-f", "leader-crash", "-t", "1", "--detector", "heartbeat")
    done = succeed("run", *grid, "-e", "simulate", "--no-report", "-o", str(tmp_path / "run"))
    assert {row.algorithm for row in read_rows(tmp_path / "run")} == set(ALGORITHMS) - {"sublinear"}
    manifest = read_manifest(tmp_path / "run")
    (excluded,) = manifest["not_applicable"]
    assert excluded["algorithm"] == "sublinear"
    assert excluded["reason"] in done.stderr
    assert manifest["finished"]
