"""What a run says besides its results: elections that never end are named, with what keeps them going."""

import pytest

from bench.runs.storage.reader import read_rows
from tests.helpers.commands import bench
from tests.helpers.nightly import parametrize


@pytest.mark.nightly
def test_an_election_that_never_ends_is_named_in_run_and_trace(tmp_path):
    grid = (
        "--profile",
        "pipes",
        "-a",
        "tests.helpers.nodes:Chatters",
        "-n",
        "3",
        "-f",
        "none",
        "-e",
        "simulate",
        "--horizon",
        "300ms",
    )
    reason = "election-bench: tests.helpers.nodes:Chatters, n=3, none: messages never stop (mostly Ping)"
    for command in (("run", *grid, "-t", "2", "--no-report", "-o", str(tmp_path / "run")), ("trace", *grid)):
        done = bench(*command, code=1)
        assert done.stderr.count(reason) == 1, done.stderr


@parametrize(
    ("name", "says"),
    [("tests.faulty_algorithms.false_claims:Idle", "no live node leads")],
    nightly=[("tests.helpers.nodes:Chatters", "it does not end: ")],
)
def test_a_failed_trial_says_what_happened(tmp_path, name, says):
    grid = (
        "--profile",
        "pipes",
        "-a",
        name,
        "-n",
        "3",
        "-f",
        "none",
        "-e",
        "simulate",
        "--horizon",
        "300ms",
        "-t",
        "1",
    )
    done = bench("run", *grid, "--no-report", "-o", str(tmp_path / "run"), code=1)
    (line,) = (line for line in done.stderr.splitlines() if "trial 0" in line)
    assert says in line


@pytest.mark.nightly
def test_on_real_processes_it_is_over_long_before_the_horizon(tmp_path):
    grid = (
        "--profile",
        "pipes",
        "-a",
        "tests.helpers.nodes:Chatters",
        "-n",
        "3",
        "-f",
        "none",
        "-t",
        "1",
        "--delta",
        "50ms",
        "--no-report",
    )
    done = bench("run", *grid, "-o", str(tmp_path / "run"), code=1)
    assert "messages never stop (mostly Ping)" in done.stderr
    (row,) = read_rows(tmp_path / "run")
    assert row.stop == "horizon"
    assert row.messages < 200_000, "until its horizon of 22 s it would send three times as many"
