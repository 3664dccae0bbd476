"""The steps of `try` take the arguments that they took in version 0.2.0."""

import inspect
from importlib import import_module

import pytest
from msgspec.structs import replace

from bench.errors import BadInputError
from bench.services.probe.failover_measurements import Evidence
from bench.services.probe.fault_names import PAUSE
from bench.services.probe.judge_findings import Judgement, judge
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
