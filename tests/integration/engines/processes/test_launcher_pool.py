"""Workers start, warm up and stop only while no trial runs."""

from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest
from msgspec.structs import replace

from bench.cli import cli
from bench.engines.processes import launcher_group, launcher_pool
from bench.engines.processes.launcher_client import LauncherClient
from bench.trial.execution_record import COMPLETE
from bench.trial.scenario import Scenario

LATENCY = "30ms"  # tells a trial from a warm-up
TRIAL = Scenario(algorithm="ring", ids=(3, 1, 2), seed=1, delta=1.0, horizon=60, latency=LATENCY)


class History:
    """Checks the order of the calls to all workers."""

    def __init__(self) -> None:
        self.running = set[LauncherClient]()
        self.warm = set[LauncherClient]()
        self.at_once = list[int]()  # when each trial began
        self.violations = set[str]()

    def watch(self, method: Callable[..., Any]) -> Callable[..., Any]:
        def watched(worker: LauncherClient, *args: Any, **keywords: Any) -> Any:
            result = method(worker, *args, **keywords)
            name = method.__name__
            if name == "begin" and args[0].latency == LATENCY:
                if worker not in self.warm:
                    self.violations.add("a trial on new nodes")
                self.running.add(worker)
                self.at_once.append(len(self.running))
                return result
            self.warm.discard(worker)
            if name == "finish" and result.stop in COMPLETE:
                self.warm.add(worker)
            if name == "finish" and worker in self.running:
                self.running.remove(worker)
            elif self.running:
                self.violations.add(f"{name} beside a trial")
            return result

        return watched


@pytest.fixture
def history(monkeypatch: pytest.MonkeyPatch) -> History:
    history = History()
    for name in ("__init__", "prepare", "open", "begin", "finish", "close"):
        monkeypatch.setattr(LauncherClient, name, history.watch(getattr(LauncherClient, name)))
    return history


def run_all(scenarios: list[Scenario], least: int, limit: Callable[[Scenario], float]) -> int:
    """Run each trial once, and return how many workers that took."""
    with launcher_pool.LauncherPool(("ring",), limit) as pool:
        assert sorted(index for index, _ in pool.run(scenarios, least, 50)) == [*range(len(scenarios))]
        return len(pool.workers)


@pytest.mark.nightly
def test_a_run_of_several_sizes_starts_no_worker_beside_a_trial(history: History, tmp_path: Path) -> None:
    words = f"run --profile pipes -a ring -n 3,5 -f none -t 6 --latency {LATENCY} --delta 1s --no-report -o".split()
    with suppress(SystemExit):
        cli.main([*words, str(tmp_path / "run")], standalone_mode=False)
    assert (len(history.at_once), history.violations) == (12, set())


def test_a_worker_that_is_added_waits_for_the_running_trials(history: History, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(launcher_pool, "SPARE_WORKERS", 0)
    monkeypatch.setattr(launcher_pool, "WORKER_START_INTERVAL_S", 0)
    monkeypatch.setattr(launcher_pool, "has_spare_capacity", lambda *_: bool(history.at_once))
    assert run_all([TRIAL] * 8, 1, lambda _: 3) == 3
    assert not history.violations


def test_nodes_that_a_horizon_killed_are_not_forked_beside_a_trial(history: History) -> None:
    endless = replace(TRIAL, horizon=0.001)
    run_all([endless, TRIAL, TRIAL, endless, endless, TRIAL], 2, lambda _: 2)
    assert not history.violations


def test_no_trial_runs_beside_one_that_tolerates_none(history: History) -> None:
    scenarios = [replace(TRIAL, seed=limit) for limit in (3, 3, 1, 1, 3)]
    run_all(scenarios, 3, lambda scenario: scenario.seed)
    assert history.at_once[2:] == [1, 1, 1]


def test_each_external_program_is_started_by_a_warm_up() -> None:
    program = replace(TRIAL, algorithm="./elect")
    warm_ups = launcher_group.list_warm_ups([TRIAL, program, program])
    assert [it.algorithm for it in warm_ups] == ["chang_roberts", program.algorithm]
