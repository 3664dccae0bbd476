"""Trials and a run of a program that a file describes, against real Redis."""

import csv
import sys
from pathlib import Path

from bench.services.harness.trial_worker import TrialRequest, TrialWorker
from bench.trial.faults.plan import Crash, Injection, Leader, Plan, Recover, SameNode
from tests import ROOT
from tests.helpers.commands import bench
from tests.helpers.needs import need_system


def test_a_lock_that_never_expires_does_not_outlive_its_trial(tmp_path: Path) -> None:
    need_system("redis-lock")
    (tmp_path / "keep.py").write_text(
        "import os, redis, time\n"
        "if redis.Redis.from_url(os.environ['REDIS_URL']).set('lock', 1, nx=True):\n"
        "    print('became leader')\n"
        "time.sleep(100)\n"
    )
    described = tmp_path / "mine.toml"
    described.write_text(
        f"command = '{sys.executable} keep.py'\nthrough = 'REDIS_URL=redis'\nleads = 'became leader'\n"
    )
    lane = TrialWorker(str(described), {})
    for _ in range(2):
        lane.submit(TrialRequest(n=2, plan=Plan(()), settle_time=0.5, horizon=20))
        seen = lane.finish()
        assert (seen.stop, len(seen.leaders), seen.error) == ("settled", 1, "")
    lane.close()


def test_copies_may_end_without_an_error_when_their_service_has_crashed(tmp_path: Path) -> None:
    need_system("redis-lock")
    (tmp_path / "lead.py").write_text(
        "import os, redis, time\n"
        "client = redis.Redis.from_url(os.environ['REDIS_URL'])\n"
        "me = os.urandom(8)\n"
        "try:\n"
        "    while not client.set('lock', me, nx=True, px=1000): time.sleep(0.1)\n"
        "    print('became leader')\n"
        "    while client.get('lock') == me and client.pexpire('lock', 1000): time.sleep(0.1)\n"
        "except redis.RedisError: pass\n"
    )
    described = tmp_path / "mine.toml"
    described.write_text(
        f"command = '{sys.executable} lead.py'\nthrough = 'REDIS_URL=redis'\nleads = 'became leader'\n"
    )
    lane = TrialWorker(str(described), {})
    crash = (Crash(Leader()), Recover(SameNode()))
    plan = Plan(tuple(Injection("service-crash", action, on_service=True) for action in crash))
    lane.submit(TrialRequest(n=2, plan=plan, settle_time=1, horizon=30))
    seen = lane.finish()
    lane.close()
    assert (seen.stop, seen.error) == ("settled", "")


def test_a_run_measures_a_program_beside_a_recipe_and_stores_nothing_that_it_prints(tmp_path: Path) -> None:
    need_system("redis-lock")
    worker = ROOT / "bench" / "docs" / "programs" / "worker.py"
    command = ["sh", "-c", f"echo secret; exec '{sys.executable}' '{worker}'"]
    signs = 'through = "REDIS_URL=redis"\nleads = "became leader"\nstops = "lost leadership"\nttl = 1\n'
    (tmp_path / "mine.toml").write_text(f"command = {command!r}\n{signs}")
    faults = "leader-crash,partition:leader-alone,rolling-update:every=2s"
    words = ("-a", "mine.toml,redis-lock", "-n", "3", "-f", faults, "-t", "1", "-o", "run", "--no-report")
    bench("run", *words, cwd=tmp_path)
    with (tmp_path / "run" / "trials.csv").open() as file:
        rows = {row["fault"].partition(":")[0]: row for row in csv.DictReader(file) if row["algorithm"] == "mine.toml"}
    assert {row["verdict"] for row in rows.values()} == {"elected"}
    assert float(rows["partition"]["overlap_s"]) > 0.5 > float(rows["leader-crash"]["overlap_s"])
    assert float(rows["leader-crash"]["leaderless_s"]) > 0.5
    for path in (tmp_path / "run").rglob("*.*"):
        assert b"secret\n" not in path.read_bytes(), path
