"""The steps of `try` take the arguments that they took in version 0.2.0."""

import inspect
import os
import sys
from functools import partial
from importlib import import_module
from pathlib import Path
from types import SimpleNamespace

import pytest
from msgspec.structs import replace

from bench.errors import BadInputError
from bench.services.probe.failover_measurements import Evidence, Finding
from bench.services.probe.fault_names import PAUSE
from bench.services.probe.judge_findings import Judgement, judge
from bench.services.workload.program_replicas import Replicas
from bench.services.workload.program_spec import Program
from bench.trial.faults.plan import Leader
from tests.helpers.needs import need_system
from tests.helpers.try_commands import PROGRAMS
from tests.helpers.try_results import LIMITS, SOUND

steps = import_module("bench.services.probe.probe")
tryout = import_module("bench.services.probe.tryout")


@pytest.mark.parametrize(
    ("module", "name", "parameters"),
    [
        (steps, "ProbeStage", "replicas timeout max_failover restarts target"),
        (steps, "explain_calm", "replicas timeout since after"),
        (steps, "probe", "program n through timeout pipe folder chosen"),
        (steps, "probe_copies", "replicas has_backend timeout pipe chosen"),
        (steps, "strike", "replicas fault timeout max_failover"),
        (steps, "strike_one", "replicas fault target timeout max_failover"),
        (tryout, "strike_moments", "trial judged"),
        (tryout, "watch", "work program limits"),
        (tryout, "ServiceTrial", "program n through limits end longest at deep listens faults inapplicable"),
    ],
)
def test_a_step_has_its_old_parameters(module: object, name: str, parameters: str) -> None:
    step = getattr(module, name)
    # An adapter shows the still older names, and passes these on
    step = getattr(step, "current", step)
    assert " ".join(inspect.signature(step).parameters).startswith(parameters)


def test_old_findings_are_judged() -> None:
    trial = tryout.plan(("true",), 2, None, "won", "", "", "9s", at_most="5s")
    assert (trial.n, trial.limits.patience, trial.limits.leaderless) == (2, 9, 5)
    missed = replace(SOUND, reached=False, after="crash", gap=9)
    assert judge(missed, trial.program, LIMITS) == Judgement()
    unused = Evidence(connections={"URL": [0, 0]}, stopped=True, skipped=[])
    assert "never used it" in import_module("bench.services.probe.evidence").find_lack(unused, trial.program)
    with pytest.raises(BadInputError, match="kept sending requests"):
        tryout.check_evidence([(missed, Judgement())], replace(unused, connections={}), trial.program)
    assert tryout.find_hindrance(trial, [(SOUND, Judgement())]) is None
    paused = replace(SOUND, fault=PAUSE)
    assert tryout.find_hindrance(trial, [(paused, Judgement())]) is None
    assert tryout.find_hindrance(trial, [(replace(paused, failover=None), Judgement("No leader."))])


def make_program(folder: Path) -> Program:
    (folder / "leases").mkdir()
    environment = os.environ | {"LEASES": str(folder / "leases")}
    return Program(command=[sys.executable, str(PROGRAMS / "leases.py"), ""], leads="became", environment=environment)


@pytest.mark.nightly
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


@pytest.mark.nightly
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
