"""No option or fault is dropped in silence: it changes the trial, or it is refused."""

from pathlib import Path

import pytest

from bench.errors import BadInputError
from bench.runs.options.settings import choose_settings, make_settings
from bench.runs.options.stored_settings import check_resumed
from bench.runs.parse_options import OPTIONS
from bench.runs.single_trial import single_trial_settings
from bench.tools.docs.pages import DOCS
from bench.trial.faults.catalogue import FAULTS
from tests.helpers.option_pairs import BASE, FAULT_FORMS, RECIPE_FAULT_FORMS, TARGETS, is_dropped, understand
from tests.helpers.option_values import OPTION_VALUES, OTHER_VALUES

# The last two need real processes
OTHER_OPTIONS = (*OTHER_VALUES, "project", "costs")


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
@pytest.mark.parametrize("profile", [None, "pipes"])
def test_the_command_that_started_a_run_resumes_it(profile: str | None, option: str, same: str, other: str) -> None:
    started = choose_settings(BASE | {option: same}, profile or "")
    check_resumed(started, BASE | {option: same}, profile)
    with pytest.raises(BadInputError):
        check_resumed(started, BASE | {option: other}, profile)
