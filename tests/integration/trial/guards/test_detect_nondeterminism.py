"""Chance: the same seed gives the same election, or a warning says why not."""

import json
import os
import random
import subprocess
import warnings
from pathlib import Path

import pytest

from bench.engines.simulate.run_trial import Simulate
from bench.errors import UnrepeatableWarning
from bench.trial.scenario import Scenario, find_algorithm
from tests import ROOT
from tests.helpers.commands import COMMAND

CHANCY = """import datetime, os, random, time
from random import choice
import numpy
from time import perf_counter
from election_bench import Message, Model, Node, Port

own, theirs = random.Random(), numpy.random.default_rng()


class Call(Message, frozen=True):
    id: int


class Chancy(Node):
    model = Model("complete", "asynchronous", "reliable", "none", knows=("n", "neighbours"))
    messages = (Call,)

    def on_start(self) -> None:
        self.elect(max(self.id, *self.ports))
        for name in {{f"node {{port}}" for port in self.ports}}:
            self.send(int(name[5:]), Call(self.id))
            break
        for _ in range(choice(range(9))):
            self.send(self.ports[0], Call(self.id))
        {}

    def on_call(self, port: Port, msg: Call) -> None:
        if random.random() < 0.5:
            self.send(self.ports[msg.id % 2], msg)
"""


@pytest.mark.parametrize(
    "draw", ["random.random", "numpy.random.rand", "own.random", "theirs.random", "self.mine.random"]
)
def test_random_numbers_follow_from_the_seed(tmp_path: Path, draw: str) -> None:
    source = CHANCY.format("pass").replace("choice(range(9))", "3").replace("random.random()", f"{draw}()")
    source = source.replace("    messages =", "    mine = numpy.random.RandomState()\n    messages =")
    (tmp_path / "chancy.py").write_text(source)
    algorithm, sent = f"{tmp_path}/chancy.py:Chancy", []
    for seed in (1, 1, 2, 3):
        random.seed()
        scenario = Scenario(algorithm=algorithm, ids=(1, 2, 3, 4, 5), seed=seed, delta=0.001, horizon=1.0)
        sent.append(sum(Simulate().run(scenario).sent.values()))
    assert sent[0] == sent[1]
    assert len({*sent}) > 1


@pytest.mark.parametrize(
    ("line", "says"),
    [
        (
            "self.born = time.time()",
            "time.time may give other results with the same seed; read the node's clock, self.now",
        ),
        ("self.born = perf_counter()", "perf_counter may give other"),
        ("self.born = datetime.datetime.now()", "datetime.datetime.now may give other"),
        ("self.mark = os.urandom(4)", "os.urandom may give other results with the same seed; draw from self.rng"),
        ("self.mark = os.getpid()", "os.getpid may give other results with the same seed; tell nodes apart by self.id"),
        (
            "self.dice = random.Random()",
            "random.Random() may give other results with the same seed; draw from self.rng",
        ),
        ("self.dice = numpy.random.default_rng()", "numpy.random.default_rng() may give other results"),
        ("self.dice = random.Random(1), numpy.random.default_rng(1), numpy.random.rand()", ""),
        ("self.mark = time.strftime, os.path, datetime.timedelta(1), self.rng.random()", ""),
    ],
)
def test_a_clock_is_warned_of(tmp_path: Path, line: str, says: str) -> None:
    (tmp_path / "chancy.py").write_text(CHANCY.format(line))
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        find_algorithm(f"{tmp_path}/chancy.py:Chancy")
    said = [str(one.message) for one in caught if one.category is UnrepeatableWarning]
    assert [one.startswith(f"chancy.py, line 25: {says}") for one in said] == [True] * bool(says)


@pytest.mark.nightly
def test_a_seed_means_one_result_in_every_process(tmp_path: Path) -> None:
    (tmp_path / "chancy.py").write_text(CHANCY.format("random.Random(self.id)"))
    shown = []
    for seed, words in enumerate(
        ("run --profile pipes -e simulate -n 5 -f none -t 1 --no-report --json -o run", "replay run 0 --json")
    ):
        command = [*COMMAND, *words.split(), "-a", "chancy.py:Chancy"]
        environment = os.environ | {"PYTHONHASHSEED": str(seed + 1), "PYTHONPATH": str(ROOT)}
        done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=True)
        shown.append(json.loads(done.stdout))
    assert shown[0]["messages"] == shown[1]["messages"] > 0
