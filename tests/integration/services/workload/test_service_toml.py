"""A program as it is among the recipes of a run, described by a file."""

import csv
import sys
from pathlib import Path

import pytest

from bench.runs.storage.reader import read_rows
from bench.services.harness.options_and_rows import lease_duration
from bench.services.harness.resolve_adapter import load_adapter
from bench.services.harness.trial_worker import TrialRequest, TrialWorker
from bench.services.workload.service_toml import locate_files
from bench.trial.faults.plan import Crash, Injection, Leader, Plan, Recover, SameNode
from tests import ROOT
from tests.helpers.commands import bench
from tests.helpers.in_process import refusal
from tests.helpers.needs import need_system


def test_a_file_describes_a_recipe(tmp_path: Path) -> None:
    path = tmp_path / "mine.toml"
    path.write_text('command = "./worker --fast"\nthrough = "REDIS_URL=redis"\nleads = "won"\nttl = 9\n')
    service = load_adapter(str(path))
    assert (service.program.command, service.through) == (["./worker", "--fast"], {"REDIS_URL": "redis"})
    assert service.service.__name__ == "Redis"
    assert lease_duration(str(path), {}) == 9
    assert not service.program.contained  # as before there was a choice


def test_a_file_may_ask_for_containers(tmp_path: Path) -> None:
    path = tmp_path / "mine.toml"
    path.write_text('command = "./worker"\nas = "container"\n')
    assert load_adapter(str(path)).program.contained


def test_a_file_says_how_to_ask_for_the_version(tmp_path: Path) -> None:
    path = tmp_path / "mine.toml"
    described = 'command = "sleep 1"\nversion = "{}"\n'
    path.write_text(described.format("echo worker 7.1"))
    assert (load_adapter(str(path)).skip_reason(), load_adapter(str(path)).release_version()) == (None, "worker 7.1")
    broken = tmp_path / "broken.toml"
    broken.write_text(described.format("false --version"))
    assert load_adapter(str(broken)).skip_reason() == "version: 'false --version' exits with code 1"


def test_a_file_is_read_however_an_editor_saved_it(tmp_path: Path) -> None:
    text = 'command = ["./worker"]\r\nleads = "Führung"\r\n'
    for number, data in enumerate((b"\xef\xbb\xbf" + text.encode(), text.encode("utf-16"))):
        path = tmp_path / f"{number}.toml"
        path.write_bytes(data)
        assert load_adapter(str(path)).program.leads == "Führung"


def test_a_program_is_looked_for_beside_its_description(tmp_path: Path) -> None:
    (tmp_path / "shop").mkdir()
    path = tmp_path / "shop" / "mine.toml"
    path.write_text('command = "python worker.py --log out.py"\nleads = "won"\n')
    options = ("-a", "shop/mine.toml", "-n", "2", "-t", "1", "-f", "leader-crash")
    bench("run", *options, "--dry-run", cwd=tmp_path)
    told = bench("run", *options, "-o", "run", cwd=tmp_path, code=2).stderr
    where = f"in {tmp_path / 'shop'} or {tmp_path}"
    assert told == f"election-bench: --algorithms: shop/mine.toml: there is no file 'worker.py' {where}\n"
    assert not (tmp_path / "run").exists()
    (tmp_path / "shop" / "worker.py").touch()
    found, misses = locate_files(["python", "worker.py", "--log"], path)
    assert (found, misses) == (["python", str(tmp_path / "shop" / "worker.py"), "--log"], None)


@pytest.mark.parametrize(
    ("text", "says"),
    [
        ("leads = 'x'", 'has no command; add for example: command = "python worker.py"'),
        ("command = 'x'\nlead = 'x'", "lead = 'x' is not right; the keys are command, through, leads"),
        ("command = 7", "command = 7 is not right; write a text in quotes, or a list of words"),
        ("command = 'x'\nttl = '3'", "ttl = '3' is not right; write seconds without quotes, such as 3"),
        ("command = 'x'\nthrough = 'URL=oracle'", "through: 'URL=oracle' names no backend"),
        ("command = 'x'\nthrough = 'A=redis,B=etcd'", "through: a run starts one backend, not redis and etcd"),
        ("command = 'x'\nas = 'pod'", "as = 'pod' is not right; write service or container"),
        ("command = 'x'\nstops = 'x'", "stops: it needs leads"),
        ("command = 'x'\nleads = '('", "'(' is not a regular expression"),
        ("command = 'x {other:7000}'", "command: {other:7000} is no placeholder; write {id}"),
        ("command", "cannot load"),
    ],
)
def test_a_wrong_file_is_refused_in_one_line(text: str, says: str, tmp_path: Path) -> None:
    (tmp_path / "mine.toml").write_text(text)
    assert says in refusal("run", "-a", "mine.toml", "-n", "3", cwd=tmp_path)


def test_a_run_stops_with_the_last_lines_of_a_program_that_never_comes_up(tmp_path: Path) -> None:
    (tmp_path / "replica.sh").write_text("echo starting; echo 'bad password' >&2; exit 1")
    (tmp_path / "mine.toml").write_text("command = 'sh replica.sh'\nleads = 'won'")
    told = bench("run", "-a", "mine.toml", "-n", "2", "-t", "12", "-o", "run", cwd=tmp_path, code=2).stderr
    assert told.splitlines()[-1].endswith("starting / bad password")
    assert read_rows(tmp_path / "run") == []
    assert not any(b"bad password" in it.read_bytes() for it in (tmp_path / "run").rglob("*.*"))


def test_a_variable_that_is_not_set_reaches_no_replica(tmp_path: Path) -> None:
    (tmp_path / "mine.toml").write_text("command = 'touch {env:NOT_SET}'\nleads = 'won'")
    told = bench("run", "-a", "mine.toml", "-n", "2", "-o", "run", cwd=tmp_path, code=2).stderr
    assert told.endswith("there is no such variable; export NOT_SET first\n")
    assert not (tmp_path / "{env:NOT_SET}").exists()


def test_a_program_without_a_backend_has_no_count_of_requests(tmp_path: Path) -> None:
    (tmp_path / "mine.toml").write_text("command = ['sh', '-c', 'echo won; sleep 99']\nleads = 'won'")
    lane = TrialWorker(str(tmp_path / "mine.toml"), {})
    lane.submit(TrialRequest(n=1, plan=Plan(()), settle_time=0.1, horizon=20))
    seen = lane.finish()
    lane.close()
    assert (seen.leaders, seen.measures.requests, seen.measures.idle_requests_s) == ({0}, None, None)


def test_the_replicas_of_a_run_have_the_environment_of_the_user(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("PYTHONHASHSEED", raising=False)
    monkeypatch.setenv("PYTHONWARNINGS", "error")
    show = f"echo ${{PYTHONHASHSEED-unset}} $PYTHONWARNINGS >{tmp_path}/seen; echo won; sleep 99"
    (tmp_path / "mine.toml").write_text(f"command = ['sh', '-c', '{show}']\nleads = 'won'")
    lane = TrialWorker(str(tmp_path / "mine.toml"), {})
    lane.submit(TrialRequest(n=1, plan=Plan(()), settle_time=0.1, horizon=20))
    lane.finish()
    lane.close()
    assert (tmp_path / "seen").read_text() == "unset error\n"


@pytest.mark.nightly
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


@pytest.mark.nightly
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


@pytest.mark.nightly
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
