"""A fault is watched until the replicas that it leaves waiting have shown what they do next."""

import json
import sys
import time
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest

from bench.services.probe.client_timeouts import has_given_up
from bench.services.probe.failover_measurements import find_isolated_work, mark_fault
from bench.services.probe.fault_names import CRASH, CUT, UPDATE
from bench.services.probe.leader_faults import PATIENCE_FACTOR, ProbeControl
from bench.services.workload.leader_observer import LeaderDetector, Pace
from bench.services.workload.program_replicas import Exit
from bench.services.workload.program_spec import Program
from bench.trial.execution_record import FOREVER
from bench.trial.faults.plan import Leader
from tests.helpers.commands import bench
from tests.helpers.needs import need_system
from tests.helpers.try_commands import PROGRAMS

SECOND = 1_000_000_000


def play_jobs(workers: str, began: int = 0, token: int = 0) -> Any:
    """Return replicas that begin a short job each second, from `began` (ns) on."""
    replicas = Mock(detector=LeaderDetector(), exits=[], tolerated_overlap=0, began=began, starts={0: began})
    replicas.program = Program(command=["x"], operation="started", stops="done")
    replicas.terminating = {}
    replicas.detector.pace = Pace(takes_turns=True)
    for index, who in enumerate(map(int, workers)):
        replicas.detector.on_claim(who, began + index * SECOND, True, token)
        replicas.detector.on_claim(who, began + index * SECOND + 1, False)
    return replicas


@pytest.mark.parametrize(
    ("workers", "isolated", "after"),
    [
        ("01120", [0], 4),
        ("01121", [0], None),
        ("00001", [0], None),  # its lock had not expired yet
        ("11000", [0], None),  # the other's job may be from before the fault
        ("00012", [0, 1, 2], 3),
    ],
)
def test_an_isolated_replica_must_not_work_after_another(workers: str, isolated: list, after: int | None) -> None:
    work = find_isolated_work(play_jobs(workers), isolated, 0, FOREVER)
    assert (work and work.after) == after


def test_work_is_allowed_after_the_heal_with_a_token_or_within_the_limit() -> None:
    replicas = play_jobs("01120")
    assert find_isolated_work(replicas, [0], 0, 3 * SECOND) is None
    assert find_isolated_work(play_jobs("01120", token=7), [0], 0, FOREVER) is None
    replicas.tolerated_overlap = 3
    assert find_isolated_work(replicas, [0], 0, FOREVER) is None


@pytest.mark.parametrize(("kind", "exits_needed"), [("claims", 0), ("follows", 1), ("operates", 1), ("turns", 2)])
def test_silence_is_not_giving_up(kind: str, exits_needed: int) -> None:
    detector = play_jobs("1" if kind == "follows" else "0").detector
    detector.pace = Pace(takes_turns=kind == "turns")
    if kind == "operates":
        detector.on_operation(0, 0, 0)
        detector.current_leaders()
    for count in range(3):
        replicas = SimpleNamespace(detector=detector, exits=[Exit(0, SECOND, "", "")] * count)
        assert has_given_up(replicas, 0, 0) == (count >= exits_needed)


@pytest.mark.parametrize(
    ("fault", "workers", "leaders", "timeout", "is_over"),
    [
        (CUT, "01121", {1}, 999, False),
        (CUT, "01120", {1}, 999, True),
        (CUT, "01121", {1}, 9, True),
        (CRASH, "01121", {1}, 999, False),
        (CRASH, "01121", {1, 2}, 999, False),  # the end of a job may only have been read late
        (CRASH, "01121", {1}, 9, True),
        (UPDATE, "01121", {1}, 999, True),
    ],
)
def test_a_new_job_does_not_end_the_wait(fault: str, workers: str, leaders: set, timeout: int, is_over: bool) -> None:
    began = time.monotonic_ns() - 20 * SECOND
    control = ProbeControl(play_jobs(workers, began), PATIENCE_FACTOR * timeout, Leader(), fault)
    [control.injected] = mark_fault(fault, 0, began)
    control.victim, control.leaders = 0, leaders
    control.fault_active = fault == CUT
    control.since, control.failover_ns = began + SECOND, SECOND
    assert control.is_settled(began) == is_over


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("habit", "faults", "verdict"),
    [
        ("fails-open", "partition,follower-partition,backend-outage", "FAIL"),
        ("deletes-any", "partition", "FAIL"),  # its release arrives only after a brief partition
        ("stops-waiting", "crash", "FAIL"),
        ("stops-retrying", "backend-restart", "FAIL"),  # its retries outlast a brief restart
        ("fails-closed", "crash,partition,backend-restart,follower-partition,backend-outage", "PASS"),
    ],
)
def test_a_job_must_not_run_without_its_lock(habit: str, faults: str, verdict: str) -> None:
    need_system("redis-lock")
    signs = ("--through", "REDIS_URL=redis", "--operation", "operation", "--stops", "done", "--timeout", "15s")
    program = (sys.executable, str(PROGRAMS / "habits.py"), habit)
    done = bench("try", "--json", *signs, "-f", faults, "--", *program, code=int(verdict == "FAIL"))
    found = {it["fault"]: it["verdict"] for it in json.loads(done.stdout)["faults"]}
    added = {"partition": "PASS"} if faults == "backend-restart" else {}  # to measure the TTL
    assert found == added | dict.fromkeys(faults.split(","), verdict)
