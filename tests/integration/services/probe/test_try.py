"""Programs as they are, tried as users do it; and nothing remains of them."""

import csv
import json
import os
import re
import signal
import socket
import subprocess
import sys
from contextlib import closing, suppress
from pathlib import Path
from threading import Thread

import psutil
import pytest
from msgspec.structs import replace

from bench.commands.try_service import try_
from bench.errors import BadInputError
from bench.services.infra.process_groups import wait_until
from bench.services.infra.supervisor import TRIAL_VARIABLE
from bench.services.probe import leader_faults
from bench.services.probe.fault_free_start import observe_start
from bench.services.probe.fault_names import RESTART
from bench.services.probe.judge_findings import judge
from bench.services.probe.multi_step_faults import run_script
from bench.services.workload.program_replicas import Replicas
from bench.services.workload.program_spec import Program
from tests import ROOT
from tests.helpers.commands import bench, run_command
from tests.helpers.needs import need_system
from tests.helpers.try_commands import PROGRAMS, SIGNS, find_marked
from tests.helpers.try_results import LIMITS

WORKER = ROOT / "bench" / "docs" / "programs" / "worker.py"
LOCAL_FAULTS = ("-f", "crash,pause,shutdown,rolling-update")
DEAF_CLIENT = """
import os, socket, time
host, port = os.environ["LOCK"].split(":")
while True:
    try:
        client = socket.create_connection((host, int(port)))
        if client.recv(9):
            print("became leader")
            time.sleep(999)
    except OSError:
        pass
    time.sleep(0.1)
"""


def try_leases(folder: Path, how: str, code: int, *options: str) -> str:
    """Try the service that elects by leases in a folder, and return all that the command prints."""
    (folder / "leases").mkdir()
    command = (*SIGNS, *options, "--patience", "4s", "--", sys.executable, str(PROGRAMS / "leases.py"), how)
    done = run_command("election-bench", "try", *command, together=True, environment={"LEASES": str(folder / "leases")})
    assert done.returncode == code, done.stdout
    assert find_marked(str(folder)) == []
    return done.stdout


@pytest.mark.parametrize(
    ("how", "code", "says"),
    [("quits", 2, r"replica \d exited 3 times with exit code 1 before any replica led; .*: no configuration")],
)
def test_a_program_that_misbehaves_gets_a_clear_line(how: str, code: int, says: str, tmp_path: Path) -> None:
    # In a container, what went to the background ends with process 1
    options = ("--as", "service") if how == "background" else LOCAL_FAULTS
    assert re.search(says, try_leases(tmp_path, how, code, *options))


def test_a_worker_whose_client_waits_longer_than_its_lock_holds_leads_beside_another(tmp_path: Path) -> None:
    need_system("redis-lock")
    worker = (sys.executable, str(WORKER))
    options = ("--through", "REDIS_URL=redis", *SIGNS, "-n", "2", "-f", "partition")
    done = bench("try", *options, "--json", "-o", str(tmp_path / "timeline.csv"), "--", *worker, code=1)
    told, found = done.stderr, json.loads(done.stdout)
    assert told.splitlines()[-1] == f"FAIL: {found['reason']}"
    assert [(it["fault"], it["verdict"]) for it in found["faults"]] == [("partition", "FAIL")]
    with (tmp_path / "timeline.csv").open() as file:
        assert [row["event"] for row in csv.DictReader(file)][:4] == ["lead", "inject", "lead", "stop"]
    assert re.search(r"\npartition .* \d\.\d s\n", told)
    assert re.search(r"waits 2\.[5-9] s .* another replica led after [01]\.\d s", told)
    assert re.search(r"replica \d was partitioned\n(.*\n)*.*became leader\n(.*\n)*.*lost leadership", told)


def serve_lock(server: socket.socket) -> None:
    """Serve a lock that ends with its connection."""
    with suppress(OSError):  # the server is closed
        while True:
            client, _ = server.accept()
            with client, suppress(OSError):
                client.sendall(b"yours")
                client.recv(1)


def test_a_restart_of_the_backend_finds_a_leader_that_does_not_notice_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The steps alone: the command also measures the TTL, which takes most of a minute for this lock."""
    monkeypatch.setattr(leader_faults, "SPLIT_BRAIN_WINDOW", 1)
    with socket.create_server(("127.0.0.1", 0)) as server:
        Thread(target=serve_lock, args=(server,), daemon=True).start()
        given = {"LOCK": f"127.0.0.1:{server.getsockname()[1]}"}
        program = Program(command=[sys.executable, "-S", "-c", DEAF_CLIENT], leads="became leader", environment=given)
        with closing(Replicas(program, 2, given, tmp_path)) as replicas:
            observe_start(replicas, timeout=30, lead_in=0)
            finding = run_script(replicas, RESTART, timeout=2, ttl=1)
    assert (finding.missing, finding.split_brain.until) == (None, None)
    assert "still led at the end" in judge(finding, program, LIMITS).doubt  # it only sleeps
    assert judge(finding, program, replace(LIMITS, overlap=0.5)).is_split_brain


@pytest.mark.parametrize("victim", ["interrupt"])
def test_nothing_remains_of_a_trial_that_is_ended(victim: str, tmp_path: Path) -> None:
    nested = ("sh", "-c", f"{sys.executable} {PROGRAMS / 'leases.py'} x; true")  # a child that outlives its parent
    command = [sys.executable, "-m", "bench", "try", *SIGNS, "--", *nested]
    given = os.environ | {"LEASES": str(tmp_path)}
    with subprocess.Popen(command, cwd=ROOT, env=given, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as harness:
        assert wait_until(lambda: bool([*tmp_path.iterdir()]), 60)  # a copy leads
        (first, *_) = find_marked(str(tmp_path))
        folder = Path(first.environ()[TRIAL_VARIABLE])
        keeper = next(it for it in psutil.Process(harness.pid).children() if os.getsid(it.pid) == it.pid)
        {"interrupt": lambda: harness.send_signal(signal.SIGINT), "harness": harness.kill, "keeper": keeper.kill}[
            victim
        ]()
        harness.wait(30)
    assert wait_until(lambda: not find_marked(str(tmp_path)) and not folder.exists(), 10)


def test_the_replicas_have_the_environment_of_the_user() -> None:
    show = "echo seed: ${PYTHONHASHSEED-unset}; exit 1"
    command = ["env", "-u", "PYTHONHASHSEED", sys.executable, "-m", "bench", "try", "--", "sh", "-c", show]
    assert "seed: unset" in subprocess.run(command, cwd=ROOT, capture_output=True, text=True).stderr


def test_a_program_that_is_not_executable_is_named_with_the_cure(tmp_path: Path) -> None:
    (tmp_path / "run").write_text("#!/bin/sh")
    told = bench("try", "--leads", "x", "--", "./run", cwd=tmp_path, code=2).stderr
    assert re.fullmatch(r"election-bench: COMMAND: .* chmod \+x \./run\n", told)


def test_bad_input_is_refused_before_anything_starts() -> None:
    for words, says in {
        "-n 1 --leads x -- true": "--replicas: with 1",
        "--leads x -- ./nothing": "COMMAND: there is no program './nothing' that you may run",
        "--leads ( -- true": "--leads: '(' is not a regular expression: missing )",
        "--leads x --patience 5 -- true": "--timeout: '5' is not a duration; write for example 5ms, 1.5s, 200us or 1m30s",
        "--leads x --at-most 5 -- true": "--max-failover: '5'",
        "--stops x -- true": "--stops: it needs leads",
        "--leads x --stops y --ask http://{address}/ -- true": "--stops: with ask",
        "--leads x --stops x -- true": "--stops: it equals leads",
        "--leads x --operation y -- true": "--operation: ",
        "--ask true -- true": "the same for every replica",
        "--leads x -f hung -- true": "--faults: 'hung' is not a fault; choose from crash, pause",
        "--leads x -f requests -- true": "--faults: requests does not apply",
        "--leads x --config none.conf -- true": "--config: there is no file 'none.conf'",
        "--leads x -o no/where -- true": "--out: ",
        "compose.yaml": "'compose.yaml' is a compose file",
        "none.toml": "there is no file 'none.toml'",
        "none.toml -f crash": "write options before it",
        "--ask http://127.0.0.1/ -- true": "--ask: 'http://127.0.0.1/' is not like http://{address}:8080/leader",
        "--leads x --junit no/where -- true": "--junit: there is no ",
    }.items():
        with pytest.raises(BadInputError, match=re.escape(says)):
            try_.main(words.split(), standalone_mode=False)
