"""No option or fault is dropped in silence: it changes the trial, or it is refused."""

from pathlib import Path
from typing import Any, NamedTuple

import pytest

from bench._support.host.platforms import IS_LINUX
from bench.errors import BadInputError
from bench.runs.parse_options import OPTIONS
from bench.runs.plan.trial_numbering import Schedule
from bench.runs.settings import choose_settings, make_settings
from bench.runs.single_trial import single_trial_settings
from bench.runs.stored_settings import check_resumed
from bench.trial.faults.catalogue import FAULTS
from bench.trial.faults.planner import make_plan
from tests.helpers.option_values import OPTION_VALUES, OTHER_VALUES
from tests.tools.docs.pages import DOCS

# The last two need real processes
OTHER_OPTIONS = (*OTHER_VALUES, "project", "costs")
# Each takes a small whole number
FAULT_FORMS = (
    *(
        "none:for={}s",
        "observe:for={}s",
        "crash:rank={}",
        "cascade:{}",
        "crash-at:any,nth={}",
        "crash-recover:after={}s",
    ),
    *(
        "rolling:every={}s",
        "pause:leader,for={}s",
        "slow:node=1,factor={}",
        "partition:halves,for={}s",
        "cut:leader-f1,for={}s",
    ),
    *(
        "loss:0.{}",
        "delay:{}ms",
        "write:{}ms",
        "drift:0.{}",
        "duplicate:0.{}",
        "reorder:0.{}",
        "false-suspicion:for={}s",
        "churn:rate={}0",
    ),
    "strike:crash,at={}s",
    "random-pauses:length={}ms,every=1s,for=2s",
)
# The same for recipes; real systems take some of them
RECIPE_FAULT_FORMS = (
    *("none:for={}s", "rolling-update:every={}s", "starve:0.{}", "clock:leader,ahead={}s", "service-crash:for={}s"),
    *("service-pause:for={}s", "service-cut:for={}s", "service-split:for={}s", "pause:leader,for={}s"),
    *("partition:leader-alone,for={}s", "delay:{}ms", "strike:crash,at={}s"),
)
BASE = {"algorithms": "bully,raft", "nodes": "8", "faults": "none", "trials": "1", "engine": "simulate"}


class Target(NamedTuple):
    """What a run measures, and the options and faults that are tried on it."""

    base: dict[str, str]
    values: dict[str, tuple[str, str]]
    forms: tuple[str, ...]
    accepted: set[str]  # the options that it does not refuse

    @property
    def runs_algorithms(self) -> bool:
        return "engine" in self.base


def real_target(name: str, parameter: str) -> Target:
    values = OPTION_VALUES | {"nodes": ("3", "5"), "param": (f"{name}.{parameter}0", f"{name}.{parameter}5")}
    base = {"algorithms": name, "nodes": "3", "faults": "none", "trials": "1"}
    return Target(base, values, RECIPE_FAULT_FORMS, {"nodes", "seed", "horizon", "param"})


TARGETS = {
    "simulate": Target(BASE, OPTION_VALUES, FAULT_FORMS, {*OPTION_VALUES}),
    "processes": Target(BASE | {"engine": "processes"}, OPTION_VALUES, FAULT_FORMS, {*OPTION_VALUES} - {"cores"}),
    "recipe": real_target("etcd-lease", "ttl=1"),
    "system": real_target("etcd", "election=200"),
}
if not IS_LINUX:
    del TARGETS["recipe"], TARGETS["system"]


def understand(target: Target, options: dict[str, Any]) -> list[object] | None:
    """Return what determines each trial, with the plan of the faults instead of their text; None if refused."""
    if "topology" in options and target.runs_algorithms:
        options = options | {"algorithms": "bully,raft,flood_max"}
    try:
        settings = make_settings(target.base | options, "")
    except BadInputError:
        return None
    schedule = Schedule(settings, {"delta": {"8": 0.05, "9": 0.05}})
    found = list[object]()
    for trial in schedule.pick(range(len(schedule))):
        scenario = trial.scenario
        plan = scenario.plan if target.runs_algorithms else make_plan(scenario.faults, scenario.ids, (), 0, 0)
        found += [getattr(scenario, name) for name in scenario.__struct_fields__ if name != "faults"]
        found += [[(it.action, it.at) for it in plan.injections], plan.link_faults, plan.crash_point, plan.drift]
    return found


def is_dropped(target: Target, name: str, values: tuple[str, str], others: dict[str, str]) -> bool:
    one = understand(target, others | {name: values[0]})
    return one is not None and one == understand(target, others | {name: values[1]})


def list_faults_with_parameters(kind: str) -> set[str]:
    return {name for name, fault in FAULTS.items() if kind in fault.applies_to and fault.parameters}


def test_every_option_and_fault_is_tried() -> None:
    assert {*OPTION_VALUES, *OTHER_OPTIONS} == set(OPTIONS), "see tests/helpers/option_values.py"
    for kind, forms in (("algorithms", FAULT_FORMS), ("recipes", RECIPE_FAULT_FORMS)):
        assert {form.partition(":")[0] for form in forms} == list_faults_with_parameters(kind)


@pytest.mark.parametrize("name", TARGETS)
def test_each_option_and_fault_matters_alone_or_is_refused(name: str) -> None:
    target = TARGETS[name]
    accepted = {option for option, values in target.values.items() if understand(target, {option: values[0]})}
    assert accepted == target.accepted
    assert [option for option in accepted if is_dropped(target, option, target.values[option], {})] == []
    refused = {form.partition(":")[0] for form in target.forms if not understand(target, {"faults": form.format(1)})}
    assert refused.isdisjoint(list_faults_with_parameters("systems") if name == "system" else FAULTS)


def test_a_cold_start_keeps_its_duration_under_loss() -> None:
    assert make_settings(BASE | {"faults": "none:for=10s", "loss": "0.02"}, "").faults == ("none:for=10s+loss:0.02",)


def test_an_option_replaces_the_fault_of_a_profile(tmp_path: Path) -> None:
    profile = tmp_path / "own.toml"
    profile.write_text('algorithms = "raft"\nnodes = 3\nengine = "simulate"\nfaults = "leader-crash+loss:0.1"')
    assert choose_settings({"loss": "0.02"}, str(profile)).faults == ("leader-crash+loss:0.02",)


def test_a_fault_replaces_the_loss_of_a_measured_network(tmp_path: Path) -> None:
    (tmp_path / "trips").write_text("1\n" * 20 + "lost\n")
    assert make_settings(BASE | {"faults": "loss:0.2", "latency": str(tmp_path / "trips")}, "").faults == ("loss:0.2",)


def test_each_detector_of_a_list_runs_the_faults_that_it_can_detect() -> None:
    slow = "heartbeat:period=20ms,timeout=1s"
    options = BASE | {"faults": "leader-crash,pause:leader,for=2s", "detector": f"perfect,{slow},heartbeat,perfect"}
    both = ("leader-crash", "pause:leader,for=2s")
    grids = [(grid.detector, grid.faults) for grid in make_settings(options, "").grids]
    assert grids == [("perfect", both[:1]), (slow, both), ("heartbeat", both)]


def test_a_list_of_detectors_takes_a_sweep_of_the_timeout() -> None:
    options = BASE | {"detector": "perfect,heartbeat:period=1ms", "param": "heartbeat.timeout=5ms,9ms"}
    detectors = [grid.detector for grid in make_settings(options, "").grids]
    assert detectors == ["perfect", "heartbeat:period=1ms,timeout=5ms", "heartbeat:period=1ms,timeout=9ms"]
    with pytest.raises(BadInputError, match="--detector: only one trial"):
        single_trial_settings({"algorithms": "bully", "detector": "perfect,heartbeat"})


@pytest.mark.parametrize(
    ("option", "same", "other"),
    [
        ("detector", "perfect,heartbeat", "perfect,heartbeat:timeout=1s"),
        ("param", "bully.coordinator=lower,all", "bully.coordinator=all"),
        ("param", "heartbeat.timeout=1s,2s", "heartbeat.timeout=1s,3s"),
        ("faults", "none,pause:leader", "none,leader-crash"),
        ("algorithms", str(DOCS / "programs" / "vote.py"), "ring"),
    ],
)
def test_the_command_that_started_a_run_resumes_it(option: str, same: str, other: str) -> None:
    started = choose_settings(BASE | {option: same}, "")
    check_resumed(started, BASE | {option: same}, None)
    with pytest.raises(BadInputError):
        check_resumed(started, BASE | {option: other}, None)
