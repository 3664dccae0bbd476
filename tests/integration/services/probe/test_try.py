"""Programs as they are, tried as users do it; and nothing remains of them."""

import csv
import json
import os
import re
import shutil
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
from bench.services.harness import resolve_adapter as lookup
from bench.services.infra.process_groups import wait_until
from bench.services.infra.supervisor import TRIAL_VARIABLE
from bench.services.probe import leader_faults
from bench.services.probe.fault_free_start import observe_start
from bench.services.probe.fault_names import RESTART
from bench.services.probe.judge_findings import judge
from bench.services.probe.multi_step_faults import run_script
from bench.services.workload.program_replicas import Replicas
from bench.services.workload.program_spec import Program
from bench.services.workload.service_toml import Service
from tests import ROOT
from tests.helpers.commands import bench, run_command
from tests.helpers.needs import need, need_containers, need_networks, need_system
from tests.helpers.nightly import parametrize
from tests.helpers.try_commands import BRIEF_FAULTS, KUBECONFIG, PROGRAMS, RECIPES, SIGNS, find_marked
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


@parametrize(
    ("how", "code", "says"),
    [("quits", 2, r"replica \d exited 3 times with exit code 1 before any replica led; .*: no configuration")],
    nightly=[
        ("background", 2, "the program went to the background; start it so that it stays in the foreground"),
        ("greedy", 1, r"\nno fault .* \d\.\d s\n"),
        ("silent", 3, "it did so silently"),
        ("deaf", 1, "still ran 10 s later"),
    ],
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


@parametrize("victim", ["interrupt"], nightly=["harness", "keeper"])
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


@pytest.mark.nightly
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


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("how", "code", "says"),
    [("", 2, "no replica connected through URL"), ("visits", 3, r"partition was not tested: replica \d did not need")],
)
def test_a_service_that_elects_in_another_way_is_not_called_sound(
    how: str, code: int, says: str, tmp_path: Path
) -> None:
    (tmp_path / "leases").mkdir()
    program = (sys.executable, str(PROGRAMS / "leases.py"), how)
    with socket.create_server(("127.0.0.1", 0)) as server:
        given = {"LEASES": str(tmp_path / "leases"), "URL": f"127.0.0.1:{server.getsockname()[1]}"}
        words = ("election-bench", "try", "--through", "URL", *SIGNS, "-f", "crash,partition", "--timeout", "4s")
        done = run_command(*words, "--", *program, environment=given, together=True)
    assert done.returncode == code, done.stdout
    assert re.search(says, done.stdout.splitlines()[-1])


@pytest.mark.nightly
def test_a_program_that_runs_elsewhere_is_not_reached(tmp_path: Path) -> None:
    need_system("redis-lock")
    away = f"(setsid {sys.executable} {WORKER} &); sleep 99"
    words = ("--as", "service", "--through", "REDIS_URL=redis", *SIGNS, "--", "sh", "-c", away)
    told = bench("try", "-f", "crash", "--timeout", "3s", *words, code=3).stdout
    assert "crash was not tested: a killed or paused replica kept sending requests" in told


@pytest.mark.nightly
def test_a_leader_that_does_not_notice_that_its_service_restarted_leads_beside_another() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        Thread(target=serve_lock, args=(server,), daemon=True).start()
        words = (
            "election-bench",
            "try",
            "-f",
            "backend-restart",
            "--through",
            "LOCK",
            "--leads",
            "became leader",
            "--patience",
            "2s",
            "--max-overlap",
            "1s",
        )
        given = {"LOCK": f"127.0.0.1:{server.getsockname()[1]}"}
        done = run_command(*words, "--", sys.executable, "-c", DEAF_CLIENT, environment=given, together=True)
    assert done.returncode == 1, done.stdout
    assert re.search(r"\nbackend-restart .* \d+\.\d s\n", done.stdout), done.stdout
    assert "still led at the end" in done.stdout


@pytest.mark.nightly
@pytest.mark.parametrize(("words", "code"), [((), 1), (("handled",), 0)])
def test_a_leader_that_relies_on_an_alarm_leads_on_in_a_container(words: tuple, code: int) -> None:
    need_system("redis-lock")
    need_containers()
    command = (sys.executable, str(PROGRAMS / "alarm.py"), *words)
    signs = ("--through", "REDIS_URL=redis", "--leads", "became leader", "--max-overlap", "1s", "--timeout", "10s")
    bench("try", *signs, "-f", "partition", "--", *command, code=code)
    bench("try", *signs, "-f", "partition", "--as", "service", "--", *command)


@pytest.mark.nightly
@pytest.mark.parametrize("words", [(), ("all",)])
def test_a_copy_that_takes_no_part_any_more_is_found(words: tuple) -> None:
    need_system("redis-lock")
    command = (sys.executable, str(PROGRAMS / "numb.py"), *words)
    told = bench(
        "try", *SIGNS, "--through", "REDIS_URL=redis", "-f", "partition", "--", *command, code=int(not words)
    ).stdout
    says = r"Replica \d was partitioned, and never led again\b.*\n(.*\n)*.*TimeoutError"
    assert bool(re.search(says, told)) == (not words)


@pytest.mark.nightly
@pytest.mark.parametrize(("words", "two"), [((), r"> \d+\.\d s"), (("looks",), "—")])
def test_a_service_gives_up_a_leader_that_is_cut_off_for_long(words: tuple, two: str) -> None:
    need_system("postgres-lock")
    command = (sys.executable, str(PROGRAMS / "session.py"), *words)
    # Its lock ends with its session alone, so a leader that hangs keeps it
    told = bench(
        "try",
        "-f",
        "pause,partition",
        "--through",
        "DATABASE_URL=postgres",
        "--leads",
        "became leader",
        "--max-overlap",
        "0.5s",
        "--",
        *command,
        code=1,
    ).stdout
    assert re.search(rf"\npause .*—\npartition .* {two}\n", told), told


@pytest.mark.nightly
def test_a_program_may_be_as_a_compose_file_has_it(tmp_path: Path) -> None:
    """Two variables, a configuration, a fixed port, and a log with colours in a file."""
    need_system("redis-lock")
    need_networks()
    (tmp_path / "app.yml").write_text("redis: redis:6379")
    program = f"{sys.executable} {PROGRAMS / 'composed.py'} /dev/stdout"
    options = (
        *BRIEF_FAULTS,
        "--through",
        "REDIS_HOST:REDIS_PORT=redis",
        "--leads",
        "became leader",
        "--patience",
        "5s",
        "--",
    )
    told = bench("try", *options, *program.split(), cwd=tmp_path, code=1).stdout
    assert "Address already in use" in told
    assert "env SELF={address}" in told
    own = f'sed "s,redis:6379,$REDIS_HOST:$REDIS_PORT," app.yml >{{id}}.yml; exec {program} {{id}}.yml'
    bench("try", *options, "env", "SELF={address}", "sh", "-c", own, cwd=tmp_path)


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("words", "program", "overlap"),
    [
        (("--through", "REDIS_URL=redis", "--at-most", "9s"), ("bash", "worker.sh"), False),
        (("--through", "REDIS_URL=redis", *SIGNS), ("node", "worker.js"), False),
        (("--through", "NATS_URL=nats", "--leads", "became leader"), (sys.executable, "worker_nats.py"), False),
        (("--ask", "http://{address}:7000/leader"), (sys.executable, "members.py", "sound"), False),
        (("--ask", "http://{address}:7000/leader"), (sys.executable, "members.py", "alone"), True),
    ],
    ids=["bash", "node", "nats", "members", "members-without-majority"],
)
def test_programs_in_any_language_and_of_any_kind(words: tuple, program: tuple, overlap: bool) -> None:
    need_system("nats-kv" if "worker_nats.py" in program else "redis-lock")
    need(program[0])
    if "--ask" in words:
        need_networks()
    own = ("{id}", "{address}", "{peers:7000}") if "--ask" in words else ()
    command = (program[0], str(PROGRAMS / program[1]), *own, *program[2:])
    faults = "crash,partition,backend-restart" if "--through" in words else "crash,partition"
    told = bench("try", "-f", faults, *words, "--", *command, code=int(overlap)).stdout
    assert (re.search(r"\npartition .*—\n", told) is None) == overlap, told
    assert ("\nbackend-restart " in told) == ("--through" in words), told


def try_recipe(through: str, *command: str, cwd: Path = ROOT) -> None:
    """Try a program that we recommend."""
    signs = ("--leads", "became leader", "--stops", "stopped leading", "--through", through, *BRIEF_FAULTS)
    told = bench("try", *signs, "--", *command, cwd=cwd).stdout
    assert told.count("—\n") == 6, told


@pytest.mark.nightly
@pytest.mark.parametrize("name", lookup.EXAMPLE_PROGRAMS)
def test_a_program_that_we_recommend_never_leads_beside_another(name: str) -> None:
    need_system(name)
    recipe = lookup.resolve_adapter(name)
    assert recipe is not None
    assert issubclass(recipe, Service)
    ((variable, service),) = recipe.through.items()
    try_recipe(f"{variable}={service}", *recipe.program.command)


@pytest.mark.nightly
def test_the_program_for_node_never_leads_beside_another(tmp_path: Path) -> None:
    need_system("redis-lock")
    shutil.copy(RECIPES / "redlock_leader.js", tmp_path)
    need("npm", "node")
    if subprocess.run(["npm", "install", "redlock", "ioredis"], cwd=tmp_path).returncode:
        pytest.skip("npm cannot install redlock")
    try_recipe("REDIS_URL=redis", "node", "redlock_leader.js", cwd=tmp_path)


@pytest.mark.nightly
def test_the_program_for_kubernetes_never_leads_beside_another(tmp_path: Path) -> None:
    need_system("kubernetes-lease")
    path = tmp_path / "kubernetes_leader.py"
    text = (RECIPES / path.name).read_text()
    path.write_text(text.replace("TTL = 15.0", "TTL = 3.0").replace("PATIENCE = 2.0", "PATIENCE = 1.0"))
    with subprocess.Popen([sys.executable, str(PROGRAMS / "leases_api.py")], stdout=subprocess.PIPE, text=True) as api:
        assert api.stdout is not None
        (tmp_path / "config").write_text(KUBECONFIG.format(api.stdout.readline().strip()))
        signs = ("--leads", "became leader", "--stops", "stopped leading", *BRIEF_FAULTS)
        words = ("election-bench", "try", "--through", "KUBECONFIG", *signs, "--", sys.executable, str(path))
        done = run_command(*words, environment={"KUBECONFIG": str(tmp_path / "config")})
        api.kill()
    assert (done.returncode, done.stdout.count("—\n")) == (0, 6), done.stdout + done.stderr


@pytest.mark.nightly
def test_a_pattern_that_no_line_matches_ends_the_trial_early() -> None:
    loop = "import time\nwhile True: print('try', time.time()); time.sleep(0.2)"
    told = bench("try", "--leads", "won", "--patience", "10s", "--", sys.executable, "-c", loop, code=2).stderr
    found = re.search(r"--leads: 'won' matched none of the \d+ lines that the replicas printed in (\d+) s; .*try", told)
    assert found is not None
    assert int(found[1]) < 20  # the patience at the start


@pytest.mark.nightly
def test_a_sound_service_has_always_one_leader_again(tmp_path: Path) -> None:
    told = try_leases(tmp_path, "", 0, *LOCAL_FAULTS)
    _, _, table = told.partition("\nfault ")
    rows = [line for line in table.splitlines() if not line.startswith(("  (", "after "))][1:5]
    assert [line.split()[0] for line in rows] == ["crash", "pause", "shutdown", "rolling-update"]
    assert all(line.endswith("—") for line in rows)
    assert re.search(r"\ncrash .*\n  \(still about \d+ s for 3 faults if a failover takes", told)
    assert told.splitlines()[-1].startswith("PASS: no split brain in 4 of 4 faults")
