"""What a trial says of contenders whose behaviour is known exactly, and of servers that end by themselves."""

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from tests import ROOT
from tests.helpers.needs import need_system

PLANTED = ROOT / "tests" / "service_programs" / "planted.py"
TRIAL = """
import json, pathlib, sys
from bench.services.harness import cluster_control
from bench.services.harness.trial_worker import Fixture, TrialRequest
from bench.trial.faults.plan import Crash, Leader, Leave, Plan, SetClock, Injection
cluster_control.STEADY_STATE_TIME = 0.2
ground = Fixture(sys.argv[1], {}, 0, pathlib.Path(sys.argv[2]))
actions = {"crash": Crash(Leader()), "leave": Leave(Leader()), "clock": SetClock(Leader(), shift=3600)}
strikes = [Injection("it", actions[word]) for word in sys.argv[3:]]
seen = ground.run(TrialRequest(n=3, plan=Plan(tuple(strikes)), settle_time=1, horizon=30))
ground.close()
print(json.dumps([seen.stop, seen.measures.leaderless_s, seen.measures.elections, seen.error]))
"""


def play(name: str, folder: Path, *strikes: str) -> Any:
    """How a trial of planted contenders ended, the time without a leader, the elections, and what was wrong."""
    need_system("redis-lock")
    words = [sys.executable, "-c", TRIAL, f"{PLANTED}:{name}", str(folder), *strikes]
    environment = os.environ | {"ENDED": str(folder / "ended"), "PYTHONPATH": str(ROOT)}
    return json.loads(subprocess.run(words, stdout=subprocess.PIPE, text=True, check=True, env=environment).stdout)


@pytest.mark.nightly
@pytest.mark.timing(reason="it compares a measured gap with a planted one")
def test_a_leader_that_leaves_slowly_is_no_perfect_hand_over(tmp_path: Path) -> None:
    stop, leaderless, elections, error = play("SlowToLeave", tmp_path, "leave")
    assert (stop, elections, error) == ("settled", 1, "")
    assert leaderless == pytest.approx(0.5, abs=0.2)


@pytest.mark.nightly
def test_a_service_that_ends_by_itself_is_named_with_its_log_and_the_trial_runs_again(tmp_path: Path) -> None:
    stop, _, _, error = play("EndsItsService", tmp_path)
    assert stop == "settled"
    assert error.startswith("redis-0 ended by itself with exit code 0")
    assert error.endswith("bye bye...; this trial is the second attempt")


def test_a_fencing_token_that_goes_backwards_is_reported(tmp_path: Path) -> None:
    stop, _, elections, error = play("CountsDown", tmp_path, "crash")
    assert (stop, elections) == ("settled", 1)
    assert error.startswith("the token of a new leader is lower")


def test_a_server_that_ends_at_once_shows_its_log(tmp_path: Path) -> None:
    code = """
import pathlib, subprocess, sys
from bench.services.infra.process_groups import SetupError, Servers
from bench.services.model import System
class Refuses(System):
    def command(self, server): return ["sh", "-c", "echo no such option; exit 3"]
    def view(self, server): subprocess.run("true"); raise OSError
servers = Servers(Refuses({}), 2, pathlib.Path(sys.argv[1]))
try: servers.wait_for_leader()
except SetupError as error: print(error)
"""
    told = subprocess.run([sys.executable, "-c", code, str(tmp_path)], capture_output=True, text=True, cwd=ROOT)
    ends = ("refuses-0: no such option", "refuses-1: no such option")  # one may be noticed before the other has begun
    assert told.stdout.strip() in {f"Refuses does not run. {end}" for end in (*ends, "; ".join(ends))}, told.stderr


@pytest.mark.nightly
def test_a_contender_that_ends_its_process_comes_back(tmp_path: Path) -> None:
    assert play("EndsItself", tmp_path, "crash")[::3] == ["settled", ""]


@pytest.mark.nightly
def test_a_clock_that_jumps_is_seen_by_the_leader_alone(tmp_path: Path) -> None:
    stop, leaderless, elections, _ = play("ByTheClock", tmp_path, "clock")
    assert (stop, elections) == ("settled", 1)
    assert leaderless < 1
