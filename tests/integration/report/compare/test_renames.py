"""A comparison names what has changed, and not what was only renamed in the same edit."""

from pathlib import Path

import pytest

from bench import api
from bench.report.compare.by_algorithm import describe_algorithms
from bench.report.compare.compare import compare_results
from tests.helpers.nightly import parametrize

CIRCLE = """
from election_bench import NEXT, Announcement, Message, Model, Node

class Bid(Message, frozen=True):
    id: int
    hops: int = 0

class Won(Announcement, frozen=True):
    id: int

class Circle(Node):
    model = Model("unidirectional ring", "asynchronous", "reliable", "none")
    messages = (Bid, Won)

    def init(self):
        self.awake = False

    def on_start(self):
        if not self.awake:
            self.awake = True
            self.set_timer("warmup", 0.5)

    def on_timeout(self, name):
        self.send(NEXT, Bid(self.id))

    def on_bid(self, port, msg):
        if msg.id > self.id:
            self.send(NEXT, msg)
        elif msg.id == self.id and msg.hops < 0:
            self.send(NEXT, Bid(self.id, msg.hops + 1))
        elif msg.id == self.id:
            self.elect(self.id)
            self.send(NEXT, Won(self.id))

    def on_won(self, port, msg):
        if msg.id != self.id:
            self.elect(msg.id)
            self.send(NEXT, msg)
"""
OFFER = {"Bid": "Offer", "on_bid": "on_offer"}
RESULT = {"Won": "Result", "on_won": "on_result"}
PAUSE = {"warmup": "pause"}
LONGER = {"0.5": "3"}
SECOND_LAP = {"hops < 0": "hops < 1"}
GRID = {"engine": "simulate", "nodes": 12, "faults": "none", "trials": 12}


def run_edited(folder: Path, edits, seed=1):
    text = CIRCLE
    for old, new in edits.items():
        text = text.replace(old, new)
    folder.mkdir(exist_ok=True)
    (folder / "circle.py").write_text(text)
    return api.run(algorithms=str(folder / "circle.py"), out=folder / "run", seed=seed, **GRID)


@pytest.fixture(scope="module")
def before(tmp_path_factory):
    return run_edited(tmp_path_factory.mktemp("before"), {})


# With another seed, no trials are paired, and only their places identify the types
@parametrize("seed", [1], nightly=[2])
@parametrize(
    ("edits", "cause"),
    [(OFFER | PAUSE | LONGER, "pause timer (was warmup timer) 25.0 → 150 ms")],
    nightly=[
        (OFFER | LONGER, "warmup timer 25.0 → 150 ms"),
        (OFFER | RESULT | LONGER, "warmup timer 25.0 → 150 ms"),
        (OFFER | RESULT | PAUSE | SECOND_LAP, "Offer hops 240 → 480 ms (×12 → ×24)"),
    ],
)
def test_the_cause_of_a_longer_time_is_no_rename(before, tmp_path, edits, cause, seed):
    lines = describe_algorithms(compare_results(before, run_edited(tmp_path, edits, seed)))
    assert any(line.endswith(f": {cause}") for line in lines), lines


@pytest.mark.nightly
def test_the_type_that_grew_is_named_and_not_a_larger_one_that_was_renamed(before, tmp_path):
    thrice = {"self.send(NEXT, Won(self.id))": "[self.send(NEXT, Won(self.id)) for _ in range(3)]"}
    comparison = compare_results(before, run_edited(tmp_path, OFFER | thrice, seed=2))
    assert {it.kind for it in comparison.changes if it.kind} == {"Won"}
