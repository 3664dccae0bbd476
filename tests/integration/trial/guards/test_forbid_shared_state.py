"""Sharing: nothing reaches a node from another except its messages, on any engine."""

from pathlib import Path

import pytest

from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.fast_loop import FastSimulation
from bench.engines.simulate.run_trial import Simulate, make_simulation
from bench.trial.measure_row import make_row
from bench.trial.scenario import Scenario
from bench.verify.explorer.enumerate_moves import StateSpace
from bench.verify.explorer.model.states import Scope
from bench.verify.explorer.search import explore
from tests import ROOT

TEXTBOOK = """from election_bench import NEXT, Message, Model, Node, Port


class Election(Message, frozen=True):
    ids: {kind}


class Textbook(Node):
    model = Model(topology="unidirectional ring", timing="asynchronous", channels="reliable", failures="none")
    messages = (Election,)

    def on_start(self) -> None:
        mine = {first}
        self.send(NEXT, Election(mine))
        mine.clear()

    def on_election(self, port: Port, msg: Election) -> None:
        if self.id in msg.ids:
            self.elect(max(msg.ids))
        else:
            msg.ids{add}
            self.send(NEXT, msg)
"""


def make_scenario(algorithm: str) -> Scenario:
    return Scenario(algorithm=algorithm, ids=(2, 1, 3), seed=1, delta=0.05, horizon=5.0)


@pytest.mark.parametrize(
    ("kind", "first", "add"),
    [
        ("list[int]", "[self.id]", ".append(self.id)"),
        ("set", "{self.id}", ".add(self.id)"),
        ("dict[int, bool]", "{self.id: True}", "[self.id] = True"),
    ],
)
def test_a_message_may_hold_a_list(tmp_path: Path, engine: LauncherClient, kind: str, first: str, add: str) -> None:
    (tmp_path / "textbook.py").write_text(TEXTBOOK.format(kind=kind, first=first, add=add))
    scenario = make_scenario(f"{tmp_path}/textbook.py:Textbook")
    for one in (Simulate(), engine):
        row, _ = make_row(one.run(scenario), scenario, "", 0, 0, one.name)
        assert (row.error, row.verdict, row.leader, row.messages) == ("", "elected", 3, 9)
    assert explore(StateSpace(scenario, Scope(crashes=0)), 10_000).violation is None


@pytest.mark.parametrize(
    ("kind", "first", "add", "says"),
    [
        ("tuple[int, ...]", "[self.id]", ".append(self.id)", "'tuple' object has no attribute 'append'"),
        ("tuple[int, ...]", "['a']", "", "Election.ids cannot be sent: expected `int`, got `str` at on_start"),
        ("int", "[self.id]", "", "Election.ids cannot be sent: expected `int`, got `array` at on_start"),
        ("int", "range(3)", "", "Election cannot be sent: encoding objects of type range is unsupported at on_start"),
    ],
)
def test_a_message_holds_what_it_declares_on_every_engine(
    tmp_path: Path, engine: LauncherClient, kind: str, first: str, add: str, says: str
) -> None:
    (tmp_path / "textbook.py").write_text(
        TEXTBOOK.format(kind=kind, first=first, add=add).replace("        mine.clear()\n", "")
    )
    scenario = make_scenario(f"{tmp_path}/textbook.py:Textbook")
    for said in (Simulate().run(scenario).error, engine.run(scenario).error):
        assert says in said
        assert "(textbook.py, line " in said
    assert says.partition(" at ")[0] in explore(StateSpace(scenario, Scope(crashes=0)), 10_000).violation


SHARED = """from collections import Counter, defaultdict
from dataclasses import dataclass
from itertools import count

import helper
from election_bench import Message, Model, Node, Port

HEARD, NUMBERS, TABLE = [], count(), {{"a": [1]}}


class Board:
    def __init__(self) -> None:
        self.notes = []


@dataclass(frozen=True)
class Size:
    most: int = 3


class Call(Message, frozen=True):
    id: int


class Shared(Node):
    model = Model(topology="complete", timing="asynchronous", channels="reliable", failures="none")
    messages = (Call,)
    heard = {{1}}
    seen, tally, board, size = defaultdict(list), Counter(), Board(), Size()

    def remember(self, notes=[]) -> None:
        {}

    def on_start(self) -> None:
        self.broadcast(Call(self.id))

    def on_call(self, port: Port, msg: Call) -> None:
        self.remember()
        self.elect(max(self.id, *self.ports))
"""
FORBIDDEN = {
    "self.heard.add(2)": "heard",
    "self.heard |= {2}": "heard",
    "self.seen[1].append(2)": "seen",
    "self.tally['x'] += 1": "tally",
    "self.board.notes.append(1)": "board",
    "self.board.last = 1": "board",
    "notes.append(1)": "notes",
    "HEARD.append(1)": "HEARD",
    "next(NUMBERS)": "NUMBERS",
    "TABLE['a'].append(1)": "TABLE",
    "helper.learn(1)": "KNOWN",
    "helper.KNOWN.append(1)": "KNOWN",
    "global HEARD; HEARD = [1]": "HEARD",
    "global HEARD, NUMBERS; NUMBERS = HEARD": "NUMBERS",
    "global HEARD; del HEARD": "HEARD",
    "global HEARD; [HEARD := it for it in (1, 2)]": "HEARD",
    "Shared.last = 1": "last",
    "type(self).last = 1": "last",
}
ALLOWED = [
    "self.heard = self.heard | {2}; self.heard.add(3)",
    "mine = self.heard.copy(); mine.add(3)",
    "from copy import deepcopy; mine = deepcopy(TABLE); mine['a'].append(2)",
    "sorted(HEARD), self.seen[5], self.tally['x'], TABLE['a'][0], notes == [], self.board.notes, self.size.most",
    "self.mine = list(HEARD); self.mine.append(1)",
]


def remember(folder: Path, line: str) -> str:
    """What happens if a node runs this line, on its way to electing a leader."""
    (folder / "shared.py").write_text(SHARED.format(line))
    (folder / "helper.py").write_text("KNOWN = []\ndef learn(id): KNOWN.append(id)")
    try:
        execution = Simulate().run(make_scenario(f"{folder}/shared.py:Shared"))
    except ValueError as error:
        return str(error)
    return execution.error


@pytest.mark.parametrize("line", FORBIDDEN)
def test_what_nodes_share_cannot_be_changed(tmp_path: Path, line: str) -> None:
    said = remember(tmp_path, line)
    assert f"two nodes share {FORBIDDEN[line]}; create it on self in init" in said
    assert "shared.py, line 32" in said


@pytest.mark.parametrize("line", ALLOWED)
def test_what_nodes_share_can_be_read_and_copied(tmp_path: Path, line: str) -> None:
    assert remember(tmp_path, line) == ""


def test_the_fast_loop_runs_classes_of_users_too(tmp_path: Path) -> None:
    (tmp_path / "mine.py").write_text((ROOT / "algorithms" / "ring" / "chang_roberts.py").read_text())
    scenario = make_scenario(f"{tmp_path}/mine.py:ChangRoberts")
    assert isinstance(make_simulation(scenario), FastSimulation)
