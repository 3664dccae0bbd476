"""The steps of `try` inject faults into a program as they did in version 0.2.0."""

import os
import sys
from functools import partial
from pathlib import Path
from types import SimpleNamespace

from bench.services.probe.failover_measurements import Finding
from bench.services.probe.judge_findings import Judgement
from bench.services.workload.program_replicas import Replicas
from bench.services.workload.program_spec import Program
from bench.trial.faults.plan import Leader
from tests.helpers.needs import need_system
from tests.helpers.try_commands import PROGRAMS
from tests.integration._compat.test_old_try_steps import steps, tryout


def make_program(folder: Path) -> Program:
    (folder / "leases").mkdir()
    environment = os.environ | {"LEASES": str(folder / "leases")}
    return Program(command=[sys.executable, str(PROGRAMS / "leases.py"), ""], leads="became", environment=environment)


def test_the_old_steps_inject_faults(tmp_path: Path) -> None:
    replicas = Replicas(make_program(tmp_path), 2, {}, tmp_path)
    sent: list[Finding] = []
    try:
        sent.append(steps.strike(replicas, "crash", 20, 0))
        sent.append(steps.strike_one(replicas, "crash", Leader(), 20, 1))
        steps.probe_copies(replicas, False, 20, SimpleNamespace(send=sent.append), ["crash", "cut off"])
        assert steps.explain_calm(replicas, 20, replicas.began, "crash").after == "crash"
        assert steps.ProbeStage(replicas, 20, 1, False, Leader()).copies is replicas
    finally:
        replicas.close()
    *findings, evidence = sent
    assert [(it.fault, it.reached, it.failover > 0) for it in findings] == [("crash", True, True)] * 3
    assert [it.fault for it in evidence.skipped] == ["cut off"]


def test_the_old_steps_test_a_program_from_start_to_end() -> None:
    need_system("redis-lock")
    command = (sys.executable, str(PROGRAMS / "habits.py"), "renews")
    at = "the leader is paused before EVALSHA GET PEXPIRE"
    trial = tryout.plan(command, 2, "REDIS_URL=redis", "", "", "", "9s", None, at=at, operation="operation")
    work = partial(steps.probe, trial.program, trial.n, trial.through, 9, chosen=["crash"])
    judged, evidence = tryout.watch(work, trial.program, trial.limits)
    assert [(finding.fault, verdict) for finding, verdict in judged] == [("crash", Judgement())]
    assert all(evidence.connections["REDIS_URL"])
    [result], reason = tryout.strike_moments(trial, judged)
    assert (reason, bool(result.judged)) == (None, True)
