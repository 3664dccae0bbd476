"""The times and counts that `benchmark_election` gives to pytest-benchmark."""

import json
import os
import re
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import patch

import pytest
from election_bench import benchmark_election

from bench.trial.row import Trial
from tests import ROOT
from tests.helpers.nightly import parametrize

ON_PIPES = {"profile": "pipes", "engine": "simulate"}
SIMULATED = """
from election_bench import benchmark_election

def test_ring(benchmark):
    options = dict(profile="pipes", engine="simulate", latency="{latency}", ids="ascending", trials=4)
    benchmark_election(benchmark, "lelann", nodes=8, **options)
"""


def test_a_round_lasts_until_all_nodes_agree() -> None:
    times = []

    def run_rounds(advance: Callable[[], None], rounds: int) -> None:
        for _ in range(rounds):
            began = benchmark._timer()
            advance()
            times.append(benchmark._timer() - began)

    benchmark = SimpleNamespace(disabled=False, extra_info={}, pedantic=run_rounds)
    benchmark_election(benchmark, "lelann", nodes=8, latency="1ms", ids="ascending", trials=2, **ON_PIPES)
    assert times == pytest.approx([0.008, 0.008]), "all know the leader after 8 hops"
    assert benchmark.extra_info["messages"] == 8 * 8 + 8


def test_an_election_with_two_leaders_fails_the_test() -> None:
    benchmark = SimpleNamespace(disabled=False)
    with pytest.raises(AssertionError, match="safety violation: two leaders in one election"):
        benchmark_election(benchmark, "tests.helpers.nodes:TwoLeaders", engine="simulate", trials=1)


def record(algorithm: str, **options: object) -> list[float]:
    """Return the times that the helper gives the fixture."""
    with patch("bench.commands.pytest_benchmark_helper.record_times") as record_times:
        benchmark_election(SimpleNamespace(disabled=False, extra_info={}), algorithm, **ON_PIPES, **options)
    return record_times.call_args.args[1] if record_times.called else []


@pytest.mark.parametrize(
    "fault", ["pause:leader,for=600ms", "partition:leader-alone,for=600ms", "crash-recover:after=600ms"]
)
def test_a_fault_that_ends_gives_the_failover_and_not_its_own_length(fault: str) -> None:
    (fast,) = record("raft", faults=fault, trials=1, param="raft.timeout=20ms")
    (slow,) = record("raft", faults=fault, trials=1, param="raft.timeout=200ms")
    assert 0.01 < fast < 0.1 < slow < 0.5


def test_later_elections_do_not_lengthen_the_first() -> None:
    options = {"nodes": 3, "trials": 1, "latency": "20ms", "delta": "50ms"}
    times = record("tests.helpers.tenure:Tenure", faults="none:for=3s", **options)
    assert times == pytest.approx([0.12]), "a timer of 2δ, and one hop"


def test_a_fault_that_causes_no_election_fails_the_test() -> None:
    with pytest.raises(AssertionError, match="replaced no leader"):
        record("raft", faults="pause:leader,for=20ms", trials=1, param="raft.timeout=200ms")


@parametrize("allow", [True], nightly=[None])
def test_a_violation_outside_the_model_fails_the_test(allow: bool | None) -> None:
    lease = str(ROOT / "bench/docs/programs/majority_lease.py")
    with pytest.raises(AssertionError, match=r"safety violation.*outside the algorithm's model"):
        record(lease, faults="cut:leader,for=2s+drift:0.3", latency="20ms", delta="50ms", allow_split_brain=allow)


@pytest.mark.parametrize("fault", ["crash:f1", "observe:for=20ms", "false-suspicion", "crash-at:any,nth=999"])
def test_a_trial_without_an_election_under_its_fault_has_no_time(fault: str) -> None:
    with pytest.warns(UserWarning, match="2 of 2 trials"):
        assert record("raft", faults=fault, trials=2) == []


def test_only_the_trials_whose_crash_hit_the_leader_are_timed() -> None:
    with pytest.warns(UserWarning, match="of 20 trials"):
        times = record("raft", faults="crash:0", param="raft.timeout=20ms")
    assert min(times) > 0.01


def test_a_later_crash_of_a_follower_does_not_hide_the_failover() -> None:
    (took,) = record("raft", faults="leader-crash+crash:f1,at=200ms", trials=1, param="raft.timeout=20ms")
    assert 0.01 < took < 0.1


def test_a_false_suspicion_gives_the_election_and_not_its_own_length() -> None:
    times = record("chang_roberts", faults="false-suspicion:for=2s", latency="20ms", trials=1)
    assert times == pytest.approx([0.08]), "the token passes the four other nodes"


def test_an_election_that_takes_no_time_is_recorded_as_one_nanosecond() -> None:
    """pytest-benchmark fails every comparison with a stored 0."""
    assert record("omega", delta="50ms", trials=2) == [1e-9, 1e-9]


def run_pytest(folder: Path, source: str, *options: str) -> subprocess.CompletedProcess[str]:
    (folder / "test_election.py").write_text(source)
    words = [sys.executable, "-B", "-m", "pytest", "-q", "-p", "pytest_benchmark.plugin", *options]
    # pytest-benchmark turns itself off in what looks like a worker of xdist
    environment = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
    environment["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = "1"
    return subprocess.run(words, cwd=folder, env=environment, capture_output=True, text=True)


@pytest.mark.nightly
def test_a_disabled_benchmark_runs_all_trials_and_records_no_time(tmp_path: Path) -> None:
    source = SIMULATED.format(latency="1ms").replace("benchmark_election(b", "rows = benchmark_election(b")
    source += "    assert (len(rows), benchmark.stats) == (4, None)\n"
    done = run_pytest(tmp_path, source, "--benchmark-disable", "-W", "error")
    assert done.returncode == 0, done.stdout


def read_saved(folder: Path) -> dict:
    (path,) = folder.glob(".benchmarks/*/*.json")
    (saved,) = json.loads(path.read_text())["benchmarks"]
    return saved


@pytest.mark.nightly
def test_the_documented_example_saves_its_message_counts(tmp_path: Path) -> None:
    (example,) = re.findall(r"```python\n(.*?)```", (ROOT / "bench/docs/pytest.md").read_text(), re.S)
    done = run_pytest(tmp_path, example, "--benchmark-autosave")
    assert done.returncode == 0, done.stdout
    saved = read_saved(tmp_path)
    assert saved["stats"]["rounds"] == 20
    assert saved["extra_info"]["engine"] == "processes"
    assert 3 * 7 - 1 <= saved["extra_info"]["messages"] <= 35


@pytest.mark.nightly
def test_a_comparison_passes_on_equal_elections_and_fails_on_slower_ones(tmp_path: Path) -> None:
    fast = SIMULATED.format(latency="1ms")
    assert run_pytest(tmp_path, fast, "--benchmark-autosave").returncode == 0
    saved = read_saved(tmp_path)
    assert saved["extra_info"]["messages"] == 8 * 8 + 8
    assert saved["stats"]["median"] == pytest.approx(0.008), "all know the leader after 8 hops"
    compare = ("--benchmark-compare", "--benchmark-compare-fail=median:25%")
    assert run_pytest(tmp_path, fast, *compare).returncode == 0
    slower = run_pytest(tmp_path, SIMULATED.format(latency="2ms"), *compare)
    assert slower.returncode != 0
    assert "Performance has regressed" in slower.stdout + slower.stderr


@pytest.mark.nightly
def test_cores_cost_cpu_time() -> None:
    (took,) = record("ring", nodes=16, cores=1, costs=ROOT / "results/reference", trials=1)
    assert took > 16 * 16 * 1e-6, "each of the messages takes at least a microsecond"


def run_default(algorithm: str, fault: str, **options: Any) -> tuple[list[Trial], list[float]]:
    """Return the rows and the recorded times under the default conditions."""
    benchmark = SimpleNamespace(disabled=False, extra_info={})
    with patch("bench.commands.pytest_benchmark_helper.record_times") as record_times:
        rows = benchmark_election(benchmark, algorithm, faults=fault, engine="simulate", **options)
    return rows, record_times.call_args.args[1]


def test_a_leader_that_is_replaced_although_it_kept_its_quorum_gives_the_election() -> None:
    rows, times = run_default("paxos", "cut:leader-f1,for=2s", trials=3)
    assert [(row.failover_s, row.leader_changes) for row in rows] == [(None, 1)] * 3
    assert times == pytest.approx([0.285, 0.2975, 0.2725])


def test_an_election_that_only_the_end_of_the_fault_decides_has_no_time() -> None:
    with pytest.warns(UserWarning, match="3 of 4 trials: .* the last election was won only after it had ended"):
        rows, times = run_default("bully", "partition:halves,for=2s", trials=4, allow_split_brain=True)
    assert all(row.overlap_s > 1.8 for row in rows)
    assert times == [rows[0].failover_s]
