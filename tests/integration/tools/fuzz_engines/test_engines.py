"""The engines contradict each other where one of them is wrong, and nowhere else."""

import random
from pathlib import Path

import pytest

from algorithms.model import Message, Model, Node, Port
from bench.verify.explorer.properties import Properties
from tests.tools.fuzz_engines.algorithms import KINDS, draw_sample
from tests.tools.fuzz_engines.judges import Case, find_contradictions
from tests.tools.fuzz_engines.kinds.for_now import Alive
from tests.tools.fuzz_engines.plain import Plain

SEEDS = range(300, 312)


class Dazed(Node):
    """Wrong: all follow the highest live node, but one that comes back does nothing."""

    model = Model("complete", "asynchronous", "reliable", "crash", knows=("neighbours",), safety="eventual")
    messages = (Alive,)

    def on_start(self) -> None:
        self.follow()
        self.broadcast(Alive(self.id))

    def follow(self) -> None:
        self.elect(max({self.id, *self.ports} - self.suspected))

    def on_alive(self, port: Port, msg: Alive) -> None:
        self.follow()

    def on_suspect(self, port: Port) -> None:
        self.follow()

    def on_trust(self, port: Port) -> None:
        self.follow()

    def on_recover(self, record: Message | None) -> None:
        """That is the mistake."""


def judge(name: str, n: int = 2, crashes: int = 0) -> list[str]:
    return [*find_contradictions(Case(f"tests.faulty_algorithms.verdicts:{name}", n, crashes), 1)]


@pytest.mark.nightly
def test_they_agree_on_a_node_without_others() -> None:
    assert [*find_contradictions(Case("flood_max", 1), 1)] == []


def test_a_search_that_misses_an_error_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Properties, "agreement_violation", lambda *_: None)
    assert any(text.startswith("verify calls it safe, but a simulated election") for text in judge("Sleepy"))


@pytest.mark.nightly
def test_a_referee_that_sees_too_much_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Plain, "judge", lambda *_: "planted")
    assert any("planted" in text for text in judge("Roll"))


def test_random_algorithms_are_programs(tmp_path: Path) -> None:
    """Each is a change of one that is right, and can be written down."""
    samples = [draw_sample(random.Random(seed)) for seed in SEEDS]
    for sample in samples:
        compile(sample.source, sample.path, "exec")
    assert len({sample.path for sample in samples}) > 3
    assert len({sample.source for sample in samples}) > len(KINDS)


@pytest.mark.nightly
@pytest.mark.parametrize(
    "name", ["Roll", "DrawsFromModule", "CountsCalls", "Inherits", "Faint", "Certain", "Reassures", "Restless"]
)
def test_they_agree_on_what_is_right_and_wrong(name: str) -> None:
    assert judge(name, crashes=int(name == "Inherits")) == []


@pytest.mark.nightly
def test_an_error_after_a_node_came_back_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    case = Case(f"{Dazed.__module__}:Dazed", 2, crashes=1, recoveries=1)
    assert [*find_contradictions(case, 1)] == []
    monkeypatch.setattr(Properties, "agreement_violation", lambda *_: None)
    found = "".join(find_contradictions(case, 1))
    assert "verify calls it safe, but a simulated election" in found
    assert "verify calls it safe, but a plain search finds" in found
