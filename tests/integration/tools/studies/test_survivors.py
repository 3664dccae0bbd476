"""The survivors: after any storm they agree on one leader, and it shows if an algorithm follows the dead or forgets."""

import subprocess
import sys
from statistics import median

import pytest

from algorithms.model import Message, Replica
from algorithms.reelection import Newer, Reelection
from bench.tools.studies.survivors import TRIALS, survive
from tests import ROOT
from tests.helpers.nightly import parametrize


@parametrize(
    ("algorithm", "trials"),
    [("bully", 30), ("chang_roberts", 30), ("raft", 30)],
    nightly=[(name, trials // 10) for name, trials in TRIALS.items()],
)
def test_survivors_agree_on_one_leader(algorithm: str, trials: int) -> None:
    outcomes = [survive(algorithm, seed) for seed in range(trials)]
    assert [outcome for outcome in outcomes if outcome.wrong] == []
    assert median(outcome.strikes for outcome in outcomes) >= 3


@pytest.mark.parametrize(("algorithm", "seed"), [("invitation", 469), ("invitation", 489), ("zookeeper_fle", 3809)])
def test_a_survivor_that_did_not_act_on_a_crash_finds_the_new_leader(algorithm: str, seed: int) -> None:
    assert survive(algorithm, seed).wrong == ""


def follow_anybody(self: Reelection, port: int, msg: Newer) -> None:
    if msg.leader and self.leader is None:
        self.elect(msg.leader)
        self.follow(msg.leader)


def forget(self: Replica, record: Message | None) -> None:
    self.wait()


def test_a_storm_reveals_a_node_that_follows_a_leader_it_suspects(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Reelection, "on_newer", follow_anybody)
    assert [seed for seed in range(63) if survive("chang_roberts", seed).wrong] == [26, 62]


def test_a_storm_reveals_a_server_that_forgets_its_vote(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Replica, "on_recover", forget)
    assert [seed for seed in range(240, 260) if survive("raft", seed).wrong] == [255]


@pytest.mark.nightly
def test_the_study_runs_on_all_cores_as_a_program() -> None:
    code = "import runpy, bench.tools.studies.survivors as it; it.TRIALS['bully'] = 20; "
    code += "runpy.run_module('bench.tools.studies.survivors', run_name='__main__')"
    told = subprocess.run(
        [sys.executable, "-W", "ignore", "-c", code, "bully"], capture_output=True, text=True, cwd=ROOT
    )
    assert (told.returncode, told.stdout.split(" | ")[:3]) == (0, ["bully", "0 to 19", "0"]), told.stderr
