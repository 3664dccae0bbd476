"""If an algorithm uses what its model does not grant and fails, the failure says what to declare."""

import warnings
from types import SimpleNamespace

import pytest

import bench.api as api
from bench.errors import ElectionBenchWarning
from tests.helpers.commands import bench
from tests.helpers.nightly import parametrize

SOURCE = """
from election_bench import Message, Model, Node

class Hello(Message, frozen=True):
    id: int

class Lowest(Node):
    model = Model("complete", "asynchronous", "reliable", "none", {declared})
    messages = (Hello,)

    def init(self):
        self.seen = set()

    def on_start(self):
        if self.id not in self.seen:
            self.seen.add(self.id)
            self.broadcast(Hello(self.id))

    def on_hello(self, port, msg):
        self.on_start()
        self.seen.add(msg.id)
        if len(self.seen) == {size}:
            self.elect(min(self.seen))
"""
HINT = 'it reads self.n, which is 0 unless you add "n" to `knows`'
RUN = "run -a lowest.py -n 3 -f none -t 1 --no-report -o out"
TRIAL = {"nodes": 3, "faults": "none", "trials": 1, "engine": "simulate"}


def write(folder, size="self.n", declared=""):
    path = folder / "lowest.py"
    path.write_text(SOURCE.format(size=size, declared=declared))
    return str(path)


@parametrize(
    "commands",
    [[f"{RUN} -e simulate", "replay out 0 -a lowest.py"], ["verify -a lowest.py --timelines 0"]],
    nightly=[
        [f"{RUN} -e processes"],
        ["trace -a lowest.py -n 3"],
        ["verify --conformance lowest.py"],
        ["verify --conformance *.py:Lowest"],
        ["regress -a lowest.py --baseline baseline.json --update"],
    ],
    ids=str,
)
def test_each_command_names_knows(tmp_path, commands):
    write(tmp_path)
    for command in commands:
        done = bench(*command.split(), cwd=tmp_path, code=1)
        assert HINT in done.stdout + done.stderr


def test_so_does_the_benchmark_helper(tmp_path):
    with pytest.raises(AssertionError, match=HINT):
        api.benchmark_election(SimpleNamespace(disabled=True), write(tmp_path), **TRIAL)


@parametrize(
    ("size", "declared", "hint"),
    [("self.n", "", HINT)],
    nightly=[
        ("self.view.n", "", 'None unless you add "n"'),
        ("self.view.diameter + 2", "", 'None unless you add "diameter"'),
        ("len({self.id, *self.ports})", "", 'no id unless you add "neighbours"'),
        ("3", 'identity="anonymous"', "it reads self.id, which is 0"),
    ],
)
def test_each_value_has_its_hint(tmp_path, size, declared, hint):
    with pytest.warns(ElectionBenchWarning, match=hint):
        api.run(algorithms=write(tmp_path, size, declared), out=tmp_path / "out", **TRIAL | {"trials": 9})


@parametrize(("size", "declared", "fails"), [("self.n + 1", 'knows="n"', True)], nightly=[("(self.n or 3)", "", False)])
def test_there_is_none_without_a_failure_or_for_a_declared_value(tmp_path, size, declared, fails):
    with warnings.catch_warnings(action="error", category=ElectionBenchWarning):
        results = api.run(algorithms=write(tmp_path, size, declared), out=tmp_path / "out", **TRIAL)
    assert results.trials["broken"].tolist() == [fails]
