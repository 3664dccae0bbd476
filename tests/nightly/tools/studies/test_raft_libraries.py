"""Four Raft libraries, as the examples run them: one leader in the end, and never two of one term."""

import os
import platform
import subprocess
from collections.abc import Iterator

import pytest

from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.run_trial import Simulate
from bench.trial.faults.parser import parse_joined
from bench.trial.measure_row import make_row
from bench.trial.row import Trial
from bench.trial.scenario import Scenario
from tests import BIN, ROOT
from tests.helpers.needs import need

BUILD = ROOT / "bench" / "tools" / "studies" / "raft_libraries" / "build.sh"
UNAVAILABLE = 3  # its exit code without the packages or the compiler
PLANS = (
    "none",
    "leader-crash",
    "partition:leader-alone,for=160ms",
    "leader-crash+loss:0.05",
    "crash-recover:after=120ms",
)


@pytest.fixture(scope="module", params=["etcd", "canonical", "hashicorp", "pysyncobj"])
def program(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """Yield an example, built with the library from Debian's packages."""
    if request.param == "pysyncobj":
        pytest.importorskip("pysyncobj")
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv("PATH", str(BIN), prepend=os.pathsep)
            yield str(ROOT / "bench" / "docs" / "programs" / "pysyncobj_raft.py")
        return
    need("apt-get")
    if request.param != "etcd" and platform.freedesktop_os_release().get("VERSION_CODENAME") != "bookworm":
        pytest.skip("the example is written for the library of Debian 12")
    need("gcc" if request.param == "canonical" else "go")
    folder = tmp_path_factory.mktemp(request.param)
    built = subprocess.run([BUILD, request.param], cwd=folder, capture_output=True, text=True, check=False)
    if built.returncode == UNAVAILABLE:
        pytest.skip(built.stderr)
    assert built.returncode == 0, built.stderr
    yield str(folder / request.param)


def run(engine: Simulate | LauncherClient, algorithm: str, plan: str, seed: int, delta: float) -> Trial:
    """The row of one trial with three nodes."""
    ids = ((3, 1, 2), (1, 2, 3))[seed % 2]
    scenario = Scenario(algorithm=algorithm, ids=ids, seed=seed, delta=delta, horizon=20.0, faults=parse_joined(plan))
    return make_row(engine.run(scenario), scenario, "", 0, 0, engine.name)[0]


@pytest.mark.parametrize("plan", PLANS)
def test_a_library_elects_one_leader(plan: str, program: str) -> None:
    for seed in range(4):
        row = run(Simulate(), program, plan, seed, 0.001)
        assert (row.verdict, row.violations, row.error) == ("elected", 0, "")
        assert row.faults_fired == row.faults_planned
    assert run(Simulate(), program, plan, 3, 0.001) == row


def test_it_elects_on_real_processes_too(program: str) -> None:
    with LauncherClient((program,)) as engine:
        for plan in ("leader-crash", "crash-recover:after=300ms"):
            row = run(engine, program, plan, 1, 0.02)
            assert (row.verdict, row.violations, row.error) == ("elected", 0, "")
