"""`benchmark_election` in a user's own pytest suite, with the example of the documentation."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests import ROOT
from tests.integration.commands.test_pytest_benchmark_helper import record

SIMULATED = """
from election_bench import benchmark_election

def test_ring(benchmark):
    options = dict(engine="simulate", latency="{latency}", ids="ascending", trials=4)
    benchmark_election(benchmark, "lelann", nodes=8, **options)
"""


def run_pytest(folder: Path, source: str, *options: str) -> subprocess.CompletedProcess[str]:
    (folder / "test_election.py").write_text(source)
    words = [sys.executable, "-B", "-m", "pytest", "-q", "-p", "pytest_benchmark.plugin", *options]
    # pytest-benchmark turns itself off in what looks like a worker of xdist
    environment = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
    environment["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = "1"
    return subprocess.run(words, cwd=folder, env=environment, capture_output=True, text=True)


def read_saved(folder: Path) -> dict:
    (path,) = folder.glob(".benchmarks/*/*.json")
    (saved,) = json.loads(path.read_text())["benchmarks"]
    return saved


def test_the_documented_example_saves_its_message_counts(tmp_path: Path) -> None:
    (example,) = re.findall(r"```python\n(.*?)```", (ROOT / "bench/docs/pytest.md").read_text(), re.S)
    done = run_pytest(tmp_path, example, "--benchmark-autosave")
    assert done.returncode == 0, done.stdout
    saved = read_saved(tmp_path)
    assert saved["stats"]["rounds"] == 20
    assert saved["extra_info"]["engine"] == "processes"
    assert 3 * 7 - 1 <= saved["extra_info"]["messages"] <= 35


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


def test_cores_cost_cpu_time() -> None:
    (took,) = record("ring", nodes=16, cores=1, costs=ROOT / "results/reference", trials=1)
    assert took > 16 * 16 * 1e-6, "each of the messages takes at least a microsecond"
