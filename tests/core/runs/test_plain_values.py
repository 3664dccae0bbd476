"""A plain value in a user's file takes effect, or the run names it."""

import pytest

from bench.errors import BadInputError
from bench.runs.options.settings import choose_settings
from bench.runs.plan.trial_numbering import Schedule


def plan(tmp_path, body, **options):
    path = tmp_path / "plain.py"
    path.write_text(f"from election_bench import Raft\nclass Mine(Raft):\n    {body}\n")
    usual = {"algorithms": f"{path}:Mine", "engine": "simulate", "faults": "none", "nodes": "3", "trials": "1"}
    return Schedule(choose_settings(usual | options, "pipes"), {})[0].scenario


def test_an_assignment_below_the_class_is_its_default(tmp_path):
    assert plan(tmp_path, "pass\nMine.timeout = 50").values["timeout"] == 50


def test_an_assignment_below_the_class_is_checked(tmp_path):
    with pytest.raises(BadInputError, match=r"Mine\.timeout cannot be -1"):
        plan(tmp_path, "pass\nMine.timeout = -1")


@pytest.mark.parametrize(
    ("body", "notes"),
    [
        ("battery = 100", ["Mine.battery stays 100; declare it with per_node to read --property"]),
        ("prevote = True", ["Mine.prevote does not set pre_vote, which is spelt differently"]),
        ("pre_vote = True; TIMEOUT = 3; _timeout = 4", []),
    ],
)
def test_a_value_that_only_looks_like_a_setting_is_named(tmp_path, capsys, body, notes):
    plan(tmp_path, body, properties="battery=1/2/90")
    assert capsys.readouterr().err.splitlines() == [f"election-bench: {note}" for note in notes]
