"""Subclasses of the algorithms that use the method names of 0.7.0 behave as they did there."""

from zlib import crc32

import pytest

from algorithms import ALGORITHMS
from algorithms._compat.old_names import RENAMED
from algorithms.complete.lamport import Lamport
from algorithms.model import View
from algorithms.quorum.raft import Appended, Raft
from bench.engines.simulate.run_trial import Simulate
from bench.runs.storage.reader import read_rows
from bench.trial.faults.parser import parse_joined
from bench.trial.scenario import Scenario
from tests import ROOT
from tests.helpers.commands import bench

OLD = ROOT / "tests/_compat"
# The checksum of the first 30 messages with their times, as release 0.7.0 sends them
SENT = {
    "subclasses.py:EvenEpochs": 1492631356,
    "subclasses.py:WaitsToWin": 396466077,
    "subclasses.py:LowestWins": 1065333754,
    "subclasses.py:LowestStamp": 3829856599,
    "subclasses.py:Greeting": 1743265555,
    "subclasses.py:SkipsPreVote": 1743265555,
    "subclasses.py:WaitsByRank": 2814513167,
    "subclasses.py:CountsReplies": 2440915817,
    "subclasses.py:OneHandler": 3584008151,
    "lamport_mode.py:OwnMode": 3966565086,
}


@pytest.mark.parametrize("name", SENT)
def test_it_sends_what_it_sent(name, monkeypatch):
    # The constants of that release: this tests the old names, and the transcripts test the algorithms
    monkeypatch.setattr("algorithms.complete.lamport.OBJECTION_TIMEOUT", 2)
    crash = parse_joined("leader-crash")
    scenario = Scenario(
        algorithm=f"{OLD}/{name}", ids=(1, 2, 3), seed=1, delta=0.001, horizon=60, latency="1ms", faults=crash
    )
    sent = []
    Simulate().run(scenario, lambda *send: sent.append(send))
    assert crc32(repr(sent[:30]).encode()) == SENT[name], sent


@pytest.mark.parametrize("engine", ["simulate", "processes"])
def test_an_engine_calls_the_overrides(engine, tmp_path):
    algorithms = f"{OLD}/subclasses.py:LowestStamp,{OLD}/lamport_mode.py:OwnMode"
    options = ("-n", "3", "--ids", "1,2,3", "--initiators", "all", "-f", "none", "-t", "1", "--no-report")
    bench("run", "-e", engine, "-a", algorithms, *options, "-o", str(tmp_path / "run"))
    assert [row.leader for row in read_rows(tmp_path / "run")] == [1, 1]


def test_verify_finds_a_bug_in_an_override(tmp_path):
    hasty = "from election_bench import Raft\nclass Hasty(Raft):\n    def count(self): self.leader or self.lead()\n"
    (tmp_path / "hasty.py").write_text(hasty)
    done = bench("verify", "-a", "hasty.py", "-n", "2", "--timelines", "0", cwd=tmp_path, code=1)
    assert "is already elected" in done.stdout


def test_an_override_of_the_new_name_stands_above_one_of_the_old():
    calls = []

    class Old(Raft):
        def lead(self):
            calls.append("old")
            super().lead()

    class New(Old):
        def _become_leader(self):
            calls.append("new")
            super()._become_leader()

    class Child(New): ...

    node = Child(View(1, (), 1, ""))
    node.fire("election")
    assert (calls, node.leader) == (["new", "old"], 1)
    assert not Old.claims.claims_counts


def test_a_subclass_of_lamport_carries_its_clock_by_the_old_name():
    class Mine(Lamport): ...

    node = Mine(View(1, (), 1, ""))
    node.mode = "clock"
    node.tick()
    assert node.state_for_next_election() == {"clock": 1}


@pytest.mark.parametrize("name", RENAMED)
def test_defining_a_subclass_leaves_the_built_in_alone(name):
    built_in = ALGORITHMS[name]
    before = dict(vars(built_in)), dict(built_in._handlers)
    type("Mine", (built_in,), dict.fromkeys(RENAMED[name], lambda self: None))
    assert (vars(built_in), built_in._handlers) == before
    assert Raft.on_appended is not Raft.on_vote  # nor did the subclass of an earlier test change it


def test_a_reply_reaches_count_through_an_inherited_handler():
    calls = []

    class Parent(Raft):
        def on_appended(self, port, msg):
            calls.append("reply")
            super().on_appended(port, msg)

    class Counts(Parent):
        def count(self):
            calls.append("count")

    class Child(Counts): ...

    node = Child(View(1, (2,), 2, ""))
    node.awaited = Appended(0)
    node.deliver(1, 2, None, Appended(0))
    assert calls == ["reply", "count"]
