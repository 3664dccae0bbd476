"""What a stored fault says about itself."""

import math

import pytest

from bench.trial.faults.spec import read_fault


@pytest.mark.parametrize(
    ("text", "kind", "unseats", "interruption_s"),
    [
        ("none", "none", False, math.nan),
        ("leader-crash+loss:0.1", "leader-crash+loss:0.1", True, math.nan),
        ("strike:crash,at=1s", "leader-crash", True, math.nan),
        ("pause:for=100ms", "pause:leader", True, 0.1),
        ("pause:for=100ms,leader", "pause:leader", True, 0.1),
        ("strike:pause,at=1s,for=100ms", "pause:leader", True, 0.1),
        ("pause:2,for=1s", "pause:2", False, 1),
        ("strike:cut,for=2s,at=1s", "partition:leader-alone", True, 2),
        ("cut:leader-all,for=2s", "cut:leader", True, 2),
        ("cut:leader-f20,for=2s", "cut:leader-f20", False, 2),
        ("cut:quorum-loss,for=2s,flap=1s", "cut:quorum-loss,flap=1s", False, 2),
        ("partition:minority,for=1s", "partition:minority", True, 1),
        ("partition:one-way,for=1s", "partition:one-way", True, 1),
        ("partition:halves,for=1s", "partition:halves", False, 1),
        ("partition:bridge", "partition:bridge", False, math.nan),
        ("service-pause:for=1s", "service-pause", False, math.nan),
        ("service-split:for=1s", "service-split", True, 1),
        ("pause:damaged", "pause:damaged", False, math.nan),
    ],
)
def test_every_spelling_gets_the_answer_of_what_it_does(text, kind, unseats, interruption_s):
    fault = read_fault(text)
    assert (fault.kind, fault.unseats_leader) == (kind, unseats)
    assert fault.interruption_s == pytest.approx(interruption_s, nan_ok=True)


def test_values_have_names_and_units():
    fault = read_fault("loss:5%+pause:1,for=2s+pause:2,for=3ms+delay:lan")
    assert fault.values == {
        "loss": (0.05, "fraction", "5%"),
        "pause.for": (2, "s", "2s"),
        "pause2.for": (0.003, "s", "3ms"),
    }
    assert fault.without("loss", "pause2.for") == "loss+pause:1,for=2s+pause:2+delay:lan"


def test_equal_values_have_one_key():
    assert read_fault("pause:for=1s+loss:5%").key == read_fault("pause:for=1000ms,leader+loss:0.05").key
    assert read_fault("pause:for=1s").key != read_fault("pause:for=2s").key


@pytest.mark.parametrize(
    ("text", "delay_s"),
    [("none", 0), ("delay:5ms+leader-crash", 0.005), ("delay:exp:5ms", math.nan), ("loss:0.1", math.nan)],
)
def test_only_a_constant_delay_is_a_number(text, delay_s):
    assert read_fault(text).delay_s == pytest.approx(delay_s, nan_ok=True)
