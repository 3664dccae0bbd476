"""A fault that is refused gets the reason, and what to write."""

import re

import pytest

from bench.trial.faults.parser import parse_faults


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("loss:10", "above 0 and at most 1, as in 0.1 or 10%"),
        ("reorder:10,for=1s", "from 0 to 1"),
        ("pause:leader,for=30", "a duration with a unit"),
        ("cut:leader-f1,flap=2", "a duration with a unit"),
        ("cascade:0", "at least 1"),
        ("leader-crash,at=1s", "as in crash:leader,at=1s"),
        ("leader-crash:for=1s", "as in crash:leader,for=1s"),
        ("crash-recover:after=1s,at=2s", "write crash:leader[,at=TIME][,for=TIME]"),
        ("pause,for=1s", "needs a colon after its name; write pause:leader,for=1s"),
    ],
)
def test_the_reason(text, reason):
    with pytest.raises(ValueError, match=re.escape(reason)):
        parse_faults(text)


@pytest.mark.parametrize(
    ("typed", "hint"),
    [
        ("random-crashes", "crash:random=K?"),
        ("kill_random", "crash:random=K?"),
        ("randomcrashes", "crash:random=K?"),
        ("random-pause", "random-pauses:"),
        ("random-loss", "mean loss:"),
        ("leader-pause", "mean pause:"),
        ("leader-partition", "mean partition:"),
        ("kill-leader", "leader-crash?"),
        ("follower-crash", "crash:f1?"),
        ("rolling-restart", "mean rolling:"),
        ("slow-node", "mean slow:"),
        ("leader-trouble", "choose from"),
    ],
)
def test_the_hint_for_an_unknown_fault_keeps_what_happens(typed, hint):
    with pytest.raises(ValueError, match="no fault") as refusal:
        parse_faults(typed)
    assert hint in str(refusal.value)
