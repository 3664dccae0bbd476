"""Lists and ranges of values become faults and grids."""

import pytest

from bench.errors import BadInputError
from bench.runs.options.profiles import read_profile
from bench.runs.options.settings import complete_options
from bench.runs.options.stored_settings import check_resumed
from bench.runs.plan.value_sweep import expand_faults
from bench.runs.single_trial import single_trial_settings

SMALL = {"algorithms": "bully", "nodes": "4", "engine": "simulate", "faults": "none"}


@pytest.mark.parametrize(
    ("short", "long"),
    [
        ("loss:0.01,5%,leader-crash", "loss:0.01,loss:5%,leader-crash"),
        ("loss:0..0.3/0.1", "none,loss:0.1,loss:0.2,loss:0.3"),
        ("loss:0,0.1+leader-crash", "leader-crash,loss:0.1+leader-crash"),
        ("pause:2,for=100..200ms/100", "pause:2,for=100ms,pause:2,for=200ms"),
        ("crash:random=1..2,within=1ms", "crash:random=1,within=1ms,crash:random=2,within=1ms"),
        ("delay:exp:1ms,2ms", "delay:exp:1ms,delay:exp:2ms"),
        ("crash-at:Ok,nth=1,2,after", "crash-at:Ok,nth=1,after,crash-at:Ok,nth=2,after"),
        ("delay:../1.txt,delay:uniform:1ms:9ms", "delay:../1.txt,delay:uniform:1ms:9ms"),
    ],
)
def test_a_fault_is_repeated_for_each_value(short, long):
    assert expand_faults(short) == long


@pytest.mark.parametrize(
    ("option", "text", "field", "values"),
    [
        ("latency", "1ms..5ms/2ms", "latency", ["1ms", "3ms", "5ms"]),
        ("delta", "1ms,2ms,1ms", "delta", ["1ms", "2ms"]),
        ("initiators", "one,all", "initiators", ["one", "all"]),
        ("initiators", "0,3", "initiators", ["0,3"]),
        ("loss", "0.1,0", "faults", [("loss:0.1",), ("none",)]),
        ("nodes", "3..7/2", "nodes", [(3, 5, 7)]),
        ("param", "heartbeat.timeout=8ms..9ms", "detector", ["heartbeat:timeout=8ms", "heartbeat:timeout=9ms"]),
    ],
)
def test_each_value_gets_a_grid_and_the_run_resumes(option, text, field, values):
    settings = complete_options(SMALL | {option: text}, "pipes")
    assert [getattr(grid, field) for grid in settings.grids] == values
    check_resumed(settings, {}, None)


@pytest.mark.parametrize(
    ("option", "text", "reason"),
    [
        ("faults", "loss:0.1..0.3", "no room for a step of 1"),
        ("faults", "loss:0..1/0.00001", "too many"),
        ("faults", "loss:0.1,7", "cannot take '7'"),
        ("delta", "1ms..1s/5ms", "several units"),
        ("latency", "1ms,", "empty value"),
        ("param", "heartbeat.timeout=9ms..1ms", "no room"),
    ],
)
def test_a_bad_sweep_is_refused(option, text, reason):
    with pytest.raises(BadInputError, match=f"^--{option}: .*{reason}"):
        complete_options(SMALL | {option: text}, "pipes")


def test_a_single_trial_takes_no_sweep():
    with pytest.raises(BadInputError, match="--delta: only one trial"):
        single_trial_settings(SMALL | {"delta": "1ms,2ms"})


def test_a_size_keeps_all_algorithms_of_the_profile():
    assert list(complete_options({"nodes": "4"}, "").algorithms) == read_profile("default")["algorithms"]
