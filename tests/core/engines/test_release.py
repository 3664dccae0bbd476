"""Every engine calls `_release_program` once for each instance, when its trial is over."""

from collections import Counter

import pytest

from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.run_trial import Simulate
from tests.helpers.process_trials import scene
from tests.helpers.virtual_trials import STEP_NS, plan
from tests.user_algorithms.timed import JOURNAL

MODULE = "tests.user_algorithms.timed"


@pytest.fixture
def journal(tmp_path, monkeypatch):
    """Return a function that counts the births and the releases so far, each by instance."""
    path = tmp_path / "journal"
    monkeypatch.setenv(JOURNAL, str(path))

    def read():
        lines = [line.split() for line in path.read_text().splitlines()]
        return [Counter(node for what, node in lines if what == wanted) for wanted in ("made", "released")]

    return read


@pytest.mark.parametrize(
    ("name", "fault", "instances"),
    [
        ("HoldingLease", "crash-recover:after=30ms", 6),
        ("HoldingRing", "none", 5),
        ("EagerRing", "none", 5),  # the fast path makes nodes, and then gives way
        ("FailingLease", "none", 5),
        ("StillbornLease", "none", 4),
    ],
)
def test_the_simulator_releases_each_instance(journal, name, fault, instances):
    Simulate().run(scene(f"{MODULE}:{name}", fault))
    made, released = journal()
    assert (len(made), released) == (instances, made)


def test_an_interrupted_simulation_releases_its_nodes(journal):
    with pytest.raises(KeyboardInterrupt):
        Simulate().run(scene(f"{MODULE}:InterruptedLease", "none"))
    made, released = journal()
    assert (made.total(), released) == (5, made)


def test_a_node_that_crashed_is_not_released_before_the_end(journal):
    seen = []
    Simulate().run(scene(f"{MODULE}:HoldingLease", "leader-crash"), lambda *_: seen.append(journal()[1].total()))
    assert (set(seen), journal()[1].total()) == ({0}, 5)


def test_a_real_process_releases_its_node_unless_it_is_killed(journal):
    algorithm = f"{MODULE}:HoldingLease"
    with LauncherClient((algorithm,), fixed_cost_ns=STEP_NS) as launcher:
        for trials, scenario in enumerate(plan(algorithm, faults="leader-crash", trials=2), 1):
            launcher.run(scenario)
            made, released = journal()
            assert (made.total(), released.total(), released <= made) == (5 * trials, 4 * trials, True)


def test_a_real_process_releases_a_node_that_raised(journal):
    (scenario,) = plan(f"{MODULE}:FailingLease", ids="1,2,3,4,5")
    with LauncherClient((scenario.algorithm,), fixed_cost_ns=STEP_NS) as launcher:
        assert "a bug" in launcher.run(scenario).error
    assert journal()[1] == {f"{scenario.seed}/0/0": 1}
