"""The simulator beside real processes, in other processes and threads, through `run`, and over many arrangements."""

import csv
import os
import random
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from math import sqrt
from pathlib import Path

import msgspec

from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.run_trial import Simulate
from bench.oracle.theorem_check import schedule_dependent_kinds
from bench.trial.ids_initiators_seed import shuffle_ids
from bench.trial.measure_row import make_row
from bench.trial.scenario import Scenario, find_algorithm
from tests import ROOT
from tests.helpers.commands import bench, run_command
from tests.helpers.exactness import draw_scenarios
from tests.helpers.nightly import parametrize
from tests.helpers.simulated_trials import digests


@parametrize("trials", [10], nightly=[32, 100])
def test_processes_and_simulation_agree_where_the_schedule_decides_nothing(engine: LauncherClient, trials: int) -> None:
    for scenario in draw_scenarios(trials, seed=6, sizes=(2, 3, 5, 8)):
        execution = engine.run(scenario)
        if schedule_dependent_kinds(execution, scenario) != set():
            continue
        real, kinds = make_row(execution, scenario, "", 0, 0, "")
        simulated, same_kinds = make_row(Simulate().run(scenario), scenario, "", 0, 0, "")
        columns = ["verdict", "leader", "term", "initiators", "messages", "bytes", "sent", "received", "lost", "epochs"]
        columns += ["causal_depth"] if find_algorithm(scenario.algorithm).claims.depth is not None else []
        where = msgspec.json.encode(scenario).decode()
        assert [getattr(real, c) for c in columns] == [getattr(simulated, c) for c in columns], where
        assert kinds == same_kinds, where


def test_the_same_seed_gives_the_same_bytes_in_another_process() -> None:
    code = "from tests.helpers.simulated_trials import digests; print(digests())"
    environment = {**os.environ, "PYTHONHASHSEED": "12345"}
    said = subprocess.run(
        [sys.executable, "-c", code], cwd=ROOT, env=environment, capture_output=True, text=True, check=True
    )
    assert said.stdout.strip() == str(digests())


def test_threads_simulate_at_the_same_time() -> None:
    def elect(seed: int) -> object:
        scenario = Scenario(algorithm="chang_roberts", ids=shuffle_ids(2000, seed), seed=seed, delta=0.001, horizon=10)
        return make_row(Simulate().run(scenario), scenario, "", 0, 0, "simulate")

    with ThreadPoolExecutor(2) as threads:
        together = list(threads.map(elect, range(4)))
    assert together == list(map(elect, range(4)))


def run_cli(out: Path, *words: str) -> subprocess.CompletedProcess[str]:
    usual = {"-e": "simulate", "-a": "chang_roberts,randomized,bully", "-n": "4,9", "-t": "8"}
    grid = [word for option, value in usual.items() if option not in words for word in (option, value)]
    return run_command("election-bench", "run", "--profile", "pipes", *grid, "--no-report", "-o", str(out), *words)


def test_raft_elects_across_five_regions(tmp_path: Path) -> None:
    words = ("-a", "raft", "-n", "5", "-t", "2", "-f", "leader-crash", "--latency", "five-regions")
    assert run_cli(tmp_path / "run", *words).returncode == 0
    with (tmp_path / "run" / "trials.csv").open() as file:
        assert [row["verdict"] for row in csv.DictReader(file)] == ["elected"] * 2


def test_a_simulated_run_is_the_same_twice_and_can_be_resumed(tmp_path: Path) -> None:
    for name in ("one", "two"):
        done = run_cli(tmp_path / name / "run", "-t", "2", "-f", "none,leader-crash")
        assert done.returncode == 0, done.stderr
    one, two = ((tmp_path / name / "run" / "trials.csv").read_bytes() for name in ("one", "two"))
    assert one == two
    lines = one.splitlines(keepends=True)
    (tmp_path / "two" / "run" / "trials.csv").write_bytes(b"".join(lines[: len(lines) // 2]))
    bench("run", "--resume", "--no-report", "-o", str(tmp_path / "two" / "run"))
    assert (tmp_path / "two" / "run" / "trials.csv").read_bytes() == one
    with (tmp_path / "one" / "run" / "trials.csv").open(newline="") as file:
        rows = list(csv.DictReader(file))
    of_the_machine = ("wall_s", "cpu_s", "max_rss_kb", "ctx_switches", "host", "load")
    assert {row[column] for row in rows for column in of_the_machine} == {""}


def test_bad_latency_gets_one_line(tmp_path: Path) -> None:
    for words in (("--latency", "soon"), ("--latency", "soon", "-e", "processes")):
        done = run_cli(tmp_path / "run", *words)
        assert done.returncode == 2
        assert done.stderr.startswith("election-bench: --latency: ")
        assert len(done.stderr.splitlines()) == 1
    assert not (tmp_path / "run").exists()


@parametrize(("n", "trials"), [(100, 400)], nightly=[(1000, 500)])
def test_chang_roberts_over_random_arrangements(n: int, trials: int) -> None:
    """Chang-Roberts over random arrangements has mean nH + n and the expected variance, within four sigma."""
    totals = []
    for trial in range(trials):
        ids = list(range(1, n + 1))
        random.Random(f"arrangement/{n}/{trial}").shuffle(ids)
        scenario = Scenario(algorithm="chang_roberts", ids=tuple(ids), seed=trial, delta=0.001, horizon=1e6)
        totals.append(sum(Simulate().run(scenario).sent.values()))
    harmonic, squares = sum(1 / k for k in range(1, n + 1)), sum(1 / k**2 for k in range(1, n + 1))
    variance = n * n * (2 - squares) - n * harmonic
    mean = sum(totals) / trials
    deviations = [(total - mean) ** 2 for total in totals]
    measured = sum(deviations) / (trials - 1)
    error = sqrt(sum((deviation - measured) ** 2 for deviation in deviations) / trials / trials)
    assert abs(mean - n * harmonic - n) <= 4 * sqrt(variance / trials)
    assert abs(measured - variance) <= 4 * error
