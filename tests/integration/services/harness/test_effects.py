"""A trial whose fault had no effect says nothing about split brain."""

from pathlib import Path
from typing import Any

import pytest

from bench import services
from bench.report.systems.failover_matrix import list_matrix_cells
from bench.report.systems.text_table import list_systems
from bench.runs.options.settings import make_settings
from bench.runs.plan.trial_numbering import Schedule
from bench.runs.run_warnings import RunWarnings
from bench.services.harness.options_and_rows import make_request, make_system_scenario
from bench.trial.faults.plan import Crash, Rest
from bench.trial.row import SystemTrial
from tests.helpers.fake_system_runs import results_of, systems

SPLIT = "service-split:for=8s"
PAUSE = "pause:leader,for=6s"
TOO_SHORT = "a failover may take {} s, which is longer than the fault"
OLD_PAUSE = {"failover_s": None, "fault_log": f"{PAUSE}: pause 1 (leader) after 0.000000s"}


def make_row(name: str, fault: str, leaderless: float = 0.0, **columns: Any) -> SystemTrial:
    (row,) = systems((name, fault, leaderless, 0, 0, 1.0), reps=1, **columns)
    return row


@pytest.mark.parametrize(
    ("row", "missing"),
    [
        (make_row("redis-sentinel-lock", SPLIT), "no successor led within 8 s"),
        (make_row("redis-sentinel-lock", SPLIT, failover_s=8.2), "no successor led within 8 s"),
        (make_row("redis-sentinel-lock", SPLIT, failover_s=6.0), None),
        (make_row("redis-sentinel-lock", SPLIT, overlap_s=2.0), None),
        (make_row("redis-lock", PAUSE, 2.5, leader=3, **OLD_PAUSE), None),
        (make_row("redis-lock", PAUSE, 2.5, leader=2, **OLD_PAUSE), "no successor led within 6 s"),
        (make_row("redis-lock", PAUSE, 6.1, leader=3, **OLD_PAUSE), "no successor led within 6 s"),
        (make_row("redis-lock", "pause:0,for=6s"), None),
        (make_row("redis-lock", "service-pause:for=6s"), None),
        (make_row("redis-lock", "service-pause:for=1s"), TOO_SHORT.format(3)),
        (make_row("etcd-lease", "starve:0.05,for=1s"), TOO_SHORT.format(3)),
        (make_row("etcd-lease", "starve:0.05,for=4s"), None),
        (make_row("mine.toml", "service-pause:for=6s", min_fault_s=7.0), TOO_SHORT.format(7)),
        (make_row("mine.toml", "service-pause:for=6s", min_fault_s=5.0), None),
        (make_row("etcd-lease", "service-pause:for=6s"), None),
        (make_row("etcd-lease", "service-pause:for=6s", parameters="ttl=5"), TOO_SHORT.format(7)),
        (make_row("patroni-lock", "service-cut:for=6s"), TOO_SHORT.format(33)),
        (make_row("etcd-lease", "service-crash", wall_s=3.0), TOO_SHORT.format(5)),
        (make_row("etcd-lease", "service-crash", wall_s=3.0, elections=1), None),
        (make_row("etcd-lease", "service-crash", wall_s=8.0), None),
    ],
)
def test_a_fault_needs_a_successor_or_must_outlast_the_failover_of_the_backend(
    row: SystemTrial, missing: str | None
) -> None:
    assert services.missing_effect(row) == missing


def test_a_fault_of_the_backend_outlasts_its_failover_by_default() -> None:
    options = {"algorithms": "patroni-lock", "nodes": 3, "faults": "pause:leader,service-split"}
    assert make_settings(options, "").faults == (PAUSE, "service-split:for=66s")
    scenario = make_system_scenario("patroni-lock", {}, 3, "service-crash", 1, 0)
    crash, rest = make_request(scenario).plan.injections
    assert (type(crash.action), type(rest.action), rest.at - crash.at) == (Crash, Rest, pytest.approx(33))


@pytest.mark.parametrize(("failover", "is_tested"), [(None, False), (6.0, True)])
def test_every_table_says_what_was_not_tested(failover: float | None, is_tested: bool, tmp_path: Path) -> None:
    row = make_row("redis-sentinel-lock", SPLIT, failover_s=failover)
    results = results_of(tmp_path / "run", [row])
    warnings = RunWarnings()
    warnings.note(next(iter(Schedule(make_settings({"algorithms": "redis-lock", "nodes": 3}, ""), {}))), row)
    (cell,) = list_matrix_cells(results.systems)["", 3].values()
    texts = [cell.text, " ".join(*list_systems(results)), "".join(warnings.messages())]
    assert ["not tested" in text for text in texts] == [not is_tested] * 3
