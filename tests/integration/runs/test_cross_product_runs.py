"""A run leaves out what does not apply, and ends a trial early that has no quorum."""

from pathlib import Path

from algorithms import ALGORITHMS
from bench.runs.storage.reader import read_manifest, read_rows
from tests.helpers.in_process import succeed
from tests.helpers.nightly import parametrize


@parametrize("engine", ["simulate"], nightly=["processes"])
def test_a_trial_without_a_quorum_ends_long_before_its_horizon(engine: str, tmp_path: Path) -> None:
    grid = ("--profile", "pipes", "-a", "raft", "-n", "4,5", "-f", "cascade:2", "-t", "1", "--delta", "50ms")
    done = succeed("run", *grid, "-e", engine, "--no-report", "-o", str(tmp_path / "run"))
    four, five = read_rows(tmp_path / "run")
    assert (four.no_quorum, four.leader, four.faults_fired) == (True, None, 2)
    assert four.timeouts < 50, "two survivors time out 72 times until the horizon"
    assert (five.no_quorum, five.verdict) == (False, "elected")
    assert "n=4, cascade:2: no quorum" in done.stderr


def test_an_algorithm_that_a_detector_does_not_apply_to_is_left_out(tmp_path: Path) -> None:
    grid = ("--profile", "pipes", "-a", "all", "-n", "4", "-f", "leader-crash", "-t", "1", "--detector", "heartbeat")
    done = succeed("run", *grid, "-e", "simulate", "--no-report", "-o", str(tmp_path / "run"))
    assert {row.algorithm for row in read_rows(tmp_path / "run")} == set(ALGORITHMS) - {"sublinear"}
    manifest = read_manifest(tmp_path / "run")
    (excluded,) = manifest.not_applicable
    assert excluded.algorithm == "sublinear"
    assert excluded.reason in done.stderr
    assert manifest.finished
