"""All spellings of a fault have one key, and faults with one key give the same trials."""

from itertools import product

import msgspec
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from bench.engines.simulate.engine import Simulate
from bench.trial.fault_log import read_fault_log
from bench.trial.faults.spec import read_fault
from bench.trial.format_names_and_units import fault_title
from bench.trial.measure_row import make_row
from tests.helpers.simulated_trials import HEARTBEAT, make_scenario

# Each line is one fault, and begins with its key
SPELLINGS = [
    line.split()
    for line in """
leader-crash crash:leader crash:leader,followers=0 cascade:1
crash:leader,at=0ms crash:leader,at=0s
crash:leader,for=20ms crash-recover:after=0.02s crash:leader,for=20000us
leader-crash+leader-crash cascade:2 crash:leader+cascade:1
crash:leader,for=20ms+crash:leader,for=20ms crash:leader,for=20ms+crash:leader,for=0.02s
crash:leader,followers=1 crash:leader/f1 crash:leader/f1/leader
crash:f1/leader
crash:1/2,for=9ms
crash:2/1,for=9ms
crash:rank=1 crash:within=1ms,rank=01
crash:rank=1,within=2ms
crash-at:any crash-at:any,nth=1,before
crash-at:any,when=after crash-at:any,after,nth=1
crash:f1,at=2ms+crash:f2,at=9ms crash:f2,at=9ms+crash:f1,at=2ms
crash:f1,at=2ms,for=7ms+pause:f1,at=9ms,for=8ms
pause:f1,at=9ms,for=8ms+crash:f1,at=2ms,for=7ms
leader-crash+pause:leader,for=9ms
pause:leader,for=9ms+leader-crash
pause:leader,at=1ms,for=20ms pause:for=0.02s,at=1ms
partition:leader-alone,for=20ms partition:for=20ms partition:leader-alone,side=first,for=20ms
partition:halves,for=20ms partition:halves,side=first,for=20ms
partition:halves,for=20ms,side=spread
cut:leader,for=20ms cut:leader-all,for=20ms cut:all-leader,for=20ms
cut:leader-f1/f2-f3,for=20ms cut:f3-f2/f1-leader,for=20ms cut:f2-f3/f1-to-leader/leader-to-f1,for=20ms
cut:leader-to-f1,for=20ms
cut:f1-to-leader,for=20ms
cut:leader/f1,for=20ms cut:f1/leader,for=20ms
loss:0.1 loss:0.10 loss:10% loss:1e-1
loss:0.1,on=all loss:10%,on=all
loss:0.1,for=20ms loss:0.1,on=all,for=20ms
leader-crash+delay:1ms+loss:0.1 loss:10%+crash:leader+delay:0.001s
none:for=9ms+duplicate:0.1+reorder:0.1 reorder:0.1+duplicate:0.1+none:for=9ms
leader-crash+observe:for=30ms observe:for=30ms+crash:leader
delay:uniform:0ms:1ms delay:uniform:0s:1000us
delay:lognormal:1ms:0.5 delay:lognormal:0.001s:0.50
false-suspicion false-suspicion:for=50ms
churn:rate=50 churn:for=1s,rate=50.0
slow:node=1,factor=5 slow:factor=5.0,node=01
""".strip().splitlines()
]


def simulate(fault, algorithm="bully", seed=0):
    """Return what happened in a trial, without the words for its fault."""
    scenario = msgspec.structs.replace(make_scenario(algorithm, 5, fault, seed, HEARTBEAT), horizon=0.1)
    row, _ = make_row(Simulate().run(scenario), scenario, "", 0, 0, "simulate")
    injected = [entry._replace(fault="") for entry in read_fault_log(row.fault_log)]
    # Only `crash-recover` counts the restart as a fault
    return msgspec.structs.replace(row, fault="", fault_log="", faults_planned=0, faults_fired=0), injected


@pytest.mark.parametrize("spellings", SPELLINGS, ids=lambda it: it[0])
def test_the_spellings_of_a_fault_have_one_key_and_the_same_trials(spellings):
    key, *others = spellings
    assert {read_fault(text).key for text in spellings} == {key}
    for other, (algorithm, seed) in product(others, [("bully", 0), ("raft", 1)]):
        assert simulate(other, algorithm, seed) == simulate(key, algorithm, seed), other


@settings(max_examples=40, deadline=None, derandomize=True)
@given(st.lists(st.sampled_from([it for line in SPELLINGS for it in line if "+" not in it]), min_size=2, max_size=3))
def test_a_combination_of_faults_has_the_trial_of_its_key(parts):
    fault = "+".join(parts)
    key = read_fault(fault).key
    assert read_fault(key).key == key
    assert simulate(key) == simulate(fault)


def test_faults_that_only_look_alike_have_other_keys():
    one, other = "crash:1,at=2ms,for=7ms+crash:1,at=9ms", "crash:1,at=9ms+crash:1,at=2ms,for=7ms"
    assert simulate(one) != simulate(other)
    assert read_fault(one).key != read_fault(other).key


@pytest.mark.parametrize(
    ("text", "of_algorithms", "of_systems"),
    [
        ("crash:leader", "leader-crash", "leader-crash"),
        ("crash:leader,for=1000ms", "crash-recover:after=1000ms", "crash:leader,for=1000ms"),
        ("loss:5%+crash:leader+leader-crash", "loss:5%+cascade:2", "loss:5%+leader-crash+leader-crash"),
        ("crash:leader,at=1s", "crash:leader,at=1s", "crash:leader,at=1s"),
        ("crash:damaged", "crash:damaged", "crash:damaged"),
    ],
)
def test_the_usual_name_keeps_the_typed_values(text, of_algorithms, of_systems):
    assert [read_fault(text).name_usually(is_real) for is_real in (False, True)] == [of_algorithms, of_systems]


@pytest.mark.parametrize("text", ["cascade:999999999999", "crash:f1,at=1s+churn:rate=1000,for=24h"])
def test_a_fault_that_is_too_large_to_plan_has_a_key(text):
    assert read_fault(text).key == text


def test_words_and_kinds_follow_the_key():
    assert fault_title("loss:10%+leader-crash") == "crash, 10% loss"
    assert read_fault("loss:0.1+none:for=1s").is_idle
    assert read_fault("clock:all,ahead=60min").kind == "clock:all,ahead=1h"
    assert read_fault("service-crash:for=1000ms").key == "service-crash"
