"""What the installed wheel does on Windows: `make test-windows` runs this under Wine.

On Windows itself: python -m pytest --noconftest tests/package/on_windows.py
"""

import csv
import json
import os
import shutil
import subprocess
import sys
import time
from pathlib import Path
from urllib.request import ProxyHandler, build_opener

import psutil
import pytest

EXAMPLES = Path(__file__).parents[2] / "bench" / "docs" / "programs"
PROGRAM = [sys.executable, "-m", "election_bench"]
SIMULATOR = "election-bench: using the simulator, because real processes need Linux, macOS or WSL"
NO_PARITY = "parity was not checked: real processes need Linux, macOS or WSL"


@pytest.fixture(autouse=True)
def lab(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Work in a directory that has a correct and a wrong algorithm in `my lab`."""
    (tmp_path / "my lab").mkdir()
    for name in ("lcr.py", "myring.py"):
        shutil.copy(EXAMPLES / name, tmp_path / "my lab")
    monkeypatch.chdir(tmp_path)
    for name in ("CI", "PYTHONHASHSEED", "PYTHONIOENCODING", "PYTHONUTF8", "PYTHONPATH"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("ELECTION_BENCH_TRACEBACK", "1")


def call(command: list[str] | str, code: int = 0) -> subprocess.CompletedProcess[str]:
    """Run a program, or a line of cmd, and check its exit code."""
    is_line = isinstance(command, str)
    done = subprocess.run(command, shell=is_line, capture_output=True, encoding="utf-8", timeout=900, check=False)
    assert done.returncode == code, done.stdout + done.stderr
    return done


def bench(words: str, *more: str, code: int = 0) -> subprocess.CompletedProcess[str]:
    return call([*PROGRAM, *words.split(), *more], code)


def read_rows(run: str) -> list[dict[str, str]]:
    data = Path(run, "trials.csv").read_bytes()
    assert b"\r" not in data
    return list(csv.DictReader(data.decode().splitlines()))


def test_this_is_the_wheel_on_windows() -> None:
    where = call(
        [sys.executable, "-c", "import election_bench, bench, sys; print(sys.platform, bench.__file__)"]
    ).stdout
    assert where.startswith("win32")
    assert "site-packages" in where


def test_a_run_is_simulated_reported_compared_replayed_and_traced() -> None:
    done = bench("run -a chang_roberts -n 5 --ids 5,4,3,2,1 -f none -t 3 -o", "my run & more")
    assert done.stderr.splitlines().count(SIMULATOR) == 1
    assert [(row["engine"], row["messages"]) for row in read_rows("my run & more")] == [("simulate", "20")] * 3
    report = Path("my run & more", "report.html")
    report.unlink()
    bench("report", "my run & more")
    assert "δ" in report.read_text(encoding="utf-8")
    assert "(stored:" not in bench("replay", "my run & more", "1").stdout
    assert SIMULATOR not in bench("replay", "my run & more").stderr
    assert bench("compare", "my run & more", "my run & more").stdout.splitlines()[-1].startswith("PASS")

    printed = done.stdout.partition("one trial: ")[2].partition(" (trials")[0]
    call(printed)
    assert "<svg" in Path("trial.svg").read_text(encoding="utf-8")


def test_a_profile_runs_without_options() -> None:
    bench("run --profile quick -o out")
    assert {row["fault"].partition(":")[0] for row in read_rows("out")} >= {"none", "leader-crash", "partition"}


@pytest.mark.parametrize("suffix", ["txt", "html", "gif", "json"])
def test_an_election_is_traced(suffix: str) -> None:
    bench(f"trace -a bully -n 3 -f leader-crash -o trace.{suffix}")
    assert Path(f"trace.{suffix}").read_bytes()


def test_a_pipe_gets_utf_8() -> None:
    assert "δ" in bench("list algorithms").stdout + bench("list faults").stdout + bench("list profiles").stdout


def test_an_own_algorithm_runs_in_workers_that_end_with_the_command() -> None:
    algorithm = os.path.abspath(r"my lab\lcr.py")
    words = [*PROGRAM, "run", "-a", algorithm, "-n", "64", "-f", "none", "--no-report"]
    call([*words, "-t", "20", "-o", "few"])
    assert {row["verdict"] for row in read_rows("few")} == {"elected"}

    def list_workers() -> list[psutil.Process]:
        family = psutil.Process(command.pid).children(recursive=True)
        return [it for it in family if "fresh_interpreter" in " ".join(it.cmdline())]

    with subprocess.Popen([*words, "-t", "100000", "-o", "many"]) as command:
        try:
            while not (Path("many", "trials.csv").exists() and read_rows("many")):
                assert command.poll() is None
                time.sleep(0.2)
            workers = list_workers()
        finally:
            command.kill()
    assert len(workers) >= min(2, os.cpu_count() or 1)
    assert psutil.wait_procs(workers, timeout=60)[1] == []


def test_a_busy_worker_ends_with_its_parent() -> None:
    script = """
import os, election_bench
from bench._support.host.fresh_interpreter import SpawnedProcess
from bench._support.host.worker_pool import worker_main
worker = SpawnedProcess(worker_main, exec, ["print(flush=True)\\nwhile True: pass"], os.getpid())
worker.wait()
"""
    with subprocess.Popen([sys.executable, "-c", script], stdout=subprocess.PIPE) as parent:
        assert parent.stdout is not None
        assert parent.stdout.readline()
        workers = psutil.Process(parent.pid).children(recursive=True)
        parent.kill()
    assert workers
    assert psutil.wait_procs(workers, timeout=60)[1] == []


def test_the_model_checker_passes_and_fails() -> None:
    assert "PASS" in bench("verify -a chang_roberts -n 3").stdout
    wrong = bench("verify -n 3 --initiators one --crashes 0 -o out -a", r"my lab\myring.py", code=1)
    assert wrong.stdout.splitlines()[-1].startswith("FAIL")


def test_conformance_and_grading_say_what_they_leave_out() -> None:
    assert "n/a     parity" in bench("verify --conformance", r"my lab\lcr.py").stdout
    *files, verdict = bench("verify --conformance", r"my lab\*.py", code=1).stdout.splitlines()
    assert [line.split()[0] for line in files] == ["ok", "FAILED"]
    assert verdict.endswith(NO_PARITY)


def test_the_gate_says_what_it_leaves_out_and_writes_a_portable_baseline() -> None:
    algorithms = r"ring,my lab\lcr.py"
    bench("regress -q --baseline counts.json --update -a", algorithms)
    baseline = Path("counts.json").read_text(encoding="utf-8")
    assert not any("my lab" in label for label in json.loads(baseline))
    assert '"file":"my lab/lcr.py"' in baseline
    verdict = json.loads(bench("regress --json --baseline counts.json -a", algorithms).stdout)
    assert verdict["verdict"] == "PASS"
    assert verdict["reason"].endswith(NO_PARITY)
    bench("regress -q --max-messages n -a ring", code=1)


def test_a_timeout_is_tuned() -> None:
    done = bench("tune -n 3 --latency 1ms --pauses none --timeouts 100ms,1s -t 20 -o out")
    assert "As options of run" in done.stdout


def test_the_game_is_written_and_served() -> None:
    bench("play bully -n 2 -o game.html")
    assert "<html" in Path("game.html").read_text(encoding="utf-8")
    with subprocess.Popen([*PROGRAM, "play", "--no-browser"], stdout=subprocess.PIPE, text=True) as server:
        try:
            assert server.stdout is not None
            with build_opener(ProxyHandler({})).open(server.stdout.readline().strip()) as page:
                assert "<html" in page.read().decode()
        finally:
            server.kill()


def test_the_api_needs_no_main_guard() -> None:
    script = "import election_bench as eb\n"
    script += r"print(*eb.run(algorithms=r'my lab\lcr.py', nodes=4, faults='none', trials=2).trials['verdict'])"
    Path("script.py").write_text(script)
    assert call([sys.executable, "script.py"]).stdout == "elected elected\n"


@pytest.mark.parametrize(
    "words",
    [
        "run -e processes -a bully -n 3",
        "run -e hosts -a bully -n 3",
        "run -a etcd -n 3",
        "run -e simulate -a bully -n 3 --cores 2",
        r"run -a .\elect.exe -n 3",
        "verify --conformance ring -e processes",
        "live --no-browser",
        "calibrate",
        "try -- python worker.py",
    ],
)
def test_what_cannot_work_is_refused_in_one_line(words: str) -> None:
    (line,) = bench(words, code=2).stderr.splitlines()
    assert "need Linux" in line
    assert os.listdir() == ["my lab"]
