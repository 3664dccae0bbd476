"""A run on real processes stores the order of its trials."""

from pathlib import Path

from bench.runs.storage.reader import read_manifest, read_rows
from tests.helpers.commands import bench


def test_a_run_stores_its_rounds_and_the_seed_of_its_order(tmp_path: Path) -> None:
    grid = ("-a", "ring", "-n", "3", "-f", "none", "-t", "12", "-s", "7", "--delta", "50ms")
    bench("run", *grid, "--no-report", "-o", str(tmp_path / "run"))
    assert [row.round for row in read_rows(tmp_path / "run")] == sorted([*range(6)] * 2)
    assert read_manifest(tmp_path / "run")["order"] == {"seed": 7, "rounds": 6}
