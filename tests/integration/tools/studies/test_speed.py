"""The table of speed: peers run and do the same work as the suite, rows are judged correctly, missing peers are named."""

import os
import signal
from collections.abc import Iterator
from functools import partial
from pathlib import Path

import psutil
import pytest

from bench.commands.calibrate import measure_overhead as speed
from bench.commands.calibrate import reference_programs as peers
from bench.commands.calibrate.measure_overhead import Measurement, SpeedRow, measure_row
from bench.commands.calibrate.reference_programs import ReferenceUnavailableError
from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.processes.measure_hop_bound import BURST, observe
from bench.tools.studies import perf, simulators
from bench.tools.studies.perf import ROWS
from bench.trial.scenario import Scenario
from tests.helpers.commands import run_command


def test_pipes_in_c_run(tmp_path: Path) -> None:
    try:
        program = peers.compile_c(peers.PIPES, tmp_path)
    except ReferenceUnavailableError as reason:
        pytest.skip(str(reason))
    warm, cold = peers.measure_command(program, "8", "20")
    assert 1e-8 < warm < 0.01
    assert 1e-8 < cold < 0.1


def test_a_missing_compiler_is_named_in_the_table(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", str(tmp_path))
    line = measure_row(ROWS["hop"])
    assert (line["theirs"], line["met"]) == ("skipped: no C compiler found", "")


def test_simpy_runs_the_same_lossy_raft() -> None:
    assert simulators.simulate_raft_with_simpy(20)[0] == simulators.simulate_raft(20)[0] > 1000


def test_simpy_holds_the_same_election() -> None:
    assert simulators.simulate_with_simpy(200)[0] == simulators.simulate(200)[0]


def test_without_logs_everything_else_is_counted() -> None:
    with LauncherClient((BURST,)) as engine:
        engine.open(5, logging=False)
        observation = observe(engine, Scenario(algorithm=BURST, ids=(1, 2, 3, 4, 5), seed=1, delta=1, horizon=10))
    assert [node.log for node in observation.nodes] == [b""] * 5
    assert [node.after[shm.RECEIVED] for node in observation.nodes] == [8] * 5
    assert [node.after[shm.LOG_LOST] for node in observation.nodes] == [0] * 5


@pytest.mark.parametrize(
    ("bound", "faster", "met"), [(2.0, False, "yes"), (1.9, False, "NO"), (0.5, True, "yes"), (0.6, True, "NO")]
)
def test_a_row_is_judged_by_the_median_of_its_pairs(bound: float, faster: bool, met: str) -> None:
    def sides() -> Iterator[tuple[Measurement, Measurement]]:
        yield iter((99.0, 1.0, 4.0, 9.0)).__next__, iter((1.0, 1.0, 2.0, 3.0)).__next__  # the first is a warm-up

    line = measure_row(SpeedRow("a", "b", sides, 3, "ms", bound, faster))
    assert (line["ours"], line["theirs"], line["met"]) == ("4,000 ms", "2,000 ms", met)
    assert line["ratio"] == ("0.50 (0.33 to 1.00)" if faster else "2.00 (1.00 to 3.00)")


@pytest.mark.nightly
def test_the_table_of_all_rows_is_written(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "results" / "studies").mkdir(parents=True)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(perf, "ROWS", {"trials": ROWS["trials"]._replace(repetitions=1, bound=1e9)})
    monkeypatch.setattr(perf, "THROUGHPUT_TRIALS", {3: 1})
    assert perf.main([]) == 0
    *lines, about = (tmp_path / "results" / "studies" / "perf.md").read_text().splitlines()
    head, _, row, clocks, _, _, crash = (line for line in lines if line.startswith("|"))
    assert head.startswith("| what | ours | against |")
    assert row.startswith("| a trial, n = 8, processes reused |")
    assert clocks.endswith("| virtual clock | wall clock |")
    assert crash.startswith("| 3 | leader-crash | 1 |")
    assert "cores: " in about


def test_all_ratios_of_the_study_point_the_same_way() -> None:
    assert not any(row.faster for row in ROWS.values())


def test_a_goal_that_is_lost_fails_and_one_that_cannot_be_measured_does_not(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    def sides(ours: float) -> Iterator[tuple[Measurement, Measurement]]:
        yield lambda: ours, lambda: 2.0

    def unavailable():
        raise ReferenceUnavailableError("Spin is not installed")
        yield

    row = SpeedRow("a", "b", partial(sides, 1.0), 3, "s", 2, faster=True)
    rows = {"held": row, "lost": row._replace(prepare=partial(sides, 1.1))}
    rows["old"] = row._replace(prepare=unavailable)
    monkeypatch.setattr(perf, "ROWS", rows)
    assert perf.main(["held", "old"]) == 0
    assert "skipped: Spin is not installed" in capsys.readouterr().err
    assert perf.main(["held", "lost"]) == 1
    assert capsys.readouterr().err.endswith("bench.tools.studies.perf: no longer as fast as it was: lost\n")


def test_an_unknown_name_is_refused_in_a_line() -> None:
    told = run_command("python", "-m", "bench.tools.studies.perf", "hops")
    assert told.returncode == 2
    assert told.stderr.startswith("bench.tools.studies.perf: no measurement 'hops'; choose from hop, cold hop, naive,")
    assert told.stderr.count("\n") == 1


@pytest.mark.nightly
def test_bare_forks_and_a_naive_ring_run() -> None:
    assert 0 < peers.measure_python("fork_bare", 8)[0] < 5
    assert 0 < peers.measure_python("circulate_naively", 8, 20)[0] < 0.1
    assert 0 < peers.measure_python("circulate_bytes", 8, 20)[0] < 0.1


@pytest.mark.nightly
def test_quick_rows_are_measured_on_real_processes(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(speed, "RING_SIZE", 8)
    monkeypatch.setattr(perf, "RING_SIZE", 8)
    for name in ("naive", "logging", "trials"):
        line = measure_row(ROWS[name]._replace(repetitions=1))
        assert line["ours"]
        assert line["met"]


@pytest.mark.nightly
def test_memory_is_measured_on_the_nodes_that_replaced_killed_ones(monkeypatch):
    with LauncherClient((BURST,)) as engine:
        time_burst = speed.time_burst

        def kill_a_node_first(*arguments):
            os.kill(psutil.Process(engine.launcher).children()[0].pid, signal.SIGKILL)
            return time_burst(*arguments)

        monkeypatch.setattr(speed, "time_burst", kill_a_node_first)
        assert float(speed.measure_memory(engine)["ours"].removesuffix(" MB")) > 0
