"""On real processes, an election that never ends is stopped early."""

from bench.runs.storage.reader import read_rows
from tests.helpers.commands import bench


def test_on_real_processes_it_is_over_long_before_the_horizon(tmp_path):
    grid = ("-a", "tests.helpers.nodes:Chatters", "-n", "3", "-f", "none", "-t", "1", "--delta", "50ms", "--no-report")
    done = bench("run", *grid, "-o", str(tmp_path / "run"), code=1)
    assert "messages keep circulating: Ping, " in done.stderr
    (row,) = read_rows(tmp_path / "run")
    assert row.stop == "horizon"
    assert row.messages < 200_000, "until its horizon of 22 s it would send three times as many"
