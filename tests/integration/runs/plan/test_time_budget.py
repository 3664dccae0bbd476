"""`run --for` fills its time, or stops at the number of trials."""

from collections import Counter
from pathlib import Path

import msgspec

from bench.runs.plan.time_budget import MIN_TRIALS
from bench.runs.storage.reader import read_rows
from tests.core.runs.plan.test_time_budget import GRID
from tests.helpers.commands import bench


def test_a_run_takes_its_time_and_can_be_made_more_precise(tmp_path: Path) -> None:
    out = str(tmp_path / "run")

    def count() -> int:
        counts = Counter((row.algorithm, row.n) for row in read_rows(tmp_path / "run"))
        assert len(counts) == 4
        assert len({*counts.values()}) == 1, "every cell has the same share"
        return counts["bully", 3]

    done = bench("run", *GRID, "--for", "4s", "-o", out)
    assert "20 trials, about 1 s; then more, up to 4 s in total" in done.stderr
    assert (first := count()) >= MIN_TRIALS
    bench("run", "--resume", "--for", "2s", "--no-report", "-o", out)
    assert count() > first
    manifest = msgspec.json.decode((tmp_path / "run" / "manifest.json").read_bytes())
    assert (manifest["continued"], manifest["finished"]) == (1, True)
    last = max(row.trial for row in read_rows(tmp_path / "run"))
    assert "stored:" not in bench("replay", out, str(last)).stdout
    assert "has no trial" in bench("replay", out, str(last + 1), code=2).stderr


def test_a_number_of_trials_is_the_limit(tmp_path: Path) -> None:
    bench("run", *GRID, "--for", "1min", "-t", "7", "-o", str(tmp_path / "run"))
    assert len(read_rows(tmp_path / "run")) == 4 * 7
