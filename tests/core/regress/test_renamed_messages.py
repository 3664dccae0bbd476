"""Renamed message types are paired with those of the baseline, so that a rise is still found."""

import re
from itertools import permutations
from random import Random

import pytest

from bench.regress.renamed_messages import TypeMatcher
from tests.helpers.gate import LCR, SmallGate

CASES = ["under none n=4", "under crash-at:Token,nth=1 n=5", "under crash-at:Leader,nth=1 n=5"]
REORDERED = LCR.replace("messages = (Token, Leader)", "messages = (Leader, Token)")


def rename(source, **names):
    """Rename message types and their handlers, all at once."""
    names |= {f"on_{old.lower()}": f"on_{new.lower()}" for old, new in names.items()}
    return re.sub(r"\w+", lambda word: names.get(word[0], word[0]), source)


@pytest.fixture
def regress(tmp_path, monkeypatch, capsys, shared_trials):
    regress = SmallGate(tmp_path, monkeypatch, capsys, CASES)
    regress(update=True)
    return regress


def test_a_rise_is_found_in_the_renamed_type(regress):
    source = rename(REORDERED, Token="Bid", Leader="Won")
    assert regress(source=source)[0] == 0
    bid = "self.send(NEXT, Bid(self.id))"
    code, said = regress(bid, f"{bid}; self.send(NEXT, Bid(0))", source=source)
    assert code == 1
    assert "Bid with Token" in said
    assert "n=4: Bid: " in said


def chain_traffic(names):
    """Return the traffic of types that are sent equally often, each in response to the one before."""
    causes = ["the start", *names]
    return {key: 4.0 for name, cause in zip(names, causes, strict=False) for key in ((name,), (name, cause))}


def test_types_with_equal_counts_are_told_by_their_causes():
    before, now = list("ABCDEFGH"), list("abcdefgh")
    traffic = chain_traffic(before), chain_traffic(now)
    orders = [Random(seed).sample(before, 8) for seed in range(3)]
    for old, new in permutations(orders, 2):
        pairing = TypeMatcher(old, [name.lower() for name in new], *traffic).find_nearest({})
        assert pairing == dict(zip(before, now, strict=True))


@pytest.mark.parametrize(
    ("source", "names"),
    [
        (REORDERED, {}),
        (LCR, {"Token": "Bid", "Leader": "Won"}),
        (REORDERED, {"Token": "Bid", "Leader": "Won"}),
        (LCR, {"Token": "Leader", "Leader": "Token"}),
        (REORDERED, {"Token": "Leader", "Leader": "Won"}),
    ],
    ids=["reordered", "renamed", "both", "exchanged", "passed on"],
)
def test_the_same_messages_pass(regress, source, names):
    code, said = regress(source=rename(source, **names))
    assert (code, said.splitlines()[-1].partition(";")[0]) == (0, "PASS: 3 cases: 3 unchanged")
