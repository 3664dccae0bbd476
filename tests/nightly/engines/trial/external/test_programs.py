"""Programs as algorithms: more seeds, each misbehaviour at each event, and the long checks."""

import re
from itertools import product
from pathlib import Path

import pytest

from bench.engines.processes.launcher_client import LauncherClient
from bench.trial.row import make_row
from bench.trial.scenario import Scenario
from tests.helpers.commands import run_command
from tests.helpers.external_programs import make_program
from tests.integration.trial.external import test_programs as sample
from tests.integration.trial.external.test_programs import EACH_WAY_ONCE, EVENTS, SAYS


@pytest.mark.parametrize("seeds", [60])
@pytest.mark.parametrize("name", ["elector.c", "elector.js"])
def test_the_same_algorithm_has_the_same_elections_in_every_language(name, seeds, tmp_path):
    sample.test_the_same_algorithm_has_the_same_elections_in_every_language(name, seeds, tmp_path)


@pytest.mark.parametrize(("way", "event"), [case for case in product(SAYS, EVENTS) if case not in EACH_WAY_ONCE])
def test_a_misbehaving_program_is_named_and_ended(event, way, tmp_path, monkeypatch):
    sample.test_a_misbehaving_program_is_named_and_ended(event, way, tmp_path, monkeypatch)


def test_a_program_may_take_long_to_start(tmp_path: Path) -> None:
    """Longer than a node may take for anything else, and than the trial."""
    elector, path = make_program(tmp_path, "none-ever"), tmp_path / "late"
    path.write_text(f"#!/bin/sh\nsleep 12\nexec '{elector}'\n")
    path.chmod(0o755)
    scenario = Scenario(algorithm=str(path), ids=(2, 3, 1), seed=1, delta=0.05, horizon=5.0)
    with LauncherClient((str(path),)) as engine:
        row, _ = make_row(engine.run(scenario), scenario, "", 0, 0, "processes")
    assert (row.verdict, row.error) == ("elected", "")


def test_a_program_without_formulas_is_compared_with_a_baseline(tmp_path: Path) -> None:
    path, baseline = make_program(tmp_path, "none-ever"), str(tmp_path / "baseline.json")
    words = ("election-bench", "regress", "-a", path, "--baseline", baseline, "--quiet")
    assert run_command(*words, "--update").returncode == 0
    counts = Path(baseline).read_text()
    assert f'"./{Path(path).name} under ' in counts
    assert run_command(*words).returncode == 0
    Path(baseline).write_text(re.sub(r"\[[1-9][\d.]*,(?=\d+\.\d+\])", "[1,", counts).replace('"same":', '"same":1'))
    done = run_command(*words)
    assert done.returncode == 1
    assert "WORSE" in done.stdout


def test_the_example_in_c_conforms(tmp_path: Path) -> None:
    done = run_command("election-bench", "verify", "--conformance", make_program(tmp_path, "elector.c"))
    assert done.returncode == 0, done.stdout
