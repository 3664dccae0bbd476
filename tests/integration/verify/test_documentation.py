"""What conformance and `play` read in the comments and docstrings of an algorithm."""

import pytest

from algorithms import ALGORITHMS
from bench.play.game import explain_messages
from bench.trial.scenario import find_algorithm
from bench.verify.conformance.static_checks import find_documentation_errors
from tests.helpers.ranked_raft import Ranked
from tests.tools.mutants.catalogue import plant

ALL_IN_THE_DOCSTRING = '''"""Mine.

Model        a ring
Guarantees   none
Messages     Token()  "your turn"  O(1) bits
Complexity   0
Beyond the model   nothing
References   none
"""
from algorithms.model import *

class Token(Message, frozen=True): ...

class Mine(Node):
    model = Model("unidirectional ring", "asynchronous", "reliable", "none")
    messages = (Token,)

    def on_token(self, port, msg): ...
'''


@pytest.mark.parametrize("algorithm", ALGORITHMS)
def test_the_catalogue_is_documented(algorithm):
    assert not list(find_documentation_errors(ALGORITHMS[algorithm]))


@pytest.mark.parametrize(
    ("removed", "error"),
    [
        ("Guarantees:", "its file lacks a comment that begins with `Guarantees:`"),
        ('"""The highest of these nodes leads."""', "its message Coordinator lacks a docstring"),
    ],
)
def test_a_missing_part_is_named(removed, error, tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(tmp_path)
    planted = find_algorithm(plant(tmp_path, "ring.ring", removed, ""))
    assert list(find_documentation_errors(planted)) == [error]


def test_play_shows_the_docstring_of_a_message():
    assert explain_messages(ALGORITHMS["ring"])["Coordinator"] == "The highest of these nodes leads."


def test_a_message_with_a_payload_keeps_its_meaning():
    assert explain_messages(Ranked) == explain_messages(ALGORITHMS["raft"])


def test_the_docstring_of_the_module_may_hold_everything(tmp_path):
    (tmp_path / "mine.py").write_text(ALL_IN_THE_DOCSTRING)
    mine = find_algorithm(f"{tmp_path}/mine.py:Mine")
    assert not list(find_documentation_errors(mine))
    assert explain_messages(mine) == {"Token": "“your turn”"}
