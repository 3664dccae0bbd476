"""Every check can fail: each one catches a broken algorithm."""

import json
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from bench.oracle.checked_simulation import CheckedSimulator, NonconformingError, replay_command
from bench.oracle.random_scenarios import draw_scenarios
from bench.verify.conformance.invariants import RerunError
from bench.verify.conformance.main import checks
from tests.faulty_algorithms.broken import BROKEN, Change
from tests.tools.mutants.catalogue import plant

# A broken node may also fail in trials that are outside its model. The checks must catch it in the others
pytestmark = pytest.mark.filterwarnings("ignore:some trials are not checked")
# Their checks take long, so only the nightly test runs them
EXPENSIVE = ("Rare", "quorum.raft-adversity-interleavings", "quorum.zookeeper_fle-minority")


def failing(algorithm: str, only: set[str] | None = None) -> set[str]:
    """Names of the checks that fail in simulation, of all or of those in `only`."""
    found = set()
    for check in checks(algorithm, CheckedSimulator()):
        try:
            if check.run is not None and (only is None or check.name in only):
                check.run()
        except RerunError:
            pass  # it does not fail the algorithm
        except NonconformingError:
            found.add(check.name)
    return found


def test_every_check_has_a_node_that_only_it_catches() -> None:
    names = {check.name for check in checks("bully", CheckedSimulator())}
    assert names == {name for caught in BROKEN.values() if len(caught) == 1 for name in caught}


def name(broken: str | Change) -> str:
    return broken if isinstance(broken, str) else f"{broken[0]}-{'-'.join(sorted(BROKEN[broken]))}"


def load(broken: str | Change, folder: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    """Return the name under which a broken algorithm can be imported."""
    if isinstance(broken, str):
        return f"tests.faulty_algorithms.broken:{broken}"
    monkeypatch.setenv("PYTHONPATH", str(folder), prepend=":")  # for the processes that load it, too
    monkeypatch.syspath_prepend(folder)
    return plant(folder, *broken)


@pytest.mark.parametrize("broken", [it for it in BROKEN if name(it) not in EXPENSIVE], ids=name)
def test_a_broken_node_is_caught(broken: str | Change, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    assert failing(load(broken, tmp_path, monkeypatch), only=BROKEN[broken]) == BROKEN[broken]


def test_the_command_of_a_failure_runs_the_same_scenario(tmp_path: Path) -> None:
    scenario = next(
        one for one in draw_scenarios("bully", 30, 1, "simulate", sizes=(4,)) if one.dead and one.parameters
    )
    command = shlex.split(replay_command(scenario, "simulate"))[1:]
    command += ["--json", "--no-report", "-o", str(tmp_path / "run")]
    out = subprocess.run([sys.executable, "-m", "bench", *command], capture_output=True, text=True, check=True).stdout
    row = json.loads(out)
    assert (row["seed"], row["ids"]) == (scenario.seed, ",".join(map(str, scenario.ids)))
    assert (row["dead"], row["fault"]) == (",".join(map(str, scenario.dead)), scenario.fault)
    assert row["parameters"] == ",".join(f"{name}={value}" for name, value in scenario.parameters.items())


@pytest.mark.nightly
def test_what_the_broken_are_made_from_is_right() -> None:
    assert failing("tests.faulty_algorithms.broken:Flood") == set()
    idle = [
        check.name for check in checks("tests.faulty_algorithms.broken:Flood", CheckedSimulator()) if check.run is None
    ]
    assert idle == ["minority", "adversity"]  # one live node is enough for it, and it does not send again what was lost


@pytest.mark.nightly
@pytest.mark.parametrize("broken", BROKEN, ids=name)
def test_no_other_check_catches_a_broken_node(
    broken: str | Change, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert failing(load(broken, tmp_path, monkeypatch)) == BROKEN[broken]
